import { ActionIcon, Button, Checkbox } from "@mantine/core";
import { ArrowSwitchIcon, CheckIcon, GitCompareIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useState } from "react";

import { useValues, type Values } from "../api/queries";
import type { EffectiveValue, Submission } from "../api/types";
import { NamespaceSelect, PageHeader } from "../components/page";
import { Empty, Pending } from "../components/states";
import { ChangeList } from "../diff/ChangeList";
import type { Change } from "../diff/changes";
import { ProposeDialog } from "../diff/ProposeDialog";
import { count } from "../text";
import { setQuery, useQueryParameters } from "../urls";
import { contentOf, putOf } from "../values";

export function ComparePage(): ReactNode {
  const parameters = useQueryParameters();
  const [from, to] = [parameters.get("from") ?? undefined, parameters.get("to") ?? undefined];
  const [source, target] = [useValues(from), useValues(to)];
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
      <PageHeader title="Compare namespaces">See which effective values differ, and promote them.</PageHeader>
      <div className="panel padded subtle row bottom">
        {select("Source", "from", from)}
        <ActionIcon variant="default" size={36} aria-label="Swap" onClick={() => setQuery({ from: to, to: from })}>
          <ArrowSwitchIcon />
        </ActionIcon>
        {select("Target", "to", to)}
      </div>
      {!from || !to ? (
        <Empty icon={GitCompareIcon} title="Choose two namespaces">
          For example, staging as the source and production as the target.
        </Empty>
      ) : source.data?.complete && target.data?.complete ? (
        <Differences key={`${from} ${to}`} from={from} to={to} source={source.data} target={target.data} />
      ) : (
        <Pending query={source.error ? source : target} />
      )}
    </div>
  );
}

interface Difference extends Change {
  source?: EffectiveValue;
  target?: EffectiveValue;
}

function differencesOf(sources: Values, targets: Values, from: string, to: string): Difference[] {
  const byKey = ({ items }: Values): Map<string, EffectiveValue> => new Map(items.map((item) => [item.key, item]));
  const [sourceOf, targetOf] = [byKey(sources), byKey(targets)];
  return [...new Set([...sourceOf.keys(), ...targetOf.keys()])].sort().flatMap((key) => {
    const [source, target] = [sourceOf.get(key), targetOf.get(key)];
    if (source?.digest === target?.digest) return [];
    const only = source && target ? undefined : `Only in ${source ? from : to}`;
    return { key, source, target, before: contentOf(target), after: contentOf(source), status: only };
  });
}

function Differences(props: { from: string; to: string; source: Values; target: Values }): ReactNode {
  const { from, to, source, target } = props;
  const differences = useMemo(() => differencesOf(source, target, from, to), [source, target, from, to]);
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  const [promotion, setPromotion] = useState<Submission>();
  if (differences.length === 0) {
    return <Empty icon={CheckIcon} title="The two namespaces have the same effective values" />;
  }
  // Promoting copies values: it deletes nothing, and secrets are never read.
  const promotable = differences.filter((each) => each.source && !each.source.sensitive);
  const keys = new Set(promotable.map(({ key }) => key));
  const chosen = promotable.filter(({ key }) => selected.has(key));
  const promote = (): void => {
    const changes = chosen.map((each) => ({
      ...putOf(each.key, each.source ?? {}),
      expectedVersion: each.target?.origin === to ? each.target.version : 0,
    }));
    setPromotion({ namespace: to, changes, reason: `Promote from ${from}` });
  };
  const toggle = (key: string): void =>
    setSelected(new Set(selected.has(key) ? [...selected].filter((each) => each !== key) : [...selected, key]));

  return (
    <>
      <div className="row spread">
        <Checkbox
          label={`Select all that can be promoted (${keys.size})`}
          checked={keys.size > 0 && chosen.length === keys.size}
          indeterminate={chosen.length > 0 && chosen.length < keys.size}
          onChange={(event) => setSelected(event.target.checked ? keys : new Set())}
        />
        <Button className="go" disabled={chosen.length === 0} onClick={promote}>
          Promote {count(chosen.length, "key")}
        </Button>
      </div>
      <ChangeList
        changes={differences}
        heading={
          <>
            {count(differences.length, "difference")}{" "}
            <span className="muted small">
              − {to} &nbsp; + {from}
            </span>
          </>
        }
        actions={({ key }) =>
          keys.has(key) && (
            <Checkbox
              size="xs"
              label="Promote"
              aria-label={`Promote ${key}`}
              checked={selected.has(key)}
              onChange={() => toggle(key)}
            />
          )
        }
      />
      {promotion && (
        <ProposeDialog
          title={`Promote from ${from} to ${to}`}
          submission={promotion}
          onClose={() => setPromotion(undefined)}
        />
      )}
    </>
  );
}
