import { expect, type Page } from "@playwright/test";

import { addKey, button, diffOf, expectState, region, replaceText, visit } from "./fixtures";

const [HOST, POOL] = ["story-host", "story-pool"];

/** Returns the request's path below /ui. */
async function submit(page: Page, namespace: string, values: Record<string, string>, reason: string): Promise<string> {
  await visit(page, `/edit${namespace}`);
  for (const [key, value] of Object.entries(values)) await replaceText(await addKey(page, key), value);
  await page.getByLabel("Reason").fill(reason);
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  return new URL(page.url()).pathname.replace("/ui", "");
}

async function approveFromInbox(page: Page, reason: string): Promise<void> {
  await page.getByRole("link", { name: "Now", exact: true }).click();
  await page.getByRole("link", { name: reason }).click();
  await button(page, "Approve").click();
  await expectState(page, "Published");
}

/** Two publishers of a namespace that needs one approval, both signed in and looking at their inbox. */
export async function reviewStory(ada: Page, bob: Page, namespace: string): Promise<void> {
  await expect(bob.getByRole("heading", { name: "Inbox" })).toBeVisible();
  await submit(ada, namespace, { [HOST]: "db-1", [POOL]: "small" }, "Add the database");

  // Ada cannot approve her own request.
  await expect(region(ada, "Your request")).toContainText("contributed to this change");
  await expect(button(ada, "Approve")).toBeHidden();
  await expect(region(ada, "Reviewers")).toContainText("bob");

  // It reaches Bob's inbox, and his approval Ada's page, without a reload.
  await bob.getByRole("link", { name: "Add the database" }).click();
  await expect(diffOf(bob, HOST).getByRole("insertion")).toHaveText("db-1");
  await expect(diffOf(bob, POOL).getByRole("insertion")).toHaveText("small");
  await bob.getByLabel("Comment", { exact: true }).fill("Why small?");
  await button(bob, "Comment only").click();
  await expect(bob.getByLabel("Comment", { exact: true })).toBeEmpty();
  await expect(region(ada, "Timeline")).toContainText("Why small?");
  await bob.getByLabel("Comment", { exact: true }).fill("Looks right");
  await button(bob, "Approve").click();
  await expectState(bob, "Published");
  await expectState(ada, "Published");
  await expect(region(ada, "Timeline")).toContainText("Looks right");

  // Of two requests for one key, publishing one makes the other outdated.
  const loser = await submit(ada, namespace, { [HOST]: "db-2" }, "Move to db-2");
  await submit(ada, namespace, { [HOST]: "db-3" }, "Move to db-3");
  await approveFromInbox(bob, "Move to db-3");
  await visit(bob, loser);
  await expectState(bob, "Outdated");
  await expect(button(bob, "Approve")).toBeDisabled();
  await bob.getByLabel("Comment", { exact: true }).fill("We moved to db-3");
  await button(bob, "Reject").click();
  await expectState(bob, "Rejected");

  // Bob asks for a rollback, and Ada approves it.
  await bob.getByRole("link", { name: `History of ${HOST}` }).click();
  await button(bob, "Roll back to version 1").click();
  const dialog = bob.getByRole("dialog");
  await expect(dialog.getByRole("deletion")).toHaveText("db-3");
  await expect(dialog.getByRole("insertion")).toHaveText("db-1");
  await button(dialog, "Submit for review").click();
  await expectState(bob, "Pending review");
  await approveFromInbox(ada, `Roll back ${HOST} to version 1`);

  await visit(ada, `/browse${namespace}`);
  const cells = ada.getByRole("row", { name: HOST }).getByRole("cell");
  await expect(cells).toHaveText([HOST, "db-1", "Set here", "3", ""]);
}
