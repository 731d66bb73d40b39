import { expect, type Locator, type Page } from "@playwright/test";

import { addKey, button, expectState, region, replaceText, test, visit, waitForIdle } from "../support/fixtures";

/** Collects the method and last path segment of each write. Dry runs write nothing. */
function recordWrites(page: Page): string[] {
  const writes: string[] = [];
  page.on("request", (request) => {
    const { pathname, searchParams } = new URL(request.url());
    if (request.method() === "GET" || searchParams.has("dryRun")) return;
    writes.push(`${request.method()} ${pathname.split("/").at(-1) ?? ""}`);
  });
  return writes;
}

/** Both clicks arrive before the page can disable the button. */
async function clickTwice(target: Locator): Promise<void> {
  await expect(target).toBeEnabled();
  await target.evaluate((element: HTMLElement) => {
    element.click();
    element.click();
  });
}

test("two clicks without a pause write once @smoke", async ({ node, open }) => {
  await node.createNamespace("/twice");
  const page = await open("ada", "/edit/twice");
  const writes = recordWrites(page);
  await replaceText(await addKey(page, "limit"), "5");
  await clickTwice(button(page, "Submit for review"));
  await expect(region(page, "Timeline")).toBeVisible();

  await page.getByLabel("Comment", { exact: true }).fill("Please look");
  await clickTwice(button(page, "Comment"));
  await expect(region(page, "Timeline")).toContainText("Please look");

  await visit(page, "/settings/twice");
  await page.getByLabel("Description").fill("Twice");
  await clickTwice(button(page, "Save"));
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  expect(writes).toEqual(["POST publish-requests", "POST comments", "PUT twice:settings"]);
});

test("a slow double click does not press the button that replaces the first", async ({ node, open }) => {
  await node.createNamespace("/twice", { workflow: { minApprovers: 1, publish: "manual" } });
  const { id } = await node.submit("/twice", { limit: 5 });
  const page = await open("bob", `/requests/${id}`);
  const writes = recordWrites(page);
  await button(page, "Approve").click();
  await button(page, "Publish").hover();
  await expect(button(page, "Publish")).toBeEnabled();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await waitForIdle(page);
  expect(writes).toEqual(["POST approve"]);

  await button(page, "Publish").click();
  await expectState(page, "Published");
});

test("a write that failed can be sent again", async ({ node, open }) => {
  await node.createNamespace("/twice");
  const { id } = await node.submit("/twice", { limit: 5 });
  const page = await open("bob", `/requests/${id}`);
  const problem = { type: "about:blank", title: "The request failed", detail: "Try later" };
  await page.route("**/approve", (route) => route.fulfill({ status: 500, json: problem }), { times: 1 });
  await button(page, "Approve").click();
  await expect(page.getByText("Try later")).toBeVisible();
  await button(page, "Approve").click();
  await expectState(page, "Published");
});
