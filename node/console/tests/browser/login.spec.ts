import { expect } from "@playwright/test";

import { addKey, button, expectState, replaceText, test } from "../support/fixtures";
import { inspect } from "../support/inspect";
import { DevNode } from "../support/node";
import { startProvider, trustProvider } from "../support/provider";

test("an OIDC login renews itself, names a missing claim, and returns to unsent edits @smoke", async ({
  node,
  newPage,
}) => {
  const provider = await startProvider(node.url);
  try {
    await trustProvider(node, provider, "sub");
    await node.createNamespace("/sso", { roles: { editor: ["user:corp/cleo"] } });
    const page = await newPage();
    await page.goto(`${node.url}/ui/edit/sso`);
    await button(page, "Sign in with corp").click();
    await page.getByLabel("Name").fill("cleo");
    await button(page, "Log in").click();
    await expect(button(page, "Account: user:corp/cleo")).toBeVisible();
    const value = await addKey(page, "greeting");
    await page.getByLabel("Reason").fill("Be polite");
    await replaceText(value, "hello");
    await expect(button(page, "Submit for review")).toBeEnabled();

    // The laptop sleeps past the token's expiry. The next request carries a new token, and the focus stays.
    let hours = 0;
    const sleep = async (): Promise<string | undefined> => {
      await page.clock.setSystemTime(Date.now() + ++hours * 3_600_000);
      const dryRun = page.waitForResponse(
        (response) => response.request().postData()?.includes(`hour ${hours}`) === true,
      );
      await replaceText(value, `hour ${hours}`);
      expect((await dryRun).ok()).toBe(true);
      await expect(value).toBeFocused();
      return (await dryRun).request().headers().authorization;
    };
    expect(await sleep()).not.toBe(await sleep());
    expect(provider.refreshTokens).toHaveLength(3);
    const stored = await page.evaluate(() => JSON.stringify([sessionStorage, localStorage, document.cookie]));
    for (const token of provider.refreshTokens) expect(stored).not.toContain(token);

    // A reload loses the refresh token, and gets another without asking.
    await page.reload({ waitUntil: "commit" });
    await expect(value).toHaveText("hour 2");
    await sleep();
    expect(provider.refreshTokens).toHaveLength(5);
    await replaceText(value, "hello");

    // A new tab gets a refresh token of its own without asking.
    const tab = await page.context().newPage();
    await tab.goto(`${node.url}/ui/browse/sso`, { waitUntil: "commit" });
    await expect(button(tab, "Account: user:corp/cleo")).toBeVisible();
    expect(provider.refreshTokens).toHaveLength(6);
    await tab.close();

    // Tokens have a minute of clock tolerance, so this ends the login sooner than expiry could.
    await trustProvider(node, provider, "oid");
    // Submits, unless the page has already noticed by itself.
    await page.evaluate(() => document.querySelector<HTMLElement>("aside [type=submit]")?.click());
    await expect(page.getByText("Your login has expired")).toBeVisible();
    await expect(page.getByRole("status")).toContainText(/claim.*oid/);
    await inspect(page, "login-refused");
    await trustProvider(node, provider, "sub");
    await button(page, "Sign in with corp").click();
    await expect(value).toHaveText("hello");
    expect(page.url()).toBe(`${node.url}/ui/edit/sso`);
    await button(page, "Submit for review").click();
    await expectState(page, "Pending review");
    await expect(page.getByRole("heading", { name: "Be polite" })).toBeVisible();

    // Without a session at the provider, a reload keeps the token that it has.
    await page.context().clearCookies();
    await page.reload({ waitUntil: "commit" });
    await button(page, /^Account/).click();
    await button(page, "Your login").click();
    await expect(page.getByRole("dialog")).toContainText("None in this login");
    await inspect(page, "your-login");
    await page.keyboard.press("Escape");

    await page.getByRole("link", { name: "Cluster" }).click();
    await expect(page.getByText("Only admins of /")).toBeVisible();
    await button(page, /^Account/).click();
    await button(page, "Sign out").click();
    await expect(button(page, "Sign in with corp")).toBeVisible();
    expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
  } finally {
    provider.stop();
  }
});

test("the first button of a new development node leads to a request to approve", async ({ newPage }) => {
  const node = await DevNode.start("--samples");
  try {
    const page = await newPage();
    await page.goto(`${node.url}/ui/`);
    await page.getByRole("button").first().click();
    await expect(button(page, "Approve")).toBeEnabled();
    await expect(page.getByText("connect-timeout").first()).toBeVisible();
    await button(page, "Approve").click();
    await expectState(page, "Published");
  } finally {
    await node.stop();
  }
});

test("a pasted API key or token signs in, and a wrong one or a link's token does not @smoke", async ({
  node,
  newPage,
}) => {
  const { key } = await node.call<{ key: string }>("ada", "POST", "/keys", { name: "reader", environment: "dev" });
  const page = await newPage();
  await page.goto(`${node.url}/ui/#token=${node.token("ada")}`);
  const signIn = async (secret: string): Promise<void> => {
    await page.getByLabel("Token or API key").fill(secret);
    await button(page, "Sign in").click();
  };
  await signIn("wrong");
  await expect(page.getByText("was refused")).toBeVisible();
  await signIn(key);
  await expect(page.getByText("You have no role yet")).toBeVisible();
  await button(page, /^Account/).click();
  await button(page, "Sign out").click();
  await signIn(node.token("cleo"));
  await expect(button(page, "Account: user:dev/cleo")).toBeVisible();
});
