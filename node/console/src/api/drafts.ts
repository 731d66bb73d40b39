// A key has one draft, which all editors of its namespace share. So every write names the draft that it replaces.
import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { shownKey } from "../keys";
import { keyTarget, namespaceTarget } from "../paths";
import { formatJson, putOf } from "../values";
import { api, ApiError, dataOf, fresh, hasStatus } from "./client";
import { allPages, MASK_SECRETS, MAX_PAGE, queryClient } from "./queries";
import type { Draft, KeyChange, Schemas, Submission } from "./types";

const ROUTE = "/api/v1/drafts/{path}";
/** The most that a PublishRequest object holds for one key. */
const MAX_OBJECT_VALUE_BYTES = 128 * 1024;

/** By key. Empty for a login without the editor role. */
async function readDrafts(namespace: string): Promise<Map<string, Draft>> {
  const path = { path: namespaceTarget(namespace) };
  try {
    const drafts = await allPages(async (cursor) => {
      const query = { ...fresh(), ...MASK_SECRETS, limit: MAX_PAGE, cursor };
      return (await dataOf(api.GET(ROUTE, { params: { path, query } }))) as Schemas["DraftPage"];
    });
    return new Map(drafts.map((draft) => [draft.key, draft]));
  } catch (error) {
    if (hasStatus(error, 403, 404)) return new Map();
    throw error;
  }
}

/** No watch event announces a draft, so they are read again whenever the page is opened or shown. */
export function useDrafts(namespace: string): UseQueryResult<Map<string, Draft>> {
  const queryKey = ["workflow", "drafts", namespace];
  return useQuery({ queryKey, staleTime: 0, gcTime: 0, queryFn: () => readDrafts(namespace) });
}

export function cachedDrafts(namespace: string): Map<string, Draft> | undefined {
  return queryClient.getQueryData(["workflow", "drafts", namespace]);
}

function precondition(digest: string | undefined): Record<string, string> {
  return digest ? { "If-Match": `"${digest}"` } : { "If-None-Match": "*" };
}

function explainConflict(key: string, cause: unknown): never {
  if (!(cause instanceof ApiError && hasStatus(cause, 412))) throw cause;
  const detail = `The draft of ${shownKey(key)} was changed in another tab or by another editor.`;
  throw new ApiError({ ...cause.problem, title: "Draft conflict", detail });
}

function bodyOf({ json, text, secretRef, binary }: KeyChange): Blob {
  if (json !== undefined) return new Blob([json], { type: "application/json" });
  if (binary == null) return new Blob([text ?? secretRef ?? ""], { type: "text/plain" });
  return new Blob([Uint8Array.from(atob(binary), (byte) => byte.charCodeAt(0))], { type: "application/octet-stream" });
}

/** Returns the digest of the new draft. */
export async function putDraft(namespace: string, change: KeyChange, replaces: string | undefined): Promise<string> {
  const body = bodyOf(change);
  const query = {
    expectedVersion: change.expectedVersion?.toString(),
    deleted: change.operation === "Delete" ? "true" : undefined,
    type: change.secretRef == null ? undefined : "secret-ref",
  };
  const call = api.PUT(ROUTE, {
    params: { path: { path: keyTarget(namespace, change.key) }, query },
    headers: { "Content-Type": body.type, ...precondition(replaces) },
    body,
    bodySerializer: () => body,
  });
  return (await dataOf(call).catch((error: unknown) => explainConflict(change.key, error))).digest;
}

export async function deleteDraft({ namespace, key, digest }: Draft): Promise<void> {
  await api
    .DELETE(ROUTE, { params: { path: { path: keyTarget(namespace, key) } }, headers: precondition(digest) })
    .catch((error: unknown) => explainConflict(key, error));
}

/** False for a secret, whose value the browser cannot read. */
function hasSameValue(draft: Draft, { json, text, binary }: KeyChange): boolean {
  if (draft.sensitive || draft.deleted) return false;
  const saved = putOf(draft.key, draft);
  if (json !== undefined) return formatJson(JSON.parse(json)) === (saved.json ?? JSON.stringify(saved.text));
  return text == null ? binary === saved.binary : text === saved.text;
}

/** Moves secrets and large values into drafts, which keeps them out of Kubernetes objects. */
export async function withDrafts(submission: Submission, secrets: Set<string>, me: string): Promise<Submission> {
  if (!submission.changes) return submission;
  const changes: KeyChange[] = [];
  let drafts: Map<string, Draft> | undefined;
  for (const change of submission.changes) {
    const { json, text, binary, ...rest } = change;
    if (
      (json ?? text ?? binary) == null ||
      !(secrets.has(change.key) || bodyOf(change).size > MAX_OBJECT_VALUE_BYTES)
    ) {
      changes.push(change);
      continue;
    }
    drafts ??= await readDrafts(submission.namespace);
    const existing = drafts.get(change.key);
    if (existing && !existing.submittedIn && existing.updatedBy !== me) {
      throw new Error(
        `This would replace the draft of ${shownKey(change.key)} by ${existing.updatedBy}. See it in the editor.`,
      );
    }
    const losesDraft = existing && !existing.submittedIn && !hasSameValue(existing, change);
    if (losesDraft && !confirm(`Replace your saved draft of ${shownKey(change.key)}?`)) {
      throw new Error(`Nothing was submitted, and your draft of ${shownKey(change.key)} is unchanged.`);
    }
    changes.push({ ...rest, draft: await putDraft(submission.namespace, change, existing?.digest) });
  }
  return { ...submission, changes };
}
