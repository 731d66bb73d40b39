// Data that fills every screen, and the way to each screen.
import { expect, type Page } from "@playwright/test";

import { addKey, button, replaceText, visit, waitForIdle } from "./fixtures";
import type { DevNode } from "./node";

const SCHEMA = {
  properties: {
    "rate-limit": { type: "integer", minimum: 1, description: "Requests per minute for each customer." },
    region: { "x-confman-allowed-values": { eu: "Frankfurt", us: "Virginia" } },
    "stripe-key": { "x-confman-encrypted": true },
  },
};

function gateway(timeout: string, attempts: number, ...extra: string[]): object {
  return {
    circuitBreaker: { errorRate: 0.25, halfOpenAfter: "30s", minimumCalls: 50, window: "60s" },
    endpoint: "https://gateway.example.com/v2",
    methods: ["card", "sepa", ...extra],
    retry: { attempts, backoff: "200ms" },
    timeout,
  };
}

export interface Samples {
  open: string;
  warned: string;
  published: string;
  governance: string;
  inherited: string;
  final: string;
}

export async function addSamples(node: DevNode): Promise<Samples> {
  const roles = { editor: ["group:dev/payments"], publisher: ["user:dev/cleo"], viewer: ["serviceaccount:shop/web"] };
  const governance = { roles, schema: { inline: JSON.stringify(SCHEMA) }, owner: "Payments team" };
  await node.createNamespace("/payments", governance, "Checkout and billing");
  for (const path of ["/payments/eu", "/payments/us", "/search"]) await node.createNamespace(path);
  const values = { currency: "USD", gateway: gateway("10s", 3), "legacy-checkout": true, "log-level": "info" };
  await node.publish(
    "/payments",
    { ...values, "rate-limit": 50, region: "us", "stripe-key": "sk_1" },
    "Initial values",
  );
  await node.publish("/payments/eu", { currency: "EUR", region: "eu", "vat-rate": 0.19 }, "Launch in Europe");
  const published = await node.publish("/payments", { "rate-limit": 100 }, "Double the rate limit", {
    undoWindow: "1h",
    autoUndo: true,
  });
  const rejected = await node.submit("/payments", { "log-level": "trace" }, "Trace every payment");
  await node.decide(rejected.id, "reject", "That would log card numbers.");
  const warned = await node.submit(
    "/search",
    { "synonyms.json": '{"tv": "television"', shards: 12 },
    "Reindex with synonyms",
  );
  const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", "/namespaces/search:roles", {
    roles: { publisher: ["user:dev/dan"] },
  });
  const open = await node.submit(
    "/payments",
    { gateway: gateway("4s", 5, "wallet"), "rate-limit": 1000 },
    "Prepare checkout for Black Friday",
  );
  const inherited = await node.submit(
    "/payments/eu",
    { "log-level": "debug", currency: undefined },
    "Debug in dollars",
  );
  const final = await node.call<{ requestId: string }>("ada", "PATCH", "/config/payments/region:meta", { final: true });
  return {
    open: open.id,
    warned: warned.id,
    published: published.id,
    governance: requestId,
    inherited: inherited.id,
    final: final.requestId,
  };
}

/** Shows each screen in turn, and calls `inspect` once it has loaded. */
export async function tour(page: Page, samples: Samples, inspect: (name: string) => Promise<void>): Promise<void> {
  const show = async (name: string, path: string | undefined, text: string): Promise<void> => {
    if (path) await visit(page, path);
    await expect(page.getByText(text).filter({ visible: true }).first()).toBeVisible();
    await waitForIdle(page);
    await inspect(name);
  };
  await show("inbox", "/?view=all", "Initial values");
  await show("request", `/requests/${samples.open}`, "Your review");
  await show("warning", `/requests/${samples.warned}`, "1 warning");
  await show("published", `/requests/${samples.published}`, "published version 2");
  await show("governance", `/requests/${samples.governance}`, "This loosens governance");
  await show("inherited", `/requests/${samples.inherited}`, "inherited from");
  await show("final", `/requests/${samples.final}`, "Effective values that change");
  await show("browse", "/browse/payments/eu", "vat-rate");
  await show("key", "/browse/payments/eu?key=currency", "Overrides the value of");
  await show("policy", "/browse/payments?tab=policy", "Schema of");
  await show("edit-empty", "/edit/payments", "drop a file here");
  const file = { name: "app.yaml", mimeType: "text/yaml", buffer: Buffer.from("version: 1.10\nname: shop\n") };
  await page.locator("input[type=file]").setInputFiles(file);
  await show("import", undefined, "Line 1");
  await page.keyboard.press("Escape");
  for (const key of ["stripe-key", "gateway", "region"]) await addKey(page, key);
  await replaceText(await addKey(page, "rate-limit"), "0");
  await show("edit", undefined, "less than");
  await show("history", "/history/payments?key=rate-limit", "Version 1 → 2");
  await button(page, "Roll back to version 1").click();
  await show("rollback", undefined, "Valid.");
  await show("compare", "/compare?from=/payments/eu&to=/payments/us", "3 differences");
  await show("audit", "/audit?namespace=/payments/eu", "config.published");
  await show("cluster", "/cluster", "see spec.backup");
  await show("not-found", "/requests/pr-0", "Request not found");
  await button(page, /^Account/).click();
  await show("menu", undefined, "Dark theme");
  await button(page, "Keyboard shortcuts").click();
  await show("shortcuts", undefined, "Write a review");
}
