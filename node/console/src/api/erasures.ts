import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { api, dataOf } from "./client";
import type { ErasureTarget, Schemas } from "./types";
import { once } from "./writes";

export type ErasurePlan = Schemas["ErasureView"];

export interface Erasure {
  namespace: string;
  targets: ErasureTarget[];
}

function post(erasure: Erasure, dryRun: boolean, idempotencyKey?: string): Promise<ErasurePlan> {
  const params = { query: dryRun ? { dryRun: "true" } : {}, header: { "Idempotency-Key": idempotencyKey } };
  return dataOf(api.POST("/api/v1/erasures", { params, body: erasure as unknown as Schemas["ErasureBody"] }));
}

/** The copies that it would find now. The node reads its whole history for that, so most events do not repeat it. */
export function useErasurePlan(erasure: Erasure | undefined): UseQueryResult<ErasurePlan> {
  return useQuery({
    queryKey: ["erasure", erasure],
    enabled: erasure !== undefined,
    gcTime: 0,
    staleTime: Infinity,
    queryFn: () => post(erasure as Erasure, true),
  });
}

export function requestErasure(erasure: Erasure): Promise<ErasurePlan> {
  return once(erasure, (key) => post(erasure, false, key));
}
