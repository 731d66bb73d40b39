import { useQueries } from "@tanstack/react-query";

import { requestQuery } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useOpenRequests } from "../../components/OpenRequests";

/** The open request in `namespace` that `isRevert` accepts. Only those for some of `keys`, and no others, are read. */
export function usePendingRevert(
  namespace: string | undefined,
  keys: string[],
  isRevert: (request: PublishRequest) => boolean,
): PublishRequest | undefined {
  const open = useOpenRequests(namespace);
  const candidates = keys
    .flatMap((key) => open.get(key) ?? [])
    .filter(({ changedKeys }) => changedKeys && changedKeys.length <= keys.length);
  const requests = useQueries({ queries: [...new Set(candidates.map(({ id }) => id))].map(requestQuery) });
  return requests.find(({ data }) => data && isRevert(data))?.data;
}
