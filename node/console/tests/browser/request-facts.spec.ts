// What a request's page says comes from the node, and stays true while the request changes.
import { readFileSync } from "node:fs";

import { expect, type Locator, type Page } from "@playwright/test";

import type { Namespace, PublishRequest } from "../../src/api/types";
import { addKey, button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode, User } from "../support/node";

const TEAM = { admin: ["user:dev/tia", "user:dev/tom"] };

function notice(page: Page, text: string): Locator {
  return page.locator(".notice").filter({ hasText: text });
}

/** Returns the ID of the request. */
async function govern(node: DevNode, user: User, path: string, fields: object): Promise<string> {
  const { settings } = await node.call<Namespace>(user, "GET", `/namespaces${path}`);
  const body = { ...settings, governance: { ...settings.governance, ...fields } };
  return (await node.call<{ requestId: string }>(user, "PUT", `/namespaces${path}`, body)).requestId;
}

test("a grant names the admin of the parent whom it still needs", async ({ node, open }) => {
  await node.createNamespace("/team", { roles: TEAM });
  const until = new Date(Date.now() + 3_600_000).toISOString();
  const id = await govern(node, "tia", "/team", {
    temporaryRoles: [{ role: "editor", subject: "user:dev/carl", until }],
  });

  const tom = await open("tom", `/requests/${id}`);
  await expect(region(tom, "Changes")).toContainText(/Temporary roles.*added user:dev\/carl as editor until/);
  await button(tom, "Approve").click();
  await expect(region(tom, "Reviewers")).toContainText("1 approval, needs 1 more");
  await expect(notice(tom, "approvals are missing")).toContainText(
    "an admin of /, such as user:dev/ada or user:dev/bob",
  );
  await inspect(tom, "request-missing-admin");
  await visit(tom, "/?view=all");
  await expect(tom.getByText("1 approval, 1 rule unmet")).toBeVisible();

  const bob = await open("bob", `/requests/${id}`);
  await button(bob, "Approve").click();
  await expect(notice(bob, "You have approved this request")).toBeVisible();
  await expect(region(bob, "Reviewers").getByRole("heading")).toHaveText("Reviewers 2 approvals");
});

test("a request that ends inheritance says who loses a role", async ({ node, open }) => {
  await node.createNamespace("/org", { roles: { ...TEAM, editor: ["group:dev/web"] } });
  const page = await open("bob", "/");
  for (const [field, row] of [
    ["inherit", /Inherit values, roles and schemas\s*Yes → No/],
    ["inheritRoles", /Inherit roles\s*Yes → No/],
  ] as const) {
    const path = `/org/${field.toLowerCase()}`;
    await node.createNamespace(path, { roles: { admin: ["user:dev/kim", "user:dev/tom"] } });
    await visit(page, `/requests/${await govern(node, "tia", path, { [field]: false })}`);
    await expect(region(page, "Changes")).toContainText(row);
    await expect(notice(page, "RolesLost")).toContainText(
      "the requester user:dev/tia (admin), group:dev/web (editor);",
    );
    await expect(page.getByRole("main")).not.toContainText("final key");
  }
  await inspect(page, "request-roles-lost");

  await node.createNamespace("/org/apart", { roles: { admin: ["user:dev/kim", "user:dev/lou"] } });
  const tom = await open("tom", `/requests/${await govern(node, "kim", "/org/apart", { inherit: false })}`);
  await button(tom, "Approve").click();
  await expect(notice(tom, "The request is published")).toContainText("ended your role");
});

test("the form and the review say that a rollout comes first, and whether there is an undo", async ({ node, open }) => {
  const rollout = { stages: [{ name: "canary", readers: ["key:canary"], soak: "1h" }] };
  const settings = { rollout, governance: { workflow: { minApprovers: 1 } } };
  await node.call("ada", "POST", "/namespaces", { path: "/staged", settings });
  await node.createNamespace("/plain", { workflow: { minApprovers: 1, defaultUndoWindow: "1h" } });
  const stages = "in stages, through the rollout of /staged";

  const ada = await open("ada", "/edit/staged");
  await replaceText(await addKey(ada, "limit"), "5");
  await expect(ada.getByText("It needs 1 approval")).toContainText(stages);
  await button(ada, "Submit for review").click();
  await expectState(ada, "Pending review");

  const bob = await open("bob", new URL(ada.url()).pathname.replace("/ui", ""));
  await expect(region(bob, "Your review")).toContainText(new RegExp(`${stages}.*cannot be undone`));
  await inspect(bob, "request-outlook");
  await visit(bob, `/requests/${(await node.submit("/plain", { limit: 5 })).id}`);
  await expect(region(bob, "Publishing options")).toContainText("Undo window of 1h");
  await expect(region(bob, "Your review")).not.toContainText(/in stages|cannot be undone/);
});

test("the form shows every warning, and submits a value that a temporary one hides", async ({ node, open }) => {
  await node.createNamespace("/many");
  const keys = Array.from({ length: 12 }, (_, index) => `file${index}.json`);
  const { id } = await node.submit("/many", Object.fromEntries(keys.map((key) => [key, "{"])));
  const page = await open("ada", `/edit/many?amend=${id}`);
  await expect(page.getByText("InvalidSyntax")).toHaveCount(keys.length);

  await node.createNamespace("/temp");
  await node.publish("/temp", { level: "info" });
  await node.publish("/temp", { level: "debug" }, undefined, { expiresAfter: "1h" });
  await visit(page, "/edit/temp?key=level");
  await replaceText(page.getByLabel("Value of level", { exact: true }), "info");
  await expect(button(page, "Submit for review")).toBeEnabled();
  await button(page, "Submit for review").click();
  await expect(region(page, "Changes").locator("td.value")).toHaveText(["info", "Same value"]);
});

test("an author learns of an amendment that nobody can approve, and of an undo", async ({ node, open }) => {
  await node.createNamespace("/pair");
  const undoable = await node.publish("/pair", { size: 1 }, "Grow", { undoWindow: "1h" });
  await node.decide(undoable.id, "undo", "Too big");
  const { id } = await node.submit("/pair", { limit: 5 }, "Raise the limit");

  const bob = await open("bob", `/edit/pair?amend=${id}`);
  await replaceText(bob.getByLabel("Value of limit", { exact: true }), "6");
  await expect(bob.getByRole("alert")).toContainText("too few people are left to approve");
  await expect(bob.getByText("it cannot get its approvals")).toBeVisible();
  await inspect(bob, "amend-unmeetable");
  await button(bob, "Submit for review").click();
  await expectState(bob, "Pending review");

  const ada = await open("ada", "/");
  await expect(ada.getByRole("listitem").filter({ hasText: "Raise the limit" })).toContainText(/dev\/bob amended it/);
  await expect(ada.getByRole("listitem").filter({ hasText: "Grow" })).toContainText(/dev\/bob undid it.*Too big/);
  await inspect(ada, "inbox-amended");
  await visit(ada, `/requests/${id}`);
  await expectState(ada, "Amended");
});

test("a login of another realm and the grant of a revoked key are not offered for approval", async ({ node, open }) => {
  await node.createNamespace("/keys", { roles: { publisher: ["user:dev/pat", "user:kim"] } });
  const bob = await open("bob", `/requests/${(await node.submit("/keys", { limit: 5 })).id}`);
  await expect(region(bob, "Reviewers").getByRole("listitem")).toHaveText([/dev\/bob/, /dev\/pat/]);

  await node.call("ada", "POST", "/keys", { name: "keys/web", environment: "test", scope: { namespace: "/keys" } });
  await visit(bob, `/requests/${await govern(node, "ada", "/keys", { roles: { viewer: ["key:keys/web"] } })}`);
  await node.call("ada", "DELETE", "/keys/keys/web");
  await expectState(bob, "Outdated");
  await expect(notice(bob, "is outdated")).toContainText("key:keys/web, which has been revoked");
  await expect(button(bob, "Approve")).toBeDisabled();
});

test("the version after an erased one is no secret", async ({ node, open }) => {
  await node.createNamespace("/leak");
  await node.publish("/leak", { dsn: "pasted" });
  const second = await node.publish("/leak", { dsn: "ordinary" });
  const targets = [{ kind: "version", namespace: "/leak", key: "dsn", version: 1 }];
  const erasure = await node.call<{ requestId: string }>("ada", "POST", "/erasures", { namespace: "/leak", targets });
  const page = await open("bob", `/requests/${erasure.requestId}`);
  await button(page, "Approve").click();
  await expect(region(page, "Erasure")).toContainText("The erasure has finished");

  await visit(page, `/requests/${second.id}`);
  await expect(region(page, "Changes")).toContainText("ordinary");
  await expect(region(page, "Changes")).not.toContainText(/secret|pasted/i);
  await inspect(page, "request-after-erasure");
  await visit(page, "/activity/leak");
  await expect(region(page, "Activity")).toContainText("erased → ordinary");
  const download = page.waitForEvent("download");
  await button(page, "Export CSV").click();
  const csv = readFileSync(await (await download).path(), "utf8");
  expect(csv).toContain("ordinary");
  expect(csv).not.toMatch(/secret|pasted/);
});

test("a recursive deletion shows what it ends and who reads it, and can be approved", async ({ node, open }) => {
  await node.createNamespace("/org", { roles: TEAM });
  await node.createNamespace("/org/old", { roles: { viewer: ["user:dev/app"] } });
  const until = new Date(Date.now() + 3_600_000).toISOString();
  await node.createNamespace("/org/old/eu", { temporaryRoles: [{ role: "editor", subject: "user:dev/carl", until }] });
  await node.publish("/org/old/eu", { currency: "EUR", region: "eu" });
  const pending = await node.submit("/org/old", { limit: 5 });
  const key = { name: "org/old/web", environment: "test", scope: { namespace: "/org/old" } };
  await node.call("ada", "POST", "/keys", key);
  await node.readAsApplication("app", "/org/old/eu");
  const deletion = await node.call<{ requestId: string }>("tia", "DELETE", "/namespaces/org/old?recursive=true");

  const tom = await open("tom", `/requests/${deletion.requestId}`);
  await expect(region(tom, "/org/old")).toContainText(new RegExp(`${pending.id}.*dev/app as viewer`));
  await expect(region(tom, "/org/old/eu")).toContainText(/currency, region.*dev\/carl as editor until/);
  await expect(region(tom, "Deletion")).toContainText("It revokes 1 API key: org/old/web");
  await expect(region(tom, "Readers")).toContainText(/cuts off 1 reader.*dev\/app/);
  await inspect(tom, "request-subtree");
  await button(tom, "Approve").click();
  await expectState(tom, "Published");
  await expect(notice(tom, "You have approved this request")).toBeVisible();
  await expect(node.values("/org/old/eu")).rejects.toThrow(/not-found/);
});

test("a request that closes meanwhile closes no dialog, and loses no text", async ({ node, open }) => {
  await node.createNamespace("/busy", { roles: { publisher: ["user:dev/pat"] }, workflow: { minApprovers: 2 } });
  const { id, digest } = await node.publish("/busy", { limit: 5 });
  const [dismissing, commenting] = [await open("pat", `/requests/${id}`), await open("ada", `/requests/${id}`)];
  await button(dismissing, "Dismiss the approval of user:dev/bob").click();
  const dialog = dismissing.getByRole("dialog");
  await dialog.getByLabel("Reason").fill("Not tested");
  await commenting.getByLabel("Comment", { exact: true }).pressSequentially("Wait");

  await node.call<PublishRequest>("pat", "POST", `/publish-requests/${id}/approve`, { digest });
  await expect(dismissing.getByLabel("State", { exact: true })).toHaveText("Published");
  await expect(dialog.getByLabel("Reason")).toHaveValue("Not tested");
  await button(dialog, "Dismiss approval").click();
  await expect(dialog.getByRole("alert")).toContainText(/published/i);

  await expectState(commenting, "Published");
  await commenting.keyboard.type(" a day");
  await expect(commenting.getByLabel("Add a comment")).toHaveValue("Wait a day");
  await button(commenting, "Comment").dblclick();
  await expect(commenting.getByText("Your comment is in the timeline")).toBeVisible();
  await expect(region(commenting, "Timeline").getByText("Wait a day")).toHaveCount(1);
});
