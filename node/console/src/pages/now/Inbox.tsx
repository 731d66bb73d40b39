import { Button, NativeSelect } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { CheckIcon, InboxIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useRequests } from "../../api/queries";
import { latestRevisions } from "../../api/revisions";
import type { RequestItem } from "../../api/types";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { useLogin } from "../../auth/login";
import { DeliveryLabel, deliveryOf } from "../../components/DeliveryLabel";
import { Expiry } from "../../components/Expiry";
import { Label, NamespaceLink, NamespaceSelect, SearchInput, TabLinks } from "../../components/page";
import { Principal } from "../../components/Principal";
import { approvalCount, displayState, isOpen, lookOf, STATES } from "../../components/RequestState";
import { Empty, ErrorAlert, LoadMore, Pending } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { isOnStandby, pendingEnd } from "../../terms";
import { count } from "../../text";
import { subjectOf, titleOf } from "../../title";
import { isUnreviewed } from "../../unreviewed";
import { setQuery, urls, useQueryParameters } from "../../urls";
import { Attention } from "../Attention";
import { StandbyList } from "../standby/StandbyList";

const VIEWS = [
  { view: "", label: "Waiting for me" },
  { view: "mine", label: "Mine" },
  { view: "all", label: "All" },
  { view: "standby", label: "Standby" },
];

export function Inbox(): ReactNode {
  const { me } = useLogin();
  const parameters = useQueryParameters();
  const view = parameters.get("view") ?? "";
  const namespace = parameters.get("namespace") ?? undefined;
  const state = parameters.get("state") ?? undefined;
  const search = parameters.get("q") ?? "";
  const [q] = useDebouncedValue(search.trim() || undefined, TYPING_PAUSE_MS);
  const waiting = useRequests({ "waiting-for": "me", namespace });
  const ownWaiting = useRequests({ "waiting-for": "author", namespace });
  const own = useRequests({ "waiting-for": "author", namespace, q });
  const requests = useRequests({
    "waiting-for": view === "" ? "me" : undefined,
    submitter: view === "mine" ? me.principal : undefined,
    namespace,
    state,
    q,
  });
  const isStandby = view === "standby";
  const shown = view === "" ? requests.data?.filter(needsDecision) : requests.data && latestRevisions(requests.data);
  const needsMe = (view === "" ? own.data : undefined) ?? [];
  const ids = new Set([...(waiting.data?.filter(needsDecision) ?? []), ...(ownWaiting.data ?? [])].map(({ id }) => id));
  const badge = waiting.data && `${ids.size}${waiting.hasNextPage || ownWaiting.hasNextPage ? "+" : ""}`;
  const toReview = shown?.filter(({ id }) => !needsMe.some((each) => each.id === id));
  const ownError = view === "" ? own.error : undefined;

  return (
    <div className="stack">
      <div className="row spread">
        <h2>Inbox</h2>
        {view === "" && toReview && toReview.length > 1 && (
          <Button component={Link} variant="default" size="xs" href={urls.review({ namespace, q })}>
            Review together
          </Button>
        )}
      </div>
      <SearchInput
        label="Search by reason, key, author or ID"
        value={search}
        onChange={(text) => setQuery({ q: text })}
      />
      <div className="panel">
        <div className="panel-header spread inbox-header">
          <TabLinks
            label="Requests"
            tabs={VIEWS.map((each) => ({
              label: each.label,
              href: urls.inbox({ view: each.view, namespace, q: search }),
              isCurrent: each.view === view,
              badge: each.view === "" ? badge : undefined,
            }))}
          />
          <div className="row">
            <NamespaceSelect
              label="Namespace"
              hideLabel
              none="All namespaces"
              value={namespace ?? ""}
              onChange={(value) => setQuery({ namespace: value })}
            />
            {view !== "" && !isStandby && (
              <NativeSelect
                aria-label="Request state"
                data={[
                  { value: "", label: "Any state" },
                  { value: "open", label: "Open" },
                  ...Object.entries(STATES).map(([value, { label }]) => ({ value, label })),
                ]}
                value={state ?? ""}
                onChange={(event) => setQuery({ state: event.target.value })}
              />
            )}
          </div>
        </div>
        {isStandby ? (
          <StandbyList namespace={namespace} search={search} />
        ) : !toReview || (view === "" && own.isPending) ? (
          <Pending query={requests} />
        ) : needsMe.length + toReview.length > 0 ? (
          <ul className="list">
            {[...needsMe, ...toReview].map((request) => (
              <RequestRow key={request.id} request={request} />
            ))}
          </ul>
        ) : me.roles.length === 0 ? (
          <Empty icon={InboxIcon} title="You have no role yet">
            Ask an admin to grant one to <code>{me.principal}</code>.
          </Empty>
        ) : q ? (
          <Empty title={requests.hasNextPage ? "No recent request matches" : "No request matches"}>
            {view !== "all" && <Link href={urls.inbox({ view: "all", q })}>Search all requests</Link>}
          </Empty>
        ) : view === "" ? (
          <Empty icon={CheckIcon} title="No request is waiting for you">
            {me.notAPersonBecause
              ? `This login cannot approve: ${me.notAPersonBecause}`
              : "Requests that you can approve or publish appear here, and your own once they need you."}
          </Empty>
        ) : (
          <Empty icon={InboxIcon} title="No requests">
            To propose a change, <Link href={urls.browse(namespace ?? "/")}>choose a namespace</Link> and edit it.
          </Empty>
        )}
      </div>
      <ErrorAlert error={ownError} retry={own.refetch} />
      {!isStandby && <LoadMore pages={view === "" && own.hasNextPage ? own : requests} />}
    </div>
  );
}

/**
 * An outdated request waits only for its author. An approved standby change waits for nobody, unless a rule now needs
 * another approval.
 */
export function needsDecision(request: RequestItem): boolean {
  const { approvals, outdated } = request;
  if (outdated) return false;
  const lacksApprovals = approvals != null && (approvals.counted < approvals.needed || approvals.unmetRules > 0);
  return !isOnStandby(request) || lacksApprovals;
}

function RequestRow({ request }: { request: RequestItem }): ReactNode {
  const { label, tone, icon: Picture } = lookOf(displayState(request));
  const { approvals, undoUntil, outdated } = request;
  const waiting = isOnStandby(request) ? undefined : request.waiting;
  const delivery = deliveryOf(request);
  const isPublishable = isOpen(request.state) && !outdated;
  return (
    <li>
      <span className="toned" data-tone={tone}>
        <Picture />
      </span>
      <div className="grow">
        <Link className="title" href={urls.request(request.id)} data-item>
          <Visible text={titleOf(request)} />
        </Link>
        <div className="muted small">
          <Visible text={request.name ?? request.id} /> · <Visible text={subjectOf(request)} /> in{" "}
          <NamespaceLink path={request.namespace} /> · <Principal name={request.requestedBy} />{" "}
          {request.submittedAt && <Time at={request.submittedAt} />}
        </div>
        {request.attention?.map((each) => (
          <Attention key={each.kind} attention={each} />
        ))}
        {isPublishable && waiting?.until && (
          <p className="muted small">
            {waiting.reason === "Frozen" ? "Frozen until" : "Scheduled for"} <Moment at={waiting.until} />
          </p>
        )}
        {undoUntil && (
          <p className="muted small">
            Can be undone until <Moment at={undoUntil} />
          </p>
        )}
      </div>
      <div className="row end">
        {isPublishable && request.requiredApprovals > 0 && (
          <span className="muted small">
            {approvalCount(
              approvals?.counted ?? request.approvers.length,
              approvals?.needed ?? request.requiredApprovals,
              Boolean(approvals?.unmetRules),
            )}
            {approvals && approvals.unmetRules > 0 && `, ${count(approvals.unmetRules, "rule")} unmet`}
          </span>
        )}
        {isPublishable && waiting && waiting.reason !== label && <Label tone="info">{waiting.reason}</Label>}
        {isUnreviewed(request) && <Label tone="warning">Unreviewed</Label>}
        {request.urgent && <Label tone="danger">Urgent</Label>}
        <Expiry at={pendingEnd(request)} />
        {undoUntil && <Label>Undoable</Label>}
        <Label tone={tone}>{label}</Label>
        {delivery && !request.undone && <DeliveryLabel delivery={delivery} />}
      </div>
    </li>
  );
}
