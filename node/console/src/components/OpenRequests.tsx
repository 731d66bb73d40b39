// Open requests by key. Of two that change the same key, publishing one makes the other outdated.
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";
import { Link } from "wouter";

import { api, dataOf, fresh } from "../api/client";
import { allPages, MAX_PAGE } from "../api/queries";
import type { RequestItem } from "../api/types";
import { count } from "../text";
import { titleOf } from "../title";
import { urls } from "../urls";
import { Principal } from "./Principal";
import { Notice } from "./states";
import { Visible } from "./Visible";

const MAX_LISTED = 5;

/** Leaves out those of descendants, and outdated ones, which can no longer be published. */
function useOpenList(namespace: string | undefined): RequestItem[] {
  const { data } = useQuery({
    queryKey: ["workflow", "open", namespace],
    enabled: namespace !== undefined,
    queryFn: () =>
      allPages((cursor) => {
        const query = { ...fresh(), namespace, state: "open", keys: "true", limit: MAX_PAGE, cursor };
        return dataOf(api.GET("/api/v1/publish-requests", { params: { query } }));
      }),
  });
  return useMemo(() => data?.filter((each) => each.namespace === namespace && !each.outdated) ?? [], [data, namespace]);
}

/** Leaves out the request `except`. */
export function useOpenRequests(namespace: string | undefined, except?: string): Map<string, RequestItem[]> {
  const requests = useOpenList(namespace);
  return useMemo(() => {
    const byKey = new Map<string, RequestItem[]>();
    for (const request of requests) {
      if (request.id === except) continue;
      for (const key of request.changedKeys ?? []) byKey.set(key, [...(byKey.get(key) ?? []), request]);
    }
    return byKey;
  }, [requests, except]);
}

interface Props {
  requests: RequestItem[] | undefined;
}

export function OpenRequestsLabel({ requests = [], noun = "open request" }: Props & { noun?: string }): ReactNode {
  const [first] = requests;
  if (!first) return null;
  const href =
    requests.length === 1
      ? urls.request(first.id)
      : urls.inbox({ view: "all", state: "open", namespace: first.namespace });
  return (
    <Link className="label" data-tone="warning" href={href}>
      {count(requests.length, noun)}
    </Link>
  );
}

export function GovernanceRequests({ namespace, children }: { namespace: string; children?: ReactNode }): ReactNode {
  const requests = useOpenList(namespace).filter(({ operation }) => operation === "Govern");
  return (
    <OpenRequestsNotice requests={requests} title={count(requests.length, "open governance request")}>
      {children}
    </OpenRequestsNotice>
  );
}

export function OpenRequestsNotice({
  requests = [],
  title,
  children,
}: Props & { title?: string; children?: ReactNode }): ReactNode {
  if (requests.length === 0) return null;
  return (
    <Notice tone="info" title={title ?? `${count(requests.length, "open request")} for this key`}>
      <ul>
        {requests.slice(0, MAX_LISTED).map((request) => (
          <li key={request.id}>
            <Link href={urls.request(request.id)}>
              <Visible text={titleOf(request)} />
            </Link>{" "}
            by <Principal name={request.requestedBy} />
          </li>
        ))}
      </ul>
      {requests.length > MAX_LISTED && (
        <p>
          See all <OpenRequestsLabel requests={requests} />
        </p>
      )}
      {children}
    </Notice>
  );
}
