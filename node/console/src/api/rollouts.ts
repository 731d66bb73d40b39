import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { namespaceTarget } from "../paths";
import { api, dataOf, hasStatus } from "./client";
import { rolloutInterval } from "./polling";
import type { Rollout } from "./types";

const ROUTE = "/api/v1/rollouts/{path}";

/** The rollout of a namespace or of its nearest ancestor. Null if there is none. */
export function useRollout(namespace: string, enabled = true): UseQueryResult<Rollout | null> {
  return useQuery({
    queryKey: ["values", namespace, "rollout"],
    enabled,
    queryFn: () =>
      dataOf(api.GET(ROUTE, { params: { path: { path: namespaceTarget(namespace) } } })).catch((error: unknown) => {
        if (hasStatus(error, 404)) return null;
        throw error;
      }),
    refetchInterval: ({ state }) => rolloutInterval(state.data),
  });
}
