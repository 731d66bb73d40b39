import "../styles/settings-diff.css";

import { type ReactNode, useMemo, useState } from "react";

import type { Schemas } from "../api/types";
import { ShowMore } from "../components/ShowMore";
import { Visible } from "../components/Visible";
import { DiffTable } from "./DiffTable";
import { LONG_LINE } from "./rows";
import { type SettingRow, settingRows } from "./settings";

const FIRST_ROWS = 6;
/** Longer values get lines of their own. */
const INLINE_CHARACTERS = 60;

/** `isBrief` shows only the first rows at first. A reviewer gets all. */
export function SettingsChanges(props: { settings: Schemas["SettingsDiffView"]; isBrief?: boolean }): ReactNode {
  const { settings, isBrief = false } = props;
  const rows = useMemo(() => settingRows(settings), [settings]);
  const [shown, setShown] = useState(isBrief ? FIRST_ROWS : Infinity);
  if (rows.length === 0) return <p className="muted">The settings mean the same as before.</p>;
  return (
    <div className="settings-diff" data-brief={isBrief || undefined}>
      <dl>
        {rows.slice(0, shown).map((row, index) => (
          <div key={index}>
            <dt>
              <Visible text={row.name} />
            </dt>
            <Sides row={row} isBrief={isBrief} />
          </div>
        ))}
      </dl>
      <ShowMore shown={shown} total={rows.length} noun="setting" step={100} onChange={setShown} />
    </div>
  );
}

function Sides({ row: { before, after, isSet }, isBrief }: { row: SettingRow; isBrief: boolean }): ReactNode {
  const side = (Mark: "del" | "ins", text: string | undefined): ReactNode =>
    text === undefined ? (
      <span className="muted">not set</span>
    ) : (
      <Mark className="mono">
        <Visible text={text} />
      </Mark>
    );
  if (isSet) {
    const members = (verb: string, Mark: "del" | "ins", text?: string): ReactNode =>
      text?.split("\n").map((member, index) => (
        <div key={index}>
          <span className="muted">{verb}</span> {side(Mark, member)}
        </div>
      ));
    return (
      <dd>
        {members("removed", "del", before)}
        {members("added", "ins", after)}
      </dd>
    );
  }
  const isLong = [before, after].some((text = "") => text.length > INLINE_CHARACTERS);
  const needsTable = [before, after].some((text = "") => text.includes("\n") || text.length > LONG_LINE);
  const pair = needsTable ? (
    <DiffTable before={before} after={after} isSplit={false} />
  ) : (
    <>
      {side("del", before)} <span className="muted">→</span> {side("ins", after)}
    </>
  );
  const isFolded = isBrief && `${before ?? ""}${after ?? ""}`.split("\n").length > FIRST_ROWS;
  return (
    <dd data-long={isLong || undefined}>
      {isFolded ? (
        <details>
          <summary>{before === undefined ? "Set" : after === undefined ? "Removed" : "Replaced"}</summary>
          {pair}
        </details>
      ) : (
        pair
      )}
    </dd>
  );
}
