// Requests that need no approval, and what submitting one does.
import type { PublishRequest, Schemas } from "./api/types";

export type Approvals = Partial<Pick<PublishRequest, "requiredApprovals" | "recoversAdmins">>;

export function isUnreviewed({ requiredApprovals, recoversAdmins }: Approvals): boolean {
  return requiredApprovals === 0 && !recoversAdmins;
}

interface Outcome {
  button: string;
  effect: string;
}

export const PUBLISH_NOW: Outcome = { button: "Publish now", effect: "It is published at once, without review." };

/** What submitting does, by its dry run. Undefined if the request would be reviewed. */
export function unreviewedOutcome(dryRun: PublishRequest, workflow?: Schemas["Workflow"]): Outcome | undefined {
  if (!isUnreviewed(dryRun)) return undefined;
  const later = (effect: string): Outcome => ({ button: "Submit without review", effect });
  if (dryRun.standby) return later("It can be activated at once, without review.");
  if (workflow?.publish === "manual") return later("It needs no approval, and waits until someone publishes it.");
  const waiting = dryRun.review?.waiting;
  if (!waiting) return PUBLISH_NOW;
  const when = waiting.reason === "Frozen" ? "after the freeze" : "at its publish time";
  return later(`It is published ${when}, without review.`);
}
