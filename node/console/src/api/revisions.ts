// The revisions of a request, and the node's three-way merge.
import { keepPreviousData, useQuery, type UseQueryResult } from "@tanstack/react-query";

import { keyTarget } from "../paths";
import { api, dataOf, fresh } from "./client";
import type { KeyChange, PublishRequest, Schemas } from "./types";

export type Merge = Schemas["MergeView"];

export function hasRevisions({ resubmits, revisedBy }: PublishRequest): boolean {
  return Boolean(resubmits ?? revisedBy);
}

/** Leaves out each request whose next revision is listed too, so that an amended change is one row. */
export function latestRevisions<T extends { id: string; state: string; revisedBy?: string | null }>(
  requests: T[],
): T[] {
  const listed = new Set(requests.map(({ id }) => id));
  return requests.filter(({ state, revisedBy }) => state === "Published" || !revisedBy || !listed.has(revisedBy));
}

/** The newest versions of a key, without their values. Reads nothing without a key. */
export function useRecentVersions(namespace: string, key: string | undefined): UseQueryResult<Schemas["VersionPage"]> {
  return useQuery({
    queryKey: ["values", namespace, "recent-versions", key],
    enabled: key !== undefined,
    queryFn: async () => {
      const params = { path: { path: keyTarget(namespace, key ?? "") }, query: fresh() };
      return (await dataOf(api.GET("/api/v1/history/{path}", { params }))) as Schemas["VersionPage"];
    },
  });
}

/** Without `since`, the node compares with the last revision that this login reviewed or commented on. */
export function useRevisions(request: PublishRequest, since?: string): UseQueryResult<Schemas["RevisionsView"]> {
  const params = { path: { id: request.id } };
  return useQuery({
    queryKey: ["workflow", "revisions", request.id, since],
    enabled: hasRevisions(request),
    placeholderData: since === undefined ? undefined : keepPreviousData,
    queryFn: () =>
      dataOf(
        api.GET("/api/v1/publish-requests/{id}/revisions", { params: { ...params, query: { ...fresh(), since } } }),
      ),
  });
}

/** Merges `change` with what was published after its `expectedVersion`. JSON is sent as it was typed. */
export function merge(namespace: string, { key, expectedVersion, json, text }: KeyChange): Promise<Merge> {
  const body = { namespace, key, baseVersion: expectedVersion ?? 0 };
  const value = json ?? (text == null ? undefined : JSON.stringify(text));
  const members = JSON.stringify(body).slice(0, -1) + (value === undefined ? "" : `,"value":${value}`);
  return dataOf(api.POST("/api/v1/merge", { body, bodySerializer: () => `${members}}` }));
}
