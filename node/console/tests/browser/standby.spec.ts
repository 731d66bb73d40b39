import { expect } from "@playwright/test";

import { button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

test("a standby change is reviewed, activated and ended by one person, and invalidated", async ({ node, open }) => {
  await node.createNamespace("/standby", { roles: { viewer: ["user:dev/vic"] } });
  await node.publish("/standby", { limit: 5 });

  const ada = await open("ada", "/edit/standby?key=limit");
  await replaceText(ada.getByLabel("Value of limit"), "0");
  await ada.locator("summary", { hasText: "Publishing options" }).click();
  await ada.getByLabel("Urgent").check();
  await ada.getByLabel("Expires after").fill("2h");
  await ada.getByLabel("Standby name").fill("shed-load");
  await ada.getByLabel("Available for").fill("7d");
  await button(ada, "Submit for review").click();
  await expectState(ada, "Pending review");
  await expect(region(ada, "Publishing options")).toContainText(/shed-load.*Available for 7d.*Urgent.*lasts up to 2h/);
  await node.decide(ada.url().split("/").at(-1) ?? "", "approve");
  await expectState(ada, "On standby");
  await expect(button(ada, "Publish")).toBeHidden();
  await inspect(ada, "request-standby");

  const list = "/?view=standby&namespace=/standby";
  await expect(button(await open("vic", list), "Activate")).toBeDisabled();

  const bob = await open("bob", list);
  const dialog = bob.getByRole("dialog");
  await button(bob, "Activate").click();
  await expect(dialog.getByLabel("Duration")).toHaveValue("2h");
  await dialog.getByLabel("Duration").fill("3h");
  await expect(dialog.getByRole("alert")).toContainText("give 1s to 2h");
  await dialog.getByLabel("Duration").fill("30m");
  await dialog.getByLabel("Reason").fill("The database is slow");
  await button(dialog, "Activate").click();
  await expect(dialog).toBeHidden();
  await expect(bob.getByText("Active until")).toBeVisible();
  expect(await node.values("/standby")).toEqual({ limit: 0 });
  await inspect(bob, "standby");

  const activation = bob.getByRole("link", { name: "activated" });
  const first = await activation.getAttribute("href");
  const firstEnd = await bob.getByText("Active until").textContent();
  await button(bob, "Extend").click();
  await button(dialog, "Extend").click();
  await expect(bob.getByText("Active until")).not.toHaveText(firstEnd ?? "");
  await expect(activation).toHaveAttribute("href", first ?? "");

  await visit(ada, "/browse/standby");
  await expect(ada.getByRole("row", { name: /limit/ })).toContainText("Until");

  await button(bob, "End now").click();
  await button(dialog, "End now").click();
  await expect(bob.getByText("Active until")).toBeHidden();
  expect(await node.values("/standby")).toEqual({ limit: 5 });

  await node.publish("/standby", { limit: 6 });
  await expect(bob.getByRole("list", { name: "Standby changes" })).toContainText("submit it again");
});

test("a standby change is not withdrawn or disarmed unannounced", async ({ node, open }) => {
  await node.createNamespace("/armed", { roles: { publisher: ["user:dev/pat"] } });
  const { id, digest } = await node.submit("/armed", { shed: true }, undefined, { standby: "shed" });
  await node.call("pat", "POST", `/publish-requests/${id}/approve`, { digest });
  const spare = await node.publish("/armed", { limit: 0 }, undefined, { standby: "spare" });

  const ada = await open("ada", `/requests/${spare.id}`);
  await button(ada, "Withdraw").click();
  await button(ada.getByRole("dialog", { name: "Withdraw spare?" }), "Withdraw").click();
  await expectState(ada, "Withdrawn");

  await visit(ada, "/settings/armed?tab=roles");
  await button(ada, /^Remove/).click();
  await button(ada, "Save").click();
  await expect(ada.getByRole("listitem").filter({ hasText: "DisarmsStandby" })).toContainText("shed");
});

test("an edit starts from the permanent value, and its review names the temporary one", async ({ node, open }) => {
  await node.createNamespace("/beneath");
  await node.publish("/beneath", { level: "info" });
  const temporary = await node.publish("/beneath", { level: "debug" }, undefined, { expiresAfter: "1h" });

  const ada = await open("ada", "/edit/beneath?key=level");
  await expect(ada.getByLabel("Value of level")).toHaveText("info");
  await replaceText(ada.getByLabel("Value of level"), "warn");
  await button(ada, "Submit for review").click();
  await expectState(ada, "Pending review");
  await expect(ada.getByText("These keys have temporary or unfinished changes")).toBeVisible();
  await expect(ada.getByRole("link", { name: `See ${temporary.id}` })).toBeVisible();

  await node.createNamespace("/beside");
  await node.publish("/beside", { level: "info" });
  await visit(ada, "/compare?from=/beneath&to=/beside");
  await expect(ada.getByText("have the same effective values")).toBeVisible();
});

test("an admin approves an urgent request through a freeze", async ({ node, open }) => {
  await node.createNamespace("/frozen", { freeze: {}, roles: { publisher: ["user:dev/pat"] } });
  const { id, digest } = await node.submit("/frozen", { limit: 1 }, undefined, { urgent: true });
  await node.call("pat", "POST", `/publish-requests/${id}/approve`, { digest });
  expect(await node.values("/frozen")).toEqual({});

  const bob = await open("bob", `/requests/${id}`);
  await button(bob, "Approve").click();
  await expectState(bob, "Published");
});
