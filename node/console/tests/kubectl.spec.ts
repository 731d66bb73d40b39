import { expect, type Page } from "@playwright/test";

import { button, test } from "./support/fixtures";
import { requiredEnv } from "./support/node";
import { reviewStory } from "./support/story";

test("two users review through kubectl confman ui", async ({ newPage }) => {
  const open = async (variable: string): Promise<Page> => {
    const page = await newPage();
    await page.goto(requiredEnv(variable));
    await expect(button(page, /^Account/)).toBeVisible();
    expect(page.url()).not.toContain("token");
    return page;
  };
  const [ada, bob] = [await open("CONFMAN_UI_ADA"), await open("CONFMAN_UI_BOB")];
  await ada.reload();
  await reviewStory(ada, bob, requiredEnv("CONFMAN_UI_NAMESPACE"));
});
