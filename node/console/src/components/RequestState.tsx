import {
  AlertIcon,
  CheckIcon,
  ClockIcon,
  GitMergeIcon,
  GitPullRequestClosedIcon,
  GitPullRequestIcon,
  type Icon,
  PencilIcon,
  SkipIcon,
  UndoIcon,
  ZapIcon,
} from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { PublishRequest } from "../api/types";
import { isOnStandby } from "../terms";
import { count } from "../text";
import { type Approvals, isUnreviewed } from "../unreviewed";

interface Look {
  label: string;
  tone: string;
  icon: Icon;
}

export const STATES: Record<string, Look> = {
  PendingReview: { label: "Pending review", tone: "success", icon: GitPullRequestIcon },
  Approved: { label: "Approved", tone: "info", icon: CheckIcon },
  Published: { label: "Published", tone: "done", icon: GitMergeIcon },
  Rejected: { label: "Rejected", tone: "danger", icon: GitPullRequestClosedIcon },
  Withdrawn: { label: "Withdrawn", tone: "neutral", icon: UndoIcon },
  Superseded: { label: "Superseded", tone: "neutral", icon: SkipIcon },
};

/** Not states of the API, where such requests stay Published, Withdrawn or open. */
const DERIVED: Record<string, Look> = {
  Undone: { label: "Undone", tone: "warning", icon: UndoIcon },
  Amended: { label: "Amended", tone: "neutral", icon: PencilIcon },
  Outdated: { label: "Outdated", tone: "warning", icon: AlertIcon },
  Standby: { label: "On standby", tone: "info", icon: ZapIcon },
  Waiting: { label: "Waiting", tone: "info", icon: ClockIcon },
  Scheduled: { label: "Scheduled", tone: "info", icon: ClockIcon },
};

interface Status extends Approvals {
  state: string;
  undone?: unknown;
  outdated?: unknown;
  revisedBy?: string | null;
  temporary?: PublishRequest["temporary"];
  waiting?: { reason: string } | null;
}

export function displayState(request: Status): string {
  const { state, undone, outdated, waiting, temporary } = request;
  if (undone) return "Undone";
  if (state === "Withdrawn" && request.revisedBy) return "Amended";
  if (outdated) return "Outdated";
  if (isOnStandby({ state, temporary })) return "Standby";
  if (state !== "Approved") return state;
  if (waiting?.reason === "Scheduled") return "Scheduled";
  return isUnreviewed(request) ? "Waiting" : state;
}

export function lookOf(state: string): Look {
  return STATES[state] ?? DERIVED[state] ?? { label: state, tone: "neutral", icon: GitPullRequestIcon };
}

export function isOpen(state: string): boolean {
  return state === "PendingReview" || state === "Approved";
}

/** "1 of 2 approvals". Just "1 approval" where a fraction would exceed one, or pass for complete although it `isShort`. */
export function approvalCount(counted: number, needed: number, isShort: boolean): string {
  const isFraction = counted < needed || (counted === needed && needed > 0 && !isShort);
  return isFraction ? `${counted} of ${needed} approvals` : count(counted, "approval");
}

export function StateBadge({ state }: { state: string }): ReactNode {
  const { label, tone, icon: Picture } = lookOf(state);
  return (
    <span className="state" data-tone={tone} role="status" aria-label="State">
      <Picture /> {label}
    </span>
  );
}
