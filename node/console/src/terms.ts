// A request's terms: when it is published and how it is taken back. Reviewers approve them with its changes.
import type { PublishRequest, Schemas, Submission } from "./api/types";
import { localTime } from "./text";

export type Terms = Pick<
  Submission,
  "undoWindow" | "autoUndo" | "publishAt" | "urgent" | "expiresAfter" | "standby" | "availableFor"
>;

/** As typed. `publishAt` is local time. */
export interface TermsInput {
  undoWindow: string;
  autoUndo: boolean;
  publishAt: string;
  urgent?: boolean;
  expiresAfter?: string;
  standby?: string;
  availableFor?: string;
}

export const NO_TERMS: TermsInput = { undoWindow: "", autoUndo: false, publishAt: "" };

/** The node judges them, so a time that the browser cannot read is sent as typed. */
export function termsOf(input: TermsInput): Terms {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter = "", standby = "", availableFor = "" } = input;
  const time = new Date(publishAt);
  const utc = Number.isNaN(time.getTime()) ? publishAt : time.toISOString().replace(".000Z", "Z");
  return {
    undoWindow: undoWindow.trim() || undefined,
    autoUndo: autoUndo || undefined,
    publishAt: utc || undefined,
    urgent: urgent === true || undefined,
    expiresAfter: expiresAfter.trim() || undefined,
    standby: standby.trim() || undefined,
    availableFor: availableFor.trim() || undefined,
  };
}

/** For submitting a request again. A time that has passed is dropped. */
export function inputOf(request: PublishRequest): TermsInput {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor } = request;
  return {
    undoWindow: undoWindow ?? "",
    autoUndo: autoUndo ?? false,
    publishAt: publishAt && isAhead(publishAt) ? localTime(publishAt) : "",
    urgent: urgent ?? false,
    expiresAfter: expiresAfter ?? "",
    standby: standby ?? "",
    availableFor: availableFor ?? "",
  };
}

/** An approved standby change, which is activated and never published. An activation is never in that state. */
export function isOnStandby({
  state,
  temporary,
}: Partial<Pick<PublishRequest, "temporary">> & { state: string }): boolean {
  return state === "Approved" && Boolean(temporary?.standby);
}

/** When a published request is to be taken back. Undefined once it has been. */
export function pendingEnd({
  temporary,
  undone,
}: Pick<PublishRequest, "temporary"> & { undone?: unknown }): string | undefined {
  return undone ? undefined : (temporary?.expiresAt ?? undefined);
}

/** False for a missing period, and for `0s`. */
export function isPositive(period: string | null | undefined): period is string {
  return /[1-9]/.test(period ?? "");
}

export function isAhead(time: string | null | undefined): boolean {
  return time != null && Date.parse(time) > Date.now();
}

/** The node's limit, where no namespace sets a lower one. */
export const MAX_UNDO_WINDOW = "7d";
const UNIT_SECONDS: Record<string, number> = { d: 86_400, h: 3600, m: 60, s: 1 };
const INITIAL_UNDO_WINDOW = "1h";

function secondsOf(period: string): number {
  let seconds = 0;
  for (const [, amount, unit = ""] of period.matchAll(/(\d+)([dhms])/g)) {
    seconds += Number(amount) * (UNIT_SECONDS[unit] ?? 0);
  }
  return seconds;
}

/** The `defaultUndoWindow` of a new namespace. Undefined where those above it have chosen one, or forbid undo. */
export function initialUndoWindow(inherited: Schemas["Workflow"] | undefined): string | undefined {
  const longest = inherited?.maxUndoWindow ?? INITIAL_UNDO_WINDOW;
  if (inherited?.defaultUndoWindow || !isPositive(longest)) return undefined;
  return secondsOf(longest) < secondsOf(INITIAL_UNDO_WINDOW) ? longest : INITIAL_UNDO_WINDOW;
}
