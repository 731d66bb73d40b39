// The second round of a review: amending, merging, and the conversation over all revisions.
import { setTimeout } from "node:timers/promises";

import { expect, type Page } from "@playwright/test";

import { button, diffOf, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const roles = { editor: ["user:dev/dan"], publisher: ["user:dev/cleo"] };

/** Twenty lines, some of which have another value than 1. */
function file(changed: Record<number, number> = {}): string {
  return Array.from({ length: 20 }, (_, line) => `limit${line}: ${changed[line] ?? 1}\n`).join("");
}

async function submit(page: Page): Promise<void> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
}

async function comment(page: Page, text: string): Promise<void> {
  await page.getByLabel("Comment", { exact: true }).fill(text);
  await button(page, /^Comment( only)?$/).click();
  await expect(region(page, "Timeline")).toContainText(text);
}

/** Lets every other read overtake those of `resource`, as on a busy node. */
async function delay(page: Page, resource: string): Promise<void> {
  await page.route(new RegExp(`/api/v1/${resource}`), (route) => setTimeout(1000).then(() => route.continue()));
}

test("two people question, amend, merge and approve without losing a comment or a line", async ({ node, open }) => {
  await node.createNamespace("/shop", { roles });
  await node.publish("/shop", { "app.yaml": file() });
  const dan = await open("dan", "/edit/shop?key=app.yaml");
  await replaceText(dan.getByLabel("Value of app.yaml"), file({ 2: 900 }));
  await dan.getByLabel("Reason").fill("Raise the limit");
  await submit(dan);
  await expect(dan.getByRole("main").getByRole("textbox")).toHaveCount(1);
  await expect(dan.getByText("This login cannot")).toHaveCount(0);

  const cleo = await open("cleo", new URL(dan.url()).pathname.replace("/ui", ""));
  await comment(cleo, "Why 900?");
  await comment(dan, "A typo, I meant 90.");
  await button(dan, "Amend").click();
  await replaceText(dan.getByLabel("Value of app.yaml"), file({ 2: 90 }));
  await submit(dan);
  await expectState(cleo, "Amended");

  await node.publish("/shop", { "app.yaml": file({ 17: 5 }) }, "A colleague's fix");
  await expectState(dan, "Outdated");
  await expect(dan.getByRole("status").filter({ hasText: "is outdated" })).toContainText(
    "app.yaml is now at version 2",
  );
  await button(dan, "Amend").click();
  await expect(region(dan, "app.yaml")).toContainText("Merged with the change by dev/ada");
  await submit(dan);

  await expect(cleo.getByText("Revision 1 of 3")).toBeVisible();
  await cleo.getByRole("link", { name: "Open the latest revision" }).click();
  const since = region(cleo, "Since an earlier revision");
  await expect(since).toContainText("your last look");
  await expect(since).toContainText(/app\.yaml, by .*dev\/ada in .*A colleague's fix/);
  await expect(since.getByRole("deletion")).toHaveText(["limit2: 900"]);
  await expect(since.getByRole("insertion")).toHaveText(["limit2: 90"]);
  await expect(diffOf(cleo, "app.yaml").getByRole("insertion")).toHaveText(["limit2: 90"]);
  await expect(region(cleo, "Timeline")).toContainText(/Why 900\?.*I meant 90.*revision 2.*revision 3/);
  await inspect(cleo, "later-revision");
  await since.getByLabel("Compare with").selectOption("Revision 2");
  await expect(since).toContainText("the same changes");
  await button(cleo, "Approve").click();
  await expectState(dan, "Published");
  expect(await node.values("/shop")).toEqual({ "app.yaml": file({ 2: 90, 17: 5 }) });
  await visit(dan, "/?view=mine");
  await expect(dan.getByRole("link", { name: "Raise the limit" })).toHaveCount(1);
});

test("conflicts in a resubmitted request are shown, and block it until they are settled", async ({ node, open }) => {
  await node.createNamespace("/shop", { roles });
  await node.publish("/shop", { text: file(), pool: { min: 1, max: 1, idle: 1 } });
  const { id } = await node.submit("/shop", { text: file({ 2: 2 }), pool: { min: 1, max: 2, idle: 1 } });
  await node.decide(id, "reject", "Not yet");
  await node.publish("/shop", { text: file({ 2: 3, 17: 3 }), pool: { min: 3, max: 3, idle: 1 } });
  const page = await open("dan", `/requests/${id}`);
  await button(page, "Edit and resubmit").click();
  await expect(region(page, "text").getByRole("insertion")).toHaveText(["limit2: 3", "limit17: 3"]);
  await expect(region(page, "pool")).toContainText("at /max");
  await expect(button(page, "Submit for review")).toBeDisabled();
  await inspect(page, "conflicts");
  await button(page, "Merge, keeping mine there").click();
  await button(page, "Merge and resolve").click();
  await expect(page.getByLabel("Value of text")).toContainText(/ours.*limit2: 2.*limit2: 3.*theirs.*limit17: 3/);
  await expect(button(page, "Submit for review")).toBeDisabled();
  await replaceText(page.getByLabel("Value of text"), file({ 2: 4, 17: 3 }));
  await submit(page);
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/shop")).toEqual({ text: file({ 2: 4, 17: 3 }), pool: { min: 3, max: 2, idle: 1 } });
});

test("a stale draft is merged, and amending its request keeps its secret", async ({ node, open }) => {
  const schema = { inline: JSON.stringify({ properties: { token: { "x-confman-encrypted": true } } }) };
  await node.createNamespace("/shop", { roles, schema });
  await node.publish("/shop", { text: file() });
  await node.call("dan", "PUT", "/drafts/shop/text?expectedVersion=1", file({ 2: 2 }));
  await node.call("dan", "PUT", "/drafts/shop/token", "hunter2");
  await node.publish("/shop", { text: file({ 17: 3 }) });
  const page = await open("dan", "/edit/shop");
  await button(page, "Merge both changes").click();
  await submit(page);
  await button(page, "Amend").click();
  await replaceText(page.getByLabel("Value of text"), file({ 2: 4, 17: 3 }));
  await submit(page);
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/shop")).toEqual({ text: file({ 2: 4, 17: 3 }), token: "hunter2" });
  await visit(page, "/edit/shop");
  await expect(page.getByText("drop a file here")).toBeVisible();
});

test("amending merges with the live value, not with one that was read earlier", async ({ node, open }) => {
  await node.createNamespace("/shop", { roles });
  await node.publish("/shop", { text: file() });
  const page = await open("dan", "/edit/shop?key=text");
  await replaceText(page.getByLabel("Value of text"), file({ 2: 2 }));
  await submit(page);
  await node.publish("/shop", { text: file({ 17: 3 }) });
  await expectState(page, "Outdated");
  await delay(page, "effective");
  await button(page, "Amend").click();
  await expect(region(page, "text")).toContainText("Merged with the change by dev/ada");
});

for (const resource of ["effective", "drafts", "namespaces"]) {
  test(`an edit from the list waits for a slow read of /${resource}`, async ({ node, open }) => {
    await node.createNamespace("/shop", { roles });
    await node.publish("/shop", { text: "old" });
    const page = await open("dan", "/browse/shop");
    // Without events, the list stays as it is.
    await page.route(/\/api\/v1\/watch/, () => undefined);
    await page.reload();
    const edit = page.getByRole("row", { name: "text" }).getByRole("link", { name: "Edit" });
    await expect(edit).toBeVisible();
    await node.publish("/shop", { text: "new" });
    await node.call("dan", "PUT", "/drafts/shop/other", "drafted");
    const schema = { inline: JSON.stringify({ properties: { text: { description: "The greeting." } } }) };
    await node.call("ada", "PUT", "/namespaces/shop:schema", { schema });
    await delay(page, resource);
    await edit.click();
    // What the editor shows first is what its edits begin with.
    await expect(region(page, "text")).toBeVisible();
    expect(await region(page, "other").count()).toBe(1);
    expect(await region(page, "text").innerText()).toContain("The greeting.");
    await expect(page.getByLabel("Value of text")).toHaveText("new");
  });
}
