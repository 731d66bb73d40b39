// A reverse proxy on loopback that serves nodes below path prefixes and strips them, as an Ingress can.
import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";

export interface RunningProxy {
  origin: string;
  /** The requests that were below no prefix. */
  strays: string[];
  stop: () => void;
}

/** `nodes` has the URL of the node for each prefix. */
export async function startProxy(nodes: Record<string, string>): Promise<RunningProxy> {
  const strays: string[] = [];
  const server = createServer((request, response) => {
    const { url = "", method, headers } = request;
    const [prefix, node] = Object.entries(nodes).find(([each]) => `${url}/`.startsWith(`${each}/`)) ?? [];
    if (!prefix || !node) {
      // Browsers ask for it by themselves.
      if (url !== "/favicon.ico") strays.push(url);
      response.writeHead(404).end();
      return;
    }
    const forwarded = forward(node, { path: url.slice(prefix.length) || "/", method, headers }, (answer) => {
      // The browser may have left the page meanwhile.
      if (response.destroyed) {
        answer.destroy();
        return;
      }
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      pipeline(answer, response, () => undefined);
    });
    request.pipe(forwarded).on("error", () => response.destroy());
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { origin, strays, stop: () => server.close().closeAllConnections() };
}
