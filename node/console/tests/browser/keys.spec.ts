import { expect, type Page, type Route } from "@playwright/test";

import { addKey, button, diffOf, expectState, region, replaceText, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

const properties = {
  limit: { type: "integer", minimum: 1, maximum: 500, default: 50, description: "Requests per minute." },
  level: { enum: ["info", "debug"] },
  retries: { type: "integer", description: "Attempts after the first." },
  gateway: { type: "object", description: "Where payments go." },
};

async function addShop(node: DevNode): Promise<void> {
  const roles = { viewer: ["user:dev/vera"], editor: ["user:dev/eddy"] };
  await node.createNamespace("/shop", { roles, schema: { inline: JSON.stringify({ properties }) } });
  await node.publish("/shop", { limit: 5, level: "info", currency: "EUR", gateway: { timeout: 1 } });
}

test("a key is edited from the list, with its schema beside it up to the review", async ({ node, open }) => {
  await addShop(node);
  const about = "Requests per minute. 1 to 500 · Default: 50";
  const page = await open("eddy", "/browse/shop");
  await expect(page.getByRole("row", { name: "limit" })).toContainText(about);
  await expect(page.getByRole("row", { name: "level" })).toContainText("One of: info, debug");
  await visit(page, "/browse/shop?key=limit");
  await expect(page.getByRole("dialog")).toContainText(about);
  await page.keyboard.press("Escape");
  await page.getByRole("row", { name: "limit" }).getByRole("link", { name: "Edit" }).click();
  await expect(region(page, "limit")).toContainText(about);
  await replaceText(page.getByLabel("Value of limit"), "7");
  await replaceText(await addKey(page, "gateway"), '{"timeout": 2}');
  await inspect(page, "keys-editor");
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await expect(diffOf(page, "limit")).toContainText(about);
  await expect(diffOf(page, "gateway")).toContainText("Where payments go.");
});

test("the editor opens with the keys of the namespace and its schema", async ({ node, open }) => {
  await addShop(node);
  const page = await open("eddy", "/edit/shop");
  const rows = region(page, "Keys to edit").getByRole("listitem");
  await expect(rows).toHaveCount(5);
  await page.getByLabel("Find a key").fill("attempts");
  await expect(rows).toHaveText([/retries.*Not set/]);
  await button(page, "Set retries").click();
  await expect(page.getByLabel("Value of retries")).toBeFocused();
  await expect(rows).toHaveCount(4);
});

test("an editor that loads late leaves the focus in the field that is in use", async ({ node, open }) => {
  await addShop(node);
  const page = await open("eddy", "/edit/shop");
  const requested = new Promise<Route>((resolve) => void page.route("**/CodeEditor-*.js", resolve));
  const editor = await addKey(page, "gateway");
  const nextKey = page.getByLabel("Key to add or change");
  await nextKey.pressSequentially("reg");
  await (await requested).continue();
  await expect(editor).toBeVisible();
  await page.keyboard.type("ion");
  await expect(nextKey).toHaveValue("region");
  await expect(editor).not.toContainText("ion");
});

const LINES = Array.from({ length: 300 }, (_, index) => index + 1);
const FILES = {
  "app.yaml": LINES.map((line) => `option${line}: "value ${line}"`).join("\n"),
  "app.properties": LINES.map((line) => `option${line}=value ${line}`).join("\n"),
  options: Object.fromEntries(LINES.map((line) => [`option${line}`, `value ${line}`])),
};

test("large values are highlighted and can be searched, in the drawer and the editor", async ({ node, open }) => {
  await node.createNamespace("/files");
  await node.publish("/files", FILES);
  const page = await open("ada", "/browse/files");
  for (const [key, view] of Object.keys(FILES).flatMap((key) => [[key, "browse"] as const, [key, "edit"] as const])) {
    await visit(page, `/${view}/files?key=${key}`);
    const within = view === "edit" ? region(page, key) : page.getByRole("dialog");
    await expect(within.locator(".tok-propertyName").first()).toContainText("option1");
    await button(within, "Find").click();
    await page.keyboard.type("value 245");
    await page.keyboard.press("Enter");
    await expect(within.locator(".cm-searchMatch-selected").first()).toBeInViewport();
    if (key === "app.yaml") await inspect(page, `keys-large-${view}`);
    await page.keyboard.press("Escape");
    await expect(within.getByLabel(`Value of ${key}`)).toBeFocused();
    await page.keyboard.type("typed");
    await expect(within.getByText("typed")).toHaveCount(view === "edit" ? 1 : 0);
  }
});

test("controls that need a role say so before they are used", async ({ node, open }) => {
  await addShop(node);
  const published = await node.publish("/shop", { limit: 6 });
  await node.createNamespace("/shop/eu", {});
  await node.publish("/shop/eu", { limit: 7 });
  const pending = await node.submit("/shop", { level: "debug" });
  const page = await open("vera", "/browse/shop");
  const expectRefused = async (name: string, role: string, within = page.getByRole("main")): Promise<void> => {
    await expect(button(within, name)).toBeDisabled();
    await expect(button(within, name)).toHaveAccessibleDescription(new RegExp(`role ${role} in /shop`));
  };
  await expectRefused("Edit", "editor");
  await expectRefused("Settings", "admin");
  await expect(page.getByText("You need the role editor in /shop")).toBeVisible();
  await inspect(page, "keys-viewer");
  await visit(page, "/browse/shop?key=limit");
  await expectRefused("Edit", "editor", page.getByRole("dialog"));
  await visit(page, "/history/shop?key=limit");
  await expectRefused("Roll back to version 1", "editor");
  await visit(page, `/requests/${published.id}`);
  await expectRefused("Take back", "editor");
  await visit(page, `/requests/${pending.id}`);
  await expectRefused("Amend", "editor");
  await visit(page, "/compare?from=/shop/eu&to=/shop");
  await expectRefused("Promote 0 keys", "editor");
  await visit(page, "/browse/shop?tab=policy");
  await expect(page.getByRole("link", { name: /^Change/ })).toHaveCount(0);
  await visit(page, "/edit/shop?key=limit");
  await expect(page.getByText("You need the role editor in /shop")).toBeVisible();
  await expect(button(page, "Import a file")).toHaveCount(0);
});

test("an empty number field asks for a value", async ({ node, open }) => {
  await addShop(node);
  const page = await open("eddy", "/edit/shop?key=retries");
  await expect(region(page, "retries").getByRole("status")).toHaveText("Enter a value.");
});

test("a change with a warning is not called valid", async ({ node, open }) => {
  await addShop(node);
  const page = await open("eddy", "/edit/shop?key=app.yaml");
  await replaceText(page.getByLabel("Value of app.yaml"), "a: [1");
  await expect(page.getByText("not valid YAML")).toBeVisible();
  await expect(page.getByText("It needs 1 approval")).toHaveText(/^You can submit it despite 1 warning\./);
});

test("an invalid path is headed as one", async ({ open }) => {
  const page = await open("ada", "/new-namespace");
  await page.getByLabel("Path").fill("/Not Valid");
  await button(page, "Create namespace").click();
  await expect(page.getByRole("alert")).toContainText("This path is not valid");
});

test("every section fits on a phone", async ({ open }) => {
  const page = await open("ada", "/");
  for (const width of [360, 320]) {
    await page.setViewportSize({ width, height: 800 });
    await expect(page.getByRole("link", { name: "Cluster" })).toBeInViewport({ ratio: 1 });
  }
});

test("tabs share a login without storing it, and sign out together", async ({ node, newPage }) => {
  await addShop(node);
  const { id } = await node.submit("/shop", { limit: 9 });
  const first = await newPage();
  await first.goto(`${node.url}/ui/`);
  const token = node.token("vera");
  await first.getByLabel("Token or API key").fill(token);
  await button(first, "Sign in").click();
  await expect(button(first, "Account: user:dev/vera")).toBeVisible();
  const openTab = async (): Promise<Page> => {
    const tab = await first.context().newPage();
    await tab.goto(`${node.url}/ui/requests/${id}`);
    await expectState(tab, "Pending review");
    return tab;
  };
  const [second, away] = [await openTab(), await openTab()];
  expect(JSON.stringify(await first.context().storageState())).not.toContain(token);

  await away.goto("about:blank");
  await button(second, /^Account/).click();
  await button(second, "Sign out").click();
  for (const tab of [first, second]) await expect(tab.getByLabel("Token or API key")).toBeVisible();
  await away.goBack();
  await expect(away.getByLabel("Token or API key")).toBeVisible();
  for (const tab of [first, second, away]) expect(await tab.evaluate(() => sessionStorage.length)).toBe(0);
});
