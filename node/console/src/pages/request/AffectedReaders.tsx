import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { api, dataOf } from "../../api/client";
import type { PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { namespaceTarget } from "../../paths";
import { count } from "../../text";

const MAX_LISTED = 5;
const REFRESH_MS = 30_000;

/** Who reads the namespaces that an open request would change or delete. */
export function AffectedReaders({ request }: { request: PublishRequest }): ReactNode {
  const { id, namespace, deletesSubtree } = request;
  const query = deletesSubtree ? { descendants: "true" } : { request: id };
  const params = { path: { path: namespaceTarget(namespace) }, query };
  const { data, error } = useQuery({
    queryKey: ["readers", namespace, id],
    refetchInterval: REFRESH_MS,
    queryFn: () => dataOf(api.GET("/api/v1/readers/{path}", { params })),
  });
  const principals = [...new Set(data?.items.map(({ principal }) => principal))];
  return (
    <section className="side-section" aria-label="Readers">
      <h2>
        Readers <span className="push">last 24 hours</span>
      </h2>
      {!data ? (
        <p className="muted">{error ? "The readers could not be loaded." : "Counting…"}</p>
      ) : data.count === 0 ? (
        <p className="muted">No reader of the affected namespaces was seen.</p>
      ) : (
        <>
          <p>
            {deletesSubtree ? "This deletion cuts off" : "This change reaches"} {data.truncated && "at least "}
            <strong>{count(data.count, "reader")}</strong>.
          </p>
          <ul className="plain">
            {principals.slice(0, MAX_LISTED).map((name) => (
              <li key={name}>
                <Principal name={name} avatar />
              </li>
            ))}
            {principals.length > MAX_LISTED && <li className="muted">and {principals.length - MAX_LISTED} more</li>}
          </ul>
        </>
      )}
      {data && data.unreachableNodes > 0 && (
        <p className="muted small">{count(data.unreachableNodes, "node")} did not answer, so there may be more.</p>
      )}
    </section>
  );
}
