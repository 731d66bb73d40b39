// What a publisher can do with a rollout in its present state.
import type { Rollout, Schemas } from "../../api/types";

export interface Decision {
  label: string;
  /** What happens to applications. */
  effect: string;
  body: Schemas["RolloutDecisionBody"];
  takesTwo?: boolean;
}

const FULL: Decision = {
  label: "Skip all stages",
  effect: "All applications get the changes at once, and the bake begins.",
  body: { action: "promote", full: true },
  takesTwo: true,
};

const ABORT: Decision = {
  label: "Abort",
  effect:
    "All applications return to the last good values. The changes stay published: undo or revert their requests, or " +
    "publish a fix.",
  body: { action: "abort" },
};

const RETRIES: Decision[] = [
  {
    label: "Retry",
    effect: "The failed changes are rolled out again, from the first stage.",
    body: { action: "promote", retry: true },
  },
  {
    label: "Retry without stages",
    effect: "All applications get the failed changes at once.",
    body: { action: "promote", retry: true, full: true },
    takesTwo: true,
  },
];

function whileRunning({ stage, hasSoaked, endsAt }: Schemas["AttemptView"], stages: string[]): Decision[] {
  const body = { action: "promote" } as const;
  const takesTwo = !hasSoaked;
  if (stage == null) {
    const effect = "The changes become the last good values, and can no longer be aborted.";
    // The nodes refuse an abort after the bake.
    const hasEnded = hasSoaked && endsAt != null && Date.parse(endsAt) <= Date.now();
    return [{ label: hasSoaked ? "Promote" : "Skip the bake", effect, body, takesTwo }, ...(hasEnded ? [] : [ABORT])];
  }
  const next = stages[stages.indexOf(stage) + 1];
  const effect = next === undefined ? FULL.effect : `The applications of stage ${next} get the changes too.`;
  const skips = hasSoaked && next === undefined ? [] : [FULL];
  return [{ label: hasSoaked ? "Promote" : "Skip the soak", effect, body, takesTwo }, ...skips, ABORT];
}

export function decisionsFor({ attempt, changes, stages }: Rollout): Decision[] {
  const retries = changes.some(({ state }) => state === "Failed") ? RETRIES : [];
  if (attempt) return [...whileRunning(attempt, stages), ...retries];
  // A queued change with a message waits for an ancestor's rollout.
  if (!changes.some(({ state, message }) => state === "Queued" && !message)) return retries;
  const effect = "The applications of the first stage get the queued changes.";
  return [{ label: "Promote", effect, body: { action: "promote" } }, FULL, ...retries];
}
