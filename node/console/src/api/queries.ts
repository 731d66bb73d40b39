// Reads. The first part of a query key says which events make it stale; see live.ts.
import {
  QueryClient,
  useInfiniteQuery,
  useQuery,
  type QueryExecuteOptions,
  type InfiniteData,
  type UseInfiniteQueryResult,
  type UseQueryResult,
} from "@tanstack/react-query";

import { onSessionChange } from "../auth/session";
import { storedKey } from "../keys";
import { keyTarget, namespaceTarget } from "../paths";
import { isOnStandby } from "../terms";
import { requestName } from "../title";
import { BASE } from "../urls";
import { type Content, contentOf, sidesOfEntry } from "../values";
import { api, dataOf, fresh, hasStatus, isRefusal, send } from "./client";
import { deliveriesInterval, namespacesInterval, requestInterval } from "./polling";
import type { ConfigSet, EffectiveValue, Namespace, PublishRequest, Schemas } from "./types";

export const MAX_PAGE = "1000";
/** For every read that returns values, so that secrets never reach the browser. */
export const MASK_SECRETS = { secrets: "masked" };

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      staleTime: 5000,
      networkMode: "always",
      retry: (failures, error) => failures < 2 && !isRefusal(error),
    },
    mutations: { networkMode: "always" },
  },
});

// What one login has read is not for the next.
onSessionChange(() => queryClient.clear());

/** Reads again what a decision may have changed, without waiting for its event. */
export async function refreshAfterDecision(): Promise<void> {
  void queryClient.invalidateQueries({ queryKey: ["values"] });
  await queryClient.invalidateQueries({ queryKey: ["workflow"] });
}

interface Page<T> {
  items: T[];
  pagination: Schemas["Pagination"];
}

export async function allPages<T>(
  read: (cursor?: string) => Promise<Page<T>>,
  progress?: (items: T[]) => void,
): Promise<T[]> {
  let items: T[] = [];
  let cursor: string | undefined;
  do {
    const page = await read(cursor);
    items = items.concat(page.items);
    cursor = page.pagination.nextCursor ?? undefined;
    if (cursor) progress?.(items);
  } while (cursor);
  return items;
}

export type Pages<T> = UseInfiniteQueryResult<T[]>;

function flatten<T>({ pages }: InfiniteData<Page<T>>): T[] {
  return pages.flatMap((page) => page.items);
}

/** A list that grows on request. Nodes bound the work for a page, so empty ones are skipped, up to a point. */
export function usePages<T>(
  queryKey: unknown[],
  read: (cursor?: string) => Promise<Page<T>>,
  interval?: (items: T[]) => number | false,
): Pages<T> {
  return useInfiniteQuery({
    queryKey,
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page: Page<T>) => page.pagination.nextCursor ?? undefined,
    select: flatten<T>,
    refetchInterval: ({ state }) => state.data && interval?.(flatten(state.data)),
    queryFn: async ({ pageParam }) => {
      let page = await read(pageParam);
      for (let skipped = 0; skipped < 20 && page.items.length === 0 && page.pagination.nextCursor; skipped++) {
        page = await read(page.pagination.nextCursor);
      }
      return page;
    },
  });
}

/** No watch tells of a role in a namespace that this login could not read before. */
const ROLES_POLL_MS = 10_000;

export function useWhoami(): UseQueryResult<Schemas["WhoamiView"]> {
  return useQuery({
    queryKey: ["governance", "whoami"],
    queryFn: () => dataOf(api.GET("/api/v1/whoami")),
    refetchInterval: ROLES_POLL_MS,
  });
}

export function useNamespaces({ refetchOnMount = true } = {}): UseQueryResult<Namespace[]> {
  const read = (cursor?: string): Promise<Page<unknown>> =>
    dataOf(api.GET("/api/v1/namespaces", { params: { query: { ...fresh(), limit: MAX_PAGE, cursor } } }));
  return useQuery({
    queryKey: ["governance", "namespaces"],
    queryFn: () => allPages(read) as Promise<Namespace[]>,
    refetchOnMount,
    refetchInterval: ({ state }) => namespacesInterval(state.data, Date.now()),
  });
}

/** Undefined while loading, and for a namespace that this login cannot read. */
export function useNamespace(path: string): Namespace | undefined {
  return useNamespaces().data?.find((namespace) => namespace.path === path);
}

/** True once it is known that this login cannot read the namespace, or that it does not exist. */
export function useIsUnreadable(path: string): boolean {
  // Rows that scroll into view ask this, and must not each read the list again.
  return useNamespaces({ refetchOnMount: false }).data?.every((namespace) => namespace.path !== path) === true;
}

export async function readRequest(id: string): Promise<PublishRequest> {
  const params = { path: { id }, query: fresh() };
  return (await dataOf(api.GET("/api/v1/publish-requests/{id}", { params }))) as PublishRequest;
}

export function requestQuery(id: string): QueryExecuteOptions<PublishRequest> {
  return { queryKey: ["workflow", "request", id], queryFn: () => readRequest(id) };
}

/** A name never changes. IDs that the nodes made belong to no object, and are names themselves. */
export function requestNameQuery(id: string): QueryExecuteOptions<string> {
  return {
    queryKey: ["request-name", id],
    staleTime: Infinity,
    queryFn: async () => (/^(pr|write)-/.test(id) ? id : requestName(await readRequest(id))),
  };
}

export function useRequest(id: string): UseQueryResult<PublishRequest> {
  return useQuery({ ...requestQuery(id), refetchInterval: ({ state }) => requestInterval(state.data, Date.now()) });
}

export interface RequestFilter {
  namespace?: string;
  state?: string;
  q?: string;
  submitter?: string;
  "waiting-for"?: string;
}

export function useRequests(filter: RequestFilter): Pages<Schemas["PublishRequestItem"]> {
  return usePages(
    ["workflow", "requests", filter],
    (cursor) =>
      dataOf(
        api.GET("/api/v1/publish-requests", { params: { query: { ...fresh(), ...filter, limit: "50", cursor } } }),
      ),
    deliveriesInterval,
  );
}

/** The approved standby changes of a subtree, by name. */
export function useStandbyChanges(namespace: string | undefined): UseQueryResult<Schemas["PublishRequestItem"][]> {
  return useQuery({
    queryKey: ["workflow", "standby", namespace],
    queryFn: async () => {
      const approved = await allPages((cursor) => {
        const query = { ...fresh(), namespace, state: "Approved", limit: MAX_PAGE, cursor };
        return dataOf(api.GET("/api/v1/publish-requests", { params: { query } }));
      });
      return approved
        .filter(isOnStandby)
        .sort((a, b) => (a.temporary?.standby ?? "").localeCompare(b.temporary?.standby ?? ""));
    },
  });
}

export interface Values {
  items: EffectiveValue[];
  /** False while later pages are still loading. */
  complete: boolean;
}

/** The effective values of a namespace. The first page shows at once. */
export function useValues(namespace: string | undefined): UseQueryResult<Values> {
  return useQuery({ ...valuesQuery(namespace), enabled: namespace !== undefined });
}

async function readValues(
  namespace: string,
  query: { cursor?: string; permanent?: string; failures?: string },
): Promise<Page<EffectiveValue>> {
  const params = {
    path: { path: namespaceTarget(namespace) },
    query: { ...fresh(), ...MASK_SECRETS, limit: MAX_PAGE, ...query },
  };
  const page = (await dataOf(api.GET("/api/v1/effective/{path}", { params }))) as Page<EffectiveValue> | EffectiveValue;
  if (!("items" in page)) throw new Error("This path names a key, not a namespace.");
  return page;
}

/** The effective values without temporary changes. Edits and promotions use these, to make none permanent unseen. */
export function usePermanentValues(namespace: string | undefined): UseQueryResult<Values> {
  return useQuery({ ...permanentValuesQuery(namespace), enabled: namespace !== undefined });
}

export function permanentValuesQuery(namespace: string | undefined): QueryExecuteOptions<Values> {
  const read = (cursor?: string): Promise<Page<EffectiveValue>> =>
    readValues(namespace ?? "/", { cursor, permanent: "true", failures: "true" });
  return {
    ...valuesQuery(namespace),
    queryKey: ["values", namespace, "permanent"],
    queryFn: async () => ({ items: await allPages(read), complete: true }),
  };
}

function valuesQuery(namespace: string | undefined): QueryExecuteOptions<Values> {
  const queryKey = ["values", namespace, "effective"];
  const read = (cursor?: string): Promise<Page<EffectiveValue>> => readValues(namespace ?? "/", { cursor });
  const showEarly = (items: EffectiveValue[]): void => {
    queryClient.setQueryData<Values>(queryKey, (shown) => (shown ? undefined : { items, complete: false }));
  };
  return {
    queryKey,
    structuralSharing: false,
    // A change set between two pages is a conflict, and the listing must start again.
    retry: (failures, error) => failures < 2 && !hasStatus(error, 400, 401, 403, 404),
    queryFn: async () => ({ items: await allPages(read, showEarly), complete: true }),
  };
}

/** The first keys in a namespace and below it that begin with `prefix`. */
export function useKeysBelow(namespace: string, prefix: string): UseQueryResult<Schemas["KeyPage"]> {
  return useQuery({
    queryKey: ["values", namespace, "below", prefix],
    enabled: prefix !== "",
    queryFn: async () => {
      const query = { ...fresh(), recursive: "true", prefix, limit: MAX_PAGE };
      const params = { path: { path: namespaceTarget(namespace) }, query };
      return (await dataOf(api.GET("/api/v1/config/{path}", { params }))) as Schemas["KeyPage"];
    },
  });
}

export interface VersionReference {
  namespace: string;
  key: string;
  version: number;
}

/** One version's value, read as its diff from nothing because `/config` would reveal a secret. */
export function useVersion(reference: VersionReference | undefined): UseQueryResult<Content> {
  return useQuery({
    queryKey: ["version", reference],
    enabled: reference !== undefined,
    staleTime: Infinity,
    queryFn: async (): Promise<Content> => {
      const { namespace = "/", key = "", version } = reference ?? {};
      const query = { ...fresh(), ...MASK_SECRETS, from: "0", to: String(version) };
      const params = { path: { path: keyTarget(namespace, key, ":diff") }, query };
      const { diff } = (await dataOf(api.GET("/api/v1/history/{path}", { params }))) as Schemas["VersionDiffView"];
      const [entry] = diff.entries;
      return entry ? sidesOfEntry(entry).after : contentOf({ sensitive: diff.masked });
    },
  });
}

/** Only `kubectl confman ui` can list them: nodes do not know ConfigSets. */
export function useConfigSets(namespace: string, enabled: boolean): ConfigSet[] {
  const { data } = useQuery({
    queryKey: ["values", namespace, "config-sets"],
    enabled,
    queryFn: async () => {
      const response = await send(new Request(`${BASE}/config-sets?${new URLSearchParams({ namespace })}`));
      const { items } = (await response.json()) as { items: ConfigSet[] };
      return items.map((set) => ({ ...set, keys: set.keys.map(storedKey) }));
    },
  });
  return data ?? [];
}

/** The readable namespaces that `namespace` inherits from, nearest first. */
export function useAncestors(namespace: Namespace | undefined): Namespace[] {
  const all = useNamespaces().data;
  return (namespace?.effective?.inheritsFrom ?? []).flatMap((path) => all?.find((each) => each.path === path) ?? []);
}
