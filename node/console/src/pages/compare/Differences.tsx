// The differences between one pair of namespaces, and their promotion.
import "../../styles/compare.css";

import { Checkbox } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { useRefusal } from "../../auth/login";
import { Expiry } from "../../components/Expiry";
import { FailureLabel } from "../../components/FailureLabel";
import { GuardedButton, RefusalNote } from "../../components/GuardedButton";
import { useOverlays } from "../../components/overlays";
import { Label } from "../../components/page";
import { Notice } from "../../components/states";
import { KeyName } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import type { Change } from "../../diff/changes";
import { shownKey } from "../../keys";
import { count } from "../../text";
import { putOf } from "../../values";
import { PromoteValues } from "../promotion/PromoteValues";
import { type Difference, failureNote, type Pair } from "./pairs";

export function Differences({ from, to, differences }: Pair & { differences: Difference[] }): ReactNode {
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  const { showDialog } = useOverlays();
  const refusal = useRefusal(to, "editor");
  // Promoting copies values: it deletes nothing, and secrets are never read.
  const promotable = differences.filter((each) => each.source && !each.source.sensitive);
  const keys = new Set(promotable.map(({ key }) => key));
  const failures = new Map(differences.map(({ key, source }) => [key, source?.failure]));
  const chosen = promotable.filter(({ key }) => selected.has(key));
  // Only nodes that cannot list permanent values return these.
  const temporary = differences.flatMap((each) =>
    [each.target, each.source].flatMap((value) => (value?.expiresAt ? value : [])),
  );
  const promote = (): void => {
    const changes = chosen.map((each) => ({
      ...putOf(each.key, each.source ?? {}),
      expectedVersion: each.target?.origin === to ? each.target.version : 0,
    }));
    const submission = { namespace: to, changes, reason: `Promote from ${from}` };
    showDialog((close) => (
      <PromoteValues from={from} submission={submission} note={failureNote(chosen)} onClose={close} />
    ));
  };
  const select = (changes: Change[], isSelected: boolean): void => {
    const next = new Set(selected);
    for (const { key } of changes) next[isSelected ? "add" : "delete"](key);
    setSelected(next);
  };
  const toolbar = (visible: Change[]): ReactNode => {
    // A failed value must be selected by itself.
    const shown = visible.filter(({ key }) => keys.has(key) && (!failures.get(key) || selected.has(key)));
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
        <GuardedButton
          refusal={refusal}
          className="go push"
          disabled={!refusal && chosen.length === 0}
          onClick={promote}
        >
          Promote {count(chosen.length, "key")}
        </GuardedButton>
      </div>
    );
  };

  return (
    <div className="stack compared-pair">
      {temporary.length > 0 && (
        <Notice tone="warning" title="Some of these values are temporary">
          <ul>
            {temporary.map(({ key, origin, expiresAt }) => (
              <li key={`${origin} ${key}`}>
                <KeyName name={key} /> in {origin} <Expiry at={expiresAt} />
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {promotable.length > 0 && <RefusalNote refusal={refusal} namespace={to} />}
      <ChangeList
        changes={differences}
        columns={["Target", "Source"]}
        toolbar={toolbar}
        labels={({ key }) => <FailureLabel failure={failures.get(key)} />}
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
                aria-label={`Promote ${shownKey(change.key)}`}
                checked={selected.has(change.key)}
                onChange={(event) => select([change], event.target.checked)}
              />
              Promote
            </label>
          )
        }
      />
    </div>
  );
}
