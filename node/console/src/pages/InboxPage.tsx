import { NativeSelect } from "@mantine/core";
import { CheckIcon, InboxIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useRequests } from "../api/queries";
import type { Schemas } from "../api/types";
import { useLogin } from "../auth/login";
import { Label, NamespaceLink, NamespaceSelect, PageHeader, TabLinks } from "../components/page";
import { Principal } from "../components/Principal";
import { isOpen, lookOf, STATES } from "../components/RequestState";
import { Empty, LoadMore, Pending } from "../components/states";
import { Time } from "../components/Time";
import { Visible } from "../components/Visible";
import { count } from "../text";
import { setQuery, urls, useQueryParameters } from "../urls";
import { subjectOf, titleOf } from "./request/title";

const VIEWS = [
  { view: "", label: "Waiting for me" },
  { view: "mine", label: "Mine" },
  { view: "all", label: "All" },
];

export function InboxPage(): ReactNode {
  const { me } = useLogin();
  const parameters = useQueryParameters();
  const view = parameters.get("view") ?? "";
  const namespace = parameters.get("namespace") ?? undefined;
  const state = parameters.get("state") ?? undefined;
  const waiting = useRequests({ "waiting-for": "me", namespace });
  const requests = useRequests({
    "waiting-for": view === "" ? "me" : undefined,
    submitter: view === "mine" ? me.principal : undefined,
    namespace,
    state,
  });
  const badge = waiting.data && `${waiting.data.length}${waiting.hasNextPage ? "+" : ""}`;

  return (
    <div className="stack narrow">
      <PageHeader title="Inbox" />
      <div className="panel">
        <div className="panel-header spread inbox-header">
          <TabLinks
            label="Requests"
            tabs={VIEWS.map((each) => ({
              label: each.label,
              href: urls.inbox({ view: each.view, namespace }),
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
            {view !== "" && (
              <NativeSelect
                aria-label="Request state"
                data={[
                  { value: "", label: "Any state" },
                  ...Object.entries(STATES).map(([value, { label }]) => ({ value, label })),
                ]}
                value={state ?? ""}
                onChange={(event) => setQuery({ state: event.target.value })}
              />
            )}
          </div>
        </div>
        {!requests.data ? (
          <Pending query={requests} />
        ) : requests.data.length > 0 ? (
          <ul className="list">
            {requests.data.map((request) => (
              <RequestRow key={request.id} request={request} />
            ))}
          </ul>
        ) : me.roles.length === 0 ? (
          <Empty icon={InboxIcon} title="You have no role yet">
            Ask an admin to grant one to <code>{me.principal}</code>.
          </Empty>
        ) : view === "" ? (
          <Empty icon={CheckIcon} title="Nothing is waiting for you">
            {me.notAPersonBecause
              ? `This login cannot approve: ${me.notAPersonBecause}`
              : "Requests that you can approve or publish appear here as they arrive."}
          </Empty>
        ) : (
          <Empty icon={InboxIcon} title="No requests">
            To propose a change, <Link href={urls.browse(namespace ?? "/")}>choose a namespace</Link> and edit it.
          </Empty>
        )}
      </div>
      <LoadMore pages={requests} />
    </div>
  );
}

function RequestRow({ request }: { request: Schemas["PublishRequestItem"] }): ReactNode {
  const { label, tone, icon: Picture } = lookOf(request.undone ? "Undone" : request.state);
  const { approvals } = request;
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
          <Visible text={subjectOf(request)} /> in <NamespaceLink path={request.namespace} /> ·{" "}
          <Principal name={request.requestedBy} /> {request.submittedAt && <Time at={request.submittedAt} />}
        </div>
      </div>
      <div className="row end">
        {isOpen(request.state) && (
          <span className="muted small">
            {approvals?.counted ?? request.approvers.length} of {approvals?.needed ?? request.requiredApprovals}{" "}
            approvals
            {approvals && approvals.unmetRules > 0 && `, ${count(approvals.unmetRules, "rule")} unmet`}
          </span>
        )}
        <Label tone={tone}>{label}</Label>
      </div>
    </li>
  );
}
