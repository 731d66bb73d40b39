import { expect, type Locator, type Page } from "@playwright/test";

import { button, expectState, loadAllPages, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

/** A file of 20 lines, with some of them replaced by number. */
function file(replaced: Record<number, string> = {}): string {
  return Array.from({ length: 20 }, (_, index) => `${replaced[index + 1] ?? `option${index + 1} on;`}\n`).join("");
}

async function addFile(node: DevNode): Promise<void> {
  await node.createNamespace("/web");
  await node.publish("/web", { "nginx.conf": file(), workers: 4 });
}

async function submitAndApprove(page: Page, node: DevNode): Promise<void> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
}

function addedLine(within: Locator, number: number): Locator {
  return within.locator(`.diff tr:has([data-kind=added][data-number="${number}"]) ins`);
}

/** Runs in the page. Returns the rows that cut their key or overlap the row above. */
function unreadableRows(rows: Element[]): string[] {
  const isUnreadable = (row: Element, index: number): boolean => {
    const cell = row.firstElementChild ?? row;
    const above = rows[index - 1]?.getBoundingClientRect().bottom ?? -Infinity;
    return cell.scrollWidth > cell.clientWidth || row.getBoundingClientRect().top < above - 1;
  };
  return rows.filter(isUnreadable).map((row) => row.textContent);
}

test("Browse shows whole key names, and a file as a file", async ({ node, open }) => {
  const name = (index: number): string =>
    `resilience4j.circuitbreaker.instances.backend${index}.automaticTransitionFromOpenToHalfOpenEnabled`;
  const keys = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [name(100 + index), true]));
  await node.createNamespace("/web");
  await node.publish("/web", { ...keys, "nginx.conf": "events {\n}\n" });
  const page = await open("ada", "/browse/web");
  const rows = page.getByRole("rowgroup").getByRole("row");
  await expect(rows.first()).toContainText("File, 2 lines");
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 800 });
    await expect(async () => {
      await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
      await expect(page.getByRole("link", { name: name(399) })).toBeInViewport({ timeout: 500 });
    }).toPass();
    await expect.poll(() => rows.evaluateAll(unreadableRows)).toEqual([]);
    expect(await rows.count()).toBeLessThan(60);
  }
  await visit(page, "/browse/web?key=nginx.conf");
  await expect(page.getByRole("dialog").locator(".cm-lineNumbers")).toContainText("12");
});

test("Take back reverts one line of a file, and keeps later edits @smoke", async ({ node, open }) => {
  await addFile(node);
  await node.publish("/web", { "nginx.conf": file({ 16: "bad;" }) });
  await node.publish("/web", { "nginx.conf": file({ 16: "bad;", 5: "fix;" }) }, "Hotfix", { undoWindow: "1h" });
  const page = await open("ada", "/activity/web");
  const [rows, dialog] = [page.getByRole("article"), page.getByRole("dialog")];
  const harmful = rows.filter({ hasText: "Line 16:" });
  await loadAllPages(page, harmful, 1);
  await expect(harmful).not.toContainText("Replaced");

  await button(rows.filter({ hasText: "Hotfix" }), "Take back").click();
  await expect(button(dialog, "Undo now")).toBeVisible();
  await expect(dialog).toContainText("Line 5: fix; → option5 on;");
  await button(dialog, "Diff of nginx.conf").click();
  await expect(addedLine(dialog, 5)).toHaveText("option5 on;");
  await button(dialog, "Cancel").click();

  await button(harmful, "Take back").click();
  await expect(addedLine(dialog, 16)).toHaveText("option16 on;");
  await submitAndApprove(page, node);
  expect(await node.values("/web")).toEqual({ "nginx.conf": file({ 5: "fix;" }), workers: 4 });
});

test("Take back shows a conflict, which is resolved with the earlier lines or by editing", async ({ node, open }) => {
  await addFile(node);
  const { id } = await node.publish("/web", { "nginx.conf": file({ 16: "bad 1;\nworse;" }) });
  await node.publish("/web", { "nginx.conf": file({ 16: "bad 2;\nworse;", 5: "fix;" }) });
  const page = await open("ada", `/requests/${id}`);
  await button(page, "Take back").click();
  const conflict = region(page, "Conflict in nginx.conf");
  await expect(conflict.locator("del")).toHaveText(["bad 2;", "worse;"]);
  await expect(addedLine(conflict, 16)).toHaveText("option16 on;");
  await inspect(page, "revert-conflict");

  await button(page, "Use the earlier lines").click();
  await expect(button(page, "Submit for review")).toBeEnabled();
  await expect(page.getByRole("dialog").locator("ins")).toHaveText(["option16 on;"]);
  await button(page, "Start again").click();
  await expect(conflict).toBeVisible();

  await button(page, "Edit the lines").click();
  await expect(page.getByText("The next marker is on line 16.")).toBeVisible();
  await expect(button(page, "Preview the revert")).toBeDisabled();
  const chosen = file({ 5: "fix;", 16: "good;" });
  await replaceText(page.getByLabel("Value of nginx.conf"), chosen);
  await button(page, "Preview the revert").click();
  await submitAndApprove(page, node);
  expect(await node.values("/web")).toEqual({ "nginx.conf": chosen, workers: 4 });
});

test("Activity offers Take back for a line that was edited again", async ({ node, open }) => {
  await addFile(node);
  await node.publish("/web", { "nginx.conf": file({ 16: "limit 100;" }) }, "Lower the limit");
  await node.publish("/web", { "nginx.conf": file({ 16: "limit 200;", 5: "fix;" }) });
  const page = await open("ada", "/activity/web");
  const harmful = page.getByRole("article").filter({ hasText: "Lower the limit" });
  await loadAllPages(page, harmful, 1);

  await button(harmful, "Take back").click();
  await button(page, "Use the earlier lines").click();
  await submitAndApprove(page, node);
  expect(await node.values("/web")).toEqual({ "nginx.conf": file({ 5: "fix;" }), workers: 4 });
});

test("a file with CRLF keeps it in edited and new lines", async ({ node, open }) => {
  await node.createNamespace("/web");
  await node.publish("/web", { "nginx.conf": "user nobody;\r\npid run;\r\n" });
  const page = await open("ada", "/edit/web?key=nginx.conf");
  await page.getByLabel("Value of nginx.conf").press("ControlOrMeta+Home");
  await page.keyboard.press("End");
  await page.keyboard.type(" # one\ndaemon off;");
  await submitAndApprove(page, node);
  expect(await node.values("/web")).toEqual({ "nginx.conf": "user nobody; # one\r\ndaemon off;\r\npid run;\r\n" });
});

test("an import warns of lost comments, and Compare names a missing namespace", async ({ node, open }) => {
  await addFile(node);
  const page = await open("ada", "/edit/web");
  const buffer = Buffer.from("# Why\npool: 8\n");
  await page.locator("input[type=file]").setInputFiles({ name: "app.yaml", mimeType: "text/yaml", buffer });
  await expect(page.getByText("Comments are not kept")).toBeVisible();
  await page.getByRole("dialog").getByLabel("Format").selectOption("raw");
  await expect(button(page, "Add 1 key to the edit")).toBeEnabled();
  await expect(page.getByText("Comments are not kept")).toBeHidden();

  await visit(page, "/compare?from=/web&to=/web/missing");
  await expect(page.getByRole("main")).toContainText("/web/missing does not exist, or you have no role in it.");
});

test("a refusal keeps its lines", async ({ open }) => {
  const page = await open("ada", "/");
  const detail = "/web cannot be deleted:\n- it has 2 keys\n    <b>remove them</b>\n- it has 1 open request";
  const json = { type: "https://confman.io/problems/conflict", title: "Conflict", detail };
  await page.route("**/api/v1/publish-requests/pr-999*", (route) => route.fulfill({ status: 409, json }));
  await visit(page, "/requests/pr-999");
  expect(await page.getByRole("alert").innerText()).toContain(detail);
});
