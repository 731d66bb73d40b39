import { readFile } from "node:fs/promises";

import { expect } from "@playwright/test";

import { button, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import { startProvider, trustProvider } from "../support/provider";

const DIRECT = { workflow: { requireApproval: false } };

test("Browse offers a child's editor only what works, also on a phone", async ({ node, open }) => {
  await node.createNamespace("/shop", DIRECT);
  await node.call("ada", "PUT", "/config/shop/tls", "1.3");
  await node.call("ada", "PUT", "/config/shop/timeout", 30);
  await node.call("ada", "PATCH", "/config/shop/tls:meta", { final: true });
  await node.createNamespace("/shop/eu", { roles: { editor: ["user:dev/eve"] } });
  const page = await open("eve", "/browse/shop/eu");
  const row = page.getByRole("row").filter({ hasText: "timeout" });
  await inspect(page, "browse-inherited");
  await page.setViewportSize({ width: 390, height: 800 });
  await expect(row.getByText("Inherited from /shop")).toBeVisible();
  await expect(row.getByRole("link")).toHaveText(["timeout"]);

  const override = page.getByRole("link", { name: "Override here" });
  await visit(page, "/browse/shop/eu?key=tls");
  await expect(page.getByText("Namespaces below /shop cannot override it")).toBeVisible();
  await expect(override).toBeHidden();
  await visit(page, "/browse/shop/eu?key=timeout");
  await expect(override).toBeVisible();
});

test("a file that is dropped on Browse is imported once", async ({ node, open }) => {
  await node.createNamespace("/shop");
  const page = await open("ada", "/browse/shop");
  const dataTransfer = await page.evaluateHandle(() => {
    const transfer = new DataTransfer();
    transfer.items.add(new File(["PORT=80\nNAME=shop\n"], ".env"));
    return transfer;
  });
  await page.getByText("This namespace has no values").dispatchEvent("drop", { dataTransfer });
  await button(page, "Add 2 keys to the edit").click();
  await expect(page).toHaveURL(/\/edit\/shop/);
  await visit(page, "/browse/shop");
  await visit(page, "/edit/shop");
  await expect(page.getByLabel("Value of PORT")).toBeVisible();
  await expect(page.getByRole("dialog")).toBeHidden();
});

test("search finds a key by its full path, whether own, nested or inherited", async ({ node, open }) => {
  for (const path of ["/shop", "/shop/eu", "/shop/us"]) await node.createNamespace(path);
  await node.publish("/shop", { timeout: 30, "db¦url": "orders", docs: "see /shop/us/timeout" });
  await node.publish("/shop/us", { timeout: 5 });
  const page = await open("ada", "/search");
  for (const [path, expected] of Object.entries({
    "/shop/timeout": [/^timeout30\/shop/],
    "/shop/db/url": [/^db\/urlorders/],
    "/shop/eu/timeout": [/^timeout30\/shop\/eu inherited from \/shop/],
    "/shop/us/timeout": [/^timeout5\/shop\/us/, /^docs/],
  })) {
    await page.getByLabel("Part of a key or value").fill(path);
    await expect(page.locator("tbody tr")).toHaveText(expected);
  }
  await page.getByLabel("Part of a key or value").fill("/shop/eu");
  await expect(page.getByText("/shop/eu is a namespace")).toBeVisible();
});

test("a deleted namespace keeps its audit log, and its API key is not called active", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.createNamespace("/shop/old");
  await node.call("ada", "POST", "/keys", {
    name: "shop/old/bot",
    environment: "prod",
    scope: { namespace: "/shop/old" },
  });
  const page = await open("ada", "/settings/shop?tab=keys");
  const row = page.getByRole("row").filter({ hasText: "shop/old/bot" });
  await expect(row).toContainText("Active");
  await node.call("ada", "DELETE", "/namespaces/shop/old");
  await page.reload();
  await expect(row).toContainText("No namespace");
  await inspect(page, "key-without-namespace");
  page.once("dialog", (dialog) => void dialog.accept());
  await button(page, "Revoke shop/old/bot").click();
  await expect(row).toContainText("Revoked");

  await visit(page, "/browse/shop/old");
  await page.getByRole("link", { name: "its audit log" }).click();
  await expect(page.getByRole("row").filter({ hasText: "namespace.deleted" })).toBeVisible();
});

test("the audit log lists and exports the exceptions, each with its reason", async ({ node, open }) => {
  await node.createNamespace("/shop", DIRECT);
  await node.call("ada", "PUT", "/config/shop/direct", 1);
  await node.createNamespace("/shop/eu");
  await node.publish("/shop/eu", { reviewed: 1 });
  const page = await open("ada", "/audit?namespace=/shop");
  await page.getByLabel("Only exceptions").check();
  await expect(page.locator("tbody tr")).toHaveText([/direct.*Written without a request/]);
  await inspect(page, "audit-exceptions");

  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export CSV").click()]);
  const lines = (await readFile(await download.path(), "utf8")).trim().split("\r\n");
  expect(lines.map((line) => line.split(",").at(-1))).toEqual(['"Exception"', '"direct-write"']);
});

test("forms name the bad field, and a webhook the node's missing flag", async ({ node, open }) => {
  await node.createNamespace("/shop");
  const webhooks = [{ name: "chat", url: "https://chat.invalid/", secret: "chat", events: ["rotationDue"] }];
  await node.call("ada", "PUT", "/namespaces/shop:webhooks", { webhooks });
  const page = await open("ada", "/settings/shop?tab=keys");
  await page.getByLabel("Name").fill("Not valid");
  await button(page, "Issue key").click();
  await expect(page.getByRole("alert")).toContainText("name is invalid: it must be 1 to 63 lower-case letters");

  await visit(page, "/settings/shop?tab=webhooks");
  await expect(page.getByRole("row").filter({ hasText: "chat" })).toContainText("without --webhook-secrets-dir");
  await inspect(page, "webhook-without-secrets");
});

test("a sign-in that the provider denies says what to do", async ({ node, newPage }) => {
  const provider = await startProvider(node.url);
  try {
    await trustProvider(node, provider);

    const page = await newPage();
    await page.goto(`${node.url}/ui/`);
    const authorization = page.waitForRequest((request) => request.url().includes("state="));
    await button(page, "Sign in with corp").click();
    const state = new URL((await authorization).url()).searchParams.get("state") ?? "";
    await expect(button(page, "Log in")).toBeVisible();
    await page.goto(`${node.url}/ui/callback?error=access_denied&state=${state}`);
    await expect(page.getByRole("alert")).toContainText("corp does not let your account use Confman");
  } finally {
    provider.stop();
  }
});
