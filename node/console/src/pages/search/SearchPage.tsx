import "../../styles/search.css";

import { useDebouncedValue } from "@mantine/hooks";
import { LockIcon } from "@primer/octicons-react";
import { Fragment, type ReactNode } from "react";
import { Link } from "wouter";

import { api, dataOf, fresh } from "../../api/client";
import { usePages } from "../../api/queries";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { DataTable, NamespaceLink, NamespaceSelect, PageHeader, SearchInput } from "../../components/page";
import { Empty, LoadMore, Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { InOrder } from "../../components/Visible";
import { shownKey } from "../../keys";
import { namespaceTarget } from "../../paths";
import { count } from "../../text";
import { setQuery, urls, useQueryParameters } from "../../urls";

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

function Results({ namespace: scope, query }: { namespace: string; query: string }): ReactNode {
  const pages = usePages(["values", scope, "search", query], (cursor) => {
    const params = { path: { path: namespaceTarget(scope) }, query: { ...fresh(), q: query, cursor } };
    return dataOf(api.GET("/api/v1/search/{path}", { params }));
  });
  if (!pages.data) return <Pending query={pages} />;
  if (pages.data.length === 0 && !pages.hasNextPage) return <Empty title="No key or value matches">{SCOPE_HINT}</Empty>;
  return (
    <>
      <p className="muted" role="status">
        {count(pages.data.length, "result")}
        {pages.hasNextPage && " so far"}
      </p>
      <DataTable label="Results" head={["Key", "Value", "Namespace", "Changed"]}>
        {pages.data.map(({ namespace, inheritedBy, key, excerpt, sensitive, publishedAt, stillServed }) => (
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
