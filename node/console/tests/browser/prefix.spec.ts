import { expect } from "@playwright/test";

import { addKey, button, expectState, region, replaceText, test as base } from "../support/fixtures";
import { startProvider, trustProvider } from "../support/provider";
import { type RunningProxy, startProxy } from "../support/proxy";

/** The node is served twice. The second prefix has `/ui/` in it, and begins like the first. */
const test = base.extend<{ ingress: RunningProxy }>({
  ingress: async ({ node }, use) => {
    const ingress = await startProxy({ "/confman": node.url, "/confman.eu/ui/2": node.url });
    await use(ingress);
    ingress.stop();
    expect(ingress.strays).toEqual([]);
  },
});

test("below a prefix, an OIDC login returns to its deep link, which survives a reload", async ({
  node,
  ingress,
  newPage,
}) => {
  const url = `${ingress.origin}/confman`;
  const provider = await startProvider(url);
  try {
    await trustProvider(node, provider, "sub");
    await node.createNamespace("/shop", { roles: { admin: ["user:corp/cleo"] } });
    await node.createNamespace("/shop/eu");

    const page = await newPage();
    await page.goto(`${url}/ui/edit/shop/eu`);
    await button(page, "Sign in with corp").click();
    await page.getByLabel("Name").fill("cleo");
    await button(page, "Log in").click();
    await replaceText(await addKey(page, "greeting"), "hello");
    await expect(page).toHaveURL(`${url}/ui/edit/shop/eu`);
    await button(page, "Submit for review").click();
    await expectState(page, "Pending review");

    await page.reload({ waitUntil: "commit" });
    await expectState(page, "Pending review");
    const links = await page
      .locator("a[href^='/'], link[rel=icon]")
      .evaluateAll((all: HTMLAnchorElement[]) => all.map(({ href }) => href));
    expect(links.filter((link) => !link.startsWith(`${url}/ui/`))).toEqual([]);
    // Only the stream tells the page of a comment.
    const id = page.url().split("/").at(-1) ?? "";
    await node.call("bob", "POST", `/publish-requests/${id}/comments`, { comment: "Looks good" });
    await expect(region(page, "Timeline")).toContainText("Looks good");

    await page.goto(`${url}/ui/settings/shop/eu/?tab=keys`, { waitUntil: "commit" });
    await page.getByLabel("Name").fill("reader");
    await button(page, "Issue key").click();
    await button(page, "I have copied it").click();
    page.once("dialog", (dialog) => void dialog.accept());
    await button(page, "Revoke shop/eu/reader").click();
    await expect(region(page, "API keys")).toContainText("Revoked");
  } finally {
    provider.stop();
  }
});

test("every address of a prefix leads to its console", async ({ ingress, newPage }) => {
  const page = await newPage();
  for (const path of ["", "/", "/ui"]) {
    await page.goto(`${ingress.origin}/confman${path}`, { waitUntil: "commit" });
    await expect(page.getByLabel("Token or API key")).toBeVisible();
    await expect(page).toHaveURL(`${ingress.origin}/confman/ui/`);
  }
  // A sample user's first request is sent before the login.
  await page.getByRole("button").first().click();
  await expect(button(page, /^Account/)).toBeVisible();
});

test("two consoles on one origin share no login, and sign out alone @smoke", async ({ node, ingress, newPage }) => {
  const [first, second] = [`${ingress.origin}/confman/ui/`, `${ingress.origin}/confman.eu/ui/2/ui/`];
  const page = await newPage();
  const signIn = async (url: string, user: string): Promise<void> => {
    await page.goto(url);
    await page.getByLabel("Token or API key").fill(node.token(user));
    await button(page, "Sign in").click();
    await expect(button(page, `Account: user:dev/${user}`)).toBeVisible();
  };
  await signIn(second, "cleo");
  const otherTab = await page.context().newPage();
  await otherTab.goto(second);
  await expect(button(otherTab, "Account: user:dev/cleo")).toBeVisible();

  await signIn(first, "dan");
  await button(page, /^Account/).click();
  await button(page, "Sign out").click();
  await expect(page.getByLabel("Token or API key")).toBeVisible();
  await expect(page).toHaveURL(first);

  await expect(button(otherTab, "Account: user:dev/cleo")).toBeVisible();
  await otherTab.close();
  await page.goto(second);
  await expect(button(page, "Account: user:dev/cleo")).toBeVisible();
});
