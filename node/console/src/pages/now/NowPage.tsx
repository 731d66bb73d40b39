import { CheckCircleIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useNow } from "../../api/now";
import type { Schemas } from "../../api/types";
import { Label, NamespaceLink, PageHeader } from "../../components/page";
import { Principal } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { ErrorAlert, Pending } from "../../components/states";
import { Countdown, Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { capitalized, shortId } from "../../text";
import { titleOf } from "../../title";
import { urls } from "../../urls";
import { ActionButton } from "../actions/ActionButton";
import { Inbox } from "./Inbox";
import { useReadableRequest, ValuesOf } from "../request/RequestValues";

/** How many items are shown at first. Each row fetches its request, and a long list would push the inbox away. */
const FIRST_ITEMS = 6;

const LOOKS: Record<string, [label: string, tone: string] | undefined> = {
  failure: ["Failed", "danger"],
  promotion: ["Waits for you", "warning"],
  switch: ["Active switch", "warning"],
  rollout: ["Rollout", "info"],
  temporary: ["Temporary", "done"],
  freeze: ["Frozen", "neutral"],
};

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
  const [shown, setShown] = useState(FIRST_ITEMS);
  if (query.data === null) return null;
  if (!query.data) return <Pending query={query} />;
  // The inbox lists the reviews, with their approvals.
  const items = query.data.items.filter(({ kind }) => kind !== "review");
  return (
    <section className="panel" aria-label="Going on">
      <ErrorAlert error={query.error} retry={query.refetch} />
      {items.length === 0 && !query.data.truncated && (
        <p className="padded muted">
          <CheckCircleIcon /> No rollouts, failures, freezes or temporary values.
        </p>
      )}
      {items.slice(0, shown).map((item) => (
        <Item
          key={`${item.kind} ${item.namespace} ${item.request ?? item.action?.request ?? item.keys.join()}`}
          item={item}
        />
      ))}
      <ShowMore shown={shown} total={items.length} noun="item" step={20} onChange={setShown} />
      {query.data.truncated && <p className="padded muted">There may be more than the nodes list here.</p>}
    </section>
  );
}

function Item({ item }: { item: Schemas["NowItem"] }): ReactNode {
  const { kind, namespace, request: id, who, keys, message, since, until, action } = item;
  const [label, tone] = LOOKS[kind] ?? [kind, "neutral"];
  const request = useReadableRequest(id);
  const hasRollout = kind === "rollout" || kind === "promotion" || (kind === "failure" && !request?.temporary?.failure);
  return (
    <article className="activity now" data-tone={tone} aria-label={`${label} in ${namespace}`} tabIndex={-1} data-item>
      <div className="row">
        <Label tone={tone}>{label}</Label>
        <NamespaceLink path={namespace} />
        {id && (
          <Link className="title" href={urls.request(id)}>
            <Visible text={request ? titleOf({ ...request, keys: request.changes?.length }) : shortId(id)} />
          </Link>
        )}
      </div>
      <ValuesOf id={id} keys={keys} />
      {message !== request?.reason && (
        <p className="prose">
          <Visible text={kind === "switch" ? message : capitalized(message)} />
        </p>
      )}
      <div className="row spread">
        <div className="row muted small">
          {who && <Principal name={who} />}
          {since && <Time at={since} />}
          {until && <Countdown to={until} />}
          {hasRollout && <Link href={urls.browse(namespace, { tab: "rollout" })}>See the rollout</Link>}
          {kind === "freeze" && <Link href={urls.settings(namespace, "freeze")}>See the freeze</Link>}
        </div>
        {action && <ActionButton action={action} request={id} />}
      </div>
    </article>
  );
}
