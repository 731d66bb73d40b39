import { ActionIcon } from "@mantine/core";
import { ArrowSwitchIcon, CheckIcon, GitCompareIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo } from "react";

import { useDescendantValues, useHiddenDescendants } from "../../api/compare";
import { useNamespaces, usePermanentValues, type Values } from "../../api/queries";
import { NamespaceLink, NamespaceSelect, PageHeader } from "../../components/page";
import { Empty, ErrorAlert, Loading, Notice, Pending } from "../../components/states";
import { Name } from "../../components/Visible";
import { count } from "../../text";
import { setQuery, useQueryParameters } from "../../urls";
import { Differences } from "./Differences";
import { FailedValues } from "./FailedValues";
import { comparePairs, pairDescendants } from "./pairs";

export function ComparePage(): ReactNode {
  const parameters = useQueryParameters();
  const [from, to] = [parameters.get("from") ?? undefined, parameters.get("to") ?? undefined];
  const source = usePermanentValues(from);
  const target = usePermanentValues(to);
  const namespaces = useNamespaces();
  const paths = useMemo(() => namespaces.data?.map(({ path }) => path), [namespaces.data]);
  const missing = [from, to].find((path) => path && paths?.includes(path) === false);
  const select = (label: string, name: string, value = ""): ReactNode => (
    <NamespaceSelect
      label={label}
      none="Choose a namespace"
      value={value}
      onChange={(path) => setQuery({ [name]: path })}
    />
  );
  return (
    <div className="stack narrow">
      <PageHeader title="Compare namespaces">
        See which effective values differ, here and in the namespaces below, and promote them. Temporary changes are
        left out.
      </PageHeader>
      <div className="panel padded subtle row bottom">
        {select("Target", "to", to)}
        <ActionIcon variant="default" size={36} aria-label="Swap" onClick={() => setQuery({ from: to, to: from })}>
          <ArrowSwitchIcon />
        </ActionIcon>
        {select("Source", "from", from)}
      </div>
      {!from || !to ? (
        <Empty icon={GitCompareIcon} title="Choose two namespaces">
          For example, staging as the source and production as the target.
        </Empty>
      ) : missing ? (
        <Empty title="Namespace not found">
          <Name text={missing} /> does not exist, or you have no role in it.
        </Empty>
      ) : source.data && target.data && paths ? (
        <Comparison key={`${from} ${to}`} from={from} to={to} source={source.data} target={target.data} paths={paths} />
      ) : (
        <Pending query={source.error ? source : target.error ? target : namespaces} />
      )}
    </div>
  );
}

interface Props {
  from: string;
  to: string;
  source: Values;
  target: Values;
  /** The paths of all namespaces that this login can read. */
  paths: string[];
}

function Comparison({ from, to, source, target, paths }: Props): ReactNode {
  const { pairs, unpaired } = useMemo(() => pairDescendants(paths, from, to), [paths, from, to]);
  const below = useDescendantValues(pairs.flatMap((pair) => [pair.from, pair.to]));
  const hidden = useHiddenDescendants([from, to]);
  const sections = useMemo(() => {
    const values = new Map([...(below.data ?? []), [from, source], [to, target]]);
    return comparePairs([{ from, to }, ...(below.data ? pairs : [])], values);
  }, [from, to, source, target, pairs, below.data]);
  const unread = [...(hidden.data ?? [])].filter(([, amount]) => amount > 0);
  const failed = [below, hidden].find(({ error }) => error);
  const isComplete = below.data !== undefined && hidden.data !== undefined;
  const total = sections.reduce((sum, { differences }) => sum + differences.length, 0);
  return (
    <>
      <FailedValues compared={[source, target, ...(below.data?.values() ?? [])]} />
      {unread.length > 0 && (
        <Notice tone="warning" title="Some namespaces were not compared">
          <p>
            You have no role in{" "}
            {unread.map(([path, amount]) => `${count(amount, "namespace")} below ${path}`).join(" and ")}.
          </p>
        </Notice>
      )}
      {unpaired.length > 0 && (
        <Notice tone="warning" title={`${count(unpaired.length, "namespace")} on one side only`}>
          <ul>
            {unpaired.map(({ path, missing, otherRoot }) => (
              <li key={`${path} ${missing}`}>
                <NamespaceLink path={path} />: there is no {missing}
                {(hidden.data?.get(otherRoot) ?? 0) > 0 && " that you can read"}
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {isComplete && pairs.length > 0 && total > 0 && (
        <p role="status">
          {count(total, "difference")} in {sections.length} of {count(pairs.length + 1, "pair")} of namespaces. An
          inherited difference is listed once, where it first appears.
        </p>
      )}
      {sections.map((section) => (
        <Differences key={section.to} {...section} />
      ))}
      {failed ? <ErrorAlert error={failed.error} retry={failed.refetch} /> : !isComplete && <Loading />}
      {isComplete && total === 0 && (
        <Empty
          icon={unread.length + unpaired.length > 0 ? GitCompareIcon : CheckIcon}
          title={
            unread.length + unpaired.length > 0
              ? "No value differs in the namespaces that were compared"
              : "The two namespaces have the same effective values"
          }
        >
          {pairs.length > 0 && `That includes ${count(pairs.length, "pair")} of namespaces below them.`}
        </Empty>
      )}
    </>
  );
}
