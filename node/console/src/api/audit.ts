import { namespaceTarget } from "../paths";
import { api, dataOf, fresh, hasStatus } from "./client";
import type { Schemas } from "./types";

type Query = Record<string, string | undefined>;

async function get(namespace: string, query: Query): Promise<Schemas["AuditPage"]> {
  const params = { path: { path: namespaceTarget(namespace) }, query: { ...fresh(), ...query } };
  return (await dataOf(api.GET("/api/v1/audit/{path}", { params }))) as Schemas["AuditPage"];
}

/** Reads a page of events, each with its detail if the node can give it. */
export async function readAudit(namespace: string, query: Query): Promise<Schemas["AuditPage"]> {
  try {
    return await get(namespace, { ...query, detail: "true" });
  } catch (error) {
    // Nodes before 0.5.0 reject the parameter. They answer during an upgrade, and behind a newer plugin.
    if (!hasStatus(error, 400)) throw error;
    return get(namespace, query);
  }
}
