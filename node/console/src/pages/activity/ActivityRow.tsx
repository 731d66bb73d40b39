import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { api, dataOf } from "../../api/client";
import { useNamespace } from "../../api/queries";
import { DeliveryLabel } from "../../components/DeliveryLabel";
import { Label, NamespaceLink } from "../../components/page";
import { Author, Principal } from "../../components/Principal";
import { Prose } from "../../components/Prose";
import { Moment, Time } from "../../components/Time";
import { KeyName, Message, Visible } from "../../components/Visible";
import { SettingsChanges } from "../../diff/SettingsChanges";
import { isWithin, namespaceTarget } from "../../paths";
import { capitalized, count } from "../../text";
import { plainLoosening } from "../../title";
import { urls } from "../../urls";
import { ChangedKeys } from "./ChangedKeys";
import { type Activity, changesValues, kindOf, publishesRequest } from "./changes";
import { RevertButton } from "./RevertButton";

interface Props {
  change: Activity;
  /** The namespace that the page shows. */
  scope: string;
  /** A filter may have left out some of the change's keys, which taking it back would restore too. */
  isPartial: boolean;
}

export function ActivityRow({ change, scope, isPartial }: Props): ReactNode {
  const { namespace, time, author, approvers, reason, request, keys, settings, delivery, rolloutStep } = change;
  const [kind, tone] = kindOf(change);
  const isPublished = publishesRequest(change);
  const replaced = keys.filter((key) => key.replaced).length;
  const isCurrent = delivery && delivery.state !== "Replaced" && delivery.state !== "Ended";
  // A later version of a file may still have the lines of this change.
  const allReplaced = isCurrent ? "Edited since" : "Replaced";
  return (
    <article className="activity" aria-label={`${kind} in ${namespace}`} tabIndex={-1} data-item>
      <div className="row">
        <Label tone={tone}>{kind}</Label>
        <NamespaceLink path={namespace} />
        {change.inherited && <Label tone="info">Inherited</Label>}
        {isPublished && request?.undone ? (
          <Label tone="warning">Undone</Label>
        ) : (
          replaced > 0 && <Label>{replaced < keys.length ? "Partly replaced" : allReplaced}</Label>
        )}
        {isCurrent && <DeliveryLabel delivery={delivery} />}
        {isCurrent && delivery.state === "Delivered" && <Readers change={change} scope={scope} />}
        <span className="muted small push">
          <Moment at={time} />
        </span>
      </div>
      {reason && (
        <Prose
          by={author}
          text={changesValues(change) ? reason : rolloutStep ? capitalized(rolloutStep) : plainLoosening(reason)}
        />
      )}
      {changesValues(change) ? (
        <ChangedKeys namespace={namespace} keys={keys} />
      ) : settings ? (
        <>
          {keys[0] && (
            <p>
              Settings of the key <KeyName name={keys[0].key} />
            </p>
          )}
          <SettingsChanges settings={settings} isBrief />
        </>
      ) : keys[0] ? (
        <p>
          The description, tags, pins or final flag of <KeyName name={keys[0].key} /> changed.
        </p>
      ) : (
        !reason && (
          <p>
            The <Link href={urls.browse(namespace, { tab: "policy" })}>namespace's settings</Link> changed.
          </p>
        )
      )}
      {isCurrent && delivery.state !== "Delivered" && (
        <p className="small prose">
          <Message text={capitalized(delivery.message)} />
          {delivery.rollout && (
            <>
              {" · "}
              <Link href={urls.browse(delivery.rollout, { tab: "rollout" })}>See the rollout</Link>
            </>
          )}
        </p>
      )}
      <div className="row spread">
        <p className="muted small wraps">
          By <Author name={author} /> <Time at={time} />
          {approvers.length > 0 && " · approved by "}
          {approvers.map((name, index) => [index > 0 && ", ", <Principal key={name} name={name} />])}
          {request && (
            <>
              {" · "}
              <Link href={urls.request(request.id)}>
                <Visible text={request.name ?? request.id} />
              </Link>
            </>
          )}
        </p>
        {changesValues(change) && !isPartial && <RevertButton change={change} />}
      </div>
    </article>
  );
}

/** How many readers have fetched since the change, or had no need to. */
function Readers({ change: { namespace, time }, scope }: { change: Activity; scope: string }): ReactNode {
  // Rows share one query if this login has a role in the whole scope.
  const root = useNamespace(scope) ? scope : namespace;
  const params = { path: { path: namespaceTarget(root) }, query: { descendants: "true" } };
  const { data } = useQuery({
    queryKey: ["values", root, "readers", true],
    enabled: useNamespace(root) !== undefined,
    queryFn: () => dataOf(api.GET("/api/v1/readers/{path}", { params })),
    refetchInterval: 10_000,
  });
  const readers = data?.items.filter((reader) => isWithin(reader.namespace, namespace)) ?? [];
  if (!data || readers.length === 0) return null;
  const reached = readers.filter(({ current, lastRead }) => current || lastRead > time).length;
  const isPartial = data.truncated || data.unreachableNodes > 0;
  return (
    <Link href={urls.browse(isWithin(namespace, scope) ? namespace : scope, { tab: "readers" })}>
      <Label tone={reached === readers.length && !isPartial ? "success" : "warning"}>
        {reached} of {count(readers.length, isPartial ? "known reader" : "reader")} up to date
      </Label>
    </Link>
  );
}
