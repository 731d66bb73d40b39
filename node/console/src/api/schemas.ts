import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { namespaceTarget } from "../paths";
import { indentJson } from "../values";
import { api, dataOf, hasStatus } from "./client";
import type { Namespace } from "./types";

export interface BoundSchema {
  namespace: string;
  /** Undefined for a stored schema that this login cannot read. */
  schema: unknown;
  /** Unlike `schema`, it has every digit of a 64-bit integer. */
  text?: string;
}

function fromJson(namespace: string, json: string): BoundSchema {
  return { namespace, schema: JSON.parse(json), text: indentJson(json) };
}

/** In the indented response, the member ends where the next one begins at its depth, or with the response. */
const SCHEMA_MEMBER = /\n {2}"schema": (.*?)(?:,\n {2}"|\n\})/s;

async function read({ path, settings }: Namespace): Promise<BoundSchema> {
  const binding = settings.governance.schema;
  if (!binding) return { namespace: path, schema: binding };
  if ("inline" in binding) return fromJson(path, binding.inline);
  const params = {
    path: { path: namespaceTarget(binding.stored.path) },
    query: { revision: String(binding.stored.revision) },
  };
  try {
    const response = await dataOf(api.GET("/api/v1/schemas/{path}", { params, parseAs: "text" }));
    return fromJson(path, SCHEMA_MEMBER.exec(indentJson(response))?.[1] ?? "");
  } catch (error) {
    if (hasStatus(error, 403, 404)) return { namespace: path, schema: undefined };
    throw error;
  }
}

/** The schemas that these namespaces bind. */
export function useSchemas(namespaces: Namespace[]): UseQueryResult<BoundSchema[]> {
  const binding = namespaces.filter(({ settings }) => settings.governance.schema);
  return useQuery({
    queryKey: ["governance", "schemas", binding.map(({ path, revision }) => [path, revision])],
    queryFn: () => Promise.all(binding.map(read)),
  });
}
