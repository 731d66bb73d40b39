import { expect, test } from "@playwright/test";

import { requestInterval } from "../../src/api/polling";
import type { PublishRequest } from "../../src/api/types";

function intervalFor(state: string): number | false {
  const request = { state: "Published", steps: [], delivery: { state } } as unknown as PublishRequest;
  return requestInterval(request, Date.now());
}

test("a request is polled until its delivery can no longer change", () => {
  for (const state of ["Queued", "RollingOut", "Baking"]) expect(intervalFor(state), state).toBe(2000);
  expect(intervalFor("Failed")).toBe(15_000);
  for (const state of ["Delivered", "Replaced", "Ended"]) {
    expect(intervalFor(state), state).toBe(false);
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
