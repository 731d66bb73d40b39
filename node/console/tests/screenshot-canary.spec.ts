// Writes the README's picture of a canary to docs/images. `make screenshot-canary` starts the pods and runs this.
import { writeFile } from "node:fs/promises";

import { expect } from "@playwright/test";

import { button, region, test, visit, waitForIdle } from "./support/fixtures";
import { requiredEnv } from "./support/node";

const WIDTH = 1280;
const MARGIN = 12;

test("a canary catches a bad file", async ({ newPage }) => {
  const page = await newPage();
  await page.setViewportSize({ width: WIDTH, height: 1200 });
  await page.goto(requiredEnv("CONFMAN_UI_URL"));
  await expect(button(page, /^Account/)).toBeVisible();
  await visit(page, `/browse${requiredEnv("CONFMAN_UI_NAMESPACE")}?tab=rollout`);

  // The case goes on to deliver a good file, whose diff does not add the typo.
  const canary = region(page, "Rollout").filter({ has: page.locator("ins", { hasText: "pign@" }) });
  const harmedPod = canary.getByRole("img", { name: /: (starting|unready), with the change$/ });
  await harmedPod.waitFor({ timeout: 180_000 });
  await expect(canary.getByRole("img", { name: /: terminating/ })).toHaveCount(0, { timeout: 15_000 });
  await canary.getByRole("button", { name: /^Diff of / }).click();
  await waitForIdle(page);

  const bottom = await canary.evaluate((panel) => panel.getBoundingClientRect().bottom);
  const image = await page.screenshot({ clip: { x: 0, y: 0, width: WIDTH, height: bottom + MARGIN } });
  expect(await harmedPod.isVisible(), "the screenshot was taken before the undo").toBe(true);
  await writeFile("../../docs/images/console-canary.png", image);
});
