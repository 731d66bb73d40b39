import { readFile } from "node:fs/promises";

import { expect, type Page } from "@playwright/test";

import { button, expectState, loadAllPages, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

async function exportCsv(page: Page, name: RegExp): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export CSV").click()]);
  expect(download.suggestedFilename()).toMatch(name);
  return readFile(await download.path(), "utf8");
}

async function submitAndApprove(page: Page, node: DevNode): Promise<void> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await expectState(page, "Published");
  await page.goBack();
}

test("on call: find the change, undo it, search for the key and export the evidence @smoke", async ({ node, open }) => {
  const schema = { inline: JSON.stringify({ properties: { "db.password": { "x-confman-encrypted": true } } }) };
  await node.createNamespace("/ops");
  await node.createNamespace("/ops/prod", { roles: { publisher: ["user:dev/olga"] }, schema });
  await node.createNamespace("/ops/prod/checkout");
  await node.createNamespace("/ops/staging");
  await node.publish("/ops", { "db.timeout": 30 });
  await node.publish("/ops/staging", { "db.timeout": 99 });
  const routes = (host: string): string => `${"- path: /cart\n  retries: 2\n".repeat(20)}upstream: ${host}\n`;
  await node.publish("/ops/prod", { "db.password": "hunter2", banner: "=1+1", "routes.yaml": routes("db.old") });
  await node.publish("/ops/prod", { "routes.yaml": routes("db.new") }, "Move the database");
  await node.publish("/ops/prod/checkout", { "db.timeout": 3, pool: 8 }, "Fail faster", { undoWindow: "1h" });
  await node.readAsApplication("ada", "/ops/prod/checkout");

  const page = await open("olga", "/");
  await page.getByRole("link", { name: "Activity", exact: true }).click();
  const rows = page.getByRole("article");
  await loadAllPages(page, rows, 4);
  await expect(rows).toContainText([
    "30 from /ops → 3",
    /Move the database.*db\.old.*→.*db\.new/,
    "secret",
    "Inherited",
  ]);
  await expect(rows.first()).toContainText(/1 of 1 reader up to date.*By dev\/ada.*approved by dev\/bob/);
  await expect(rows.last().getByRole("button")).toHaveCount(0);
  await button(rows.nth(1), "Diff of routes.yaml").click();
  await expect(rows.nth(1)).toContainText("unchanged lines");
  await inspect(page, "activity");

  await button(rows.first(), "Take back").click();
  await expect(page.getByRole("dialog")).toContainText("3 → 30 from /ops");
  await page.getByLabel("Reason").fill("Checkout times out");
  await inspect(page, "activity-undo");
  await button(page, "Undo now").click();
  await loadAllPages(page, rows.filter({ hasText: /Undone/ }), 1);
  await expect(rows).toContainText([/0 of 1 reader.*Checkout times out.*By dev\/olga/, "Undone"]);
  expect(await node.values("/ops/prod/checkout")).toMatchObject({ "db.timeout": 30 });

  await page.getByLabel("Namespace", { exact: true }).selectOption("/ops/prod");
  const csv = await exportCsv(page, /^activity-ops-prod-\d{4}-.*\.csv$/);
  expect(csv).toContain(
    '"db.timeout","30","number","/ops","3","number","/ops/prod/checkout","user:dev/ada","user:dev/bob"',
  );
  expect(csv).toContain(`"'=1+1"`);
  expect(csv).not.toContain("hunter2");

  await page.getByRole("link", { name: "Search", exact: true }).click();
  const search = page.getByLabel("Part of a key or value");
  await search.fill("hunter");
  await expect(page.getByText("No key or value matches")).toBeVisible();
  await search.fill("DB.");
  const results = region(page, "Results").locator("tbody tr");
  await loadAllPages(page, results, 3);
  await expect(results).toHaveText([/30.*inherited from/, /secret/, /db\.new/]);
  await inspect(page, "search");
  await page.getByRole("link", { name: "db.timeout" }).click();
  await expect(page.getByRole("dialog")).toContainText("30");
});

test("an editor who may not undo reverts changes, and restores a namespace to a time", async ({ node, open }) => {
  await node.createNamespace("/night", { roles: { editor: ["user:dev/ed"] }, workflow: { requireApproval: false } });
  // More than a page.
  for (let rate = 1; rate <= 30; rate++) await node.call("ada", "PUT", "/config/night/rate", rate);
  await node.publish("/night", { pool: 8 }, "Grow the pool", { undoWindow: "1h" });
  const page = await open("ed", "/history/night");
  await page.getByLabel("Time range").selectOption("Last 24 hours");
  const rows = page.getByRole("article");
  await button(page, "Load more").click();
  await loadAllPages(page, rows, 31);
  await button(rows.first(), "Take back").click();
  await submitAndApprove(page, node);
  await loadAllPages(page, rows, 32);
  await button(rows.filter({ hasText: "29 → 30" }), "Take back").click();
  await submitAndApprove(page, node);
  expect(await node.values("/night")).toEqual({ rate: 29 });
  await loadAllPages(page, rows, 33);
  await button(rows.filter({ hasText: "20 → 21" }), "Restore to before").click();
  await submitAndApprove(page, node);
  expect(await node.values("/night")).toEqual({ rate: 20 });

  await page.getByLabel("Time range").selectOption("Custom");
  await page.getByLabel("From (Asia/Tokyo)").fill("2099-01-01T00:00");
  await expect(page.getByText("No changes in this time range")).toBeVisible();
  await button(page, "Restore to a time").click();
  await inspect(page, "activity-restore");
  await button(page, "Preview changes").click();
  await submitAndApprove(page, node);
  expect(await node.values("/night")).toEqual({});
});

test("the audit log filters by the actor's name as shown, and exports CSV", async ({ node, open }) => {
  await node.createNamespace("/audited-by-name", { roles: { viewer: ["user:dev/vic"] } });
  await node.publish("/audited-by-name", { rate: 1 }, "@SUM(1)");
  const page = await open("vic", "/audit?actor=dev/ada");
  const rows = region(page, "Events").locator("tbody tr");
  await expect(rows).toHaveText([/submitted.*dev\/ada/, /created.*dev\/ada/]);
  expect(await exportCsv(page, /^audit-audited-by-name-.*\.csv$/)).toContain(`"'@SUM(1)"`);
  await page.getByLabel("Actor").fill("bob");
  await button(page, "Filter").click();
  await expect(rows).toHaveText([/dev\/bob/, /dev\/bob/]);
  await visit(page, "/activity/audited-by-name");
  await expect(page.getByRole("article")).toContainText("@SUM(1)");
  await expect(button(page, /Take back|Restore/)).toHaveCount(0);
});
