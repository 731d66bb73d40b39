import { expect, type Locator, type Page } from "@playwright/test";

import type { PublishRequest } from "../../src/api/types";
import { addKey, button, diffOf, expectState, region, replaceText, test, visit } from "../support/fixtures";
import type { DevNode } from "../support/node";

/** A parent with `values`, and its child `prod`. */
async function createTree(node: DevNode, parent: string, values: Record<string, unknown>): Promise<string> {
  await node.createNamespace(parent);
  await node.createNamespace(`${parent}/prod`);
  await node.publish(parent, values);
  return `${parent}/prod`;
}

function summary(page: Page, key: string): Locator {
  return diffOf(page, key).getByText("Effective value").locator("+ span");
}

/** The old and the new value of a scalar. */
function sides(page: Page, key: string): Locator {
  return diffOf(page, key).locator(".value");
}

function requestId(page: Page): string {
  return page.url().split("/").at(-1) ?? "";
}

/** Larger than the values that `review.effective` includes. */
function large(timeout: number): object {
  return { padding: "x".repeat(2000), timeout };
}

test("an override and its deletion show the inherited value, in the preview and in review @smoke", async ({
  node,
  open,
}) => {
  const child = await createTree(node, "/environments", { timeout: 30 });
  const page = await open("ada", `/edit${child}?key=timeout`);
  await replaceText(page.getByLabel("Value of timeout"), "3");
  await page.getByRole("link", { name: "Preview" }).click();
  await expect(sides(page, "timeout")).toHaveText(["30 inherited from /environments", "3"]);
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(sides(page, "timeout")).toHaveText(["30 inherited from /environments", "3"]);
  await expect(diffOf(page, "timeout").getByRole("deletion")).toHaveText("30");
  await expect(diffOf(page, "timeout")).not.toContainText("Added");
  await node.decide(requestId(page), "approve");
  await expectState(page, "Published");

  await page.goto(`${node.url}/ui/edit${child}?key=timeout`);
  await button(page, "Delete key").click();
  await page.getByRole("link", { name: "Preview" }).click();
  await expect(sides(page, "timeout")).toHaveText(["3", "30 inherited from /environments"]);
  await expect(diffOf(page, "timeout")).toContainText("Deleted");
  await expect(diffOf(page, "timeout").getByRole("insertion")).toHaveText("30");
  await diffOf(page, "timeout").getByRole("link", { name: "/environments" }).click();
  await expect(page).toHaveURL(/\/browse\/environments\?key=timeout$/);
});

test("an override that equals the inherited value can be submitted", async ({ node, open }) => {
  const child = await createTree(node, "/pinned", { size: 1 });
  const page = await open("ada", `/edit${child}`);
  await addKey(page, "size");
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(sides(page, "size")).toHaveText(["1 inherited from /pinned", "1"]);
});

test("objects are compared with the inherited ones, and inherited secrets stay masked @smoke", async ({
  node,
  open,
}) => {
  const wide = (value: number): object =>
    Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`m${at}`, value]));
  const schema = { properties: { password: { "x-confman-encrypted": true } } };
  await node.createNamespace("/objects", { schema: { inline: JSON.stringify(schema) } });
  await node.createNamespace("/objects/prod");
  await node.publish("/objects", { small: { timeout: 1 }, large: large(1), wide: wide(1), password: "old-secret" });
  const values = { small: { timeout: 2 }, large: large(2), wide: wide(2), password: "new-secret" };
  const override = await node.publish("/objects/prod", values);
  const page = await open("bob", `/requests/${override.id}`);
  await expect(diffOf(page, "wide").getByRole("deletion").first()).toHaveText('"m0": 1,');
  await expect(diffOf(page, "large").getByRole("deletion")).toHaveText('"timeout": 1');

  const { id } = await node.submit("/objects/prod", { small: undefined, large: undefined, password: undefined });
  await visit(page, `/requests/${id}`);
  await expectState(page, "Pending review");
  for (const key of ["small", "large"]) {
    await expect(diffOf(page, key).getByRole("deletion")).toHaveText('"timeout": 2');
    await expect(diffOf(page, key).getByRole("insertion")).toHaveText('"timeout": 1');
  }
  await expect(sides(page, "password")).toHaveText(["Secret", "Secret inherited from /objects"]);
  expect(await page.content()).not.toMatch(/(old|new)-secret/);
});

test("a login that cannot read the parent sees the revealed value, without a link", async ({ node, newPage }) => {
  await node.createNamespace("/hidden");
  await node.createNamespace("/hidden/prod", { roles: { viewer: ["key:child-reader"] } });
  await node.publish("/hidden", { large: large(1) });
  await node.publish("/hidden/prod", { large: large(2) });
  const { id } = await node.submit("/hidden/prod", { large: undefined });
  const { key } = await node.call<{ key: string }>("ada", "POST", "/keys", {
    name: "child-reader",
    environment: "dev",
  });
  const page = await newPage();
  await page.goto(`${node.url}/ui/requests/${id}`);
  await page.getByLabel("Token or API key").fill(key);
  await page.keyboard.press("Enter");
  await expect(diffOf(page, "large").getByRole("insertion")).toHaveText('"timeout": 1');
  await expect(summary(page, "large")).toContainText("(from /hidden)");
  await expect(summary(page, "large").getByRole("link")).toHaveCount(0);
});

test("a single deletion is outdated once the value that it reveals changes", async ({ node, open }) => {
  const child = await createTree(node, "/revealed", { port: 80 });
  await node.publish(child, { port: 443 });
  const body = { namespace: child, key: "port", operation: "Delete" };
  const { id } = await node.call<PublishRequest>("ada", "POST", "/publish-requests", body);
  const page = await open("bob", `/requests/${id}`);
  await expect(sides(page, "port")).toHaveText(["443", "80 inherited from /revealed"]);
  await node.publish("/revealed", { port: 8080 });
  await expect(diffOf(page, "port")).toContainText("is still 443, but its inherited value has changed");
  await expect(button(page, "Approve")).toBeDisabled();
});

test("requests for final and inherit list the values and namespaces that change", async ({ node, open }) => {
  const child = await createTree(node, "/locked", { region: "eu", size: 1 });
  await node.publish(child, { region: "us" });
  type Pending = { requestId: string };
  const final = await node.call<Pending>("ada", "PATCH", "/config/locked/region:meta", { final: true });
  const page = await open("bob", `/requests/${final.requestId}`);
  const cells = region(page, "Effective values").getByRole("cell");
  await expect(cells).toHaveText([child, "region", '"us" → "eu" (from /locked)']);
  await expect(page.getByRole("complementary", { name: "Review" })).toContainText(`${child} inherits`);

  const governance = { workflow: { minApprovers: 1 }, inherit: false };
  const inherit = await node.call<Pending>("ada", "PUT", `/namespaces${child}`, { governance });
  await visit(page, `/requests/${inherit.requestId}`);
  await expect(cells).toHaveText([child, "size", "1 (from /locked) → (none)"]);
});

test("a value that revives a final key says that it needs an admin", async ({ node, open }) => {
  const child = await createTree(node, "/dormant", { db: "first" });
  await node.call("ada", "PATCH", "/config/dormant/db:meta", { final: true });
  await node.publish("/dormant", { db: undefined });
  await node.publish(child, { db: "own" });
  const page = await open("ada", "/edit/dormant");
  await replaceText(await addKey(page, "db"), "second");
  const notice = page.getByText("This needs an admin's approval");
  await expect(notice).toBeVisible();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(notice).toBeVisible();
  await node.decide(requestId(page), "approve");
  await expectState(page, "Published");
  await expect(notice).toHaveCount(0);
});

test("a change waits for a protected descendant's freeze, and warns once it is unprotected", async ({ node, open }) => {
  const child = await createTree(node, "/frozen", { size: 1 });
  await node.call("ada", "PUT", `/namespaces${child}:freeze`, { freeze: {} });
  const { id } = await node.submit("/frozen", { size: 2 });
  const page = await open("bob", `/browse${child}?tab=policy`);
  await expect(page.getByText("Protected: its approvals and freezes apply")).toBeVisible();
  await visit(page, `/requests/${id}`);
  await expect(page.getByRole("status").filter({ hasText: "Once approved, it waits" })).toContainText(child);
  await button(page, "Approve").click();
  await expect(page.getByRole("status").filter({ hasText: "Approved, and waiting" })).toContainText(child);
  await node.decide(id, "reject", "Not during the freeze");

  const workflow = { minApprovers: 1, protectInherited: false };
  const loosening = await node.call<{ requestId: string }>("ada", "PUT", `/namespaces${child}:workflow`, { workflow });
  await node.decide(loosening.requestId, "approve");
  await visit(page, `/browse${child}?tab=policy`);
  await expect(page.getByText("Not protected")).toBeVisible();
  await visit(page, `/requests/${(await node.submit("/frozen", { size: 3 })).id}`);
  await expect(page.getByRole("listitem").filter({ hasText: "UnprotectedDescendant" })).toContainText(child);
  await expect(page.getByText("Once approved, it waits")).toHaveCount(0);
});

test("a namespace's audit view marks the events of its ancestors", async ({ node, open }) => {
  const child = await createTree(node, "/audited", { above: 1 });
  await node.publish(child, { own: 1 });
  const page = await open("bob", `/audit?namespace=${child}&action=config.published`);
  await expect(page.getByRole("row", { name: "above" })).toContainText("Inherited");
  await expect(page.getByRole("row", { name: "own" })).not.toContainText("Inherited");
  await visit(page, "/audit?namespace=/audited&action=config.published");
  await expect(page.getByRole("row", { name: "above" })).not.toContainText("Inherited");
});

test("a resubmitted restore keeps its expected revision until the user drops it", async ({ node, open }) => {
  await node.createNamespace("/restored");
  const first = await node.publish("/restored", { size: 1 });
  const { steps } = await node.call<PublishRequest>("ada", "GET", `/publish-requests/${first.id}`);
  const restoreTo = steps.at(-1)?.at ?? "";
  await expect.poll(() => Date.now()).toBeGreaterThan(Date.parse(restoreTo) + 1);
  await node.publish("/restored", { size: 2 });
  const body = { namespace: "/restored", restoreTo };
  const { id } = await node.call<PublishRequest>("ada", "POST", "/publish-requests", body);
  await node.decide(id, "reject", "Not yet");
  const page = await open("ada", `/requests/${id}`);
  await button(page, "Edit and resubmit").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(page.getByText("This request covers the whole namespace")).toBeVisible();

  await node.publish("/restored", { other: 1 });
  await expect(node.decide(requestId(page), "approve")).rejects.toThrow("superseded");
  await expectState(page, "Superseded");
  await button(page, "Edit and resubmit").click();
  await expect(page.getByRole("alert")).toContainText("the content of /restored");
  await expect(button(page, "Submit for review")).toBeDisabled();
  await button(page, "Change only these keys").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(page.getByText("This request covers the whole namespace")).toHaveCount(0);
});
