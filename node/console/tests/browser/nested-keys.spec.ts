import { expect, type Page } from "@playwright/test";

import {
  addKey,
  button,
  diffOf,
  expectState,
  region,
  replaceText,
  test,
  visit,
  waitForIdle,
} from "../support/fixtures";

const KEY = "db/pool/size";
const STORED = "db¦pool¦size";

/** The markup includes labels, links, suggestions and the title. */
async function expectSlashes(page: Page, text = KEY): Promise<void> {
  await expect(page.locator("body"), page.url()).toContainText(text);
  await waitForIdle(page);
  expect.soft((await page.content()).match(/.{0,80}(¦|%C2%A6).{0,40}/g), page.url()).toBeNull();
}

test("a nested key has slashes on every screen, and values stay as they are", async ({ node, open }) => {
  const size = { type: "integer", description: "Open connections." };
  await node.createNamespace("/shop", { schema: { inline: JSON.stringify({ properties: { [KEY]: size } }) } });
  await node.createNamespace("/other", { workflow: { approvers: [{ keys: ["mq¦*"], subjects: ["user:dev/bob"] }] } });
  await node.publish("/shop", { [STORED]: 5 });

  const page = await open("ada", "/edit/shop");
  await page.getByLabel("Find a key").fill("db/pool");
  await expect(region(page, "Keys to edit").getByRole("listitem")).toHaveText([/size.*5.*Open connections/]);
  await expectSlashes(page);
  await replaceText(await addKey(page, KEY), "7");
  await button(page, "Save draft").click();
  await expectSlashes(page, "All keys saved");
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(diffOf(page, KEY)).toContainText("Open connections.");
  await button(page, `Comment on ${KEY}`).click();
  await page.getByLabel(`Your comment on ${KEY}`).fill("For the sale.");
  await page.keyboard.press("Control+Enter");
  await expect(region(page, "Timeline")).toContainText(KEY);
  await expectSlashes(page);
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/shop")).toEqual({ [STORED]: 7 });

  for (const path of [
    "/?view=all&q=db/pool",
    "/browse/shop?q=db/pool",
    "/compare?from=/shop&to=/other",
    `/browse/shop?key=${STORED}`,
    `/activity/shop?key=${KEY}`,
    `/audit?namespace=/shop&key=${KEY}`,
    "/search?namespace=/shop&q=db/pool",
    `/history/shop?key=${KEY}`,
  ]) {
    await visit(page, path);
    await expectSlashes(page);
  }
  await button(page, /^Erase/)
    .last()
    .click();
  await expectSlashes(page, `version 1 of /shop/${KEY}`);
  for (const path of ["/browse/other?tab=policy", "/audit?namespace=/other", "/settings/other?tab=workflow"]) {
    await visit(page, path);
    await expectSlashes(page, "mq/*");
  }
  // A rule that came back in another spelling would count as removed, and wait for another admin.
  await page.getByLabel("Keys per request").fill("5");
  const saved = page.waitForResponse((response) => response.request().method() === "PUT");
  await button(page, "Save").click();
  expect((await saved).status()).toBe(200);

  await visit(page, "/edit/shop");
  await page.getByLabel("Key to add or change").fill(`/shop/${KEY}`);
  await expect(button(page, "Add key")).toBeDisabled();
  await replaceText(await addKey(page, "csv/separators"), "a¦b/c");
  await button(page, "Submit for review").click();
  await expect(diffOf(page, "csv/separators")).toContainText("a¦b/c");

  await visit(page, "/new-namespace");
  await page.getByLabel("Path").fill("/shop/db");
  await button(page, "Create namespace").click();
  await expectSlashes(page, "to hand the folder over");
  const handover = await node.submit("/shop", { [STORED]: undefined });
  await visit(page, `/requests/${handover.id}`);
  await expectSlashes(page, "Handing a folder over");
});
