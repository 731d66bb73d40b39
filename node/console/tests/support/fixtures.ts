import { type Browser, type BrowserContext, test as base, expect, type Locator, type Page } from "@playwright/test";

import { DevNode, SAMPLE_USERS, type User } from "./node";

interface Fixtures {
  /** A new one for each test, so that no test depends on another. */
  node: DevNode;
  /** A page in a browser profile of its own. The test fails if it throws or violates the content security policy. */
  newPage: () => Promise<Page>;
  /** Opens a path below /ui as a user who is already signed in. */
  open: (user: User, path: string) => Promise<Page>;
}

declare global {
  interface Window {
    pendingFetches: number;
  }
}

/** Runs in the page. A watch counts until its stream begins. */
function countFetches(): void {
  const original = window.fetch.bind(window);
  window.pendingFetches = 0;
  window.fetch = (...given) => {
    window.pendingFetches++;
    return original(...given).finally(() => window.pendingFetches--);
  };
}

/**
 * Pages keep polling after a test's last line, and a route handler that then loses its context or its node would fail
 * the test. This waits for no handler, since some never finish. Playwright forgets a handler with `times` when its last
 * call begins, so a test must wait for the result of that call itself.
 */
async function abandonRoutes(browser: Browser): Promise<void> {
  const pages = browser.contexts().flatMap((context) => context.pages());
  // A page that has crashed or is closing must not stop the teardown.
  await Promise.allSettled(pages.map((page) => page.unrouteAll({ behavior: "ignoreErrors" })));
}

export const test = base.extend<Fixtures>({
  node: async ({ browser }, use) => {
    const node = await DevNode.start();
    await use(node);
    // The order of a test's parameters decides whether the node or the pages go first.
    await abandonRoutes(browser);
    await node.stop();
  },
  newPage: async ({ browser }, use) => {
    const contexts: BrowserContext[] = [];
    const faults: string[] = [];
    await use(async () => {
      // The test's identity provider has a self-signed certificate.
      const context = await browser.newContext({ ignoreHTTPSErrors: true });
      contexts.push(context);
      await context.addInitScript(countFetches);
      context.on("weberror", (error) => faults.push(String(error.error().stack)));
      context.on("console", (message) => {
        if (/Content.Security.Policy/i.test(message.text())) faults.push(message.text());
      });
      return context.newPage();
    });
    await abandonRoutes(browser);
    await Promise.all(contexts.map((context) => context.close()));
    expect(faults).toEqual([]);
  },
  open: async ({ node, newPage }, use) => {
    await use(async (user, path) => {
      const page = await newPage();
      const sampleUser = SAMPLE_USERS.includes(user) ? user : undefined;
      await page.addInitScript(
        (credential) => {
          if (location.protocol === "http:") localStorage["confman.credential"] ??= credential;
        },
        JSON.stringify({ kind: "token", secret: node.token(user), sampleUser }),
      );
      await page.goto(`${node.url}/ui${path}`);
      await waitForIdle(page);
      return page;
    });
  },
});

export function button(within: Page | Locator, name: string | RegExp): Locator {
  return within.getByRole("button", { name, exact: true });
}

export function region(page: Page, name: string): Locator {
  return page.getByRole("region", { name, exact: true });
}

/** A key's row or card in a diff. */
export function diffOf(page: Page, key: string): Locator {
  return region(page, "Changes").getByLabel(key, { exact: true });
}

export async function expectState(page: Page, state: string): Promise<void> {
  await expect(page.getByRole("status", { name: "State" })).toHaveText(state);
}

/** Goes to a path below /ui without loading the application again. */
export async function visit(page: Page, path: string): Promise<void> {
  await page.evaluate((url) => history.pushState(null, "", url), `/ui${path}`);
  await waitForIdle(page);
}

/** Waits until nothing is loading. Before that, a page may show cached data, and its layout may shift. */
export async function waitForIdle(page: Page): Promise<void> {
  const isIdle = (): boolean =>
    window.pendingFetches === 0 &&
    document.querySelector("main") !== null &&
    document.querySelector("[aria-label=Loading], form [role=status] .mantine-Loader-root") === null;
  await expect.poll(() => page.evaluate(isIdle), { message: "the page is idle", intervals: [50] }).toBe(true);
}

/** A busy node ends a page of activity or search results early, so the number of pages varies. */
export async function loadAllPages(page: Page, rows: Locator, count: number): Promise<void> {
  const loadMore = async (): Promise<number> => {
    await button(page, "Load more").evaluateAll((buttons: HTMLElement[]) => buttons[0]?.click());
    return rows.count();
  };
  await expect.poll(loadMore).toBe(count);
}

export async function addKey(page: Page, key: string): Promise<Locator> {
  await page.getByLabel("Key to add or change").fill(key);
  await button(page, "Add key").click();
  return page.getByLabel(`Value of ${key}`, { exact: true });
}

/** `fill` alone selects in the DOM, and CodeMirror may restore its own selection before the text arrives. */
export async function replaceText(editor: Locator, text: string): Promise<void> {
  await editor.press("ControlOrMeta+a");
  await editor.fill(text);
}
