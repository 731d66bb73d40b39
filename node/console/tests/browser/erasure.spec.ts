import { expect, type Page } from "@playwright/test";

import { button, diffOf, expectState, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const MARKER = "hunter2-marker";

/** Submits the open dialog, and returns the path of the erasure's page. */
async function requestErasure(page: Page): Promise<string> {
  await button(page, "Request erasure").click();
  await expect(region(page, "Erasure")).toBeVisible();
  await expectState(page, "Pending review");
  return new URL(page.url()).pathname.replace("/ui", "");
}

async function approveErasure(page: Page): Promise<void> {
  await button(page, "Approve").click();
  await expect(region(page, "Erasure")).toContainText("The erasure has finished");
}

test("two admins erase a version and a comment", async ({ node, open }) => {
  await node.createNamespace("/leak", { roles: { publisher: ["user:dev/pat"] } });
  await node.createNamespace("/other");
  const leaked = await node.publish("/leak", { dsn: MARKER, limit: 5 }, "Connect");
  const copied = await node.submit("/other", { dsn: MARKER });
  await node.decide(copied.id, "reject", "Not here");
  await node.call("ada", "POST", `/publish-requests/${leaked.id}/comments`, { comment: `It is ${MARKER}` });
  const [history, request] = ["/history/leak?key=dsn", `/requests/${leaked.id}`];

  const ada = await open("ada", request);
  const dialog = ada.getByRole("dialog");
  await button(ada, /^Erase the values/).click();
  await dialog.getByLabel("Key").selectOption("dsn");
  await expect(dialog.getByRole("alert")).toContainText("it is the live value of /leak/dsn");
  await expect(button(dialog, "Request erasure")).toBeDisabled();
  await ada.keyboard.press("Escape");
  await expect(button(ada, /^Erase the values/)).toBeFocused();
  await node.publish("/leak", { dsn: "rotated" });

  const pat = await open("pat", request);
  await expect(region(pat, "Timeline")).toContainText(MARKER);
  await expect(button(pat, /^Erase/)).toHaveCount(0);
  await visit(pat, history);
  await expect(button(pat, "Roll back to version 1")).toBeVisible();
  await expect(button(pat, /^Erase/)).toHaveCount(0);

  await visit(ada, history);
  await expect(button(ada, /^Erase/)).toHaveCount(1);
  await button(ada, "Erase version 1 of /leak/dsn").press("Enter");
  await expect(region(ada, "Copies to erase")).toContainText("Version 1 of dsn in /leak");
  await expect(region(ada, "Copies that stay")).toContainText(`Request ${copied.id} in /other`);
  await expect(dialog).toContainText("Rotate the secret");
  await inspect(ada, "erase-dialog");
  await dialog.getByLabel("Erase within / instead").check();
  await expect(region(ada, "Copies to erase")).toContainText(`Request ${copied.id} in /other`);
  await requestErasure(ada);
  await expect(button(ada, "Approve")).toBeHidden();

  const bob = await open("bob", "/");
  await bob.getByRole("link", { name: "Erase every copy of version 1 of /leak/dsn" }).click();
  await expect(region(bob, "Copies to erase")).toContainText(`Request ${leaked.id} in /leak`);
  await inspect(bob, "erasure-review");
  await approveErasure(bob);
  await expect(button(bob, "Take back")).toBeHidden();

  // Pat cannot watch /, where the erasure is, so an open page learns nothing of it.
  await pat.reload();
  await expect(pat.getByRole("listitem").filter({ hasText: "Version 1" })).toContainText("Erased");
  await expect(button(pat, "Roll back to version 1")).toBeHidden();

  await visit(ada, request);
  await expect(diffOf(ada, "dsn")).toContainText("Erased");
  await button(ada, `Erase comment 1 on request ${leaked.id}`).click();
  await visit(bob, await requestErasure(ada));
  await approveErasure(bob);

  const after = await open("ada", "/cluster");
  const bodies: string[] = [];
  await after.route(/\/api\/v1\/(?!watch)/, async (route) => {
    const response = await route.fetch();
    bodies.push(await response.text());
    await route.fulfill({ response });
  });
  const shown = {
    [request]: "[erased by pr-",
    [history]: "Erased",
    "/?view=all": "Erase history",
    "/activity/leak": "Erasure",
    "/audit?namespace=/": "started the erasure",
    [`/requests/${copied.id}`]: "Erased",
  };
  for (const [path, text] of Object.entries(shown)) {
    await visit(after, path);
    await expect(after.getByRole("main"), path).toContainText(text);
  }
  await expect(button(after, "Edit and resubmit")).toBeHidden();
  await after.unrouteAll({ behavior: "wait" });
  expect(bodies.join()).toContain('"erased":true');
  expect(bodies.filter((body) => body.includes(MARKER))).toEqual([]);
  expect(await node.values("/leak")).toEqual({ dsn: "rotated", limit: 5 });
});

test("the dialog stays open when someone else erases the same text", async ({ node, open }) => {
  await node.createNamespace("/leak");
  const { id } = await node.publish("/leak", { limit: 5 }, MARKER);
  const page = await open("ada", `/requests/${id}`);
  await button(page, /^Erase the reason/).click();
  await expect(button(page, "Request erasure")).toBeEnabled();

  const erasure = { namespace: "/leak", targets: [{ kind: "reason", requestId: id }] };
  const { requestId } = await node.call<{ requestId: string }>("ada", "POST", "/erasures", erasure);
  await node.decide(requestId, "approve");
  await expect(button(page, /^Erase the reason/)).toBeHidden();
  // The dialog learns it from a refresh of its plan, or else from the refusal.
  await expect(async () => {
    const submit = button(page, "Request erasure");
    if (await submit.isEnabled()) await submit.click({ timeout: 1000 });
    await expect(page.getByRole("dialog").getByRole("alert")).toContainText("nothing to erase", { timeout: 1000 });
  }).toPass({ timeout: 30_000 });
});
