import {
  CheckIcon,
  GitMergeIcon,
  GitPullRequestClosedIcon,
  GitPullRequestIcon,
  type Icon,
  SkipIcon,
  UndoIcon,
} from "@primer/octicons-react";
import type { ReactNode } from "react";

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

/** Not a state of the API, where such a request stays Published. */
const UNDONE: Look = { label: "Undone", tone: "warning", icon: UndoIcon };

export function lookOf(state: string): Look {
  if (state === "Undone") return UNDONE;
  return STATES[state] ?? { label: state, tone: "neutral", icon: GitPullRequestIcon };
}

export function isOpen(state: string): boolean {
  return state === "PendingReview" || state === "Approved";
}

export function StateBadge({ state }: { state: string }): ReactNode {
  const { label, tone, icon: Picture } = lookOf(state);
  return (
    <span className="state" data-tone={tone} role="status" aria-label="State">
      <Picture /> {label}
    </span>
  );
}
