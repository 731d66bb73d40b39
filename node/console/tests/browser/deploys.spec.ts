import { expect, type Page } from "@playwright/test";

import type { Rollout, Schemas } from "../../src/api/types";
import { button, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

const ROLLOUT = { stages: [{ name: "canary", readers: ["key:canary"], soak: "0s" }], bake: "10m" };
const DEPLOY = "user:system:confman-deploy:web:reported:<b>eve</b>";

async function write(node: DevNode, user: string, port: number): Promise<void> {
  await node.call(user, "PUT", "/config/shop/app.conf", `host a\nport ${port}\n`);
}

/** Bob's write of port 81 is in its canary. */
async function startCanary(node: DevNode): Promise<void> {
  const settings = { rollout: ROLLOUT, governance: { workflow: { requireApproval: false } } };
  await node.call("ada", "POST", "/namespaces", { path: "/shop", settings });
  await write(node, "ada", 80);
  const isPending = async (): Promise<boolean> =>
    (await node.call<Rollout>("ada", "GET", "/rollouts/shop")).changes.length > 0;
  while (await isPending()) {
    for (const user of ["ada", "bob"]) {
      if (await isPending()) await node.call(user, "POST", "/rollouts/shop", { action: "promote" });
    }
  }
  await write(node, "bob", 81);
  await node.call("ada", "POST", "/rollouts/shop", { action: "promote" });
}

/** A development node has no operator, so Bob's writes stand in for deploys. */
async function showBobAsDeploy(page: Page): Promise<void> {
  await page.route(/\/api\/v1\/(history|activity)\//, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: (await response.text()).replaceAll("user:dev/bob", DEPLOY) });
  });
}

test("a deploy is shown with its ConfigMap, user and diff", async ({ node, open }) => {
  await startCanary(node);
  await write(node, "ada", 82);
  const page = await open("ada", "/cluster");
  await showBobAsDeploy(page);

  await visit(page, "/browse/shop?tab=rollout");
  const rows = page.getByRole("list", { name: "Changes in the rollout" }).getByRole("listitem");
  await expect(rows.first()).toContainText("Deploy of ConfigMap web in /shop by <b>eve</b> (reported)");
  await expect(rows.first()).toContainText(/port 80.*port 81/);
  await expect(rows.last()).toContainText(/Write \d+ in \/shop by dev\/ada.*port 81.*port 82/);
  await button(rows.first(), "Diff of app.conf").click();
  await expect(rows.first()).toContainText("host a");
  await inspect(page, "rollout-deploy");
  await button(rows.first(), "Take back").click();
  await expect(page.getByRole("dialog")).toContainText(/port 81.*port 80/);
  await button(page.getByRole("dialog"), "Cancel").click();

  await visit(page, "/");
  const item = page.getByRole("article").filter({ hasText: "Deploy of ConfigMap web" });
  await expect(item).toContainText(/port 80.*port 81.*<b>eve<\/b> \(reported\)/);

  await visit(page, "/activity/shop");
  await expect(page.getByRole("article", { name: "Deploy in /shop" })).toContainText("By <b>eve</b> (reported)");
});

test("Now shows an undone deploy with its diff and cause", async ({ node, open }) => {
  await startCanary(node);
  await write(node, "ada", 80);
  const { items } = await node.call<Schemas["VersionPage"]>("ada", "GET", "/history/shop/app.conf");
  const undo = { kind: "failure", namespace: "/shop", keys: ["app.conf"], since: items[0]?.publishedAt };
  const cause = "a pod crashed";
  const page = await open("ada", "/cluster");
  await showBobAsDeploy(page);
  await page.route(/\/api\/v1\/now(\?|$)/, (route) =>
    route.fulfill({ json: { items: [], undone: [{ ...undo, message: `undone by the operator: ${cause}` }] } }),
  );
  await page.goto(`${node.url}/ui/`);
  await expect(page.getByRole("article", { name: "Undone in /shop" })).toContainText(
    /Deploy of ConfigMap web.*port 80.*port 81.*a pod crashed.*eve/,
  );
});

test("Promote is not green while a pod with the change is not ready", async ({ node, open }) => {
  await startCanary(node);
  let health = "Unready";
  const page = await open("ada", "/cluster");
  await page.route("**/api/v1/rollouts/shop", async (route) => {
    const rollout = await node.call<Rollout>("ada", "GET", "/rollouts/shop");
    const pods = [
      { name: "web-new", uid: "1", addresses: [], hasChanges: true, health },
      { name: "web-old", uid: "2", addresses: [], hasChanges: false, health: "Crashing" },
    ];
    const workloads = [{ name: "Deployment web", configMaps: ["web"], desired: 2, updated: 1, pods }];
    await route.fulfill({
      json: {
        ...rollout,
        attempt: { ...rollout.attempt, hasSoaked: true },
        actions: rollout.actions?.map((action) => ({ ...action, needs: "nobody" })),
        observed: { at: new Date().toISOString(), workloads, checks: [] },
      },
    });
  });
  await visit(page, "/browse/shop?tab=rollout");
  const [promote, dialog] = [button(region(page, "Rollout"), "Promote"), page.getByRole("dialog")];
  await expect(promote).not.toHaveClass(/\bgo\b/);
  await expect(region(page, "Rollout")).not.toContainText("Ready to promote");
  await promote.click();
  await expect(dialog).toContainText("1 pod with the change is not ready");
  await expect(dialog).toContainText("web-new");
  await expect(button(dialog, "Promote")).not.toHaveClass(/\bgo\b/);

  health = "Ready";
  await expect(button(dialog, "Promote")).toHaveClass(/\bgo\b/);
  await expect(dialog).not.toContainText("not ready");
  await button(dialog, "Cancel").click();
  await expect(promote).toHaveClass(/\bgo\b/);
});
