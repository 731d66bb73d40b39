// A request's undo window, automatic undo and publish time, which reviewers approve with its changes.
import type { PublishRequest, Submission } from "./api/types";
import { localTime } from "./text";

export type Terms = Pick<Submission, "undoWindow" | "autoUndo" | "publishAt">;

/** As typed. `publishAt` is local time. */
export interface TermsInput {
  undoWindow: string;
  autoUndo: boolean;
  publishAt: string;
}

export const NO_TERMS: TermsInput = { undoWindow: "", autoUndo: false, publishAt: "" };

/** The node judges them, so a time that the browser cannot read is sent as typed. */
export function termsOf({ undoWindow, autoUndo, publishAt }: TermsInput): Terms {
  const time = new Date(publishAt);
  const utc = Number.isNaN(time.getTime()) ? publishAt : time.toISOString().replace(".000Z", "Z");
  return { undoWindow: undoWindow.trim() || undefined, autoUndo: autoUndo || undefined, publishAt: utc || undefined };
}

/** For submitting a request again. A time that has passed is dropped. */
export function inputOf({ undoWindow, autoUndo, publishAt }: PublishRequest): TermsInput {
  return {
    undoWindow: undoWindow ?? "",
    autoUndo: autoUndo ?? false,
    publishAt: publishAt && isAhead(publishAt) ? localTime(publishAt) : "",
  };
}

/** False for a missing period, and for `0s`. */
export function isPositive(period: string | null | undefined): period is string {
  return /[1-9]/.test(period ?? "");
}

export function isAhead(time: string | null | undefined): boolean {
  return time != null && Date.parse(time) > Date.now();
}
