// Prints a namespace's effective view as JSON, and again after each change.
//
// Usage: node watch.mjs http://demo.config.svc:8080 /teams/payments /var/run/confman/token
// For https, set NODE_EXTRA_CA_CERTS to the file with the cluster's CA.
/* global AbortSignal, URLSearchParams, console, process */
import { readFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { rootCertificates } from "node:tls";

/** @typedef {Record<string, unknown>} Config */

/**
 * The kubelet updates the token and the CA, so this reads both for every request. `fetch` would keep the first CA.
 * @type {(url: string, tokenFile: string) => Promise<http.IncomingMessage>}
 */
async function get(url, tokenFile) {
  const headers = { Authorization: `Bearer ${(await readFile(tokenFile, "utf8")).trim()}` };
  const extraCa = await readFile(process.env.NODE_EXTRA_CA_CERTS ?? "", "utf8").catch(() => "");
  const ca = extraCa ? [...rootCertificates, extraCa] : undefined;
  const options = { headers, ca, signal: AbortSignal.timeout(45_000) };
  const client = url.startsWith("https:") ? https : http;
  return new Promise((resolve, reject) => client.get(url, options, resolve).on("error", reject));
}

/**
 * Returns the view and its log index. Given an index, waits for a change; no config means there was none.
 * @type {(url: string, tokenFile: string, index: string) => Promise<{config?: Config, index: string}>}
 */
async function read(url, tokenFile, index) {
  const entries = [];
  let query = new URLSearchParams(index ? { wait: "30s", index } : {});
  for (;;) {
    const response = await get(`${url}?limit=1000&${query}`, tokenFile);
    const body = await text(response);
    if (!query.has("cursor")) index = String(response.headers["confman-index"] ?? "");
    if (response.statusCode === 304) return { index };
    if (response.statusCode !== 200) throw new Error(`${response.statusCode}: ${body}`);
    const page = JSON.parse(body);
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
