import { expect } from "@playwright/test";

import type { Schemas } from "../../src/api/types";
import { addKey, button, diffOf, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const MISSING = "Required approvals are missing";

function rule(key: string, subject: string): object {
  return { keys: [key], subjects: [subject] };
}

test("a request stays pending, and says why, until its approver rules are met @smoke", async ({ node, open }) => {
  const roles = { publisher: ["group:dev/dba"] };
  await node.createNamespace("/rules", { roles, workflow: { approvers: [rule("db.*", "group:dev/dba")] } });
  await node.createNamespace("/rules/eu", { workflow: { approvers: [rule("tls.*", "user:dev/bob")] } });
  const page = await open("bob", "/browse/rules/eu?tab=policy");
  await expect(region(page, "Approver rules").getByRole("listitem")).toHaveText([
    "1 approval from dev/bob for tls.*, required by /rules/eu",
    "1 approval from group:dev/dba for db.*, required by /rules",
  ]);
  await visit(page, "/edit/rules/eu");
  await replaceText(await addKey(page, "db.pool"), "5");
  const rules = page.getByRole("status").filter({ hasText: MISSING }).getByRole("listitem");
  await expect(rules).toHaveText([/group:dev\/dba/]);

  const both = await node.submit("/rules/eu", { "db.host": "a", "tls.mode": "strict" });
  await visit(page, `/requests/${both.id}`);
  await expect(rules).toHaveCount(2);
  await expect(region(page, "Your review")).toContainText("Your approval is not enough");
  await button(page, "Approve").click();
  await expect(rules).toHaveText([/group:dev\/dba/]);
  await expect(region(page, "Reviewers")).toContainText("1 approval, needs 1 more");
  await expect(button(page, "Approve")).toBeDisabled();
  await expectState(page, "Pending review");
  await visit(page, "/?view=all&namespace=/rules");
  await expect(page.getByText("1 approval, 1 rule unmet")).toBeVisible();

  const own = await node.submit("/rules/eu", { "tls.version": "1.3" });
  await visit(page, `/requests/${own.id}`);
  await expect(rules).toHaveCount(1);
  await expect(region(page, "Your review")).not.toContainText("not enough");
  await button(page, "Approve").click();
  await expectState(page, "Published");
});

test("a rule for machines survives the settings form, and says what a request waits for", async ({ node, open }) => {
  const lint = "serviceaccount:ci/lint";
  const workflow = { minApprovers: 1, approvers: [{ ...rule("*", lint), machines: true }] };
  await node.createNamespace("/linted", { roles: { viewer: [lint] }, workflow });
  const page = await open("bob", "/settings/linted?tab=workflow");
  await expect(page.getByLabel("They are machines")).toBeChecked();
  await page.getByLabel("Keys per request").fill("5");
  const saved = page.waitForResponse((response) => response.request().method() === "PUT");
  await button(page, "Save").click();
  expect((await saved).status()).toBe(200);

  const { id } = await node.submit("/linted", { limit: 5 });
  await visit(page, `/requests/${id}`);
  await expect(page.getByRole("status").filter({ hasText: MISSING })).toContainText(/1 machine approval.*urgent/);
  await expect(region(page, "Reviewers")).toContainText("no answer yet");

  const later = await open("ada", "/");
  await later.route(new RegExp(`/publish-requests/${id}(\\?|$)`), async (route) => {
    const request = (await (await route.fetch()).json()) as { review: object };
    await route.fulfill({ json: { ...request, review: { ...request.review, approvalsMissing: 0, unmetRules: [] } } });
  });
  await visit(later, `/requests/${id}`);
  await expect(later.getByText("A reviewer must approve again")).toBeVisible();
});

test("a rule that nobody can meet stands out", async ({ node, open }) => {
  await node.createNamespace("/solo", { workflow: { approvers: [rule("db.*", "user:dev/ada")] } });
  const { id } = await node.submit("/solo", { "db.host": "a" });
  const page = await open("bob", `/requests/${id}`);
  await expect(page.getByRole("alert")).toContainText(/Nobody can give.*someone else must submit/);
  await inspect(page, "request-unmeetable");
});

test("a dismissed approval stops counting, and can be given again", async ({ node, open }) => {
  await node.createNamespace("/manual", { roles: { viewer: ["user:dev/vic"] }, workflow: { publish: "manual" } });
  const { id } = await node.publish("/manual", { limit: 5 });
  const viewer = await open("vic", `/requests/${id}`);
  await expect(region(viewer, "Reviewers")).toContainText("approved");
  await expect(button(viewer, /Dismiss/)).toHaveCount(0);

  const page = await open("bob", `/requests/${id}`);
  await expectState(page, "Approved");
  await button(page, "Dismiss the approval of user:dev/bob").click();
  await button(page, "Dismiss approval").click();
  await expectState(page, "Pending review");
  await expect(page.getByText("You have dismissed the approval of")).toBeVisible();
  await expect(region(page, "Reviewers").getByRole("listitem")).toHaveText([/dev\/bob approval dismissed/]);
  await expect(region(page, "Timeline")).toContainText(/approved this.*dismissed/);
  await button(page, "Approve").click();
  await expectState(page, "Approved");
  await expect(region(page, "Reviewers")).not.toContainText("dismissed");
});

test("a person whom a descendant's rule names reviews without a role in the ancestor", async ({ node, open }) => {
  await node.createNamespace("/org");
  await node.createNamespace("/org/db", {
    roles: { publisher: ["user:dev/dba"] },
    workflow: { approvers: [rule("db.*", "user:dev/dba")], protectInherited: true },
  });
  const { id } = await node.submit("/org", { "db.pool": 5 }, "Shrink the pool");
  const page = await open("dba", "/");
  await page.getByRole("link", { name: "Shrink the pool" }).click();
  await expect(diffOf(page, "db.pool")).toContainText("5");
  await page.getByLabel("Comment", { exact: true }).fill("Why five?");
  await button(page, "Comment only").click();
  await expect(region(page, "Timeline")).toContainText("Why five?");
  await button(page, "Approve").click();
  await expect(region(page, "Your review")).toContainText("You have approved this");
  await expect(region(page, "Reviewers").getByRole("listitem").filter({ hasText: "dev/dba" })).toHaveCount(1);
  await expect(page.getByRole("alert")).toHaveCount(0);
  await expect(page.getByRole("main")).not.toContainText("could not be loaded");
  // No event tells of this.
  await node.decide(id, "approve");
  await expectState(page, "Published");
  await expect(button(page, "Take back")).toHaveCount(0);
});

// The node has no forge, so the results of its checks are added to its responses.
test("a request follows the check of its pull requests, and links only https URLs", async ({ node, open }) => {
  await node.createNamespace("/pulls");
  const { id } = await node.submit("/pulls", { limit: 5 });
  const page = await open("bob", "/");
  const url = "https://git.example.com/acme/config/pulls/7";
  const pull = { repository: "acme/config", number: 7, url, commit: "9fceb02d0ae598e95dc970b74767f19372d61af8" };
  const merged = { ...pull, mergedAt: new Date().toISOString(), approvers: ["user:dev/bob"] };
  const note = "dev/dan's approval was dismissed";
  const items = [merged, { ...merged, number: 8, url: "javascript:void(0)", approvers: [], notes: [note] }];
  let pullRequests: Schemas["PullRequestsView"] = { state: "Checking" };
  await page.route(new RegExp(`/publish-requests/${id}(\\?|$)`), async (route) => {
    const request = (await (await route.fetch()).json()) as Schemas["PublishRequestView"];
    const review = { ...request.review, nativeApprovalsMissing: pullRequests.items ? 1 : undefined };
    await route.fulfill({ json: { ...request, review, pullRequests } });
  });
  await page.route(/\/api\/v1\/audit\//, async (route) => {
    const events = (await (await route.fetch()).json()) as Schemas["AuditPage"];
    const workflow = { requestId: id, pullRequest: { ...pull, approvals: [{ principal: "user:dev/cleo" }] } };
    const actor = { principal: "user:system:confman-node" };
    await route.fulfill({
      json: { ...events, items: [{ ...events.items[0], action: "request.approved", actor, workflow }] },
    });
  });

  await page.clock.install();
  await visit(page, `/requests/${id}`);
  const panel = region(page, "Pull requests");
  await expect(panel).toContainText("Checking");
  for (const [next, text] of [
    [{ state: "ForgeUnavailable", message: "the forge answered 503" }, /Forge unavailable.*the forge answered 503/],
    [{ state: "NotCovered", message: "limit <b>differs</b>" }, /Not covered.*limit <b>differs<\/b>/],
    [
      { state: "Verified", items },
      /Verified.*#7.*9fceb02d0ae5.*Approved by dev\/bob.*#8.*No approval counts.*dismissed/,
    ],
  ] satisfies [Schemas["PullRequestsView"], RegExp][]) {
    pullRequests = next;
    await page.clock.fastForward(15_000);
    await expect(panel).toContainText(text);
  }
  await expect(panel.getByRole("link")).toHaveAttribute("href", url);
  await expect(panel.getByRole("link")).toHaveAttribute("rel", /noopener/);
  await expect(page.getByText("1 more approval in Confman")).toBeVisible();

  await visit(page, "/audit?namespace=/pulls");
  await expect(region(page, "Events")).toContainText(/dev\/cleo.*approved in pull request acme\/config#7/);
  await expect(page.getByRole("link", { name: "acme/config#7" })).toHaveAttribute("href", url);
});
