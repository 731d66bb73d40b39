// Prints a namespace's values as JSON, and again after each change. See docs/guides/applications.md.
//
// Usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… [CONFMAN_CA_FILE=…] node watch.mjs /shop values.json
/* global AbortSignal, console, process */
import { readFile, rename, writeFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { CONFMAN_URL: server = "", CONFMAN_TOKEN_FILE: tokenFile = "", CONFMAN_CA_FILE: caFile } = process.env;

/**
 * Returns the JSON text and its index. Given an index, waits for a change; no text means that there was none.
 * @type {(url: string, index: string) => Promise<{json?: string, index: string}>}
 */
async function read(url, index) {
  // Kubernetes replaces the token and the CA, so read both for every request. `fetch` would keep the first CA.
  const headers = { Authorization: `Bearer ${(await readFile(tokenFile, "utf8")).trim()}` };
  const ca = caFile ? await readFile(caFile) : undefined;
  const options = { headers, ca, signal: AbortSignal.timeout(index ? 45_000 : 10_000) };
  const [client, query] = [url.startsWith("https:") ? https : http, index ? `&wait=30s&index=${index}` : ""];
  /** @type {http.IncomingMessage} */
  const response = await new Promise((resolve, reject) => client.get(url + query, options, resolve).on("error", reject));
  const body = await text(response);
  if (response.statusCode !== 200 && response.statusCode !== 304) throw new Error(`${response.statusCode}: ${body}`);
  if (!response.headers["confman-index"]) throw new Error("the response is not Confman's");
  return { json: body || undefined, index: String(response.headers["confman-index"]) };
}

/**
 * Passes the values to `apply` whenever they change, and again if it fails. In an outage, starts from the saved ones.
 * @type {(namespace: string, saved: string, apply: (values: Record<string, unknown>) => unknown) => Promise<never>}
 */
async function watch(namespace, saved, apply) {
  const url = `${server.replace(/\/$/, "")}/api/v1/effective${namespace.replace(/\/$/, "")}?plain=true`;
  let [index, applied] = ["", ""];
  /** @type {(json: string) => Promise<void>} */
  const use = async (json) => {
    if (json === applied) return;
    const values = JSON.parse(json);
    applied = ""; // If `apply` fails, the application may have half of the values.
    await apply(values);
    applied = json;
  };
  for (;;) {
    try {
      const answer = await read(url, index).catch(async (error) => {
        if (!applied) await readFile(saved, "utf8").then(use).catch(console.error);
        throw error;
      });
      index = answer.index;
      if (!answer.json) continue;
      await use(answer.json);
      await writeFile(`${saved}.new`, answer.json, { mode: 0o600 });
      await rename(`${saved}.new`, saved);
    } catch (error) {
      console.error(`retrying: ${error}`);
      index = "";
      await sleep(500 + Math.random() * 1000);
    }
  }
}

const [namespace, saved] = process.argv.slice(2);
if (!server || !namespace || !saved) throw new Error("usage: CONFMAN_URL=… node watch.mjs NAMESPACE SAVED_FILE");
await watch(namespace, saved, (values) => console.log(JSON.stringify(values)));
