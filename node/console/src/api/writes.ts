import { keepPreviousData, useQuery, type UseQueryResult } from "@tanstack/react-query";

import { pointerOf, shownKey } from "../keys";
import { api, ApiError, dataOf, isRefusal } from "./client";
import type { KeyChange, PublishRequest, ReviewAction, Schemas, Submission } from "./types";

/** How long after the last keystroke a dry run starts. */
export const TYPING_PAUSE_MS = 300;

/** Why `text` is not JSON, if it is not. */
export function jsonError(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Splices each change's JSON text in as it was typed. */
export function serialize({ changes, ...rest }: Submission): string {
  const withMember = (object: object, member: string): string => `${JSON.stringify(object).slice(0, -1)},${member}}`;
  const change = ({ json, ...fields }: KeyChange): string => {
    if (json === undefined) return JSON.stringify(fields);
    if (jsonError(json)) throw new Error(`The value of ${shownKey(fields.key)} is not JSON.`);
    return withMember(fields, `"value":${json}`);
  };
  return changes ? withMember(rest, `"changes":[${changes.map(change).join(",")}]`) : JSON.stringify(rest);
}

/** The node names an invalid change by its position. People know it by its key, as they do a schema's violations. */
function withKey(error: unknown, changes: KeyChange[] = []): never {
  if (!(error instanceof ApiError)) throw error;
  const { field, detail, limit } = error.problem;
  const key = changes.find((_, index) => field?.startsWith(`changes[${index}]`))?.key;
  if (!field || key === undefined) throw error;
  const message =
    detail.replace(`${field}: `, "").replace(field, "the value") +
    (limit && !detail.includes(limit) ? ` (${limit})` : "");
  throw new ApiError({ ...error.problem, violations: [{ pointer: pointerOf(key), keyword: "", message }] });
}

async function post(
  submission: Submission,
  query: { dryRun?: string; digest?: string },
  idempotencyKey?: string,
): Promise<PublishRequest> {
  const call = api.POST("/api/v1/publish-requests", {
    params: { query, header: { "Idempotency-Key": idempotencyKey } },
    body: submission,
    bodySerializer: () => serialize(submission),
  });
  return (await dataOf(call).catch((error: unknown) => withKey(error, submission.changes))) as PublishRequest;
}

/** What submitting would come to. While a newer submission is checked, the last answer stays as placeholder data. */
export function useDryRun(submission: Submission | undefined): UseQueryResult<PublishRequest> {
  return useQuery({
    queryKey: ["values", submission?.namespace, "dry-run", submission],
    enabled: submission !== undefined,
    gcTime: 0,
    placeholderData: submission && keepPreviousData,
    queryFn: () => post(submission as Submission, { dryRun: "true" }),
  });
}

const unanswered = new Map<string, string>();

/** Repeating a write that failed reuses its Idempotency-Key if the outcome is unknown, so it happens once. */
export async function once<T>(write: unknown, send: (idempotencyKey: string) => Promise<T>): Promise<T> {
  const name = JSON.stringify(write);
  const key = unanswered.get(name) ?? `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
  unanswered.delete(name);
  try {
    return await send(key);
  } catch (error) {
    if (!isRefusal(error)) unanswered.set(name, key);
    throw error;
  }
}

/** With the `digest` of a dry run, the node refuses a request that would do anything else. */
export function submit(submission: Submission, digest?: string): Promise<PublishRequest> {
  return once([submission, digest], (key) => post(submission, { digest }, key));
}

/** The digest is that of the request on the screen, so the decision holds for nothing else. */
export async function decide(
  { id, digest }: Pick<PublishRequest, "id" | "digest">,
  action: ReviewAction,
  comment: string,
): Promise<PublishRequest> {
  const body = { digest, comment: comment.trim() || undefined };
  const call = api.POST("/api/v1/publish-requests/{id}/{action}", { params: { path: { id, action } }, body });
  return (await dataOf(call)) as PublishRequest;
}

export async function dismissApproval(id: string, body: Schemas["DismissalBody"]): Promise<void> {
  await api.POST("/api/v1/publish-requests/{id}/dismiss", { params: { path: { id } }, body });
}
