// How soon to read again what changes without an event of the watch API: deliveries, checks of pull requests, and
// whatever depends on the clock.
import type { Delivery, Namespace, PublishRequest, Rollout, Schemas } from "./types";

const SOON_MS = 2000;
const LATER_MS = 15_000;
const LIST_MS = 5000;

function isUnderWay(delivery: Delivery | null | undefined): boolean {
  return ["Queued", "RollingOut", "Baking"].includes(delivery?.state ?? "");
}

/** Returns the poll interval for a list of requests or changes. */
export function deliveriesInterval(items: { delivery?: Delivery | null }[]): number | false {
  if (items.some(({ delivery }) => isUnderWay(delivery))) return LIST_MS;
  return items.some(({ delivery }) => delivery?.state === "Failed") && LATER_MS;
}

export function nowInterval(now: Schemas["NowView"] | undefined): number {
  return now?.items.some(({ kind }) => kind !== "review") ? LIST_MS : LATER_MS;
}

export function requestInterval(request: PublishRequest | undefined, now: number): number | false {
  if (!request) return false;
  const { state, undone, undoUntil, review, delivery, pullRequests } = request;
  if (state === "PendingReview" && pullRequests && pullRequests.state !== "Verified") {
    return pullRequests.state === "Checking" ? SOON_MS : LATER_MS;
  }
  if (state !== "Published") return review?.waiting ? LATER_MS : false;
  if (isUnderWay(delivery)) return SOON_MS;
  if (delivery?.state === "Failed") return LATER_MS;
  const left = undoUntil && !undone ? Date.parse(undoUntil) - now : -Infinity;
  // A little longer than the window, since the node's clock decides.
  return left > -LATER_MS && Math.max(left, SOON_MS);
}

/** Stages and reads cause no events; configuring a rollout does. */
export function rolloutInterval(rollout: Rollout | null | undefined): number | false {
  if (!rollout) return false;
  return rollout.changes.length > 0 ? SOON_MS : LATER_MS;
}

export function namespacesInterval(namespaces: Namespace[] | undefined, now: number): number | false {
  const isTimed = ({ settings, effective }: Namespace): boolean => {
    const own = settings.governance.freeze;
    return Boolean(effective?.freeze?.until) || Date.parse(own?.from ?? "") > now - LATER_MS;
  };
  return namespaces?.some(isTimed) === true && LATER_MS;
}
