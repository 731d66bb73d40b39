import type { UseQueryResult } from "@tanstack/react-query";
import { useLayoutEffect, useState } from "react";

/**
 * Reads `query` again when the component mounts, and is true once that has succeeded. Cached data will do for showing,
 * since an event corrects it. Whatever is copied from it stays wrong, so wait for this first.
 */
export function useIsReread({ dataUpdatedAt, refetch }: UseQueryResult): boolean {
  const [cachedAt] = useState(dataUpdatedAt);
  // Before the query's own effect, which then joins this read. One that began earlier is cancelled.
  useLayoutEffect(() => void refetch(), [refetch]);
  return dataUpdatedAt > 0 && dataUpdatedAt !== cachedAt;
}
