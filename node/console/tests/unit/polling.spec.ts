import { expect, test } from "@playwright/test";

import { requestInterval } from "../../src/api/polling";
import type { PublishRequest } from "../../src/api/types";

function intervalFor(reason: string): number | false {
  const request = { state: "Published", steps: [], delivery: { reason } } as unknown as PublishRequest;
  return requestInterval(request, Date.now());
}

test("a request is polled until its delivery can no longer change", () => {
  for (const reason of ["Queued", "RollingOut", "Soaking", "Baking"]) expect(intervalFor(reason), reason).toBe(2000);
  for (const reason of ["RolloutFailed", "RolloutBlocked", "CrashLooping"])
    expect(intervalFor(reason), reason).toBe(15_000);
  for (const reason of ["Delivered", "Untested", "PartlyProjected", "NotProjected", "Replaced", "Undone"]) {
    expect(intervalFor(reason), reason).toBe(false);
  }
});

test("a pending request is polled until its pull requests are verified", () => {
  for (const [state, check, interval] of [
    ["PendingReview", "Checking", 2000],
    ["PendingReview", "NotCovered", 15_000],
    ["PendingReview", "ForgeUnavailable", 15_000],
    ["PendingReview", "Verified", false],
    ["Rejected", "ForgeUnavailable", false],
  ] as const) {
    const request = { state, steps: [], pullRequests: { state: check } } as unknown as PublishRequest;
    expect(requestInterval(request, Date.now()), `${state}, ${check}`).toBe(interval);
  }
});
