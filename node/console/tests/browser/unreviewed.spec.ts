import { expect } from "@playwright/test";

import type { Namespace } from "../../src/api/types";
import { button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

async function createPreviews(node: DevNode): Promise<void> {
  await node.createNamespace("/previews", { roles: { editor: ["user:dev/eve"] } });
  await node.publish("/previews", { limit: 5 });
  const workflow = { requireApproval: false, minApprovers: 0 };
  const pending = await node.call<{ requestId: string }>("ada", "PUT", "/namespaces/previews:workflow", { workflow });
  await node.decide(pending.requestId, "approve");
}

test("a publisher's edit and its revert are published at once, and an editor's is reviewed @smoke", async ({
  node,
  open,
}) => {
  await createPreviews(node);
  const page = await open("ada", "/edit/previews?key=limit");
  await replaceText(page.getByLabel("Value of limit"), "6");
  await expect(page.getByText("It is published at once, without review.")).toBeVisible();
  await button(page, "Publish now").click();
  await expectState(page, "Published");
  await expect(page.getByText("Unreviewed", { exact: true })).toBeVisible();
  await expect(page.getByRole("main")).not.toContainText(/0 of 0|approved|already published/i);
  expect(await node.values("/previews")).toEqual({ limit: 6 });

  await visit(page, "/activity/previews");
  await button(page.getByRole("article", { name: "Unreviewed in /previews" }), "Take back").click();
  await button(page.getByRole("dialog"), "Publish now").click();
  await expectState(page, "Published");
  expect(await node.values("/previews")).toEqual({ limit: 5 });

  const eve = await open("eve", "/edit/previews?key=limit");
  await replaceText(eve.getByLabel("Value of limit"), "7");
  await button(eve, "Submit for review").click();
  await expectState(eve, "Pending review");
});

test("an unreviewed request waits for a freeze without being called approved", async ({ node, open }) => {
  await createPreviews(node);
  await node.call("ada", "PUT", "/namespaces/previews:freeze", { freeze: { reason: "Demo" } });
  const page = await open("ada", "/edit/previews?key=limit");
  await replaceText(page.getByLabel("Value of limit"), "6");
  await expect(page.getByText("It is published after the freeze")).toBeVisible();
  await button(page, "Submit without review").click();
  await expectState(page, "Waiting");
  await expect(page.getByRole("main")).not.toContainText(/0 of 0|approved/i);
});

test("the workflow form keeps 0 approvals, but only with approval off", async ({ node, open }) => {
  await createPreviews(node);
  const page = await open("ada", "/settings/previews?tab=workflow");
  await page.getByLabel("Keys per request").fill("5");
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  const { settings } = await node.call<Namespace>("ada", "GET", "/namespaces/previews");
  expect(settings.governance.workflow).toMatchObject({ minApprovers: 0, maxKeysPerRequest: 5 });
  await page.getByLabel("Approval", { exact: true }).selectOption("true");
  await expect(page.getByText("For 0, set Approval to")).toBeVisible();
  await expect(page.locator("input:invalid")).toHaveValue("0");
});

test("the owner is told that review is off before saving or erasing", async ({ node, open }) => {
  await node.createNamespace("/shop");
  const { id } = await node.publish("/shop", { limit: 5 }, "A pasted secret");
  const page = await open("ada", "/settings/shop?tab=roles");
  await expect(region(page, "Review is off")).toBeHidden();
  // A development node always has two root admins.
  const me = await node.call<object>("ada", "GET", "/whoami");
  await page.route("**/whoami", (route) => route.fulfill({ json: { ...me, clusterOwner: "user:dev/ada" } }));
  await page.reload();
  await page.getByText("Turn review on").click();
  await expect(region(page, "Review is off")).toContainText("kubectl confman enable-review");
  await expect(page.getByText("Granting a role applies at once")).toBeVisible();
  await expect(button(page, "Save without review")).toBeVisible();
  await inspect(page, "review-off");

  await visit(page, `/requests/${id}`);
  await button(page, /^Erase the reason/).click();
  await expect(page.getByRole("dialog")).toContainText("at once and without review");
  await expect(button(page, "Erase now")).toBeVisible();
});
