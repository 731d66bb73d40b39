import { ActionIcon, SegmentedControl } from "@mantine/core";
import { useLocalStorage, useMediaQuery } from "@mantine/hooks";
import { ChevronDownIcon, ChevronRightIcon, LockIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useState } from "react";

import { hasStatus } from "../api/client";
import { useVersion } from "../api/queries";
import { Label, SearchInput } from "../components/page";
import { ShowMore } from "../components/ShowMore";
import { Empty, Pending } from "../components/states";
import { Visible } from "../components/Visible";
import { includesIgnoringCase, INVISIBLE } from "../text";
import { type Content, contentOf, textOf, typeName } from "../values";
import { applyPatch, type Change } from "./changes";
import { useReportCut } from "./cut";
import { DiffTable } from "./DiffTable";
import { EffectiveSummary } from "./inherited";

const FIRST_CHANGES = 30;

interface Props {
  changes: Change[];
  heading: ReactNode;
  /** At the end of a key's header. */
  actions?: (change: Change) => ReactNode;
}

export function ChangeList({ changes, heading, actions }: Props): ReactNode {
  const [search, setSearch] = useState("");
  const [shown, setShown] = useState(FIRST_CHANGES);
  const immediately = { getInitialValueInEffect: false };
  const [layout, setLayout] = useLocalStorage({ key: "confman.diff", defaultValue: "Split", ...immediately });
  const isWide = useMediaQuery("(min-width: 48em)", true, immediately);
  const matching = changes.filter((change) => includesIgnoringCase(change.key, search));
  useReportCut(Math.min(shown, matching.length) < changes.length);
  return (
    <section className="stack" aria-label="Changes">
      <div className="row spread">
        <h2>{heading}</h2>
        <div className="row">
          {(changes.length > 5 || search) && <SearchInput label="Filter keys" value={search} onChange={setSearch} />}
          {isWide && (
            <SegmentedControl
              size="xs"
              aria-label="Diff layout"
              data={["Split", "Unified"]}
              value={layout}
              onChange={setLayout}
            />
          )}
        </div>
      </div>
      {matching.slice(0, shown).map((change) => (
        <ChangeCard key={change.key} change={change} isSplit={isWide && layout === "Split"}>
          {actions?.(change)}
        </ChangeCard>
      ))}
      {search && matching.length === 0 && <Empty title="No changed key matches" />}
      <ShowMore shown={shown} total={matching.length} noun="key" step={100} onChange={setShown} />
    </section>
  );
}

/** Quotes tell "1" from 1, and show an empty string and outer spaces. A bare side could pass for a quoted one. */
function textsOf(before: Content | undefined, after: Content, changesType: boolean): (string | undefined)[] {
  const sides = [before, after];
  const strings = sides.map((side) => (side?.kind === "value" && typeof side.value === "string" ? side.value : null));
  const isBlank = (text?: string | null): boolean => text?.trim() === "";
  const isLine = (text?: string | null): boolean => text?.includes("\n") === false;
  const quotesLines = changesType || strings.some((text) => isBlank(text) || (isLine(text) && text !== text?.trim()));
  return sides.map((side, at) => side && textOf(side, isBlank(strings[at]) || (quotesLines && isLine(strings[at]))));
}

function afterOf({ after, patch }: Change, before: Content | undefined): Content {
  if (!patch || !before) return after;
  return before.kind === "value" ? { ...before, value: applyPatch(before.value, patch.entries) } : before;
}

function ChangeCard(props: { change: Change; isSplit: boolean; children: ReactNode }): ReactNode {
  const { change, isSplit, children } = props;
  const [isOpen, setOpen] = useState(true);
  const base = useVersion(change.base);
  const before = useMemo(() => change.before ?? (base.data && contentOf(base.data)), [change.before, base.data]);
  const after = useMemo(() => afterOf(change, before), [change, before]);
  const { key, note, status, effective, patch } = change;
  const isOverride = effective !== undefined && effective.after?.namespace === effective.namespace;
  const isDeleted = after.kind === "absent" || (effective !== undefined && !isOverride);
  // The overridden value is an ancestor's, which this login may be unable to read.
  const isReading = change.base !== undefined && !base.data && !(isOverride && hasStatus(base.error, 404));
  const [typeBefore, typeAfter] = [before && typeName(before), typeName(after)];
  const changesType = typeBefore !== undefined && typeAfter !== undefined && typeBefore !== typeAfter;
  const texts = useMemo(() => textsOf(before, after, changesType), [before, after, changesType]);
  useReportCut((change.base !== undefined && !base.data) || patch?.truncated === true);
  const isMasked = before?.kind === "masked" || after.kind === "masked";

  return (
    <section className="panel change" aria-label={key} tabIndex={-1} data-item>
      <div className="panel-header">
        <ActionIcon
          variant="subtle"
          color="gray"
          aria-label={`Diff of ${key}`}
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          {isOpen ? <ChevronDownIcon /> : <ChevronRightIcon />}
        </ActionIcon>
        <h3 className="key">
          <Visible text={key} />
        </h3>
        {before?.kind === "absent" && after.kind !== "absent" && <Label tone="success">{status ?? "Added"}</Label>}
        {isOverride && <Label tone="info">Override</Label>}
        {isDeleted && <Label tone="danger">{status ?? "Deleted"}</Label>}
        {changesType ? (
          <Label tone="warning">
            {typeBefore} → {typeAfter}
          </Label>
        ) : (
          <span className="muted small">{typeAfter ?? typeBefore}</span>
        )}
        {note && <Label>{note}</Label>}
        {after.kind === "value" && after.value === "" && <Label>Empty</Label>}
        {texts.some((text) => (text ?? "").search(INVISIBLE) >= 0) && (
          <Label tone="warning">Invisible characters</Label>
        )}
        <span className="push row">{children}</span>
      </div>
      {isOpen && effective && (
        <p className="diff-summary">
          <span className="muted">Effective value</span> <EffectiveSummary change={effective} />
        </p>
      )}
      {!isOpen ? null : isReading ? (
        <Pending query={base} />
      ) : isMasked ? (
        <p className="padded muted">
          <LockIcon /> This value is secret, so it is not shown.
        </p>
      ) : (
        <>
          {!before && <p className="diff-note">The earlier content is not available. This is what was requested.</p>}
          {patch?.truncated && <p className="diff-note">The inherited value may differ in more places than these.</p>}
          {texts[0] === texts[1] && <p className="diff-note">The text is the same on both sides.</p>}
          <DiffTable before={texts[0]} after={texts[1]} isSplit={isSplit && before !== undefined} />
        </>
      )}
    </section>
  );
}
