// How soon to read again what changes without an event of the watch API: deliveries, checks of pull requests, and
// whatever depends on the clock.
import type { Namespace, PublishRequest, Rollout } from "./types";

const SOON_MS = 2000;
const LATER_MS = 15_000;
/** The operator reports a delivery some time after the publish or undo that starts it. */
const FIRST_REPORT_MS = 30_000;

export function requestInterval(request: PublishRequest | undefined, now: number): number | false {
  if (!request) return false;
  const { state, steps, object, undone, undoUntil, review, delivery, pullRequests } = request;
  if (state === "PendingReview" && pullRequests && pullRequests.state !== "Verified") {
    return pullRequests.state === "Checking" ? SOON_MS : LATER_MS;
  }
  if (state !== "Published") return review?.waiting ? LATER_MS : false;
  const reason = delivery?.reason ?? "";
  const isRecent = now - Date.parse(undone?.at ?? steps.at(-1)?.at ?? "") < FIRST_REPORT_MS;
  if (["Queued", "RollingOut", "Soaking", "Baking"].includes(reason) || (object && isRecent)) return SOON_MS;
  if (["RolloutFailed", "RolloutBlocked", "CrashLooping"].includes(reason)) return LATER_MS;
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
