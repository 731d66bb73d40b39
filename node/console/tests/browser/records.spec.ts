import { expect } from "@playwright/test";

import { button, expectState, loadAllPages, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

test("an author finds questions, rejections and conflicts in the inbox until they are dealt with", async ({
  node,
  open,
}) => {
  await node.createNamespace("/shop");
  const asked = await node.submit("/shop", { timeout: 3 }, "Fail faster");
  const rejected = await node.submit("/shop", { pool: 500 }, "Larger pool");
  const outdated = await node.submit("/shop", { retries: 1 }, "Fewer retries");
  await node.call("bob", "POST", "/publish-requests", { namespace: "/shop", key: "zone", value: 1, reason: "Move" });
  const page = await open("ada", "/");
  const rows = page.getByRole("main").getByRole("listitem");
  await expect(rows).toHaveCount(1);

  await node.call("bob", "POST", `/publish-requests/${asked.id}/comments`, { comment: "Is <b>3</b> enough?" });
  await node.decide(rejected.id, "reject", "The database allows 100");
  await node.publish("/shop", { retries: 5 });
  await expect(rows).toContainText([
    /Fewer retries.*Another change came first/,
    /Larger pool.*dev\/bob rejected it.*The database allows 100/,
    /Fail faster.*dev\/bob commented.*Is <b>3<\/b> enough\?/,
    "Move",
  ]);
  await expect(page.getByRole("link", { name: "Waiting for me 4" })).toBeVisible();
  await inspect(page, "inbox-author");

  await node.call("ada", "POST", `/publish-requests/${asked.id}/comments`, { comment: "Yes" });
  await node.submit("/shop", { pool: 100 });
  await node.call("ada", "POST", `/publish-requests/${outdated.id}/withdraw`, {});
  await expect(rows).toHaveCount(1);
});

test("history, audit and activity say who changed a key and why", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.publish("/shop", { timeout: 30, pool: 5 }, "First values");
  await node.publish("/shop", { timeout: 3, retries: 2 }, "Fail faster");
  const page = await open("ada", "/history/shop?key=timeout");
  await expect(page.getByRole("main").getByRole("listitem").first()).toContainText(
    /Fail faster.*By dev\/ada.*approved by dev\/bob/,
  );

  await visit(page, "/audit?namespace=/shop&key=pool");
  const actions = region(page, "Events").locator(".label");
  await loadAllPages(page, actions, 3);
  await expect(actions).toHaveText(["config.published", "request.approved", "request.submitted"]);

  await visit(page, "/activity/shop");
  const changes = page.getByRole("article");
  await expect(changes.first()).toContainText("GMT+9");
  await page.getByLabel("Key", { exact: true }).fill("pool");
  await expect(changes).toHaveText([/First values/]);
  await page.getByLabel("Author").fill("bob");
  await expect(page.getByText("No matching changes")).toBeVisible();
  await page.getByLabel("Key", { exact: true }).clear();
  await page.getByLabel("Author").fill("ada");
  await loadAllPages(page, changes, 2);

  // Another request for the same keys is no revert.
  await node.submit("/shop", { timeout: 4, retries: 3 });
  await button(changes.first(), "Take back").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  const revert = page.url().split("/").at(-1) ?? "";
  await visit(page, "/activity/shop");
  await expect(page.getByRole("link", { name: "Revert pending" })).toHaveAttribute("href", `/ui/requests/${revert}`);
});

test("a change of settings shows what it means, also after it is closed", async ({ node, open }) => {
  const schema = (maximum: number): object => ({ properties: { pool: { type: "integer", maximum }, zone: true } });
  await node.createNamespace("/shop", {
    schema: { inline: JSON.stringify(schema(100)) },
    roles: { viewer: ["user:dev/victor"] },
  });
  const page = await open("ada", "/settings/shop?tab=schema");
  await replaceText(page.getByLabel("JSON Schema"), JSON.stringify(schema(200), null, 2));
  await button(page, "Save").click();
  await expectState(page, "Pending review");
  await expect(page.getByRole("heading", { level: 1 })).toContainText("the schema changes");
  const difference = "Schema › properties › pool › maximum100 → 200";
  await expect(region(page, "Changes").locator("dl")).toHaveText(difference);
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await expectState(page, "Published");
  await expect(region(page, "Changes").locator("dl")).toHaveText(difference);

  await visit(page, "/settings/shop?tab=roles");
  await button(page, "Add role").click();
  await page.keyboard.type("dev/viktor");
  await expect(page.getByText("Did you mean user:dev/victor?")).toBeVisible();
  await button(page, "Save").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "reject", "A typo");
  await expectState(page, "Rejected");
  await expect(region(page, "Changes")).toContainText("Viewersadded user:dev/viktor");

  await node.call("ada", "PUT", "/namespaces/shop:workflow", { workflow: { minApprovers: 2, maxUndoWindow: "2h" } });
  for (const [screen, path] of Object.entries({ activity: "/activity/shop", audit: "/audit?namespace=/shop" })) {
    await visit(page, path);
    await loadAllPages(page, page.getByRole("main").filter({ hasText: difference }), 1);
    await expect(page.getByRole("main")).toContainText("Approvals for each request1 → 2");
    await inspect(page, `${screen}-settings`);
  }
});

test("compare includes children, and says which it could not compare", async ({ node, open }) => {
  for (const root of ["/stage", "/live"]) {
    await node.createNamespace(root, { roles: { editor: ["user:dev/dan"] } });
    for (const child of ["cart", "search"]) await node.createNamespace(`${root}/${child}`);
  }
  const page = await open("dan", "/compare?from=/stage&to=/live");
  await expect(page.getByText("That includes 2 pairs")).toBeVisible();

  await node.publish("/stage", { region: "eu" });
  await node.publish("/stage/cart", { pool: 5 });
  await node.publish("/live/cart", { pool: 50 });
  await node.createNamespace("/stage/beta");
  const sealed = { path: "/live/vault", settings: { governance: { inherit: false } } };
  const { requestId } = await node.call<{ requestId?: string }>("ada", "POST", "/namespaces", sealed);
  if (requestId) await node.decide(requestId, "approve");
  await page.reload();
  await expect(page.getByText("2 differences in 2 of 3 pairs")).toBeVisible();
  await expect(page.getByText("there is no /live/beta that you can read")).toBeVisible();
  await expect(page.getByText("You have no role in 1 namespace below /live")).toBeVisible();

  await page.getByLabel("Promote pool").check();
  await button(page, "Promote 1 key").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/live/cart")).toEqual({ pool: 5 });
});
