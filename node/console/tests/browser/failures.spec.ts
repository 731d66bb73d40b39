import { expect } from "@playwright/test";

import { button, expectState, loadAllPages, region, test, visit } from "../support/fixtures";
import type { DevNode } from "../support/node";

async function createStaged(node: DevNode, path: string): Promise<void> {
  const rollout = { stages: [{ name: "canary", readers: ["key:canary"], soak: "1h" }], bake: "10m" };
  await node.call("ada", "POST", "/namespaces", {
    path,
    settings: { rollout, governance: { workflow: { minApprovers: 1 } } },
  });
}

function file(pool: number, level: string): { "app.yaml": string } {
  return { "app.yaml": `pool: ${pool}\nhost: db\nport: 5432\nlevel: ${level}\n` };
}

test("History, Compare and the reviewer see an aborted value, and Now promotes its fix", async ({ node, open }) => {
  await createStaged(node, "/staging");
  await node.createNamespace("/prod");
  const { id } = await node.publish("/staging", { pool: 0 });
  await node.call("ada", "POST", "/rollouts/staging", { action: "promote" });
  await node.call("ada", "POST", "/rollouts/staging", { action: "abort", request: id });

  const page = await open("ada", "/history/staging?key=pool");
  await expect(page.getByRole("link", { name: "Failed in /staging" })).toBeVisible();
  await visit(page, "/compare?from=/staging&to=/prod");
  await expect(page.getByLabel("Select all shown (0)")).toBeDisabled();
  await page.getByLabel("Promote pool").check();
  await button(page, "Promote 1 key").click();
  await page.getByLabel("Reason").fill("Ship it");
  await button(page, "Submit for review").click();
  await expect(region(page, "Reason")).toContainText("Failed or aborted in the source namespace: pool.");

  const fix = await node.publish("/staging", { pool: 8 });
  await visit(page, "/");
  await button(page, "Promote the fix").click();
  await button(page.getByRole("dialog"), "Promote").click();
  await expect
    .poll(() => node.call("ada", "GET", `/publish-requests/${fix.id}`))
    .toMatchObject({ delivery: { state: "RollingOut" } });
});

test("an activation names the aborted line that it would deliver", async ({ node, open }) => {
  await createStaged(node, "/staging");
  const { id } = await node.publish("/staging", file(0, "info"));
  await node.publish("/staging", file(0, "off"), "Mute", { standby: "mute", expiresAfter: "1h" });
  await node.call("ada", "POST", "/rollouts/staging", { action: "abort", request: id });

  const page = await open("bob", "/?view=standby&namespace=/staging");
  await button(page, "Activate").click();
  await expect(page.getByRole("dialog")).toContainText("repeats all or part of a failed change");
});

test("an undo leads to a descendant's copy, which is reverted there", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.createNamespace("/shop/eu");
  await node.publish("/shop", file(8, "info"));
  await node.publish("/shop", file(0, "info"), "Shrink the pool", { undoWindow: "1h" });
  await node.publish("/shop/eu", file(0, "debug"));

  const page = await open("ada", "/activity/shop");
  const harmful = page.getByRole("article").filter({ hasText: "Shrink the pool" });
  await loadAllPages(page, harmful, 1);
  await button(harmful, "Take back").click();
  await button(page, "Undo now").click();
  await button(page, "Revert in /shop/eu").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/shop/eu")).toEqual(file(8, "debug"));
});

test("a revert keeps later lines, and is urgent during a freeze", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.publish("/shop", file(8, "info"));
  await node.publish("/shop", file(0, "info"), "Shrink the pool");
  await node.publish("/shop", file(0, "debug"));
  await node.call("ada", "PUT", "/namespaces/shop:freeze", { freeze: {} });

  const page = await open("ada", "/activity/shop");
  const harmful = page.getByRole("article").filter({ hasText: "Shrink the pool" });
  await loadAllPages(page, harmful, 1);
  await button(harmful, "Take back").click();
  await expect(page.getByRole("dialog")).toContainText(/pool: 8.*Publishing options: urgent/);
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  expect(await node.values("/shop")).toEqual(file(8, "debug"));
});

test("the freeze form lists what will still roll out, and stops it", async ({ node, open }) => {
  await createStaged(node, "/shop");
  await node.publish("/shop", { pool: 500 });
  const page = await open("ada", "/settings/shop?tab=freeze");
  const rolling = region(page, "Still rolling out");
  await button(rolling, "Take back").click();
  await button(page, "Abort now").click();
  await expect(rolling).toBeHidden();
});
