import { expect } from "@playwright/test";

import { button, diffOf, region, test } from "../support/fixtures";

const ADDRESSES = Array.from({ length: 600 }, (_, index) => `10.${Math.floor(index / 200)}.${index % 200}.1`);
const FOLD = /^Show [\d,]+ unchanged characters$/;

test("a small change in a long line is marked, and the rest is folded", async ({ node, open }) => {
  const url = (end: string): string => `https://example.com/${"a1B2".repeat(750)}?next=${end}`;
  const remaining = ADDRESSES.filter((address) => address !== "10.1.194.1").join(",");
  await node.createNamespace("/long");
  await node.publish("/long", { allowed: ADDRESSES.join(","), url: url("home") });
  const { id } = await node.submit("/long", { allowed: remaining, url: url("away") });
  const page = await open("bob", `/requests/${id}`);
  const allowed = diffOf(page, "allowed");

  for (const isSplit of [false, true]) {
    await page.getByLabel("Side by side").setChecked(isSplit);
    await expect(allowed.locator("del mark")).toHaveText(["10.1.194.1,"]);
    await expect(allowed.locator("ins mark")).toHaveCount(0);
    await expect(allowed.locator("ins")).toContainText("10.1.193.1,10.1.195.1");
    await expect(diffOf(page, "url").locator("mark")).toHaveText(["home", "away"]);
    expect((await region(page, "Changes").boundingBox())?.height).toBeLessThan(600);
  }

  // A fold opens on both sides at once.
  await button(allowed, FOLD).first().click();
  await button(allowed, FOLD).first().click();
  await expect(allowed.locator("del")).toHaveText(ADDRESSES.join(","));
  await expect(allowed.locator("ins")).toHaveText(remaining);
});

test("a long setting is folded and marked like a value", async ({ node, open }) => {
  const description = (end: string): string => `${"Checkout settings. ".repeat(25)}Ask ${end}`;
  await node.createNamespace("/long", {}, description("Ada"));
  const settings = { description: description("Bob"), governance: { workflow: { minApprovers: 1 } } };
  await node.call("ada", "PUT", "/namespaces/long", settings);
  const page = await open("bob", "/activity/long");
  const change = page.getByRole("article").first();
  await expect(change.locator("mark")).toHaveText(["Ada", "Bob"]);
  await expect(button(change, FOLD)).toHaveCount(2);
});
