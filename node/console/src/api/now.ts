import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { api, dataOf, fresh } from "./client";
import { nowInterval } from "./polling";
import type { Schemas } from "./types";

/** What is going on in all readable namespaces. */
export function useNow(): UseQueryResult<Schemas["NowView"]> {
  return useQuery({
    queryKey: ["workflow", "now"],
    queryFn: () => dataOf(api.GET("/api/v1/now", { params: { query: fresh() } })),
    refetchInterval: ({ state }) => nowInterval(state.data),
  });
}
