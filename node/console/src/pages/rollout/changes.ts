import type { Schemas } from "../../api/types";

export type Change = Schemas["RolloutChangeView"];

/** How an action names the change. */
export function idOf({ requestId, index }: Change): string {
  return requestId ?? `write-${index}`;
}

export function nameOf({ requestName, requestId, index }: Change): string {
  return requestName ?? requestId ?? `Write ${index}`;
}

export function isRunning({ state }: Change): boolean {
  return state === "RollingOut" || state === "Baking";
}
