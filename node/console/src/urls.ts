// Addresses of the console's views, relative to BASE. Keys go in the query, since they may hold almost any character.
import { useMemo } from "react";
import { navigate, useSearch } from "wouter/use-browser-location";

import { shownKey } from "./keys";

/** The path below which a proxy serves the node, such as `/confman`, or empty. This script was loaded from there. */
export const PREFIX = /^(.*)\/ui\/assets\/[^/]+$/.exec(new URL(import.meta.url).pathname)?.[1] ?? "";
export const BASE = `${PREFIX}/ui`;

type Query = Record<string, string | number | null | undefined>;

function withQuery(path: string, query: Query, parameters = new URLSearchParams()): string {
  for (const [name, value] of Object.entries(query)) {
    if (value == null || value === "") parameters.delete(name);
    else parameters.set(name, name === "key" ? shownKey(String(value)) : String(value));
  }
  const search = parameters.toString().replaceAll("%2F", "/");
  return search ? `${path}?${search}` : path;
}

export const urls = {
  inbox: (query: Query = {}): string => withQuery("/", query),
  request: (id: string): string => `/requests/${encodeURIComponent(id)}`,
  review: (query: Query = {}): string => withQuery("/review", query),
  browse: (namespace: string, query: Query = {}): string => withQuery(`/browse${namespace}`, query),
  edit: (namespace: string, key?: string): string => withQuery(`/edit${namespace}`, { key }),
  history: (namespace: string, key: string, to?: number): string => withQuery(`/history${namespace}`, { key, to }),
  compare: (query: Query = {}): string => withQuery("/compare", query),
  audit: (query: Query = {}): string => withQuery("/audit", query),
  activity: (namespace: string, query: Query = {}): string => withQuery(`/activity${namespace}`, query),
  search: (query: Query = {}): string => withQuery("/search", query),
  settings: (namespace: string, tab?: string): string => withQuery(`/settings${namespace}`, { tab }),
  newNamespace: (parent: string): string => withQuery("/new-namespace", { parent }),
};

/** Changes parameters of the current address without adding to the browser's history. */
export function setQuery(query: Query): void {
  navigate(withQuery(location.pathname, query, new URLSearchParams(location.search)), { replace: true });
}

/** Wouter's own useSearchParams decodes twice, which changes a key such as `100%25`. */
export function useQueryParameters(): URLSearchParams {
  const search = useSearch();
  return useMemo(() => new URLSearchParams(search), [search]);
}
