// Prints a namespace's effective view as JSON, and again after each change.
//
// Usage: node watch.mjs http://demo.config.svc:8080 /teams/payments /var/run/confman/token
/* global AbortSignal, URLSearchParams, console, fetch, process */
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** @typedef {Record<string, unknown>} Config */

/**
 * Returns the view and its log index. Given an index, waits for a change; no config means there was none.
 * @type {(url: string, tokenFile: string, index: string) => Promise<{config?: Config, index: string}>}
 */
async function read(url, tokenFile, index) {
  const entries = [];
  let query = new URLSearchParams(index ? { wait: "30s", index } : {});
  for (;;) {
    // The kubelet rotates the token, so read it for every request.
    const headers = { Authorization: `Bearer ${(await readFile(tokenFile, "utf8")).trim()}` };
    const response = await fetch(`${url}?limit=1000&${query}`, { headers, signal: AbortSignal.timeout(45_000) });
    if (!query.has("cursor")) index = response.headers.get("Confman-Index") ?? "";
    if (response.status === 304) return { index };
    if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
    const page = await response.json();
    for (const { key, value } of page.items) entries.push([key, value]);
    if (!page.pagination.hasMore) return { config: Object.fromEntries(entries), index };
    query = new URLSearchParams({ cursor: page.pagination.nextCursor });
  }
}

/**
 * Yields each complete view. After an error it retries, and the caller keeps the last one.
 * @type {(url: string, tokenFile: string) => AsyncGenerator<Config>}
 */
async function* watch(url, tokenFile) {
  let index = "";
  for (;;) {
    try {
      const view = await read(url, tokenFile, index);
      index = view.index;
      if (view.config) yield view.config;
    } catch (error) {
      console.error(`retrying: ${error}`);
      await sleep(500 + Math.random() * 1000);
    }
  }
}

const [server, namespace, tokenFile] = process.argv.slice(2);
if (!server || !namespace || !tokenFile) {
  console.error("usage: watch.mjs URL NAMESPACE TOKEN_FILE");
  process.exit(1);
}
for await (const config of watch(`${server}/api/v1/effective${namespace.replace(/\/$/, "")}`, tokenFile)) {
  console.log(JSON.stringify(config));
}
