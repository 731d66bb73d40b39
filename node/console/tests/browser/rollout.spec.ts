import { expect, type Locator, type Page } from "@playwright/test";

import type { Namespace } from "../../src/api/types";
import { button, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const SAFEGUARDS = { rollout: { stages: [{ name: "canary", readers: ["key:canary"], soak: "1h" }], bake: "10m" } };

function stateOf(page: Page): Locator {
  return page.getByRole("status", { name: "Rollout state" });
}

async function decide(page: Page, label: string): Promise<void> {
  await button(region(page, "Rollout"), label).click();
  await button(page.getByRole("dialog"), label).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("a change is promoted, aborted and retried, and two people skip its soak @smoke", async ({ node, open }) => {
  const governance = { workflow: { minApprovers: 1 }, roles: { viewer: ["user:dev/vic"] } };
  const settings = { ...SAFEGUARDS, governance };
  await node.call("ada", "POST", "/namespaces", { path: "/staged", settings });
  const { id } = await node.publish("/staged", { limit: 5 });

  const ada = await open("ada", "/browse/staged");
  await expect(ada.getByText("A rollout withholds 1 published change")).toBeVisible();
  await expect(ada.getByRole("row", { name: "limit" })).toContainText("Withheld");
  await ada.getByRole("link", { name: "See the rollout" }).click();
  await expect(region(ada, "Rollout")).toContainText("Queued");
  await decide(ada, "Promote");
  await expect(stateOf(ada)).toHaveText("Stage canary");
  await expect(region(ada, "Rollout")).toContainText("key:canary");

  const vic = await open("vic", "/browse/staged?tab=rollout");
  await expect(stateOf(vic)).toHaveText("Stage canary");
  await expect(region(vic, "Rollout").getByRole("button")).toHaveCount(0);

  const bob = await open("bob", `/requests/${id}`);
  await button(bob, "Take back").click();
  await button(bob, "Abort now").click();
  await expect(region(ada, "Rollout")).toContainText("Failed changes are still published");

  await decide(ada, "Retry");
  await decide(ada, "Promote early");
  await expect(region(bob, "Rollout")).toContainText("has asked to skip");
  await expect(stateOf(bob)).toHaveText("Stage canary");
  await visit(bob, "/");
  await button(bob.getByRole("article", { name: "Waits for you in /staged" }), "Promote").click();
  await expect(bob.getByRole("dialog")).toContainText(/other applications.*limit.*→ 5.*has asked to skip/);
  await button(bob.getByRole("dialog"), "Promote").click();
  await expect(stateOf(ada)).toHaveText("Baking");
  await visit(ada, "/browse/staged");
  await expect(ada.getByText("A rollout withholds")).toBeHidden();
});

async function decideChange(page: Page, row: Locator, label: string, confirmation = label): Promise<void> {
  await row.getByRole("button", { name: label }).click();
  await button(page.getByRole("dialog"), confirmation).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("changes are decided by name, and an activation outlasts an abort until it is ended", async ({ node, open }) => {
  const settings = { ...SAFEGUARDS, governance: { workflow: { minApprovers: 1 } } };
  await node.call("ada", "POST", "/namespaces", { path: "/named", settings });
  const standby = await node.publish("/named", { shed: true }, undefined, { standby: "shed" });
  await node.publish("/named", { limit: 5 });
  await node.publish("/named", { pool: 2 });

  const bob = await open("bob", "/browse/named?tab=rollout");
  const rowOf = (key: string): Locator =>
    region(bob, "Rollout")
      .getByRole("listitem")
      .filter({ has: bob.getByText(key, { exact: true }) });
  await decideChange(bob, rowOf("pool"), "Promote");
  await expect(rowOf("pool")).toContainText("Rolling out");
  await expect(rowOf("limit")).toContainText("Queued");

  await node.call("bob", "POST", `/publish-requests/${standby.id}/activate`, {});
  await expect(rowOf("shed")).toContainText("Activation");
  await decideChange(bob, rowOf("pool"), "Take back", "Abort now");
  await expect(rowOf("pool")).toContainText("Failed");
  await expect(rowOf("shed")).toContainText("Rolling out");
  await inspect(bob, "rollout-activation");

  await decideChange(bob, rowOf("shed"), "Take back", "End now");
  await expect(rowOf("shed")).toBeHidden();
  await decideChange(bob, rowOf("pool"), "Retry");
  await expect(rowOf("pool")).toContainText("Rolling out");
  await expect(rowOf("limit")).toContainText("Queued");
});

test("the workflow form shows the default for automatic undo, and keeps it", async ({ node, open }) => {
  await node.createNamespace("/undo", { workflow: { minApprovers: 1, defaultUndoWindow: "1h", autoUndo: true } });
  const page = await open("ada", "/settings/undo?tab=workflow");
  await expect(page.getByLabel("Automatic undo")).toHaveValue("true");
  await page.getByLabel("Keys per request").fill("5");
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  const { settings } = await node.call<Namespace>("ada", "GET", "/namespaces/undo");
  expect(settings.governance.workflow).toMatchObject({ autoUndo: true, maxKeysPerRequest: 5 });
});
