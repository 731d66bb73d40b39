// Reads and writes that need the admin role.
import { api, dataOf, fresh, send } from "../../api/client";
import { queryClient } from "../../api/queries";
import type { Namespace, Schemas } from "../../api/types";
import { once } from "../../api/writes";
import { namespaceTarget } from "../../paths";
import { PREFIX } from "../../urls";

/** `settings` is all of them. */
export type Subresource = "settings" | "roles" | "workflow" | "schema" | "freeze" | "webhooks";
export type Written = Schemas["NamespaceWrittenView"] | Schemas["PendingView"];

const ROUTE = "/api/v1/namespaces/{path}";

function target(namespace: string, subresource: Subresource): { path: string } {
  return { path: `${namespaceTarget(namespace)}:${subresource}` };
}

/** Ends once the screen shows the outcome, or the change with which the write conflicted. */
function refreshAfter<T>(write: Promise<T>): Promise<T> {
  return write.finally(() => queryClient.invalidateQueries({ queryKey: ["governance"] }));
}

export function putSettings({ path, revision }: Namespace, subresource: Subresource, body: object): Promise<Written> {
  const put = async (key: string): Promise<Written> => {
    const header = { "If-Match": `"${revision}"`, "Idempotency-Key": key };
    const params = { path: target(path, subresource), header };
    return (await dataOf(api.PUT(ROUTE, { params, body: body as Schemas["NamespaceSettings"] }))) as Written;
  };
  return refreshAfter(once([path, revision, body], put));
}

/** Fails like the write itself if the settings are no longer those of `namespace`. */
export async function dryRunSettings(
  { path, revision }: Namespace,
  subresource: Subresource,
  body: object,
): Promise<Schemas["SchemaReport"]> {
  const params = {
    path: target(path, subresource),
    header: { "If-Match": `"${revision}"` },
    query: { dryRun: "true" },
  };
  const report = dataOf(api.PUT(ROUTE, { params, body: body as Schemas["NamespaceSettings"] }));
  return (await report.catch(() => refreshAfter(report))) as Schemas["SchemaReport"];
}

export async function dryRunSchema(path: string, schema: Schemas["SchemaBinding"]): Promise<Schemas["SchemaReport"]> {
  const params = { path: target(path, "schema"), query: { dryRun: "true" } };
  return (await dataOf(api.PUT(ROUTE, { params, body: { schema } }))) as Schemas["SchemaReport"];
}

export async function getWebhooks(path: string): Promise<Schemas["Webhooks"]> {
  const params = { path: target(path, "webhooks"), query: fresh() };
  return (await dataOf(api.GET(ROUTE, { params }))) as Schemas["Webhooks"];
}

export function createNamespace(body: Schemas["CreateNamespaceBody"]): Promise<Written> {
  const post = (key: string): Promise<Written> =>
    dataOf(api.POST("/api/v1/namespaces", { params: { header: { "Idempotency-Key": key } }, body }));
  return refreshAfter(once(body, post));
}

export async function dryRunDeletion(path: string): Promise<Schemas["SubtreeView"]> {
  const params = { path: target(path, "settings"), query: { recursive: "true", dryRun: "true" } };
  return (await dataOf(api.DELETE(ROUTE, { params }))) as unknown as Schemas["SubtreeView"];
}

/** What a deletion applies to: the empty namespace at `revision`, or the subtree with `digest`. */
export type Shown = { revision: number } | { digest: string };

/** Returns the request if the deletion needs approval. */
export async function deleteNamespace(path: string, shown: Shown): Promise<Schemas["PendingView"] | undefined> {
  const condition =
    "digest" in shown
      ? { query: { recursive: "true", digest: shown.digest } }
      : { header: { "If-Match": `"${shown.revision}"` } };
  const params = { path: target(path, "settings"), ...condition };
  return (await refreshAfter(api.DELETE(ROUTE, { params }))).data;
}

/** The OpenAPI description leaves it open. */
export interface KeyScope {
  namespace?: string | null;
  readOnly?: boolean;
}

export function issueKey(
  body: Omit<Schemas["IssueKeyBody"], "scope"> & { scope: KeyScope },
): Promise<Schemas["KeyIssuedView"]> {
  return refreshAfter(dataOf(api.POST("/api/v1/keys", { body: body as Schemas["IssueKeyBody"] })));
}

/** The slashes in a key's name must not be escaped. */
export async function revokeKey(name: string): Promise<void> {
  await refreshAfter(send(new Request(`${PREFIX}/api/v1/keys/${name}`, { method: "DELETE" })));
}
