import { expect } from "@playwright/test";

import { addKey, button, diffOf, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { reviewStory } from "../support/story";

test("two users edit, review, lose a race and roll back @smoke", async ({ node, open }) => {
  await node.createNamespace("/story");
  await reviewStory(await open("ada", "/"), await open("bob", "/"), "/story");
  expect(await node.values("/story")).toEqual({ "story-host": "db-1", "story-pool": "small" });
});

test("a request is rejected, resubmitted, approved, published and reverted on a phone @smoke", async ({
  node,
  open,
}) => {
  await node.createNamespace("/manual", { workflow: { publish: "manual" } });
  const { id } = await node.submit("/manual", { size: 9 });
  const page = await open("bob", `/requests/${id}`);
  await page.setViewportSize({ width: 390, height: 844 });
  const switchTo = async (user: string): Promise<void> => {
    await button(page, /^Account/).click();
    await button(page, `Switch to ${user}`).click();
    await expect(button(page, `Account: user:dev/${user}`)).toBeVisible();
  };

  await expect(button(page, "Reject")).toBeDisabled();
  await page.getByLabel("Comment", { exact: true }).fill("Too large");
  await button(page, "Reject").click();
  await expectState(page, "Rejected");

  await switchTo("ada");
  await button(page, "Edit and resubmit").click();
  await replaceText(page.getByLabel("Value of size"), "3");
  await button(page, "Submit for review").click();
  await expect(page.getByRole("region", { name: "Timeline" })).toContainText(/rejected revision 1.*Too large/);

  await switchTo("bob");
  await button(page, "Approve").click();
  await expectState(page, "Approved");
  await button(page, "Publish").click();
  await expectState(page, "Published");
  expect(await node.values("/manual")).toEqual({ size: 3 });

  await button(page, "Take back").click();
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(diffOf(page, "size")).toContainText("Deleted");
  await button(page, "Withdraw").click();
  await expectState(page, "Withdrawn");
});

test("a diff folds lines, reveals hidden characters, and shows neither markup nor secrets @smoke", async ({
  node,
  open,
}) => {
  const schema = { properties: { password: { "x-confman-encrypted": true } } };
  await node.createNamespace("/text", { schema: { inline: JSON.stringify(schema) } });
  const lines = Array.from({ length: 30 }, (_, index) => `line ${index}`).join("\n");
  const wide = (value: number): object =>
    Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`m${at}`, value]));
  const key = "Logging:100%25 ?#:meta";
  const markup = '<img src="x" onerror="alert(1)">';
  await node.publish("/text", { [key]: `${lines}\nuser`, password: "old-secret", port: 80, wide: wide(1) });
  const values = { [key]: `${lines}\nus\u202eer${markup}`, password: "new-secret", port: "80", wide: wide(2) };
  const { id } = await node.submit("/text", values, markup);
  const page = await open("bob", `/requests/${id}`);

  await expect(page.getByRole("heading", { level: 1 })).toContainText(markup);
  await expect(diffOf(page, key).getByRole("insertion")).toHaveText(`usU+202Eer${markup}`);
  await expect(diffOf(page, key)).not.toContainText("line 0");
  await button(page, "Show 27 unchanged lines").click();
  await expect(diffOf(page, key)).toContainText("line 0");
  await expect(diffOf(page, "port")).toContainText("number → string");
  await expect(diffOf(page, "port").getByRole("insertion")).toHaveText('"80"');
  await expect(page.getByText("1 warning")).toBeVisible();
  await expect(diffOf(page, "password")).toContainText("Secret");
  // The node's diff of this key is truncated, so the page reads the old value.
  await expect(diffOf(page, "wide").getByRole("deletion").first()).toHaveText('"m0": 1,');
  await expect(page.locator("main img")).toHaveCount(0);
  expect(await page.content()).not.toMatch(/(old|new)-secret/);

  await page.getByRole("link", { name: `History of ${key}` }).click();
  await expect(page.getByRole("insertion").last()).toHaveText("user");
  await visit(page, "/browse/text?key=password");
  await expect(page.getByRole("dialog")).toContainText("This value is secret");
  expect(await page.content()).not.toMatch(/(old|new)-secret/);
});

test("a diff shows quotes, spaces and order as stored, and says when it is cut", async ({ node, open }) => {
  await node.createNamespace("/exact");
  await node.publish("/exact", { quotes: '""' });
  const values = { quotes: "", space: "admin ", order: "א 100 200 ב", long: `${"a\n".repeat(250)}last` };
  const { id } = await node.submit("/exact", values);
  const page = await open("bob", `/requests/${id}`);

  await expect(diffOf(page, "quotes").getByRole("deletion")).toHaveText(JSON.stringify('""'));
  await expect(diffOf(page, "space").getByRole("insertion")).toHaveText('"admin "');
  const leftOf = async (text: string): Promise<number> =>
    (await page.getByText(text, { exact: true }).boundingBox())?.x ?? NaN;
  expect(await leftOf("א")).toBeLessThan(await leftOf("ב"));

  const notice = page.getByText("Part of the diff is not shown");
  await expect(notice).toBeVisible();
  await button(page, "Show all").click();
  await expect(diffOf(page, "long")).toContainText("last");
  await expect(notice).toHaveCount(0);
  const keys = Object.fromEntries(Array.from({ length: 31 }, (_, at) => [`k${at}`, [at]]));
  await visit(page, `/requests/${(await node.submit("/exact", keys)).id}`);
  await button(page, "Load the whole diff").click();
  await expect(diffOf(page, "k9")).toBeVisible();
  await expect(notice).toHaveCount(0);
});

test("a governance change is found and approved with the keyboard @smoke", async ({ node, open }) => {
  await node.createNamespace("/governed", { schema: { inline: "true" } });
  await node.call("ada", "PUT", "/namespaces/governed", {
    governance: {
      workflow: { minApprovers: 1 },
      roles: { editor: ["user:dev/dan"] },
      schema: { inline: '{\n"type": "object"\n}' },
    },
  });
  const page = await open("bob", "/cluster");
  await page.keyboard.type("gn");
  await expect(page.getByRole("link", { name: "dan becomes editor" }).first()).toBeVisible();
  await page.keyboard.press("j");
  await page.keyboard.press("Enter");
  await expect(region(page, "Changes").getByRole("insertion")).toContainText(["user:dev/dan", '"type": "object"']);
  await page.keyboard.type("rFine");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await expectState(page, "Published");
  await visit(page, "/browse/governed?tab=policy");
  await expect(region(page, "Roles").getByRole("row", { name: "dev/dan" })).toContainText("editor");
});

test("a publisher rolls back at once where the policy allows it", async ({ node, open }) => {
  await node.createNamespace("/instant");
  const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", "/namespaces/instant:workflow", {
    workflow: { rollback: "instant" },
  });
  await node.decide(requestId, "approve");
  for (const size of [1, 2, 3]) await node.publish("/instant", { size });
  const page = await open("bob", "/history/instant?key=size&from=1&to=3");
  await expect(page.getByRole("deletion")).toHaveText("1");
  await button(page, "Roll back to version 2").click();
  await button(page, "Roll back now, without review").click();
  await expect(page.getByRole("heading", { name: "Version 3 → 4" })).toBeVisible();
  expect(await node.values("/instant")).toEqual({ size: 2 });
});

test("a closed channel says why, and gives the command", async ({ node, open }) => {
  await node.createNamespace("/closed");
  const { id } = await node.submit("/closed", { size: 1 });
  const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", "/namespaces/closed:workflow", {
    workflow: { channels: { kubernetes: true, http: false } },
  });
  await node.decide(requestId, "approve");
  const page = await open("bob", `/requests/${id}`);
  await expect(region(page, "Your review")).toContainText("Kubernetes objects only");
  await expect(button(page, "Approve")).toBeDisabled();
  await visit(page, "/edit/closed");
  await replaceText(await addKey(page, "size"), "2");
  await expect(page.getByText("kubectl confman ui")).toBeVisible();
  await expect(button(page, "Submit for review")).toHaveCount(0);
});
