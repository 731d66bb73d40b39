import { expect } from "@playwright/test";

import { addKey, button, expectState, test } from "../support/fixtures";
import { CLIENT_ID, startProvider } from "../support/provider";

test("unsent edits survive a login that ends, and OIDC returns to them", async ({ node, newPage }) => {
  const provider = await startProvider(node.url);
  const identity = await node.call<{ issuers: object[] }>("ada", "GET", "/admin/identity");
  const setAudience = async (audience: string): Promise<void> => {
    const { issuer: url, jwks } = provider;
    const issuer = {
      realm: "corp",
      url,
      audiences: [audience],
      keys: { inline: jwks },
      console: { clientId: audience },
    };
    const body = { ...identity, issuers: [...identity.issuers, issuer] };
    const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", "/admin/identity", body);
    await node.decide(requestId, "approve");
  };
  try {
    await setAudience(CLIENT_ID);
    await node.createNamespace("/sso", { roles: { editor: ["user:corp/cleo"] } });
    const page = await newPage();
    await page.goto(`${node.url}/ui/edit/sso`);
    await button(page, "Sign in with corp").click();
    await page.getByLabel("Name").fill("cleo");
    await button(page, "Log in").click();
    await expect(button(page, "Account: user:corp/cleo")).toBeVisible();
    const value = await addKey(page, "greeting");
    await page.getByLabel("Reason").fill("Be polite");
    await value.fill("hello");
    await expect(button(page, "Submit for review")).toBeEnabled();

    // Tokens have a minute of clock tolerance, so this ends the login sooner than expiry could.
    await setAudience("another");
    // Submits, unless the page has already noticed by itself.
    await page.evaluate(() => document.querySelector<HTMLElement>("aside [type=submit]")?.click());
    await expect(page.getByText("Your login has expired")).toBeVisible();
    await setAudience(CLIENT_ID);
    await button(page, "Sign in with corp").click();
    await expect(value).toHaveText("hello");
    expect(page.url()).toBe(`${node.url}/ui/edit/sso`);
    await button(page, "Submit for review").click();
    await expectState(page, "Pending review");
    await expect(page.getByRole("heading", { name: "Be polite" })).toBeVisible();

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

test("a pasted API key signs in, and a wrong one or a link's token does not", async ({ node, newPage }) => {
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
});
