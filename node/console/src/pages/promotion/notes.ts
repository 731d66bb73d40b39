// What a promotion adds to its reason.
import type { PromotionSource } from "../../api/promotion";
import { shownKeys } from "../../keys";
import { count } from "../../text";

/** Keeps a note well within the length of a reason. */
const MAX_NAMED_KEYS = 5;
const MAX_REASON_CHARS = 300;

export function originalReason(reason: string): string {
  const start = Array.from(reason).slice(0, MAX_REASON_CHARS).join("");
  return `Original reason: ${start}${start === reason ? "" : "…"}`;
}

export function someKeys(keys: string[]): string {
  const rest = keys.length > MAX_NAMED_KEYS ? ` and ${count(keys.length - MAX_NAMED_KEYS, "more key")}` : "";
  return shownKeys(keys.slice(0, MAX_NAMED_KEYS)) + rest;
}

/** Rewords the nodes' account of a source's progress, in which "delivered" means only that the next read gets it. */
export function shownProgress(progress: string): string {
  return progress.replace(/(?<=^|\), )delivered(?=$| \()/g, "available");
}

/** Tells the target's reviewers where a change comes from, whatever reason is given. */
export function originNote(origin: string, source?: PromotionSource): string {
  return `Promoted from ${origin}${source?.summary ? `; at the source: ${shownProgress(source.summary)}` : ""}.`;
}
