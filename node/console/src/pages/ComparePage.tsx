import { ActionIcon, Button, Checkbox } from "@mantine/core";
import { ArrowSwitchIcon, CheckIcon, GitCompareIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useState } from "react";

import { useValues, type Values } from "../api/queries";
import type { EffectiveValue, Submission } from "../api/types";
import { Expiry } from "../components/Expiry";
import { Label, NamespaceSelect, PageHeader } from "../components/page";
import { Empty, Notice, Pending } from "../components/states";
import { Name } from "../components/Visible";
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
  const temporary = differences.flatMap((each) =>
    [each.target, each.source].flatMap((value) => (value?.expiresAt ? value : [])),
  );
  const promote = (): void => {
    const changes = chosen.map((each) => ({
      ...putOf(each.key, each.source ?? {}),
      expectedVersion: each.target?.origin === to ? each.target.version : 0,
    }));
    setPromotion({ namespace: to, changes, reason: `Promote from ${from}` });
  };
  const select = (changes: Change[], isSelected: boolean): void => {
    const next = new Set(selected);
    for (const { key } of changes) next[isSelected ? "add" : "delete"](key);
    setSelected(next);
  };
  const toolbar = (visible: Change[]): ReactNode => {
    const shown = visible.filter(({ key }) => keys.has(key));
    const ticked = shown.filter(({ key }) => selected.has(key)).length;
    return (
      <div className="row">
        <Checkbox
          label={`Select all shown (${shown.length})`}
          disabled={shown.length === 0}
          checked={ticked > 0 && ticked === shown.length}
          indeterminate={ticked > 0 && ticked < shown.length}
          onChange={(event) => select(shown, event.target.checked)}
        />
        {chosen.length > ticked && <Label tone="warning">{chosen.length - ticked} selected but not shown</Label>}
        <Button className="go push" disabled={chosen.length === 0} onClick={promote}>
          Promote {count(chosen.length, "key")}
        </Button>
      </div>
    );
  };

  return (
    <>
      {temporary.length > 0 && (
        <Notice tone="warning" title="Some of these values are temporary">
          <ul>
            {temporary.map(({ key, origin, expiresAt }) => (
              <li key={`${origin} ${key}`}>
                <Name text={key} /> in {origin} <Expiry at={expiresAt} />
              </li>
            ))}
          </ul>
        </Notice>
      )}
      <ChangeList
        changes={differences}
        columns={["Target", "Source"]}
        toolbar={toolbar}
        heading={
          <>
            {count(differences.length, "difference")}{" "}
            <span className="muted small">
              −&nbsp;{to} &nbsp; +&nbsp;{from}
            </span>
          </>
        }
        actions={(change) =>
          keys.has(change.key) && (
            // Native, since there can be thousands.
            <label className="row one-line small">
              <input
                type="checkbox"
                aria-label={`Promote ${change.key}`}
                checked={selected.has(change.key)}
                onChange={(event) => select([change], event.target.checked)}
              />
              Promote
            </label>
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
