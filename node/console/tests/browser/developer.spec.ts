import { expect, type Page } from "@playwright/test";

import { addKey, button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const roles = { editor: ["user:dev/dan"], publisher: ["user:dev/cleo"] };

async function chooseFile(page: Page, name: string, text: string): Promise<void> {
  await page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
}

async function saveDraft(page: Page): Promise<void> {
  await button(page, "Save draft").click();
  await expect(page.getByText("All keys saved")).toBeVisible();
}

/** Returns the request's ID. */
async function submit(page: Page): Promise<string> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  return page.url().split("/").at(-1) ?? "";
}

test("a developer saves drafts, submits them from another browser and fixes the rejected request @smoke", async ({
  node,
  open,
}) => {
  const properties = { size: { type: "integer" }, token: { "x-confman-encrypted": true } };
  await node.createNamespace("/drafted", { roles, schema: { inline: JSON.stringify({ properties }) } });
  await node.publish("/drafted", { size: 1, old: true, same: "as before" });
  const rival = await node.submit("/drafted", { size: 2 }, "Grow a little");
  const first = await open("dan", "/edit/drafted?key=old");
  await button(first, "Delete key").click();
  await addKey(first, "same");
  await replaceText(await addKey(first, "token"), "hunter2");
  await replaceText(await addKey(first, "size"), "90");
  await expect(region(first, "size").getByRole("link", { name: "Grow a little" })).toBeVisible();
  await saveDraft(first);
  await first.close();
  await node.decide(rival.id, "approve");

  const page = await open("dan", "/edit/drafted");
  await expect(region(page, "size")).toContainText("This key changed after you began");
  await button(page, "Replace it with my edit").click();
  await chooseFile(page, ".env", "size=7");
  page.once("dialog", (dialog) => void dialog.dismiss());
  await button(page, "Add 1 key to the edit").click();
  await page.keyboard.press("Escape");
  await expect(page.getByLabel("Value of size")).toHaveText("90");
  await expect(page.getByText("Valid.")).toBeVisible();
  await inspect(page, "drafts");
  const id = await submit(page);
  await visit(page, "/edit/drafted");
  await expect(page.getByText("drop a file here")).toBeVisible();

  await node.decide(id, "reject", "Too large");
  await page.goBack();
  await button(page, "Edit and resubmit").click();
  await replaceText(page.getByLabel("Value of size"), "9");
  await node.decide(await submit(page), "approve");
  expect(await node.values("/drafted")).toEqual({ size: 9, same: "as before", token: "hunter2" });
  expect(await node.call("dan", "GET", "/drafts/drafted")).toMatchObject({ items: [] });
});

test("another editor's draft is neither overwritten nor submitted unasked", async ({ node, open }) => {
  await node.createNamespace("/shared", { roles });
  const page = await open("dan", "/edit/shared");
  await replaceText(await addKey(page, "host"), "db-1");
  for (const key of ["host", "pool", "zone"]) await node.call("cleo", "PUT", `/drafts/shared/${key}`, "cleo's");
  await button(page, "Save draft").click();
  await expect(page.getByRole("alert")).toContainText("The draft of host was changed");
  await expect(region(page, "host")).toContainText("dev/cleo saved cleo's");
  await inspect(page, "draft-conflict");
  await button(page, "Overwrite it when I save").click();
  await saveDraft(page);
  await button(page, "Leave out host").click();
  await button(page, "Include pool").click();
  await replaceText(page.getByLabel("Value of pool"), "large");
  const id = await submit(page);
  await expect(page.getByRole("complementary", { name: "Review" })).toContainText(/Co-authors\s*dev\/cleo/);
  await node.decide(id, "approve");
  expect(await node.values("/shared")).toEqual({ pool: "large" });

  await visit(page, "/edit/shared");
  // A draft that was left out stays out.
  await page.evaluate(() => sessionStorage.clear());
  await page.reload();
  await button(page, "Include host").click();
  await expect(page.getByLabel("Value of host")).toHaveText("db-1");
  await button(page, "Discard all").click();
  await inspect(page, "discard-all");
  await button(page, "Discard").click();
  await expect(page.getByText("drop a file here")).toBeVisible();
  expect(await node.call("dan", "GET", "/drafts/shared")).toMatchObject({ items: [{ key: "zone" }] });
});

test("an import takes types from the schema and live values, and shortens flattened lists", async ({ node, open }) => {
  const properties = { "max-conns": { type: "integer" } };
  await node.createNamespace("/typed", { roles, schema: { inline: JSON.stringify({ properties }) } });
  await node.publish("/typed", { debug: false, zip: "1", "hosts[0]": "a", "hosts[1]": "b" });
  const page = await open("dan", "/edit/typed");
  await chooseFile(page, ".env", "max-conns=50\ndebug=true\nzip=2\nversion=1.10\n");
  await button(page, "Add 4 keys to the edit").click();
  await expect(page.getByLabel("Type of max-conns")).toHaveValue("json");
  await chooseFile(page, "app.yaml", "hosts: [c]\n");
  await page.getByLabel("Flatten nested members with").fill(".");
  await page.getByLabel("Lists").selectOption("brackets");
  await expect(button(page, "Add 1 key and delete 1")).toBeVisible();
  await inspect(page, "import-list");
  await button(page, "Add 1 key and delete 1").click();
  await node.decide(await submit(page), "approve");
  expect(await node.values("/typed")).toEqual({
    "max-conns": 50,
    debug: true,
    zip: "2",
    version: "1.10",
    "hosts[0]": "c",
  });
});

test("Select all promotes only the keys that are shown", async ({ node, open }) => {
  for (const path of ["/stage", "/live"]) await node.createNamespace(path, { roles });
  await node.publish("/stage", { a: 1, b: 1, c: 1, d: 1, "db-host": "staging-db", timeout: 3 });
  await node.publish("/live", { "db-host": "prod-db", timeout: 30 });
  const page = await open("dan", "/compare?from=/stage&to=/live");
  await page.getByLabel("Filter keys").fill("timeout");
  await page.getByLabel("Select all").check();
  await expect(button(page, /^Promote/)).toHaveText("Promote 1 key");
  await page.getByLabel("Filter keys").fill("db");
  await expect(page.getByText("1 selected but not shown")).toBeVisible();
  await button(page, "Promote 1 key").click();
  await node.decide(await submit(page), "approve");
  expect(await node.values("/live")).toEqual({ "db-host": "prod-db", timeout: 3 });
});

test("keeping a key after its deletion was saved restores its value and type", async ({ node, open }) => {
  await node.createNamespace("/kept", { roles });
  await node.publish("/kept", { size: 5 });
  await node.call("dan", "PUT", "/drafts/kept/size?deleted=true");
  const page = await open("dan", "/edit/kept");
  await button(page, "Keep key").click();
  await expect(page.getByLabel("Value of size")).toHaveText("5");
  await saveDraft(page);
  expect(await node.call("dan", "GET", "/drafts/kept/size")).toMatchObject({ value: 5 });
});

test("submitting a large value asks before it replaces a draft, unless they are equal", async ({ node, newPage }) => {
  for (const path of ["/from", "/to"]) await node.createNamespace(path, { roles });
  const values = { json: { padding: "x".repeat(140_000) }, text: "y".repeat(140_000) };
  await node.publish("/from", values);
  await node.call("dan", "PUT", "/drafts/to/json", values.json);
  await node.call("dan", "PUT", "/drafts/to/text", "unfinished");
  const page = await newPage();
  // Only in this mode do large values go through drafts.
  await page.route("**/ui/config.json", (route) => route.fulfill({ json: { mode: "kubectl" } }));
  await page.goto(`${node.url}/ui/compare?from=/from&to=/to#token=${node.token("dan")}`);
  await page.getByLabel("Select all").check();
  await button(page, "Promote 2 keys").click();
  const questions: string[] = [];
  page.on("dialog", (dialog) => {
    questions.push(dialog.message());
    void dialog.dismiss();
  });
  await button(page, "Submit for review").click();
  await expect(page.getByRole("alert")).toContainText("your draft of text is unchanged");
  expect(await node.call("dan", "GET", "/drafts/to/text")).toMatchObject({ value: "unfinished" });

  await node.call("dan", "PUT", "/drafts/to/text", values.text);
  await node.decide(await submit(page), "approve");
  expect(questions).toEqual(["Replace your saved draft of text?"]);
  expect(await node.values("/to")).toEqual(values);
});
