// One row for each key whose old and new values fit on a line. Every row is rendered, so none can be overlooked.
import { VisuallyHidden } from "@mantine/core";
import { LockIcon } from "@primer/octicons-react";
import { memo, type ReactNode, useDeferredValue } from "react";

import { KeyText } from "../components/Visible";
import { shownKey } from "../keys";
import type { Content } from "../values";
import { type Change, textsOf } from "./changes";
import { Highlighted } from "./DiffTable";
import { Origin } from "./inherited";
import { ChangeLabels, type Slots } from "./labels";
import { piecesOf } from "./pieces";
import { LONG_LINE } from "./rows";

/** Painted at once; the other rows follow in the next render. */
const FIRST_PAINT_ROWS = 100;

function fitsLine(content: Content): boolean {
  if (content.kind !== "value") return true;
  const { value } = content;
  if (typeof value === "string") return value.length <= LONG_LINE && !value.includes("\n");
  return value === null || typeof value !== "object";
}

export function isScalar({ before, after }: Change): boolean {
  return before !== undefined && fitsLine(before) && fitsLine(after);
}

interface Props extends Slots {
  changes: Change[];
  columns: [before: string, after: string];
}

export function ScalarTable({ changes, columns, labels, about, actions, footer }: Props): ReactNode {
  const painted = useDeferredValue(Infinity, FIRST_PAINT_ROWS);
  if (changes.length === 0) return null;
  return (
    <div className="panel">
      <table className="scalars">
        <thead>
          <tr>
            <th>Key</th>
            <th>{columns[0]}</th>
            <th>{columns[1]}</th>
            {actions && (
              <th className="actions">
                <VisuallyHidden>Actions</VisuallyHidden>
              </th>
            )}
          </tr>
        </thead>
        {changes.slice(0, painted).map((change) => {
          const below = footer?.(change);
          return (
            <tbody key={change.key} aria-label={shownKey(change.key)} tabIndex={-1} data-item>
              <tr>
                <th scope="row">
                  <div className="row">
                    <span className="key">
                      <KeyText name={change.key} />
                    </span>
                    <ChangeLabels change={change} texts={textsOf(change)} />
                    {labels?.(change)}
                  </div>
                  {about?.(change)}
                </th>
                <ValueCells change={change} />
                {actions && (
                  <td className="actions">
                    <div className="row end">{actions(change)}</div>
                  </td>
                )}
              </tr>
              {below && (
                <tr>
                  <td colSpan={actions ? 4 : 3}>{below}</td>
                </tr>
              )}
            </tbody>
          );
        })}
      </table>
    </div>
  );
}

const ValueCells = memo(function ValueCells({ change }: { change: Change }): ReactNode {
  const { key, effective } = change;
  const isMasked = change.before?.kind === "masked" || change.after.kind === "masked";
  const [before, after] = textsOf(change).map((text) => (text === undefined ? undefined : { number: 1, text }));
  const row = { before, after, changed: isMasked || before?.text !== after?.text };
  const pieces = piecesOf(row);
  return (["before", "after"] as const).map((side) => {
    const line = row[side];
    const kind = !line ? "filler" : !row.changed ? undefined : side === "before" ? "removed" : "added";
    const origin = effective?.[side]?.namespace;
    return (
      <td key={side} className="value" data-kind={kind}>
        {change[side]?.kind === "erased" ? (
          <em>Erased</em>
        ) : line && isMasked ? (
          <span>
            <LockIcon size={12} /> <em>Secret</em>
          </span>
        ) : line && side === "after" && !row.changed && !effective ? (
          <em>Same value</em>
        ) : (
          <Highlighted kind={kind} pieces={pieces[side]} />
        )}
        {origin && origin !== effective.namespace && (
          <small>
            {" "}
            inherited from <Origin path={origin} name={key} />
          </small>
        )}
      </td>
    );
  });
});
