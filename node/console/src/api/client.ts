import createClient from "openapi-fetch";

import { authHeaders, expire, renewIfDue } from "../auth/session";
import { PREFIX } from "../urls";
import { isObject } from "../values";
import { connectionLost, connectionWorks } from "./connection";
import type { paths } from "./openapi";
import type { Problem } from "./types";

export class ApiError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.detail);
  }
}

export function hasStatus(error: unknown, ...statuses: number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.problem.status);
}

/** Whether the node said no, so that asking again would not help. */
export function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && error.problem.status < 500 && !hasStatus(error, 408, 429);
}

/** A proxy's error page is not a problem document. */
async function problemOf(response: Response): Promise<Problem> {
  const body: unknown = await response.json().catch(() => undefined);
  if (isObject(body) && typeof body.detail === "string") return { ...(body as Problem), status: response.status };
  const { status, statusText } = response;
  return { type: "about:blank", status, title: "The request failed", detail: `HTTP ${status} ${statusText}` };
}

const CATCH_UP_MS = 5000;
let newest = { index: 0, seenAt: -Infinity };

/** Notes a log index that the next reads must include, whichever node answers them. */
export function noteIndex(index: number): void {
  if (index > 0) newest = { index: Math.max(index, fresh().consistency ? newest.index : 0), seenAt: performance.now() };
}

/** The `consistency` of a read. An index is forgotten soon, since a restored cluster may never reach it again. */
export function fresh(): { consistency?: string } {
  return performance.now() - newest.seenAt < CATCH_UP_MS ? { consistency: `index=${newest.index}` } : {};
}

/** Sends a request as the signed-in user. Throws an ApiError unless it succeeds. */
export async function send(request: Request): Promise<Response> {
  await renewIfDue();
  const headers = authHeaders();
  for (const [name, value] of Object.entries(headers)) request.headers.set(name, value);
  // A login with an API key would otherwise read the values that a rollout gives to applications, and edit those.
  if (request.method === "GET") request.headers.set("Confman-View", "live");
  const sentAt = performance.now();
  const response = await fetch(request, { cache: "no-store" }).catch((cause: unknown) => {
    if (request.signal.aborted) throw cause;
    throw connectionLost(cause);
  });
  if (!response.ok) {
    const error = new ApiError(await problemOf(response));
    // A proxy answers like this for a node that it cannot reach.
    if (error.problem.type === "about:blank" && hasStatus(error, 502, 503, 504)) throw connectionLost(error);
    if (response.status === 401) expire(headers, error);
    throw error;
  }
  connectionWorks(sentAt);
  if (request.method !== "GET") noteIndex(Number(response.headers.get("Confman-Index")));
  return response;
}

export const api = createClient<paths>({
  baseUrl: PREFIX,
  fetch: send,
  // Some proxies refuse %2F, so `{path}` keeps its slashes: namespaceTarget and keyTarget escape it. Empty is the root.
  pathSerializer: (template, parameters) =>
    template.replace(/\/\{(\w+)\}/g, (_, name: string) => {
      const value = String(parameters[name]);
      return value && `/${name === "path" ? value : encodeURIComponent(value)}`;
    }),
});

/** The body of a successful call; `send` has thrown for every other. */
export async function dataOf<T>(call: Promise<{ data?: T }>): Promise<T> {
  const { data } = await call;
  if (data === undefined) throw new Error("The response is empty.");
  return data;
}
