// Reads and writes that need the admin role.
import { api, dataOf, fresh, send } from "../../api/client";
import { queryClient } from "../../api/queries";
import type { Namespace, Schemas } from "../../api/types";
import { once } from "../../api/writes";
import { namespaceTarget } from "../../paths";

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

/** Returns the request if the deletion needs approval. */
export async function deleteNamespace({ path, revision }: Namespace): Promise<Schemas["PendingView"] | undefined> {
  const params = { path: target(path, "settings"), header: { "If-Match": `"${revision}"` } };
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
  await refreshAfter(send(new Request(`/api/v1/keys/${name}`, { method: "DELETE" })));
}
