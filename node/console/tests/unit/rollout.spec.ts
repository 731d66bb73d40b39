import { expect, test } from "@playwright/test";

import { rolloutInterval } from "../../src/api/polling";
import type { Rollout, Schemas } from "../../src/api/types";
import { decisionsFor, decisionsForChange } from "../../src/pages/rollout/decisions";

const IDLE: Rollout = { namespace: "/shop", revision: 1, stages: ["canary", "half"], changes: [], readers: [] };

function rollout(change: Partial<Schemas["RolloutChangeView"]>, attempt?: Partial<Schemas["AttemptView"]>): Rollout {
  const running = { id: 1, since: "", hasSoaked: false, isForEveryone: false, readers: [], namespaces: [], pods: [] };
  return {
    ...IDLE,
    changes: [{ index: 1, namespace: "/shop", keys: [], state: "RollingOut", ...change }],
    attempt: attempt && { ...running, ...attempt },
  };
}

function offered(given: Rollout): string {
  return decisionsFor(given)
    .map(({ label, takesTwo }) => (takesTwo ? `${label} (2)` : label))
    .join(", ");
}

test("each state of a rollout offers its decisions, and skipping takes two people", () => {
  expect(offered(IDLE)).toBe("");
  expect(offered(rollout({ state: "Queued" }))).toBe("Promote, Skip all stages (2)");
  expect(offered(rollout({ state: "Queued", message: "waits for the rollout of /" }))).toBe("");
  expect(offered(rollout({}, { stage: "canary" }))).toBe("Skip the soak (2), Skip all stages (2), Abort");
  expect(offered(rollout({}, { stage: "canary", hasSoaked: true }))).toBe("Promote, Skip all stages (2), Abort");
  expect(offered(rollout({ state: "Baking" }, {}))).toBe("Skip the bake (2), Abort");
  expect(offered(rollout({}, { stage: "half", hasSoaked: true }))).toBe("Promote, Abort");
  expect(offered(rollout({ state: "Baking" }, { hasSoaked: true, endsAt: "2020-01-02T12:00:00Z" }))).toBe("Promote");
  expect(offered(rollout({ state: "Failed" }))).toBe("Retry, Retry without stages (2)");
});

function offeredByName(given: Rollout): string[] {
  const decisions = given.changes.flatMap((change) => decisionsForChange(given, change));
  return decisions.map(({ body }) => `${body.action} ${body.request ?? ""}`);
}

test("an activation is ended or promoted, and never aborted or retried", () => {
  const activation = { requestId: "pr-7", isActivation: true };
  const running = rollout(activation, { stage: "half", hasSoaked: true });
  expect(offered(running)).toBe("Promote");
  expect(offeredByName(running)).toEqual(["end pr-7"]);
  const failed = rollout({ ...activation, state: "Failed" });
  expect(offered(failed)).toBe("");
  expect(offeredByName(failed)).toEqual(["promote pr-7", "end pr-7"]);
});

test("each of several changes is decided by its name", () => {
  const failed = rollout({ state: "Failed", requestId: "pr-1" });
  expect(offeredByName(failed)).toEqual([]);
  const changes = [...failed.changes, ...rollout({ state: "Queued", index: 9 }).changes];
  expect(offeredByName({ ...IDLE, changes })).toEqual(["retry pr-1", "promote write-9", "abort write-9"]);
});

test("a promotion names who gets the changes next", () => {
  expect(decisionsFor(rollout({}, { stage: "canary" }))[0]?.effect).toContain("stage half");
  expect(decisionsFor(rollout({}, { stage: "half" }))[0]?.effect).toContain("All applications");
});

test("a rollout is polled sooner while it has changes, and not at all if there is none", () => {
  expect(rolloutInterval(null)).toBe(false);
  expect(rolloutInterval(rollout({}))).toBeLessThan(Number(rolloutInterval(IDLE)));
});
