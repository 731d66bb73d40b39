import { expect } from "@playwright/test";

import type { Namespace, PublishRequest } from "../../src/api/types";
import { button, region, test, visit } from "../support/fixtures";

test("a request with an unknown term is shown, and can be rejected but not approved @smoke", async ({ node, open }) => {
  await node.createNamespace("/newer");
  const { id } = await node.submit("/newer", { limit: 5 });
  const page = await open("bob", "/cluster");
  await page.route(new RegExp(`/publish-requests/${id}(\\?|$)`), async (route) => {
    const request = (await (await route.fetch()).json()) as PublishRequest;
    const steps = [...request.steps, { ...request.steps[0], kind: "Escalated" }];
    await route.fulfill({ json: { ...request, steps, repeatEvery: "1h" } });
  });
  await visit(page, `/requests/${id}`);
  await expect(region(page, "Timeline")).toContainText("escalated");
  await expect(region(page, "Your review")).toContainText("cannot show: repeatEvery. Reload");
  await expect(button(page, "Approve")).toBeDisabled();
  await page.getByLabel("Comment", { exact: true }).fill("I cannot see all of it");
  await expect(button(page, "Reject")).toBeEnabled();
});

test("saving the general settings keeps rollout rules, for which the form has no field", async ({ node, open }) => {
  const rollout = { stages: [{ name: "canary", readers: ["key:canary"] }] };
  await node.call("ada", "POST", "/namespaces", { path: "/staged", settings: { governance: {}, rollout } });
  const page = await open("ada", "/settings/staged");
  await page.getByLabel("Description").fill("Staged");
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  const { settings } = await node.call<Namespace>("ada", "GET", "/namespaces/staged");
  expect(settings).toMatchObject({ description: "Staged", rollout });
});
