// What a publisher can do with a rollout in its present state.
import type { Rollout, Schemas } from "../../api/types";

type Change = Schemas["RolloutChangeView"];

export interface Decision {
  label: string;
  /** What happens to applications. */
  effect: string;
  /** Ending an activation is an undo, and so goes to its request instead of the rollout. */
  body: Schemas["RolloutDecisionBody"] | { action: "end"; request: string };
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
    "All applications lose the running changes, except activations. The changes stay published: undo or revert " +
    "their requests, or publish a fix.",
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

export function isRunning({ state }: Change): boolean {
  return state === "RollingOut" || state === "Baking";
}

/** Corrects `decisions` for the applications that get every change when it is published. */
function withUnstaged({ isWatch, unstaged = [] }: Rollout, decisions: Decision[]): Decision[] {
  if (isWatch) {
    const effect = "All applications have the changes already. This moves only the watch.";
    return decisions
      .filter((decision) => decision.body.action !== "abort" && decision !== FULL)
      .map((decision) => (decision.body.action === "end" ? decision : { ...decision, effect }));
  }
  if (unstaged.length === 0) return decisions;
  const effect = `The staged applications lose what you abort. It stays published, and with ${unstaged.join(", ")}: undo it, or publish a fix.`;
  return decisions.map((decision) => (decision.body.action === "abort" ? { ...decision, effect } : decision));
}

/** The decisions for which the node chooses the changes. It never aborts or retries an activation that way. */
export function decisionsFor(rollout: Rollout): Decision[] {
  return withUnstaged(rollout, stagedDecisions(rollout));
}

function stagedDecisions({ attempt, changes, stages }: Rollout): Decision[] {
  const ordinary = changes.filter(({ isActivation }) => !isActivation);
  const retries = ordinary.some(({ state }) => state === "Failed") ? RETRIES : [];
  if (attempt) {
    const moves = whileRunning(attempt, stages).filter((decision) => decision !== ABORT || ordinary.some(isRunning));
    return [...moves, ...retries];
  }
  // A queued change with a message waits for an ancestor's rollout.
  if (!changes.some(({ state, message }) => state === "Queued" && !message)) return retries;
  const effect = "The applications of the first stage get the queued changes.";
  return [{ label: "Promote", effect, body: { action: "promote" } }, FULL, ...retries];
}

/** The decisions that name one change. Those of `decisionsFor` are enough for an ordinary change that is alone. */
export function decisionsForChange(rollout: Rollout, change: Change): Decision[] {
  return withUnstaged(rollout, stagedDecisionsForChange(rollout, change));
}

function stagedDecisionsForChange({ attempt, changes }: Rollout, change: Change): Decision[] {
  const request = change.requestId ?? `write-${change.index}`;
  const isAlone = changes.length === 1;
  const hasFailed = change.state === "Failed";
  const promote: Decision = {
    label: "Promote",
    effect: "This change moves on to its next stage.",
    body: { action: "promote", request },
    takesTwo: isRunning(change) && !attempt?.hasSoaked,
  };
  if (change.isActivation) {
    const effect = "All applications get the values that they would have without this activation.";
    const end: Decision = { label: "End", effect, body: { action: "end", request } };
    return isAlone && !hasFailed ? [end] : [promote, end];
  }
  if (isAlone) return [];
  if (hasFailed) {
    const effect = "This change is rolled out again, from the first stage.";
    return [{ label: "Retry", effect, body: { action: "retry", request } }];
  }
  const effect = "This change is withheld from all applications. It stays published: undo it, or publish a fix.";
  const abort: Decision = { label: "Abort", effect, body: { action: "abort", request } };
  // Running changes move on together, and a queued one starts only after them.
  return attempt ? [abort] : [promote, abort];
}
