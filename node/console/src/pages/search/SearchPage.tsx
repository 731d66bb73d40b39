import "../../styles/search.css";

import { useDebouncedValue } from "@mantine/hooks";
import { LockIcon } from "@primer/octicons-react";
import { Fragment, type ReactNode } from "react";
import { Link } from "wouter";

import { api, dataOf, fresh } from "../../api/client";
import { type Pages, useNamespaces, usePages } from "../../api/queries";
import type { Schemas } from "../../api/types";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { DataTable, NamespaceLink, NamespaceSelect, PageHeader, SearchInput } from "../../components/page";
import { Empty, LoadMore, Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { InOrder } from "../../components/Visible";
import { keyMatches, looksLikePath, shownKey } from "../../keys";
import { isWithin, joinPath, namespaceTarget } from "../../paths";
import { count } from "../../text";
import { setQuery, urls, useQueryParameters } from "../../urls";

type Match = Schemas["SearchMatch"];

const SCOPE_HINT = "Search covers the live values that you can read. Secrets match only by their key.";

function focusInput(element: HTMLElement | null): void {
  element?.querySelector("input")?.focus();
}

export function SearchPage(): ReactNode {
  const parameters = useQueryParameters();
  const [typed, namespace] = [parameters.get("q") ?? "", parameters.get("namespace") ?? "/"];
  const [query] = useDebouncedValue(typed.trim(), TYPING_PAUSE_MS);
  return (
    <div className="stack search-page">
      <PageHeader title="Search" />
      <div className="row" role="search" ref={focusInput}>
        <SearchInput label="Part of a key or value" value={typed} onChange={(q) => setQuery({ q })} />
        <NamespaceSelect
          label="Namespace"
          hideLabel
          none="All namespaces"
          value={namespace === "/" ? "" : namespace}
          onChange={(value) => setQuery({ namespace: value })}
        />
      </div>
      {query ? (
        <Results namespace={namespace} query={query} />
      ) : (
        <Empty title="Find a key or value in any namespace">{SCOPE_HINT}</Empty>
      )}
    </div>
  );
}

function useMatches(scope: string, query: string): Pages<Match> {
  return usePages(["values", scope, "search", query], (cursor) => {
    const params = { path: { path: namespaceTarget(scope) }, query: { ...fresh(), q: query, cursor } };
    return dataOf(api.GET("/api/v1/search/{path}", { params }));
  });
}

/** Reads `query` as a full path: the deepest of `namespaces` that it starts with, and a part of a key. */
function splitPath(query: string, namespaces: string[]): { namespace: string; key: string } | undefined {
  if (!looksLikePath(query)) return undefined;
  const [namespace] = namespaces.filter((path) => isWithin(query, path)).sort((a, b) => b.length - a.length);
  return namespace ? { namespace, key: query.slice(joinPath(namespace, "").length) } : undefined;
}

function rowId({ namespace, key }: Match): string {
  return `${namespace} ${key}`;
}

function Results({ namespace: scope, query }: { namespace: string; query: string }): ReactNode {
  const readable = useNamespaces().data?.flatMap(({ path }) => (isWithin(path, scope) ? path : [])) ?? [];
  const path = splitPath(query, readable);
  const pages = useMatches(scope, query);
  // Without a key in a path, this is the same query as above.
  const byPath = useMatches(path?.key ? path.namespace : scope, path?.key || query);
  if (!pages.data || !byPath.data) return <Pending query={pages.data ? byPath : pages} />;

  const atPath = byPath.data.filter(
    ({ namespace, inheritedBy, key }) =>
      path?.key && (inheritedBy ?? namespace) === path.namespace && keyMatches(key, path.key),
  );
  const shown = new Set(atPath.map(rowId));
  const matches = [...atPath, ...pages.data.filter((match) => !shown.has(rowId(match)))];
  const namespaceNote = path?.key === "" && (
    <p>
      <NamespaceLink path={path.namespace} /> is a namespace.
    </p>
  );
  if (matches.length === 0 && !pages.hasNextPage) {
    return <Empty title="No key or value matches">{namespaceNote || SCOPE_HINT}</Empty>;
  }
  return (
    <>
      {namespaceNote}
      <p className="muted" role="status">
        {count(matches.length, "result")}
        {pages.hasNextPage && " so far"}
      </p>
      <DataTable label="Results" head={["Key", "Value", "Namespace", "Changed"]}>
        {matches.map(({ namespace, inheritedBy, key, excerpt, sensitive, publishedAt, stillServed }) => (
          <tr key={`${namespace} ${key}`}>
            <td className="wide">
              <Link className="key" href={urls.browse(inheritedBy ?? namespace, { key })} data-item>
                <Highlighted text={shownKey(key)} query={shownKey(query)} />
              </Link>
            </td>
            <td className="wide">
              {excerpt ? (
                <span className="mono">
                  <Highlighted text={excerpt.replaceAll("\n", "↵")} query={query} />
                </span>
              ) : (
                <span className="muted">
                  {sensitive ? (
                    <>
                      <LockIcon size={14} /> secret
                    </>
                  ) : excerpt === "" ? (
                    "empty"
                  ) : (
                    "binary"
                  )}
                </span>
              )}
              {stillServed && <span className="muted small"> still served; a later change is withheld</span>}
            </td>
            <td className="nowrap">
              <NamespaceLink path={inheritedBy ?? namespace} />
              {inheritedBy && <span className="muted small"> inherited from {namespace}</span>}
            </td>
            <td className="nowrap muted">
              <Time at={publishedAt} />
            </td>
          </tr>
        ))}
      </DataTable>
      <LoadMore pages={pages} />
    </>
  );
}

function Highlighted({ text, query }: { text: string; query: string }): ReactNode {
  const pattern = new RegExp(`(${query.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "iu");
  return text.split(pattern).map((part, index) => {
    const Wrapper = index % 2 === 0 ? Fragment : "mark";
    return (
      <Wrapper key={index}>
        <InOrder text={part} />
      </Wrapper>
    );
  });
}
