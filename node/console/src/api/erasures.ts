import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { describeTarget, purgeObstacles } from "../erasure";
import { readAudit } from "./audit";
import { api, dataOf, hasStatus } from "./client";
import { requestNameQuery } from "./queries";
import type { ErasureTarget, PublishRequest, Schemas } from "./types";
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

/** The copies that the erasure would find now. The node scans its whole history, so most events cause no refetch. */
export function useErasurePlan(erasure: Erasure | undefined): UseQueryResult<ErasurePlan> {
  return useQuery({
    queryKey: ["erasure", erasure],
    enabled: erasure !== undefined,
    gcTime: 0,
    staleTime: Infinity,
    queryFn: () => post(erasure as Erasure, true),
  });
}

async function findEnd({ id, namespace, steps }: PublishRequest): Promise<Schemas["AuditEvent"] | null> {
  const filter = { request: id, kind: "erasure.finished", from: steps[0]?.at };
  let page: Schemas["AuditPage"] | undefined;
  // A busy node may end a page before it has found anything.
  do {
    page = await readAudit(namespace, { ...filter, limit: "1", cursor: page?.pagination.nextCursor ?? undefined });
  } while (page.items.length === 0 && page.pagination.nextCursor);
  return page.items[0] ?? null;
}

/** The audit event with which the nodes ended an approved erasure, or null while it runs. */
export function useErasureEnd(request: PublishRequest): UseQueryResult<Schemas["AuditEvent"] | null> {
  return useQuery({ queryKey: ["workflow", "erasure-end", request.id], queryFn: () => findEnd(request) });
}

/** Why members may still have the bytes of the erasure that the event `endId` ended. Only admins of / may ask. */
export function usePurgeObstacles(endId: string | undefined): UseQueryResult<string[]> {
  return useQuery({
    queryKey: ["cluster", "purge", endId],
    queryFn: async () => purgeObstacles((await dataOf(api.GET("/api/v1/admin/status"))).members, endId),
    refetchInterval: ({ state }) => {
      const isDone = endId !== undefined && state.data?.length === 0;
      return !isDone && !hasStatus(state.error, 403, 404) && 2000;
    },
  });
}

export function requestErasure(erasure: Erasure): Promise<ErasurePlan> {
  return once(erasure, (key) => post(erasure, false, key));
}

/** Describes the target, with the name of its request in place of the ID. */
export function useTargetDescription(target: ErasureTarget): string {
  const id = "requestId" in target ? target.requestId : "";
  const name = useQuery({ ...requestNameQuery(id), enabled: id !== "" }).data;
  return describeTarget(name && "requestId" in target ? { ...target, requestId: name } : target);
}
