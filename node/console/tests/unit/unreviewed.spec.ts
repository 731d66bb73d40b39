import { expect, test } from "@playwright/test";

import type { Namespace, PublishRequest } from "../../src/api/types";
import { type Activity, kindOf, publishesRequest } from "../../src/pages/activity/changes";
import { workflowInputOf, workflowOf } from "../../src/pages/admin/inputs";
import { isUnreviewed, PUBLISH_NOW, unreviewedOutcome } from "../../src/unreviewed";

function dryRun(members: object = {}): PublishRequest {
  return { operation: "Put", state: "Approved", requiredApprovals: 0, ...members } as PublishRequest;
}

test("a dry run without approvals is published at once, unless something holds it", () => {
  const waitingFor = (reason: string): PublishRequest => dryRun({ review: { waiting: { reason } } });
  expect(unreviewedOutcome(dryRun())).toBe(PUBLISH_NOW);
  expect(unreviewedOutcome(dryRun({ requiredApprovals: 1 }), { minApprovers: 0 })).toBeUndefined();
  expect(unreviewedOutcome(dryRun({ standby: "off" }))?.effect).toContain("activated");
  expect(unreviewedOutcome(dryRun(), { publish: "manual" })?.effect).toContain("until someone publishes");
  expect(unreviewedOutcome(waitingFor("Frozen"))?.effect).toContain("after the freeze");
  expect(unreviewedOutcome(waitingFor("Scheduled"))?.effect).toContain("publish time");
});

test("a recovery of root admins is not an unreviewed request", () => {
  expect(isUnreviewed(dryRun({ operation: "Govern" }))).toBe(true);
  expect(isUnreviewed(dryRun({ operation: "Govern", recoversAdmins: true }))).toBe(false);
});

test("an unreviewed request is told from a direct write", () => {
  const write = { action: "config.unreviewed" } as Activity;
  const request = { ...write, request: { id: "pr-1" } } as Activity;
  expect([kindOf(write)[0], publishesRequest(write)]).toEqual(["Direct write", false]);
  expect([kindOf(request)[0], publishesRequest(request)]).toEqual(["Unreviewed", true]);
});

test("the workflow form keeps minApprovers 0 apart from an inherited number", () => {
  for (const workflow of [{ requireApproval: false, minApprovers: 0 }, { requireApproval: false }]) {
    const namespace = { settings: { governance: { workflow } } } as Namespace;
    expect(workflowOf(workflowInputOf(namespace), namespace)).toEqual(workflow);
  }
});
