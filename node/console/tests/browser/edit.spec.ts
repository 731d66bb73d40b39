import { execFileSync } from "node:child_process";

import { expect, type Page } from "@playwright/test";

import { addKey, button, expectState, loadAllPages, region, replaceText, test, visit } from "../support/fixtures";
import { type DevNode, nodeBinary } from "../support/node";

async function submitAndApprove(page: Page, node: DevNode): Promise<void> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
}

test("the editor validates while typing, offers choices and loses nothing @smoke", async ({ node, open }) => {
  const properties = {
    limit: { type: "integer", minimum: 1 },
    region: { "x-confman-allowed-values": { eu: "Frankfurt", us: "Virginia" } },
    token: { "x-confman-sensitive": true },
  };
  await node.createNamespace("/form", { schema: { inline: JSON.stringify({ properties }) } });
  await node.publish("/form", { limit: 5, old: true, script: "a\r\nb" });
  const page = await open("ada", "/edit/form?key=limit");

  const limit = page.getByLabel("Value of limit");
  await limit.fill("0");
  await expect(region(page, "limit")).toContainText("less than");
  await expect(button(page, "Submit for review")).toBeDisabled();
  await limit.fill("9007199254740993");
  await expect(page.getByRole("alert")).toContainText("9007199254740993");
  await limit.fill("7");
  await addKey(page, "region");
  await page.getByLabel("Allowed values of region").selectOption("eu: Frankfurt");
  await (await addKey(page, "script")).press("!");
  await addKey(page, "old");
  await button(region(page, "old"), "Delete key").click();
  await replaceText(await addKey(page, "token"), "hunter2");
  expect(await page.evaluate(() => JSON.stringify([sessionStorage, localStorage]))).not.toContain("hunter2");

  await page.reload();
  await expect(region(page, "token")).toContainText("Enter the new secret");
  await replaceText(page.getByLabel("Value of token"), "hunter3");
  await node.publish("/form", { limit: 6 });
  await button(page, "Replace it with my edit").click();
  await submitAndApprove(page, node);
  expect(await node.values("/form")).toEqual({ limit: 7, region: "eu", script: "!a\r\nb", token: "hunter3" });
});

test("typing over highlighted text does not violate the content security policy", async ({ node, open }) => {
  await node.createNamespace("/retyped");
  await node.publish("/retyped", { limits: { max: 5 } });
  const page = await open("ada", "/edit/retyped?key=limits");
  const editor = page.getByLabel("Value of limits");
  // As on a busy machine, the input arrives before the editor learns of the new selection.
  await page.evaluate(() => addEventListener("selectionchange", (event) => event.stopImmediatePropagation(), true));
  for (const text of ["{", "{}", '"text"', "12", "true", '{"max": 6}']) {
    await replaceText(editor, text);
    await expect(editor).toHaveText(text);
    await expect(editor.locator("span").first()).toBeVisible();
  }
  await submitAndApprove(page, node);
  expect(await node.values("/retyped")).toEqual({ limits: { max: 6 } });
});

test("an invalid secret is not stored, and edits made during a submission are kept @smoke", async ({ node, open }) => {
  const patternProperties = { "^secret": { "x-confman-sensitive": true, minLength: 10 } };
  await node.createNamespace("/slow", { schema: { inline: JSON.stringify({ patternProperties }) } });
  const page = await open("ada", "/edit/slow");
  await replaceText(await addKey(page, "secret-1"), "hunter2");
  await expect(region(page, "secret-1")).toContainText("A secret is not kept");
  expect(await page.evaluate(() => JSON.stringify(sessionStorage))).not.toContain("hunter2");
  await page.keyboard.type("-more");
  await expect(page.getByLabel("Value of secret-1")).toHaveValue("hunter2-more");

  await page.route("**/api/v1/publish-requests", async (route) => {
    await replaceText(await addKey(page, "later"), "typed meanwhile");
    await route.continue();
  });
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await visit(page, "/edit/slow");
  await expect(page.getByLabel("Value of later")).toHaveText("typed meanwhile");
  await expect(region(page, "secret-1")).toHaveCount(0);
});

test("a dropped file is imported, promoted and found in the audit log", async ({ node, open }) => {
  for (const path of ["/app.v1", "/app.v1/staging", "/app.v1/live"]) await node.createNamespace(path);
  const page = await open("ada", "/edit/app.v1/staging");
  const dataTransfer = await page.evaluateHandle(() => {
    const transfer = new DataTransfer();
    transfer.items.add(new File(["PORT=80\nPORT=8080\nNAME=shop\n"], ".env"));
    return transfer;
  });
  await page.getByText("drop a file here").dispatchEvent("drop", { dataTransfer });
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("Line 2");
  await button(page, /last/i).click();
  await button(page, "Add 2 keys to the edit").click();
  await submitAndApprove(page, node);
  expect(await node.values("/app.v1/staging")).toEqual({ NAME: "shop", PORT: "8080" });

  await visit(page, "/compare?from=/app.v1/staging&to=/app.v1/live");
  await page.getByLabel("Promote PORT").check();
  await button(page, "Promote 1 key").click();
  await submitAndApprove(page, node);
  expect(await node.values("/app.v1/live")).toEqual({ PORT: "8080" });

  await visit(page, "/browse/app.v1?q=POR");
  await page.getByRole("link", { name: "Search all namespaces" }).click();
  await loadAllPages(page, page.getByRole("link", { name: "PORT", exact: true }), 2);

  await visit(page, "/audit?namespace=/app.v1");
  await page.getByLabel("Action").fill("config.published");
  await page.getByLabel("Key").fill("PORT");
  await button(page, "Filter").click();
  await expect(region(page, "Events").locator("tbody tr")).toHaveCount(2);
  await button(page, "Verify").click();
  await expect(page.getByText("The hash chain is intact")).toBeVisible();
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export hash chain").click()]);
  const head = await page.locator(".notice pre").innerText();
  execFileSync(nodeBinary(), ["audit", "verify", await download.path(), "--head", head]);
});

test("a change between a page's first read and the start of its watch is shown", async ({ node, open }) => {
  await node.createNamespace("/gap");
  await node.publish("/gap", { host: "db-1" });
  const page = await open("ada", "/browse/gap");
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route(/\/api\/v1\/watch/, (route) => released.then(() => route.continue()));
  await page.reload();
  const row = page.getByRole("row", { name: "host" });
  await expect(row).toContainText("db-1");
  await node.publish("/gap", { host: "db-2" });
  release();
  await expect(row).toContainText("db-2");
});

test("a change during a page's first read is shown, however long that read takes", async ({ node, open }) => {
  await node.createNamespace("/late");
  await node.publish("/late", { host: "db-1" });
  const page = await open("ada", "/");
  await page.route(
    /\/api\/v1\/effective\/late/,
    async (route) => {
      const response = await route.fetch();
      // The page waits for reads that are under way, but in the end it refreshes the others.
      const refreshed = page.waitForRequest(/\/api\/v1\/drafts\/late/);
      await node.publish("/late", { host: "db-2" });
      await refreshed;
      await route.fulfill({ response });
    },
    { times: 1 },
  );
  await page.evaluate(() => history.pushState(null, "", "/ui/browse/late"));
  await expect(page.getByRole("row", { name: "host" })).toContainText("db-2");
});
