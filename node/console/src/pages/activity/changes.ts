// The activity feed as rows, diffs and CSV.
import type { KeyChange, Schemas } from "../../api/types";
import { deployOf } from "../../deploys";
import { settingsSummary } from "../../diff/settings";
import { toCsv } from "../../download";
import { shownKey } from "../../keys";

export type Activity = Schemas["ActivityView"];
export type ActivityKey = Schemas["ActivityKey"];

/** A large change continues on the next page, with its earlier keys. */
export function joinPages(items: Activity[]): Activity[] {
  const byIndex = new Map<number, Activity>();
  for (const item of items) {
    byIndex.set(item.index, { ...item, keys: [...item.keys, ...(byIndex.get(item.index)?.keys ?? [])] });
  }
  return [...byIndex.values()];
}

export function changesValues({ action }: Activity): boolean {
  return action.startsWith("config.");
}

/** Whether it published the values of a request, with or without review. */
export function publishesRequest({ action, request }: Activity): boolean {
  return action === "config.published" || (action === "config.unreviewed" && Boolean(request));
}

export function kindOf(change: Activity): [label: string, tone?: string] {
  const { action, request, reason, keys, author } = change;
  if (action === "config.published") return ["Published", "done"];
  if (action === "config.unreviewed" && deployOf(author)) return ["Deploy", "warning"];
  if (action === "config.unreviewed") return [request ? "Unreviewed" : "Direct write", "warning"];
  if (action === "config.rolled-back") return [request ? "Undo" : "Rollback", "warning"];
  // Sweeps have no action of their own. Only a reader of their namespace gets the reason.
  if (action === "entry.described" && keys.length === 0) {
    return request ? ["Erasure", "danger"] : [reason ? "Re-encryption" : "Settings"];
  }
  if (action === "entry.described") return ["Key settings"];
  // The moves of a rollout have no action of their own either.
  if (change.rolloutStep) return ["Rollout", "info"];
  return [action === "namespace.updated" ? "Settings" : action];
}

/** Reverts a change that has no request. A key that was inherited becomes inherited again. */
export function inverseOf({ namespace, keys }: Activity): KeyChange[] {
  return keys.map(({ key, before, after }) => ({
    key,
    expectedVersion: after?.namespace === namespace ? after.version : 0,
    ...(before?.namespace === namespace
      ? { operation: "Rollback", toVersion: before.version }
      : { operation: "Delete" }),
  }));
}

function valueCells(side: ActivityKey["before"]): string[] {
  if (!side) return ["", "", ""];
  const text = side.omitted ? "" : typeof side.value === "string" ? side.value : JSON.stringify(side.value);
  return [text, side.erased ? "erased" : (side.omitted ?? side.type ?? ""), side.namespace];
}

/** One line for each key. */
export function activityCsv(changes: Activity[]): string {
  const sides = ["Old", "New"].flatMap((side) => [`${side} value`, `${side} type`, `${side} origin`]);
  const lines = changes.flatMap((change) => {
    const { time, namespace, keys, author, approvers, request, reason } = change;
    return (keys.length > 0 ? keys : [undefined]).map((each) => [
      ...[time, kindOf(change)[0], namespace, shownKey(each?.key ?? "")],
      ...[each?.before, each?.after].flatMap(valueCells),
      ...[author, approvers.join(", "), request?.id ?? "", reason ?? "", settingsSummary(change.settings)],
    ]);
  });
  return toCsv([
    ["Time", "Change", "Namespace", "Key", ...sides, "Author", "Approvers", "Request", "Reason", "Settings"],
    ...lines,
  ]);
}
