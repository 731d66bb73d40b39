// One change, shown once, with the requests that make it.
import { Checkbox } from "@mantine/core";
import { CheckIcon } from "@primer/octicons-react";
import { memo, type ReactNode, useMemo } from "react";
import { Link } from "wouter";

import type { PublishRequest } from "../../api/types";
import { Warnings } from "../../components/consequences";
import { GuardedButton } from "../../components/GuardedButton";
import { Label, NamespaceLink } from "../../components/page";
import { Prose } from "../../components/Prose";
import { approvalCount, displayState, lookOf } from "../../components/RequestState";
import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import { changesOf } from "../../diff/changes";
import { CutContext, useCuts } from "../../diff/cut";
import { CutNotice } from "../../diff/CutNotice";
import { capitalized, count, shortDigest } from "../../text";
import { requestName } from "../../title";
import { urls } from "../../urls";
import { TermsPanel } from "../request/TermsPanel";
import { type Approvals, type Outcome, unapproved } from "./batch";
import { type Group, hasDifferentContext, notesOfGroup } from "./groups";

interface Props {
  group: Group;
  number: number;
  approvals: Approvals;
  selected: ReadonlySet<string>;
  onSelect: (requests: PublishRequest[], isSelected: boolean) => void;
}

export function ChangeGroup({ group, number, approvals, selected, onSelect }: Props): ReactNode {
  const { members, differs } = group;
  const open = unapproved(members, approvals);
  const ticked = open.filter(({ id }) => selected.has(id)).length;
  return (
    <section className="panel" aria-label={`Change ${number}`}>
      <h2 className="panel-header">
        Change {number}, in {count(members.length, "request")}
      </h2>
      <div className="stack padded">
        {differs && (
          <Notice
            tone="warning"
            title={`Differs from change ${differs.from} in its ${differs.aspects.join(" and ")}`}
          />
        )}
        <SharedChange group={group} />
        <div className="panel">
          {members.length > 1 && (
            <div className="panel-header">
              <Checkbox
                label="Select all"
                checked={ticked > 0 && ticked === open.length}
                indeterminate={ticked > 0 && ticked < open.length}
                disabled={open.length === 0}
                onChange={() => onSelect(open, ticked < open.length)}
              />
            </div>
          )}
          <ul className="list" aria-label="Requests">
            {members.map(({ request }) => (
              <li key={request.id}>
                <Checkbox
                  aria-label={`Select ${requestName(request)} in ${request.namespace}`}
                  checked={open.includes(request) && selected.has(request.id)}
                  disabled={!open.includes(request)}
                  onChange={(event) => onSelect([request], event.target.checked)}
                />
                <MemberRow request={request} outcome={approvals.outcomes.get(request.id)} />
              </li>
            ))}
          </ul>
        </div>
        <div className="row">
          <ApproveButton requests={open} approvals={approvals} ifNone="You have approved all of them.">
            {open.length === 0
              ? "Approved"
              : `Approve ${open.length > 1 ? "all " : ""}${count(open.length, "request")}`}
          </ApproveButton>
        </div>
      </div>
    </section>
  );
}

interface ApproveButtonProps {
  requests: PublishRequest[];
  approvals: Approvals;
  /** Why the button does nothing without requests. */
  ifNone: string;
  children: ReactNode;
}

/** Keeps the keyboard's focus while it works and afterwards, which a disabled button would lose. */
export function ApproveButton({ requests, approvals, ifNone, children }: ApproveButtonProps): ReactNode {
  const refusal = approvals.isPending ? "Approvals are being sent." : requests.length === 0 ? ifNone : undefined;
  return (
    <GuardedButton
      className={refusal ? undefined : "go"}
      leftSection={<CheckIcon />}
      refusal={refusal}
      onClick={() => approvals.approve(requests)}
    >
      {children}
    </GuardedButton>
  );
}

const SharedChange = memo(function SharedChange({ group }: { group: Group }): ReactNode {
  const [{ request }] = group.members;
  const changes = useMemo(() => changesOf(request), [request]);
  const cuts = useCuts();
  return (
    <>
      <Notes group={group} />
      {/* The end of a standby change's availability is that of one request. */}
      <TermsPanel request={{ ...request, temporary: undefined }} />
      <CutContext value={cuts.context}>
        <ChangeList changes={changes} heading={count(changes.length, "changed key")} />
      </CutContext>
      {hasDifferentContext(group) && (
        <p className="muted">
          The parts that stay as they are differ between these requests. The diff has those of{" "}
          <NamespaceLink path={request.namespace} />.
        </p>
      )}
      {cuts.isCut && <CutNotice onShowAll={cuts.showAll} />}
      <Warnings warnings={request.warnings} />
    </>
  );
});

function Notes({ group }: { group: Group }): ReactNode {
  return (
    <ul className="plain wraps" aria-label="Notes">
      {notesOfGroup(group).map(({ label, text, only }, index) => (
        <li key={index}>
          <div className="row">
            <strong>
              <Visible text={label} />
            </strong>
            {only && <Label tone="warning">Only in</Label>}
            {only?.map((request) => (
              <Link key={request.id} className="namespace" href={urls.request(request.id)} title={requestName(request)}>
                {request.namespace}
              </Link>
            ))}
          </div>
          <Prose text={text} />
        </li>
      ))}
    </ul>
  );
}

function MemberRow({ request, outcome }: { request: PublishRequest; outcome: Outcome | undefined }): ReactNode {
  const approved = outcome && "approved" in outcome ? outcome.approved : undefined;
  const { review } = request;
  return (
    <div className="grow wraps">
      <div className="row">
        <Link className="title" href={urls.request(request.id)} data-item>
          {request.namespace}
        </Link>
        {approved && <Label tone="success">You approved</Label>}
        {approved && <Label>{lookOf(displayState({ ...approved, ...approved.review })).label}</Label>}
        {outcome && !approved && <Label tone="danger">Failed</Label>}
      </div>
      <div className="muted small">
        <Visible text={requestName(request)} /> · <code title={request.digest}>{shortDigest(request.digest)}</code>
        {review && !outcome && ` · ${approvalCount(review.approvalsCounted.length, review.approvalsNeeded, true)}`}
        {review?.ownApproval?.missingAfter === 0 && !outcome && ", and yours is the last that it needs"}
      </div>
      {outcome && "failure" in outcome && <Prose text={capitalized(outcome.failure)} />}
    </div>
  );
}
