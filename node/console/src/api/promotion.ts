// The node says what there is to promote, and what that comes to in the target.
import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { api, dataOf } from "./client";
import type { Schemas } from "./types";

export type PromotionSource = Schemas["PromotionSourceView"];
export type PromotionPlan = Schemas["PromotionPlanView"];

export function usePromotionSource(body: Schemas["PromotionSourceBody"]): UseQueryResult<PromotionSource> {
  return useQuery({
    queryKey: ["workflow", "promotion", body],
    gcTime: 0,
    queryFn: () => dataOf(api.POST("/api/v1/promotion/source", { body })),
  });
}

export function usePromotionPlan(body: Schemas["PromotionPlanBody"]): UseQueryResult<PromotionPlan> {
  return useQuery({
    queryKey: ["values", body.namespace, "promotion", body.edits],
    gcTime: 0,
    queryFn: () => dataOf(api.POST("/api/v1/promotion/plan", { body })),
  });
}
