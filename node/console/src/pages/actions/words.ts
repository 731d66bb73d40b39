// What the console calls the actions. The nodes decide which of them are open, and what each needs and does.
import type { DryRun } from "../../api/actions";
import type { Action } from "../../api/types";
import { count } from "../../text";

const WAYS_BACK: Record<string, string | undefined> = {
  deactivate: "End",
  undo: "Undo",
  abort: "Abort",
  revert: "Revert",
};

const WAYS_ON: Record<string, string | undefined> = { promote: "Promote", retry: "Retry" };

export function isWayBack({ action }: Action): boolean {
  return action in WAYS_BACK;
}

export function movesRollout({ action }: Action): boolean {
  return action in WAYS_ON || action === "abort";
}

export function labelOf({ action, needs }: Action): string {
  if (action === "promote" && needs === "secondPublisher") return "Promote early";
  return WAYS_BACK[action] ?? WAYS_ON[action] ?? action;
}

export function whoIsNeeded({ needs, approvals }: Pick<Action, "needs" | "approvals">): string {
  if (needs === "nobody") return "Nobody else is needed.";
  if (needs === "secondPublisher") return "A second reviewer must do the same.";
  if (approvals === 0) return "It needs no approval.";
  return approvals ? `It needs at least ${count(approvals, "approval")}.` : "Others must agree.";
}

/** Where the change is after the action, if it is still in a rollout. */
export function describeDelivery({ needs, delivery, stage }: DryRun): string | undefined {
  if (needs === "secondPublisher") return "Until then, nothing changes.";
  if (delivery === "Queued") return "The change is then queued in the rollout.";
  if (delivery === "RollingOut") return `The change is then in stage ${stage ?? ""} of the rollout.`;
  if (delivery === "Baking") return "The change is then in the bake of the rollout.";
  if (delivery === "Failed") return "The change then stays published until it is reverted or fixed.";
  return undefined;
}
