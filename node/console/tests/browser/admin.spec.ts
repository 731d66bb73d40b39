import { expect, type Page, type Request } from "@playwright/test";

import type { Namespace } from "../../src/api/types";
import { button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

async function follow(page: Page, name: string): Promise<void> {
  await page.getByRole("main").getByRole("link", { name, exact: true }).click();
}

async function save(page: Page): Promise<void> {
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
}

/** Returns the ID of the governance request. `consequence` is what the console must ask about first. */
async function saveLoosening(page: Page, consequence?: string): Promise<string> {
  await button(page, "Save").click();
  if (consequence) {
    await expect(page.getByRole("dialog")).toContainText(consequence);
    await button(page, "Save anyway").click();
  }
  await expectState(page, "Pending review");
  return page.url().split("/").at(-1) ?? "";
}

async function settingsOf(node: DevNode, path: string): Promise<Namespace["settings"]> {
  return (await node.call<Namespace>("ada", "GET", `/namespaces${path}`)).settings;
}

test("a team's admin creates a namespace and sets its schema, workflow, freeze and webhook", async ({ node, open }) => {
  await node.createNamespace("/fleet", { roles: { admin: ["user:dev/fleet-admin"] } });
  const page = await open("fleet-admin", "/browse/fleet");
  await follow(page, "New namespace");
  for (const [path, error] of [
    ["/fleet/", "already exists"],
    ["/elsewhere", "must be an admin"],
    ["/fleet/a b", "path"],
  ] as const) {
    await page.getByLabel("Path").fill(path);
    await button(page, "Create namespace").click();
    await expect(page.getByRole("alert")).toContainText(error);
  }
  await button(page, "Add role").click();
  await page.keyboard.type("dev/vic");
  await inspect(page, "new-namespace");
  await page.getByLabel("Path").fill("/fleet/prod");
  await page.keyboard.press("Enter");

  await follow(page, "Schema");
  await node.publish("/fleet/prod", { pool: 500 });
  const blocked = await node.submit("/fleet/prod", { retries: "many" });
  await page.getByLabel("Source").selectOption("inline");
  await replaceText(page.getByLabel("JSON Schema"), "{");
  await expect(region(page, "Dry run")).toContainText("not JSON");
  await replaceText(page.getByLabel("JSON Schema"), '{"type": 5}');
  await expect(region(page, "Dry run")).toContainText(/This schema is not valid(?!It is not JSON)/);
  await page
    .getByLabel("JSON Schema")
    .fill('{"properties": {"pool": {"maximum": 100}, "retries": {"type": "integer"}}}');
  await expect(region(page, "Dry run")).toContainText("1 violation in live values");
  await expect(region(page, "Dry run")).toContainText(`${blocked.id} could no longer be published`);
  await inspect(page, "settings-schema");
  await save(page);

  await follow(page, "Workflow");
  await page.getByLabel("its own workflow").check();
  await page.getByLabel("Longest undo window").fill("2h");
  await button(page, "Add rule").click();
  await page.keyboard.type("db.*\npool\n");
  await page.getByLabel("Reviewers, one per line").fill("dev/bob");
  await inspect(page, "settings-workflow");
  await save(page);

  await follow(page, "Freeze");
  await page.getByLabel("Freeze this namespace").check();
  await page.getByLabel("Until").fill("2001-01-01T00:00");
  await button(page, "Save").click();
  await expect(page.getByRole("alert")).toContainText("in the past");
  await page.getByLabel("Until").fill("2099-01-01T00:00");
  await save(page);
  await inspect(page, "settings-freeze");
  await visit(page, "/browse/fleet");
  const tree = page.getByRole("navigation", { name: "Namespaces" });
  await expect(tree.getByRole("listitem").last()).toHaveText("prodFrozen");
  await expect(page.getByText("Frozen below")).toBeVisible();
  await button(tree, "Namespaces below /fleet").click();
  await expect(tree).toContainText("1 frozen");
  await page.goBack();
  await page.getByLabel("Freeze this namespace").uncheck();
  const lifting = await saveLoosening(page);
  await page.goBack();
  await expect(page.locator(`a[href$="/${lifting}"]`)).toBeVisible();
  await node.decide(lifting, "approve");
  await expect(page.getByLabel("Freeze this namespace")).not.toBeChecked();

  await follow(page, "Webhooks");
  await button(page, "Add webhook").click();
  await page.keyboard.type("chat");
  await page.getByLabel("URL").fill(`${node.url}/hook/{secret}`);
  await page.getByLabel("rejected").check();
  await page.getByLabel("Name of the secret file").fill("chat-hook");
  await expect(page.getByText("'namespace: /fleet/prod'")).toBeVisible();
  await save(page);
  // Nobody made the file, and the admin is told so.
  await node.decide(blocked.id, "reject", "Not a number");
  await expect(region(page, "Deliveries")).toContainText(/Failing.*secret/);
  await page.getByText("How to create it").click();
  await inspect(page, "settings-webhooks");

  await follow(page, "General");
  await page.getByLabel("Owner").fill("fleet@example.com");
  await save(page);
  await inspect(page, "settings-general");
  expect(await settingsOf(node, "/fleet/prod")).toMatchObject({
    webhooks: [{ name: "chat", events: ["rejected"] }],
    governance: {
      owner: "fleet@example.com",
      schema: { inline: expect.stringContaining('"maximum": 100') },
      roles: { viewer: ["user:dev/vic"] },
      workflow: {
        defaultUndoWindow: "1h",
        maxUndoWindow: "2h",
        approvers: [{ keys: ["db.*", "pool"], subjects: ["user:dev/bob"] }],
      },
    },
  });

  await node.createNamespace("/fleet/typo");
  await visit(page, "/settings/fleet/typo");
  await button(page, "Delete namespace").click();
  await button(page, "Delete").click();
  await expect(page.getByText("/fleet/typo is deleted")).toBeVisible();
  await expect(page).toHaveURL(/\/browse\/fleet$/);
  await expect(tree.getByRole("listitem")).toHaveCount(2);
});

test("approval settings stay inherited until they are set", async ({ node, open }) => {
  await node.createNamespace("/strict", { workflow: { minApprovers: 2 } });
  await node.createNamespace("/strict/eu", { workflow: null });
  const workflow = async (): Promise<unknown> => (await settingsOf(node, "/strict/eu")).governance.workflow;
  const page = await open("ada", "/settings/strict/eu?tab=workflow");
  await page.getByLabel("its own workflow").check();
  await expect(page.getByLabel("Approvals for each request")).toHaveAttribute("placeholder", "Inherited: 2");
  await page.getByLabel("Keys per request").fill("5");
  await save(page);
  await follow(page, "General");
  await page.getByLabel("Owner").fill("eu@example.com");
  await save(page);
  expect(await workflow()).toEqual({ maxKeysPerRequest: 5 });

  await follow(page, "Workflow");
  await page.getByLabel("Approvals for each request").fill("3");
  await button(page, "Save").click();
  await expect(page.getByRole("dialog")).toContainText("the number of people with the role publisher is 2");
  await button(page, "Save anyway").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  expect(await workflow()).toEqual({ maxKeysPerRequest: 5, requireApproval: true, minApprovers: 3 });
  await visit(page, "/browse/strict/eu?tab=policy");
  await expect(page.getByText("/strict/eu needs 3 approvals")).toBeVisible();
});

test("a role in another namespace shows without a reload", async ({ node, open }) => {
  const roles = { viewer: ["user:dev/nina"] };
  await node.createNamespace("/first", { roles });
  const page = await open("nina", "/browse/first");
  await page.clock.install();
  await page.reload();
  const tree = page.getByRole("navigation", { name: "Namespaces" });
  await expect(tree).toContainText("first");
  // The refresh that follows the start of the watch must be over.
  await node.publish("/first", { limit: 1 });
  await expect(page.getByRole("row", { name: "limit" })).toBeVisible();
  await node.createNamespace("/second", { roles });
  await page.clock.fastForward(10_000);
  await expect(tree).toContainText("second");
});

test("several changes of settings wait at once, and a save says which it withdrew", async ({ node, open }) => {
  await node.createNamespace("/busy", { freeze: {}, roles: { viewer: ["user:dev/one"] } });
  await node.call("bob", "PUT", "/namespaces/busy:freeze", { freeze: null });
  const page = await open("ada", "/settings/busy?tab=roles");
  await page.getByLabel("Subject").fill("dev/two");
  const first = await saveLoosening(page, "dev/one: no longer viewer, and no other role, at once");
  await page.goBack();
  await expect(page.getByText("2 open governance requests")).toBeVisible();
  await expect(page.getByLabel("Subject")).toHaveCount(0);

  await button(page, "Add role").click();
  await page.keyboard.type("dev/two");
  await page.getByLabel("Role", { exact: true }).selectOption("viewer");
  await button(page, "Add role").click();
  await page.keyboard.type("dev/three");
  await saveLoosening(page, `withdraws request ${first}`);
  await expect(page.getByText(`withdrew request ${first}`)).toBeVisible();
});

test("deleting a namespace that inherits values needs approval", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.createNamespace("/shop/old");
  await node.publish("/shop", { currency: "EUR" });
  const page = await open("ada", "/settings/shop/old");
  await button(page, "Delete namespace").click();
  await button(page, "Delete").click();
  await expect(page.getByRole("heading", { level: 1 })).toContainText("Delete this namespace");
  await expect(page.getByText("its readers lose the inherited values")).toBeVisible();
  await expect(region(page, "Changes")).toHaveCount(0);
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await expect(page.getByText("The namespace was deleted")).toBeVisible();
});

test("a root admin finds a recovery of root admins in the inbox, and can only reject it", async ({ node, open }) => {
  node.recoverAdmin("cleo", "Both admins left");
  const page = await open("ada", "/");
  await expect(page.getByRole("main")).not.toContainText("0 approvals");
  await page.getByRole("link", { name: "Recover root admins" }).click();
  await expect(page.getByRole("alert")).toContainText("This adds root admins on");
  await expect(region(page, "Reason")).toContainText("Both admins left");
  await expect(region(page, "Changes")).toContainText("user:dev/cleo");
  await expect(region(page, "Your review").getByRole("button")).toHaveText(["Reject", "Comment only"]);
  await page.getByLabel("Comment", { exact: true }).fill("We are still here");
  await button(page, "Reject").click();
  await expectState(page, "Rejected");
});

test("an API key is issued, gets a role by approval, shows as a reader and is revoked @smoke", async ({
  node,
  open,
}) => {
  await node.createNamespace("/kiosk", { roles: { admin: ["user:dev/kiosk-admin"] } });
  const page = await open("kiosk-admin", "/browse/kiosk");
  await follow(page, "Settings");
  await follow(page, "API keys");
  await page.getByLabel("Name").fill("reader");
  await button(page, "Issue key").click();
  const key = await page.getByText(/^confman_prod_/).innerText();
  const read = async (): Promise<number> =>
    (await fetch(`${node.url}/api/v1/effective/kiosk`, { headers: { "X-API-Key": key } })).status;
  await inspect(page, "settings-key-issued");
  await button(page, "I have copied it").click();
  await expect(page.getByText(key)).toHaveCount(0);

  await follow(page, "Grant a role");
  await expect(page.getByLabel("Subject").last()).toHaveValue("key:kiosk/reader");
  await inspect(page, "settings-roles");
  const grant = await saveLoosening(page);
  expect(await read()).toBe(404);
  await node.decide(grant, "approve");
  expect(await read()).toBe(200);

  await visit(page, "/browse/kiosk");
  await follow(page, "Readers");
  const rows = region(page, "Readers").locator("tbody tr");
  await expect(rows).toHaveText([/key:kiosk\/reader.*HTTP.*Current version/]);
  await node.publish("/kiosk", { greeting: "hello" });
  await expect(rows).toHaveText([/Older version/]);
  await inspect(page, "readers");

  await visit(page, "/settings/kiosk?tab=keys");
  page.once("dialog", (dialog) => void dialog.accept());
  await button(page, "Revoke kiosk/reader").click();
  await expect(region(page, "API keys")).toContainText("Revoked");
  expect(await read()).toBe(401);
});

test("unsaved settings survive a reload, and never overwrite another admin's change", async ({ node, open }) => {
  await node.createNamespace("/contested", { roles: { viewer: ["user:dev/one", "user:dev/two"] } });
  const page = await open("ada", "/settings/contested?tab=roles");
  await button(page, "Remove role 1").click();
  await node.call("bob", "PUT", "/namespaces/contested:freeze", { freeze: {} });
  await page.reload();
  await expect(page.getByLabel("Subject")).toHaveValue("user:dev/two");
  await expect(button(page, "Save")).toBeEnabled();
  await node.call("bob", "PUT", "/namespaces/contested:roles", { roles: { viewer: ["user:dev/one"] } });
  const notice = page.getByRole("status").filter({ hasText: "changed while you were editing" });
  await expect(notice).toContainText("removed user:dev/two");
  await expect(button(page, "Save")).toBeDisabled();
  await button(page, "Discard edits").click();
  await expect(page.getByLabel("Subject")).toHaveValue("user:dev/one");

  await visit(page, "/settings/");
  await page.getByLabel("Owner").fill("platform@example.com");
  await save(page);
});

test("a viewer browses without receiving secrets, and finds open requests, search and whom to ask @smoke", async ({
  node,
  open,
}) => {
  const schema = { properties: { token: { "x-confman-encrypted": true }, pin: { "x-confman-sensitive": true } } };
  await node.createNamespace("/depot", {
    roles: { viewer: ["user:dev/depot-viewer"] },
    schema: { inline: JSON.stringify(schema) },
  });
  await node.createNamespace("/depot/eu");
  await node.publish("/depot", { token: "hidden-1", pin: "hidden-2" });
  await node.publish("/depot/eu", { pin: "hidden-3", "smtp.timeout": 30 });
  const { id } = await node.submit("/depot/eu", { "smtp.timeout": 3 }, "Fail faster");
  const page = await open("depot-viewer", "/settings/depot");
  await expect(page.getByText("Only admins can change this")).toBeVisible();
  const bodies: Promise<string>[] = [];
  const readBody = (request: Request): void => {
    if (request.url().includes("/api/")) bodies.push(request.response().then((response) => response?.text() ?? ""));
  };
  page.on("requestfinished", readBody);

  await visit(page, "/browse/depot/eu?key=smtp.timeout");
  await expect(page.getByRole("dialog").locator(`a[href$="/${id}"]`)).toBeVisible();
  await page.keyboard.press("Escape");
  await expect(page.getByRole("row", { name: "smtp.timeout" })).toContainText(/open/i);
  await visit(page, "/browse/depot?key=pin");
  await expect(page.getByRole("dialog")).toContainText(/This value is secret.*Also set in/);
  await page.keyboard.press("Escape");
  await page.getByLabel("Search keys and values").fill("timeout");
  await follow(page, "Search all namespaces");
  await expect(page.getByRole("link", { name: "smtp.timeout" })).toBeVisible();
  // Nothing would await a later read, and closing the page would reject it.
  page.off("requestfinished", readBody);
  const received = (await Promise.all(bodies)).join();
  expect(received).toContain('"pin"');
  expect(received).not.toContain("hidden-");
});
