import type { Rollout, Schemas } from "../../api/types";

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

/** The names of the pods that have the running changes and are not ready. One that is leaving does not count. */
export function unreadyPods({ attempt, observed }: Rollout): string[] {
  const pods = attempt ? (observed?.workloads.flatMap((workload) => workload.pods) ?? []) : [];
  return pods
    .filter(({ hasChanges, health }) => hasChanges && health !== "Ready" && health !== "Terminating")
    .map(({ name }) => name);
}
