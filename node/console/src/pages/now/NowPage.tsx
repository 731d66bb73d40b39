import { CheckCircleIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useNow } from "../../api/now";
import { PageHeader } from "../../components/page";
import { ErrorAlert, Pending } from "../../components/states";
import { urls } from "../../urls";
import { Inbox } from "./Inbox";
import { NowItems } from "./NowItems";

export function NowPage(): ReactNode {
  return (
    <div className="stack narrow">
      <PageHeader title="Now" actions={<Link href={urls.activity("/")}>Changes of the last hour</Link>} />
      <GoingOn />
      <Inbox />
    </div>
  );
}

function GoingOn(): ReactNode {
  const query = useNow();
  if (!query.data) return <Pending query={query} />;
  // The inbox lists the reviews, with their approvals.
  const current = query.data.items.filter(({ kind }) => kind !== "review");
  const undone = (query.data.undone ?? []).map((item) => ({ ...item, kind: "undone" as const }));
  const items = [...current, ...undone];
  return (
    <section className="panel" aria-label="Going on">
      <ErrorAlert error={query.error} retry={query.refetch} />
      {items.length === 0 && !query.data.truncated && (
        <p className="padded muted">
          <CheckCircleIcon /> No rollouts, failures, freezes or temporary values.
        </p>
      )}
      <NowItems items={items} />
      {query.data.truncated && <p className="padded muted">There may be more than the nodes list here.</p>}
    </section>
  );
}
