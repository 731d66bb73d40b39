// Writes the README's picture of a canary to docs/images. `make screenshot-canary` starts the pods and runs this.
import { writeFile } from "node:fs/promises";

import { expect } from "@playwright/test";

import { button, region, test, visit, waitForIdle } from "./support/fixtures";
import { requiredEnv } from "./support/node";

const WIDTH = 1280;
const MARGIN = 12;

test("a canary catches a bad value", async ({ newPage }) => {
  const page = await newPage();
  await page.setViewportSize({ width: WIDTH, height: 1200 });
  await page.goto(requiredEnv("CONFMAN_UI_URL"));
  await expect(button(page, /^Account/)).toBeVisible();
  await visit(page, `/browse${requiredEnv("CONFMAN_UI_NAMESPACE")}?tab=rollout`);

  // The case first rolls out and undoes another value, which takes about a minute.
  const canary = region(page, "Rollout").filter({ hasText: "1 of 8 pods updated" });
  const breach = canary.locator("figure[data-tone=danger]");
  await breach.waitFor({ timeout: 180_000 });
  await waitForIdle(page);

  const bottom = await canary.evaluate((panel) => panel.getBoundingClientRect().bottom);
  const image = await page.screenshot({ clip: { x: 0, y: 0, width: WIDTH, height: bottom + MARGIN } });
  expect(await breach.isVisible(), "the screenshot was taken before the undo").toBe(true);
  await writeFile("../../docs/images/console-canary.png", image);
});
