import { type UseMutationResult, useQuery, type UseQueryResult } from "@tanstack/react-query";

import { api, dataOf, fresh } from "./client";
import { useSingleMutation } from "./mutation";
import { allPages, MAX_PAGE, queryClient } from "./queries";
import type { Comment, Schemas } from "./types";
import { once } from "./writes";

const ROUTE = "/api/v1/publish-requests/{id}/comments";

/** Oldest first. */
export function readComments(id: string, ofAllRevisions: boolean): Promise<Comment[]> {
  const allRevisions = ofAllRevisions ? "true" : undefined;
  const read = (cursor?: string): Promise<Schemas["CommentPage"]> =>
    dataOf(api.GET(ROUTE, { params: { path: { id }, query: { ...fresh(), limit: MAX_PAGE, cursor, allRevisions } } }));
  return allPages(read);
}

export function useComments(id: string, ofAllRevisions = false): UseQueryResult<Comment[]> {
  return useQuery({
    queryKey: ["workflow", "comments", id, ofAllRevisions],
    queryFn: () => readComments(id, ofAllRevisions),
  });
}

export function useAddComment(
  id: string,
  onAdded: () => void,
): UseMutationResult<Comment, Error, Schemas["CommentBody"]> {
  return useSingleMutation({
    mutationFn: (body) =>
      once([id, body], (key) =>
        dataOf(api.POST(ROUTE, { params: { path: { id } }, headers: { "Idempotency-Key": key }, body })),
      ),
    onSuccess: async () => {
      await queryClient.invalidateQueries({ queryKey: ["workflow", "comments", id] });
      onAdded();
    },
  });
}
