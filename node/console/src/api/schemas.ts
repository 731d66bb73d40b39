import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { namespaceTarget } from "../paths";
import { api, dataOf, hasStatus } from "./client";
import type { Namespace } from "./types";

export interface BoundSchema {
  namespace: string;
  /** Undefined for a stored schema that this login cannot read. */
  schema: unknown;
}

async function read({ path, settings }: Namespace): Promise<BoundSchema> {
  const binding = settings.governance.schema;
  if (!binding || "inline" in binding) return { namespace: path, schema: binding && JSON.parse(binding.inline) };
  const params = {
    path: { path: namespaceTarget(binding.stored.path) },
    query: { revision: String(binding.stored.revision) },
  };
  try {
    return { namespace: path, schema: (await dataOf(api.GET("/api/v1/schemas/{path}", { params }))).schema };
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
