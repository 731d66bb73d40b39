import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { namespaceTarget } from "../paths";
import { api, dataOf, hasStatus } from "./client";
import { rolloutInterval } from "./polling";
import { queryClient } from "./queries";
import type { Rollout, Schemas } from "./types";
import { activate } from "./writes";

const ROUTE = "/api/v1/rollouts/{path}";

/** The rollout of a namespace or of its nearest ancestor. Null if there is none. */
export function useRollout(namespace: string): UseQueryResult<Rollout | null> {
  return useQuery({
    queryKey: ["values", namespace, "rollout"],
    queryFn: () =>
      dataOf(api.GET(ROUTE, { params: { path: { path: namespaceTarget(namespace) } } })).catch((error: unknown) => {
        if (hasStatus(error, 404)) return null;
        throw error;
      }),
    refetchInterval: ({ state }) => rolloutInterval(state.data),
  });
}

/** The revision is that of the rollout on the screen, so the decision holds for no later stage or change. */
export function decideRollout(
  { namespace, revision }: Rollout,
  body: Schemas["RolloutDecisionBody"],
): Promise<Rollout> {
  const params = { path: { path: namespaceTarget(namespace) } };
  return dataOf(api.POST(ROUTE, { params, body: { ...body, revision } })).finally(() =>
    queryClient.invalidateQueries({
      predicate: ({ queryKey }) => queryKey[0] === "values" && queryKey[2] === "rollout",
    }),
  );
}

/** Takes the activation's own ID, since its standby change may have been replaced or deleted. */
export function endActivation(id: string, comment: string | undefined): Promise<void> {
  return activate(id, { end: true, comment }).finally(() =>
    queryClient.invalidateQueries({
      predicate: ({ queryKey }) => queryKey[0] === "values" || queryKey[0] === "workflow",
    }),
  );
}
