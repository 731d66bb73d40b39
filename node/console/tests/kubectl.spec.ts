import { expect, type Page } from "@playwright/test";

import { addKey, button, expectState, replaceText, test, visit } from "./support/fixtures";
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
  const namespace = requiredEnv("CONFMAN_UI_NAMESPACE");
  await reviewStory(ada, bob, namespace);

  // The caller has applied a ConfigSet with this key. Its new value is too large for an object, so it needs a draft.
  await visit(ada, `/edit${namespace}`);
  const value = await addKey(ada, "owned");
  await expect(ada.getByText("owns 1 of these keys")).toBeVisible();
  await expect(ada.getByText("kind: ConfigSet")).toBeVisible();
  await replaceText(value, JSON.stringify("large ".repeat(25_000)));
  await button(ada, "Submit for review").click();
  await expectState(ada, "Pending review");
  await button(ada, "Withdraw").click();
  await expectState(ada, "Withdrawn");

  // That draft is still there, and is submitted again with a new one.
  await visit(ada, `/edit${namespace}`);
  await replaceText(await addKey(ada, "drafted"), "small");
  await button(ada, "Save draft").click();
  await expect(ada.getByText("All keys saved")).toBeVisible();
  await button(ada, "Submit for review").click();
  await expect(ada.getByRole("heading", { name: "2 changed keys" })).toBeVisible();
  await button(ada, "Withdraw").click();
  await expectState(ada, "Withdrawn");
});
