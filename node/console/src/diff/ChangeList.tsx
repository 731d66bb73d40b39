import { ActionIcon, Checkbox } from "@mantine/core";
import { useLocalStorage, useMediaQuery } from "@mantine/hooks";
import { ChevronDownIcon, ChevronRightIcon, LockIcon } from "@primer/octicons-react";
import { type ReactNode, use, useEffect, useMemo, useState } from "react";

import { hasStatus } from "../api/client";
import { useVersion } from "../api/queries";
import { SearchInput } from "../components/page";
import { ShowMore } from "../components/ShowMore";
import { Empty, Pending } from "../components/states";
import { KeyText } from "../components/Visible";
import { keyMatches, shownKey } from "../keys";
import type { Content } from "../values";
import { applyPatch, type Change, textsOf } from "./changes";
import { CutContext, useReportCut, useShown } from "./cut";
import { DiffTable } from "./DiffTable";
import { EffectiveSummary } from "./inherited";
import { ChangeLabels, type Slots } from "./labels";
import { isScalar, ScalarTable } from "./ScalarTable";

const FIRST_CARDS = 30;
/** The most keys of a request, so only a comparison of namespaces has more. */
const FIRST_ROWS = 2000;

interface Props extends Slots {
  changes: Change[];
  heading: ReactNode;
  columns?: [before: string, after: string];
  /** Above the changes that are on the page. */
  toolbar?: (visible: Change[]) => ReactNode;
}

export function ChangeList({ changes, heading, columns = ["Old", "New"], toolbar, ...slots }: Props): ReactNode {
  const [search, setSearch] = useState("");
  const { showsAll } = use(CutContext);
  useEffect(() => setSearch(""), [showsAll]);
  const immediately = { getInitialValueInEffect: false };
  const [layout, setLayout] = useLocalStorage({ key: "confman.diff", defaultValue: "Split", ...immediately });
  const isWide = useMediaQuery("(min-width: 48em)", true, immediately);
  const matching = changes.filter((change) => keyMatches(change.key, search));
  const [scalars, documents] = [matching.filter(isScalar), matching.filter((change) => !isScalar(change))];
  const [shown, setShown] = useShown(FIRST_CARDS, documents.length);
  const [shownRows, setShownRows] = useShown(FIRST_ROWS, scalars.length);
  const rows = scalars.slice(0, shownRows);
  const cards = documents.slice(0, shown);
  useReportCut(matching.length < changes.length);
  return (
    <section className="stack" aria-label="Changes">
      <div className="row spread">
        <h2>{heading}</h2>
        <div className="row">
          {(changes.length > 5 || search) && <SearchInput label="Filter keys" value={search} onChange={setSearch} />}
          {isWide && cards.length > 0 && (
            <Checkbox
              size="xs"
              label="Side by side"
              checked={layout === "Split"}
              onChange={(event) => setLayout(event.target.checked ? "Split" : "Unified")}
            />
          )}
        </div>
      </div>
      {toolbar?.([...rows, ...cards])}
      <ScalarTable changes={rows} columns={columns} {...slots} />
      <ShowMore shown={shownRows} total={scalars.length} noun="row" step={FIRST_ROWS} onChange={setShownRows} />
      {cards.map((change) => (
        <ChangeCard key={change.key} change={change} isSplit={isWide && layout === "Split"} {...slots} />
      ))}
      {search && matching.length === 0 && <Empty title="No changed key matches" />}
      <ShowMore shown={shown} total={documents.length} noun="long value" step={100} onChange={setShown} />
    </section>
  );
}

function afterOf({ after, patch }: Change, before: Content | undefined): Content {
  if (!patch || !before) return after;
  return before.kind === "value" ? { ...before, value: applyPatch(before.value, patch.entries) } : before;
}

function ChangeCard(props: Slots & { change: Change; isSplit: boolean }): ReactNode {
  const { change, isSplit, labels, about, actions, footer } = props;
  const [isOpen, setOpen] = useState(true);
  const base = useVersion(change.base);
  const before = change.before ?? base.data;
  const after = useMemo(() => afterOf(change, before), [change, before]);
  const { key, effective, patch } = change;
  // This login may be unable to read an ancestor: the origin of an overridden value, or the request's own namespace.
  const isReading = change.base !== undefined && !base.data && !hasStatus(base.error, 404);
  const texts = useMemo(() => textsOf({ key, before, after }), [key, before, after]);
  useReportCut((change.base !== undefined && !base.data) || patch?.truncated === true);
  const isMasked = before?.kind === "masked" || after.kind === "masked";

  return (
    <section className="panel change" aria-label={shownKey(key)} tabIndex={-1} data-item>
      <div className="panel-header">
        <ActionIcon
          variant="subtle"
          color="gray"
          aria-label={`Diff of ${shownKey(key)}`}
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          {isOpen ? <ChevronDownIcon /> : <ChevronRightIcon />}
        </ActionIcon>
        <h3 className="key">
          <KeyText name={key} />
        </h3>
        <ChangeLabels change={{ ...change, before, after }} texts={texts} />
        {labels?.(change)}
        <span className="push row">{actions?.(change)}</span>
      </div>
      {isOpen && about?.(change)}
      {isOpen && effective && (
        <p className="diff-summary">
          <span className="muted">Effective value</span> <EffectiveSummary change={effective} />
        </p>
      )}
      {!isOpen ? null : isReading ? (
        <Pending query={base} />
      ) : after.kind === "erased" ? (
        <p className="padded muted">Erased: this value was removed from the history.</p>
      ) : isMasked ? (
        <p className="padded muted">
          <LockIcon /> This value is secret, so it is not shown.
        </p>
      ) : (
        <>
          {!before && <p className="diff-note">The earlier content is not available. This is what was requested.</p>}
          {before?.kind === "erased" && <p className="diff-note">The earlier value was erased.</p>}
          {patch?.truncated && <p className="diff-note">The inherited value may differ in more places than these.</p>}
          {before?.kind !== "erased" && texts[0] === texts[1] && (
            <p className="diff-note">The text is the same on both sides.</p>
          )}
          <DiffTable before={texts[0]} after={texts[1]} isSplit={isSplit && before !== undefined} />
        </>
      )}
      {footer?.(change)}
    </section>
  );
}
