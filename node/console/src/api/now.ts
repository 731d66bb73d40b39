import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { api, dataOf, fresh, hasStatus } from "./client";
import { nowInterval } from "./polling";
import type { Schemas } from "./types";

/** What is going on in all readable namespaces. Null if the nodes are older than this console, and cannot tell. */
export function useNow(): UseQueryResult<Schemas["NowView"] | null> {
  return useQuery({
    queryKey: ["workflow", "now"],
    queryFn: () =>
      dataOf(api.GET("/api/v1/now", { params: { query: fresh() } })).catch((error: unknown) => {
        if (hasStatus(error, 404)) return null;
        throw error;
      }),
    refetchInterval: ({ state }) => nowInterval(state.data),
  });
}
