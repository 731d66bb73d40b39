import { expect } from "@playwright/test";

import { region, test, visit } from "../support/fixtures";

test("a change that no reader has fetched is available, not delivered", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.publish("/shop", { limit: 4 });
  await node.readAsApplication("bob", "/shop");
  const { id } = await node.publish("/shop", { limit: 5 });
  const page = await open("ada", "/activity/shop");
  await expect(page.getByRole("article").first()).toContainText(/Available.*0 of 1 reader up to date/);

  await visit(page, `/requests/${id}`);
  await expect(region(page, "Timeline")).toContainText("Available");
  await expect(page.getByRole("main")).not.toContainText(/delivered/i);
});

test("a rollout with nothing left to do says that its values are available", async ({ node, open }) => {
  const rollout = { stages: [{ name: "canary", readers: ["key:canary"] }] };
  await node.call("ada", "POST", "/namespaces", { path: "/staged", settings: { governance: {}, rollout } });
  const page = await open("ada", "/browse/staged?tab=rollout");
  await expect(page.getByRole("status", { name: "Rollout state" })).toHaveText("Available");
});
