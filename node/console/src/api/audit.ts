import { namespaceTarget } from "../paths";
import { api, dataOf, fresh } from "./client";
import type { Schemas } from "./types";

type Query = Record<string, string | undefined>;

/** Reads a page of events, each with its detail. */
export async function readAudit(namespace: string, query: Query): Promise<Schemas["AuditPage"]> {
  const params = { path: { path: namespaceTarget(namespace) }, query: { ...fresh(), ...query, detail: "true" } };
  return (await dataOf(api.GET("/api/v1/audit/{path}", { params }))) as Schemas["AuditPage"];
}
