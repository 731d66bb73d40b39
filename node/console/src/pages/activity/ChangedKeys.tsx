import { Button } from "@mantine/core";
import { LockIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useState } from "react";
import { Link } from "wouter";

import { useNamespace } from "../../api/queries";
import { ShowMore } from "../../components/ShowMore";
import { InOrder, KeyText } from "../../components/Visible";
import { DiffTable } from "../../diff/DiffTable";
import { shownKey } from "../../keys";
import { urls } from "../../urls";
import { contentOf, fileText, summaryOf, textOf } from "../../values";
import { firstChangedLine } from "./changedLine";
import type { ActivityKey } from "./changes";

const FIRST_KEYS = 8;
const INLINE_CHARACTERS = 80;
const EXCERPT_CHARACTERS = 32;

export function ChangedKeys({ namespace, keys }: { namespace: string; keys: ActivityKey[] }): ReactNode {
  const [shown, setShown] = useState(FIRST_KEYS);
  const isReadable = useNamespace(namespace) !== undefined;
  return (
    <div>
      <dl className="activity-keys">
        {keys.slice(0, shown).map((change) => (
          <div key={change.key}>
            <dt className="key">
              {isReadable ? (
                <Link className="key" href={urls.history(namespace, change.key)}>
                  <KeyText name={change.key} />
                </Link>
              ) : (
                <KeyText name={change.key} />
              )}
            </dt>
            <Values namespace={namespace} change={change} />
          </div>
        ))}
      </dl>
      <ShowMore shown={shown} total={keys.length} noun="key" step={100} onChange={setShown} />
    </div>
  );
}

function firstDifference(first: string, second: string): number {
  let index = 0;
  while (index < first.length && first[index] === second[index]) index++;
  return index;
}

function excerptAt(text: string, index: number): string {
  const start = Math.max(0, index - EXCERPT_CHARACTERS / 2);
  const end = start + EXCERPT_CHARACTERS;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}

function Values({ namespace, change: { key, before, after } }: { namespace: string; change: ActivityKey }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const changesType = Boolean(before?.type && after?.type && before.type !== after.type);
  const [oldFile, newFile] = [fileText(before ?? {}), fileText(after ?? {})];
  const line = useMemo(() => firstChangedLine(oldFile, newFile), [oldFile, newFile]);
  const [oldText, newText] = line
    ? [line.before ?? "", line.after ?? ""]
    : [summaryOf(before ?? {}), summaryOf(after ?? {})];
  const isLong = Math.max(oldText.length, newText.length) > INLINE_CHARACTERS;
  const difference = firstDifference(oldText, newText);
  const show = (side: ActivityKey["before"], summary: string, Mark: "del" | "ins"): ReactNode => {
    if (!side) return <span className="muted">no value</span>;
    if (line && summary === "") return <span className="muted">nothing</span>;
    const text = changesType && side.type === "string" ? JSON.stringify(side.value) : summary;
    return (
      <span>
        {side.erased && <span className="muted">erased</span>}
        {side.omitted === "secret" && !side.erased && (
          <span className="muted">
            <LockIcon size={14} /> secret
          </span>
        )}
        {side.omitted === "expired" && <span className="muted">no longer retained</span>}
        {!side.omitted && (
          <Mark className="mono">
            <InOrder text={isLong ? excerptAt(text, difference) : text} />
          </Mark>
        )}
        {side.namespace !== namespace && <span className="muted small"> from {side.namespace}</span>}
      </span>
    );
  };
  return (
    <>
      <dd>
        {line && <span className="muted small">{line.place}:</span>} {show(before, oldText, "del")} →{" "}
        {show(after, newText, "ins")}{" "}
        {(isLong || Boolean(oldFile ?? newFile)) && (
          <Button
            variant="default"
            size="compact-xs"
            aria-label={`Diff of ${shownKey(key)}`}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            Diff
          </Button>
        )}
      </dd>
      {isOpen && (
        <dd className="panel">
          <DiffTable
            before={textOf(contentOf(before ?? undefined))}
            after={textOf(contentOf(after ?? undefined))}
            isSplit={false}
          />
        </dd>
      )}
    </>
  );
}
