import { expect } from "@playwright/test";

import type { Schemas } from "../../src/api/types";
import { button, loadAllPages, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

const SIZES = { desktop: { width: 1280, height: 800 }, phone: { width: 390, height: 844 } };

async function createStaged(node: DevNode, path: string): Promise<void> {
  const stages = ["canary", "half"].map((name) => ({ name, readers: [`key:${name}`], soak: "1h" }));
  const settings = { rollout: { stages, bake: "10m" }, governance: { workflow: { minApprovers: 1 } } };
  await node.call("ada", "POST", "/namespaces", { path, settings });
}

for (const [name, size] of Object.entries(SIZES)) {
  test(`a harmful change among twenty is found and taken back in three clicks, on a ${name}`, async ({
    node,
    open,
  }) => {
    const workflow = { minApprovers: 1, defaultUndoWindow: "1h" };
    await node.createNamespace("/shop", { workflow, roles: { publisher: ["user:dev/olga"] } });
    await node.publish("/shop", { "db.pool": 50 });
    for (let number = 2; number <= 20; number++) {
      await node.publish("/shop", number === 12 ? { "db.pool": 0 } : { [`limit-${number}`]: number }, "Tune the shop");
    }
    const before = await node.values("/shop");
    const page = await open("olga", "/");
    await page.setViewportSize(size);

    await page.getByRole("link", { name: "Changes of the last hour" }).click();
    await loadAllPages(page, page.getByRole("article"), 20);
    const harmful = page.getByRole("article").filter({ hasText: "50 → 0" });
    await button(harmful, "Take back").click();
    await expect(page.getByRole("dialog")).toContainText(/Nobody else is needed.*db\.pool.*0 → 50/);
    await expect(button(page, "Undo now")).toBeInViewport();
    await button(page, "Undo now").click();

    await loadAllPages(page, harmful.filter({ hasText: /Undone/ }), 1);
    expect(await node.values("/shop")).toEqual({ ...before, "db.pool": 50 });
  });
}

test("Now lists what is going on, and no screen calls an aborted change delivered", async ({ node, open }) => {
  await createStaged(node, "/shop");
  await node.createNamespace("/billing", { freeze: { reason: "Year end" } });
  await node.createNamespace("/edge");
  await node.createNamespace("/edge/prod");
  await node.publish("/edge", { shed: false, level: "info" });
  await node.publish("/edge/prod", { shed: false });
  await node.publish("/edge", { level: "debug" }, "Trace the timeouts", { expiresAfter: "1h" });
  await node.publish("/edge", { shed: true }, "Shed load", { standby: "shed" });
  const { id } = await node.publish("/shop", { pool: 500 }, "Grow the pool");
  await node.call("ada", "POST", "/rollouts/shop", { action: "promote" });
  await node.values("/shop");

  const page = await open("bob", "/?view=standby");
  const dialog = page.getByRole("dialog");
  await button(page, "Activate").click();
  await expect(dialog).toContainText(/shed.*false → true.*will not reach.*\/edge\/prod/);
  await inspect(page, "activate");
  await button(dialog, "Activate").click();
  await expect(dialog).toBeHidden();
  await visit(page, "/");
  const items = region(page, "Going on").getByRole("article");
  await expect(items).toHaveText([/Active switch/, /Grow the pool.*500/, /info → debug.*left/, /Frozen.*Year end/]);

  await button(items.nth(1), "Take back").click();
  await expect(dialog).toContainText(/Abort. Nobody else.*Revert instead.*1 approval/);
  await dialog.getByLabel("Reason").fill("It crashes");
  await button(dialog, "Abort now").click();
  await expect(items.first()).toContainText(/Failed.*It crashes/);
  await inspect(page, "now");

  await visit(page, "/activity/shop");
  const change = page.getByRole("article", { name: "Published in /shop" });
  await loadAllPages(page, change, 1);
  await expect(change).toContainText("Failed");
  await expect(change).not.toContainText(/Available|Delivered|up to date/);
  await expect(page.getByRole("article", { name: "Settings in /shop" })).toHaveCount(0);

  await page.setViewportSize(SIZES.phone);
  await visit(page, `/requests/${id}`);
  await expect(region(page, "Timeline")).toContainText(/published.*canary.*It crashes/);
  await expect(button(page, "Take back")).toBeInViewport();
  await button(page, "Take back").click();
  await expect(dialog).toContainText("Revert. It needs at least 1 approval");
});

/** What an operator would report, since a dev node has none. */
function observation(now: number): Schemas["RolloutObservation"] {
  const at = (minutes: number): string => new Date(now + minutes * 60_000).toISOString();
  const healths = ["Crashing", "Ready", "Ready", "Ready", "Starting"] as const;
  const pods = healths.map((health, index) => ({
    name: `web-${index}`,
    uid: `${index}`,
    addresses: [],
    hasChanges: index < 2,
    health,
  }));
  const samples = ["0.01", "0.012", "0.03", "0.045", "0.08"].map((value, index) => ({ at: at(index - 4), value }));
  return {
    at: at(0),
    changedAt: at(-3),
    revision: 1,
    workloads: [
      { name: "Deployment web", configMaps: [], isMissing: false, isReturning: false, desired: 5, updated: 2, pods },
    ],
    checks: [{ name: "error-rate", threshold: "max 0.05", value: "0.08", at: at(0), samples }],
  };
}

test("a rollout is drawn with its steps, countdown, values, pods and checks", async ({ node, open }) => {
  await createStaged(node, "/shop");
  await node.publish("/shop", { pool: 500 });
  await node.call("ada", "POST", "/rollouts/shop", { action: "promote" });
  const rollout = await node.call<Schemas["RolloutView"]>("bob", "GET", "/rollouts/shop");
  const covered = [{ index: 1, namespace: "/shop", keys: ["level"], state: "Queued" }];
  const attempt = { ...rollout.attempt, stage: "half", endsAt: new Date(Date.now() + 600_000).toISOString() };
  const page = await open("bob", "/");
  await page.route("**/api/v1/rollouts/shop", (route) =>
    route.fulfill({ json: { ...rollout, attempt, covered, observed: observation(Date.now()) } }),
  );
  await page.getByRole("link", { name: "See the rollout" }).click();

  const panel = region(page, "Rollout");
  await expect(panel.locator("[aria-current=step]")).toHaveText(/half\d+m \d+s left/);
  await expect(panel).toContainText(/pool.*no value → 500.*Beneath a temporary value.*level.*2 of 5 pods/);
  await expect(panel.getByRole("img", { name: /^web-/ })).toHaveCount(5);
  await expect(panel.getByRole("img", { name: "web-0: crashing, with the change" })).toBeVisible();
  await expect(panel.getByRole("img", { name: "error-rate went from 0.01 to 0.08; max 0.05" })).toContainText("change");
  await inspect(page, "rollout");
});
