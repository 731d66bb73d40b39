// What a key's table row and its card have in common.
import type { ReactNode } from "react";

import { Label } from "../components/page";
import { INVISIBLE } from "../text";
import { typeName } from "../values";
import { type Change, isOverride, subtleDifference, typeChange } from "./changes";

/** What a page adds to each key. */
export interface Slots {
  labels?: (change: Change) => ReactNode;
  /** What the key is for. */
  about?: (change: Change) => ReactNode;
  actions?: (change: Change) => ReactNode;
  footer?: (change: Change) => ReactNode;
}

export function ChangeLabels({ change, texts }: { change: Change; texts: (string | undefined)[] }): ReactNode {
  const { before, after, note, status, effective } = change;
  const isDeleted = after.kind === "absent" || (effective !== undefined && !isOverride(change));
  const types = typeChange(change);
  const subtle = subtleDifference(texts);
  return (
    <>
      {before?.kind === "absent" && after.kind !== "absent" && <Label tone="success">{status ?? "Added"}</Label>}
      {isOverride(change) && <Label tone="info">Override</Label>}
      {isDeleted && <Label tone="danger">{status ?? "Deleted"}</Label>}
      {types ? (
        <Label tone="warning">{types}</Label>
      ) : (
        <span className="muted small">{typeName(after) ?? (before && typeName(before))}</span>
      )}
      {subtle && <Label tone="warning">{subtle}</Label>}
      {note && <Label>{note}</Label>}
      {after.kind === "value" && after.value === "" && <Label>Empty</Label>}
      {texts.some((text) => (text ?? "").search(INVISIBLE) >= 0) && <Label tone="warning">Invisible characters</Label>}
    </>
  );
}
