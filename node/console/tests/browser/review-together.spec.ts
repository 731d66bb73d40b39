import { expect, type Locator, type Page } from "@playwright/test";

import type { PublishRequest } from "../../src/api/types";
import { button, region, test } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

/** Creates a namespace whose timeout is `before`, and asks to make that 8. */
async function raiseTimeout(node: DevNode, path: string, before = 5, reason = "Slow"): Promise<PublishRequest> {
  await node.createNamespace(path);
  await node.publish(path, { timeout: before });
  return node.submit(path, { timeout: 8 }, reason);
}

function rows(group: Locator): Locator {
  return group.getByRole("list", { name: "Requests" }).getByRole("listitem");
}

function results(page: Page): Locator {
  return page.getByRole("status", { name: "Results" });
}

test("a reviewer reads one diff and approves its group, and a failure hides no other result @smoke", async ({
  node,
  open,
}) => {
  const markup = "<img src=x> is slow";
  const ads = await raiseTimeout(node, "/ads");
  const blog = await raiseTimeout(node, "/blog");
  const cart = await raiseTimeout(node, "/cart", 5, markup);
  const docs = await raiseTimeout(node, "/docs");
  await raiseTimeout(node, "/search", 6);

  const bob = await open("bob", "/");
  await bob.getByRole("link", { name: "Review together" }).click();
  const [same, other] = [region(bob, "Change 1"), region(bob, "Change 2")];
  await expect(rows(same)).toHaveText([/\/ads/, /\/blog/, /\/cart/, /\/docs/]);
  await expect(same.getByRole("deletion")).toHaveText(["5"]);
  await expect(same.getByRole("insertion")).toHaveText(["8"]);
  await expect(same.getByRole("listitem").filter({ hasText: markup })).toContainText(/Only in\s*\/cart/);
  await expect(other).toContainText("Differs from change 1 in its old values");
  await inspect(bob, "review-together");

  // One request becomes outdated, the node refuses one, and one arrives that Bob has not seen.
  await node.publish("/ads", { timeout: 7 });
  await bob.route(`**/publish-requests/${blog.id}/approve`, (route) =>
    route.continue({ postData: JSON.stringify({ digest: ads.digest }) }),
  );
  await raiseTimeout(node, "/late");
  const digests: unknown[] = [];
  bob.on("request", (request) => {
    const isApproval = [cart, docs].some(({ id }) => request.url().endsWith(`/${id}/approve`));
    if (isApproval) digests.push((request.postDataJSON() as { digest: string }).digest);
  });

  await button(same, "Approve all 4 requests").press("Enter");
  await expect(results(bob)).toHaveText("2 approved, 2 failed");
  await expect(rows(same)).toHaveText([
    /Failed.*outdated/,
    /Failed.*digest/i,
    /approved.*Published/,
    /approved.*Published/,
  ]);
  await expect(button(same, "Approve all 2 requests")).toBeFocused();
  expect(digests).toEqual([cart.digest, docs.digest]);
  const paths = ["/ads", "/blog", "/cart", "/docs", "/late", "/search"];
  const values = await Promise.all(paths.map((path) => node.values(path)));
  expect(values.map(({ timeout }) => timeout)).toEqual([7, 5, 8, 8, 5, 6]);
  await inspect(bob, "review-together-results");

  await bob.getByLabel("Comment", { exact: true }).fill("Load tested");
  await button(bob, "Reload the list").click();
  await expect(rows(same)).toHaveText([/\/blog/, /\/late/]);
  await expect(bob.getByLabel("Comment", { exact: true })).toHaveValue("Load tested");
});

test("a reviewer approves a selection from several groups by keyboard", async ({ node, open }) => {
  await raiseTimeout(node, "/ads");
  await raiseTimeout(node, "/blog");
  const { id } = await raiseTimeout(node, "/cart", 6);

  const bob = await open("bob", "/review");
  await bob.getByRole("checkbox", { name: "Select all" }).press("Space");
  await bob.getByRole("checkbox", { name: "in /blog" }).press("Space");
  await bob.getByRole("checkbox", { name: "in /cart" }).press("Space");
  await bob.getByLabel("Comment", { exact: true }).fill("Load tested");
  await bob.keyboard.press("Tab");
  await expect(button(bob, "Approve 2 selected")).toBeFocused();
  await bob.keyboard.press("Enter");

  await expect(results(bob)).toHaveText("2 approved, 0 failed");
  const values = await Promise.all(["/ads", "/blog", "/cart"].map((path) => node.values(path)));
  expect(values.map(({ timeout }) => timeout)).toEqual([8, 5, 8]);
  const { steps } = await node.call<PublishRequest>("bob", "GET", `/publish-requests/${id}`);
  expect(steps.map(({ comment }) => comment)).toContain("Load tested");
});
