// What the console calls the actions. The nodes decide which of them are open, and what each needs.
import type { Action } from "../../api/types";
import { count } from "../../text";

interface Words {
  label: string;
  effect: string;
}

const WAYS_BACK: Record<string, Words | undefined> = {
  deactivate: { label: "End", effect: "Applications get the values that they would have without this activation." },
  undo: { label: "Undo", effect: "The earlier values return at once, also in the namespaces that inherit them." },
  abort: {
    label: "Abort",
    effect: "The rollout withholds the change. It stays published until it is reverted or fixed.",
  },
  revert: { label: "Revert", effect: "A new request takes the change out of the current values." },
};

const WAYS_ON: Record<string, Words | undefined> = {
  promote: {
    label: "Promote",
    effect: "The rollout moves on to its next step. After the bake, it can no longer be aborted.",
  },
  retry: { label: "Retry", effect: "The change is rolled out again, from the first stage." },
};

export function isWayBack({ action }: Action): boolean {
  return action in WAYS_BACK;
}

export function movesRollout({ action }: Action): boolean {
  return action in WAYS_ON || action === "abort";
}

export function wordsOf({ action, needs }: Action): Words {
  const words = WAYS_BACK[action] ?? WAYS_ON[action] ?? { label: action, effect: "" };
  return action === "promote" && needs === "secondPublisher" ? { ...words, label: "Promote early" } : words;
}

export function whoIsNeeded({ needs, approvals }: Pick<Action, "needs" | "approvals">): string {
  if (needs === "nobody") return "Nobody else is needed.";
  if (needs === "secondPublisher") return "A second reviewer must do the same.";
  if (approvals === 0) return "It needs no approval.";
  return approvals ? `It needs at least ${count(approvals, "approval")}.` : "Others must agree.";
}
