import { expect } from "@playwright/test";

import { addKey, button, expectState, region, replaceText, test, visit } from "../support/fixtures";

test("a scheduled request waits, is undone by its requester alone, and shows its delivery", async ({ node, open }) => {
  await node.createNamespace("/terms", { workflow: { minApprovers: 1, maxUndoWindow: "2h" } });
  await node.publish("/terms", { limit: 5 });
  const page = await open("ada", "/edit/terms?key=limit");
  const submit = async (): Promise<string> => {
    await button(page, "Submit for review").click();
    await expectState(page, "Pending review");
    const id = page.url().split("/").at(-1) ?? "";
    await node.decide(id, "approve");
    return id;
  };

  await replaceText(page.getByLabel("Value of limit"), "6");
  await expect(button(page, "Submit for review")).toBeInViewport();
  await page.locator("summary", { hasText: "Publishing options" }).click();
  await page.getByLabel("Undo window").fill("3h");
  await expect(page.getByRole("alert")).toContainText("undoWindow");
  await page.getByLabel("Undo window").fill("1h");
  await page.getByLabel("Undo automatically").check();
  const year = new Date().getFullYear() + 1;
  await page.getByLabel("Publish at").fill(`${year}-01-02T03:04`);
  await submit();
  await expect(region(page, "Publishing options")).toContainText(
    new RegExp(`${year}.*Undo window of 1h.*Automatic undo`),
  );
  await expect(page.getByText("Approved, and waiting until")).toBeVisible();
  await expect(button(page, "Publish")).toBeDisabled();
  await button(page, "Withdraw").click();
  await expectState(page, "Withdrawn");

  const withdrawn = new URL(page.url()).pathname.replace("/ui", "");
  await visit(page, "/edit/terms");
  await replaceText(await addKey(page, "limit"), "9");
  for (const answer of ["dismiss", "accept"] as const) {
    await visit(page, withdrawn);
    page.once("dialog", (dialog) => void dialog[answer]());
    await button(page, "Edit and resubmit").click();
    await expect(page.getByLabel("Value of limit")).toHaveText(answer === "dismiss" ? "9" : "6");
  }
  await page.getByText("undo for 1h, automatic undo, scheduled").click();
  await expect(page.getByLabel("Undo window")).toHaveValue("1h");
  await page.getByLabel("Publish at").fill("");
  await submit();
  await expectState(page, "Published");
  expect(await node.values("/terms")).toEqual({ limit: 6 });

  await expect(region(page, "Timeline")).toContainText("Available");

  await node.call("ada", "PUT", "/namespaces/terms:freeze", { freeze: { reason: "Stocktaking" } });
  await button(page, "Take back").click();
  await page.getByRole("dialog").getByLabel("Reason").fill("It crashes");
  await button(page, "Undo now").click();
  await expectState(page, "Undone");
  await expect(region(page, "Timeline")).toContainText("undid revision 2");
  await expect(page.getByRole("status").filter({ hasText: "Undone by" })).toContainText("It crashes");
  expect(await node.values("/terms")).toEqual({ limit: 5 });
  await visit(page, "/browse/terms");
  await expect(page.getByText("/terms is frozen until the freeze is lifted")).toBeVisible();
});
