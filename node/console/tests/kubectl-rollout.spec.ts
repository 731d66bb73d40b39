import { expect } from "@playwright/test";

import { button, expectState, test, visit } from "./support/fixtures";
import { requiredEnv } from "./support/node";

// The caller has published `pool`, first as "small" and then as "huge", which the operator has given to the canary.
test("a change is taken back through kubectl confman ui while the operator rolls it out", async ({ newPage }) => {
  const page = await newPage();
  await page.goto(requiredEnv("CONFMAN_UI_BOB"));
  const namespace = requiredEnv("CONFMAN_UI_ROLLOUT");
  const [item, dialog] = [page.getByRole("article", { name: `Rollout in ${namespace}` }), page.getByRole("dialog")];
  const request = (await item.locator("a.title").getAttribute("href")) ?? "";

  // A dry run that acted would leave nothing to show the second time.
  for (const label of ["Cancel", "Undo now"]) {
    await button(item, "Take back").click();
    await expect(dialog).toContainText(/in stage canary.*huge → small.*The other applications.*stays small/);
    await button(dialog, label).click();
    await expect(dialog).toBeHidden();
  }
  await expect(page.getByRole("status", { name: "Announcement" })).toContainText("was undone");
  await expect(item).toBeHidden();
  await visit(page, request.replace("/ui", ""));
  await expectState(page, "Undone");
});
