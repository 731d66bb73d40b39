// Reads for comparing two subtrees.
import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { namespaceTarget } from "../paths";
import { api, dataOf, fresh } from "./client";
import { permanentValuesQuery, queryClient, type Values } from "./queries";
import type { Namespace } from "./types";

/** Leaves connections for the watches and the rest of the page. */
const CONCURRENT_READS = 3;

/** The permanent values of many namespaces, by path. A refresh reads only those that have changed. */
export function useDescendantValues(paths: string[]): UseQueryResult<Map<string, Values>> {
  return useQuery({
    queryKey: ["values", "/", "many", paths],
    structuralSharing: false,
    queryFn: async ({ signal }) => {
      const [queue, found] = [[...paths], new Map<string, Values>()];
      const work = async (): Promise<void> => {
        for (let path = queue.shift(); path !== undefined && !signal.aborted; path = queue.shift()) {
          found.set(path, await queryClient.query({ ...permanentValuesQuery(path), staleTime: 60_000 }));
        }
      };
      await Promise.all(Array.from({ length: CONCURRENT_READS }, work));
      return found;
    },
  });
}

/** For each of `roots`, how many namespaces below it this login cannot read. */
export function useHiddenDescendants(roots: string[]): UseQueryResult<Map<string, number>> {
  const read = async (root: string): Promise<[string, number]> => {
    const params = { path: { path: `${namespaceTarget(root)}:settings` }, query: fresh() };
    const { effective } = (await dataOf(api.GET("/api/v1/namespaces/{path}", { params }))) as Namespace;
    return [root, effective?.hiddenDescendants ?? 0];
  };
  return useQuery({
    queryKey: ["governance", "hidden", roots],
    queryFn: async () => new Map(await Promise.all(roots.map(read))),
  });
}
