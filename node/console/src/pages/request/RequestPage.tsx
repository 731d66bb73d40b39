import { Button } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { Link } from "wouter";
import { useHistoryState } from "wouter/use-browser-location";

import { hasStatus } from "../../api/client";
import { useComments } from "../../api/comments";
import { useWorkflowPolling } from "../../api/live";
import { useIsUnreadable, useRequest } from "../../api/queries";
import { hasRevisions, useRevisions } from "../../api/revisions";
import type { PublishRequest, Warning } from "../../api/types";
import { Consequences, Impact, Warnings } from "../../components/consequences";
import { DeliveryLabel, deliveryOf } from "../../components/DeliveryLabel";
import { FreezeNotice } from "../../components/FreezeNotice";
import { onDemand } from "../../components/onDemand";
import { Facts, Label, NamespaceLink, PageHeader } from "../../components/page";
import { Principal } from "../../components/Principal";
import { Prose } from "../../components/Prose";
import { displayState, isOpen, StateBadge } from "../../components/RequestState";
import { Empty, ErrorAlert, Notice, Pending } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { changesOf } from "../../diff/changes";
import { CutContext, useCuts } from "../../diff/cut";
import { EffectiveChanges } from "../../diff/inherited";
import { isOnStandby, pendingEnd } from "../../terms";
import { count, shortDigest, splitLinks } from "../../text";
import { plainLoosening, reasonOf, requestName, titleOf } from "../../title";
import { isUnreviewed } from "../../unreviewed";
import { urls } from "../../urls";
import { EraseSection } from "../erasure/EraseSection";
import { RequestRollout } from "../rollout/RolloutPanel";
import { Activate, ActiveUntil, Failure, Unreached } from "../standby/Activation";
import { AffectedReaders } from "./AffectedReaders";
import { Carriers } from "./Carriers";
import { useDecided } from "./decision";
import { FollowUp } from "./FollowUp";
import { GovernanceDiff } from "./GovernanceDiff";
import { Outdated } from "./Outdated";
import { PullRequests } from "./PullRequests";
import { RequestDiff } from "./RequestDiff";
import { Reviewers } from "./Reviewers";
import { ReviewForm } from "./ReviewForm";
import { ChangesSince, LaterRevision } from "./Revisions";
import { SubtreeReview } from "./SubtreeReview";
import { TermsPanel } from "./TermsPanel";
import { Timeline } from "./Timeline";

const ErasureReview = onDemand("erasure", async () => (await import("../erasure/ErasureReview")).ErasureReview);

/** Three lines on a phone. */
const MAX_HEADING = 72;

export function RequestPage({ id }: { id: string }): ReactNode {
  const query = useRequest(id);
  const decided = useDecided(id);
  if (hasStatus(query.error, 404) && decided?.id === id && decided.state === "Published") {
    return (
      <Notice tone="success" title="The request is published">
        <p>That has ended your role in its namespace, so you can no longer read it.</p>
      </Notice>
    );
  }
  if (hasStatus(query.error, 400, 404)) {
    return (
      <Empty title="Request not found">
        It does not exist, you have no role in its namespace, or that was deleted.
      </Empty>
    );
  }
  if (!query.data) return <Pending query={query} />;
  return (
    <div className="stack">
      <ErrorAlert error={query.error} retry={query.refetch} />
      <Request key={id} request={query.data} />
    </div>
  );
}

function Request({ request }: { request: PublishRequest }): ReactNode {
  const reason = reasonOf(request);
  const { id, namespace, review, governance, object, state, deletesNamespace, recoversAdmins } = request;
  // A descendant's approver rule shows the request to people who can read nothing else of its namespace.
  const isUnreadable = useIsUnreadable(namespace);
  useWorkflowPolling(isUnreadable && isOpen(state));
  const changes = useMemo(() => changesOf(request), [request]);
  const cuts = useCuts();
  const comments = useComments(id, hasRevisions(request)).data?.length ?? 0;
  const revisions = useRevisions(request).data?.revisions.map((revision) => revision.id) ?? [];
  const owner = object ?? governance?.settings?.claim;
  const title = titleOf({ ...request, keys: changes.length }, MAX_HEADING);
  const unchanged = request.changes?.filter((change) => change.unchanged).length ?? 0;
  const erases = Boolean(request.erasure?.targets?.length);
  const action = deletesNamespace
    ? "delete"
    : erases
      ? "erase history in"
      : governance
        ? "change the governance of"
        : `change ${count(changes.length, "key")} in`;
  const { temporary, undoUntil, undone } = request;
  const delivery = deliveryOf(request);
  const submittedAt = request.steps[0]?.at;
  const coauthors = request.contributors.filter((name) => name !== request.requestedBy);
  return (
    <>
      <PageHeader
        title={title}
        suffix={requestName(request)}
        actions={
          <>
            {!isUnreadable && <FollowUp request={request} />}
            {isOpen(state) && (
              <Button className="go single-column" onClick={() => document.getElementById("review")?.scrollIntoView()}>
                {isUnreviewed(request) ? "Actions" : "Review"}
              </Button>
            )}
          </>
        }
      >
        <StateBadge state={displayState({ ...request, ...review })} />
        {delivery && !undone && <DeliveryLabel delivery={delivery} />}
        {revisions.length > 1 && (
          <Label>
            Revision {revisions.indexOf(id) + 1} of {revisions.length}
          </Label>
        )}
        {isUnreviewed(request) && <Label tone="warning">Unreviewed</Label>}
        {request.urgent && <Label tone="danger">Urgent</Label>}
        <span>
          <Principal name={request.requestedBy} /> {isOpen(state) ? "wants" : "asked"} to {action}{" "}
          <NamespaceLink path={namespace} />
          {submittedAt && (
            <>
              {" · "}
              <Time at={submittedAt} />
            </>
          )}
        </span>
        {comments > 0 && <a href="#timeline">{count(comments, "comment")}</a>}
      </PageHeader>
      <div className="with-sidebar">
        <div className="stack">
          <LaterRevision request={request} />
          <Carriers request={request} />
          {reason && !deletesNamespace && !erases && (reason.trim() !== title || splitLinks(reason).length > 1) && (
            <section className="panel" aria-label="Reason">
              <div className="panel-header">
                <Principal name={request.requestedBy} avatar /> <span className="muted">gave this reason</span>
              </div>
              <Prose className="padded" text={reason} />
            </section>
          )}
          <Notices request={request} />
          {delivery?.rollout && <RequestRollout request={request} namespace={delivery.rollout} />}
          <PullRequests request={request} />
          {!recoversAdmins && <TermsPanel request={request} />}
          <ChangesSince request={request} />
          <CutContext value={cuts.context}>
            {erases ? (
              <ErasureReview request={request} />
            ) : review?.subtree ? (
              <SubtreeReview subtree={review.subtree} />
            ) : governance ? (
              <>
                <EffectiveChanges changes={review?.effective ?? []} />
                {!deletesNamespace && <GovernanceDiff request={request} changes={changes} />}
              </>
            ) : (
              <RequestDiff request={request} changes={changes} />
            )}
          </CutContext>
          {unchanged > 0 && <p className="muted">{count(unchanged, "other key")} already had the requested value.</p>}
          <Timeline request={request} />
        </div>
        <aside className="sidebar" id="review" aria-label="Review">
          {isOnStandby(request) && (
            <section className="stack side-section" aria-label="Standby">
              <h2>Standby</h2>
              <Activate standby={request} />
            </section>
          )}
          <ReviewForm request={request} isCut={cuts.isCut} onShowAll={cuts.showAll} />
          {!recoversAdmins && <Reviewers request={request} />}
          {review?.impact && <Impact namespace={namespace} impact={review.impact} />}
          {isOpen(state) && (review?.impact ?? review?.subtree) && !review.outdated && !isUnreadable && (
            <AffectedReaders request={request} />
          )}
          <section className="side-section">
            <h2>Details</h2>
            <Facts
              facts={[
                ["Content digest", <code title={request.digest}>{shortDigest(request.digest)}</code>],
                ["Object", owner && `${owner.kubernetesNamespace}/${owner.name}`],
                ["Co-authors", coauthors.length > 0 && coauthors.map((name) => <Principal key={name} name={name} />)],
                ["Undo until", !undone && undoUntil && <Moment at={undoUntil} />],
                ["Expiry", temporary?.expiresAt && <Moment at={temporary.expiresAt} />],
                [
                  "Activates",
                  temporary?.activates && <Link href={urls.request(temporary.activates)}>{temporary.standby}</Link>,
                ],
                [
                  "Revisions",
                  revisions.length > 1 && (
                    <span className="row">
                      {revisions.map((each, index) =>
                        each === id ? (
                          <strong key={each}>{index + 1}</strong>
                        ) : (
                          <Link key={each} href={urls.request(each)} aria-label={`Revision ${index + 1}`}>
                            {index + 1}
                          </Link>
                        ),
                      )}
                    </span>
                  ),
                ],
                [
                  "Audit",
                  (!isUnreadable || deletesNamespace) && (
                    <Link href={urls.audit({ namespace, request: id })}>Events of this request</Link>
                  ),
                ],
              ]}
            />
          </section>
          <EraseSection request={request} />
        </aside>
      </div>
    </>
  );
}

function Notices({ request }: { request: PublishRequest }): ReactNode {
  const { review, governance, state, undone, publishAt, deletesNamespace, recoversAdmins } = request;
  // The page that submitted this request passes its warnings on through the browser's history state.
  const saved = useHistoryState<{ warnings?: Warning[] } | null>();
  const isPublishable = isOpen(state) && !review?.outdated;
  const waiting =
    isPublishable && state === "Approved" && !recoversAdmins && !isOnStandby(request) ? review?.waiting : undefined;
  const end = pendingEnd(request);
  const cause = request.undone?.comment;
  const loosening = governance?.settings ?? governance?.cluster;
  return (
    <>
      {isPublishable && <Warnings warnings={saved?.warnings} />}
      {isPublishable && recoversAdmins && publishAt && (
        <Notice
          tone="danger"
          title={
            <>
              This adds root admins on <Moment at={publishAt} />, without approval
            </>
          }
        >
          <p>
            Someone with access to a node ran <code>confman-node recover-admins</code>. Any root admin can stop it by
            rejecting it before then.
          </p>
        </Notice>
      )}
      <Failure text={request.temporary?.failure} />
      <ActiveUntil standby={request} />
      {isPublishable && <Unreached request={request} />}
      {end && (
        <Notice
          tone="warning"
          title={
            <>
              This change expires on <Moment at={end} />
            </>
          }
        >
          <p>The previous values then return, except for keys that have been published since.</p>
        </Notice>
      )}
      {undone && (
        <Notice
          tone="warning"
          title={
            <>
              Undone by <Principal name={undone.by} /> <Time at={undone.at} />
            </>
          }
        >
          {cause && <Prose text={cause} by={undone.by} />}
        </Notice>
      )}
      {waiting && (
        <Notice
          tone="info"
          title={
            <>
              {isUnreviewed(request) ? "Waiting" : "Approved, and waiting"}{" "}
              {waiting.until ? (
                <>
                  until <Moment at={waiting.until} />
                </>
              ) : waiting.reason === "Frozen" ? (
                "for the freeze to be lifted"
              ) : (
                `(${waiting.reason})`
              )}
            </>
          }
        >
          {waiting.reason === "Scheduled" ? (
            <p>
              It is published only if its keys have not changed by then, and it is still valid and lacks no approval.
            </p>
          ) : (
            <p>
              <Visible text={waiting.message} />
            </p>
          )}
        </Notice>
      )}
      {isPublishable && request.operation !== "Govern" && !waiting && <FreezeNotice namespace={request.namespace} />}
      <Outdated request={request} />
      {loosening && (
        <Notice
          tone="warning"
          title={
            !deletesNamespace
              ? "This loosens governance"
              : state === "Published"
                ? "The namespace was deleted"
                : "Deleting the namespace loosens governance"
          }
        >
          <ul>
            {(loosening.loosened ?? [{ what: loosening.loosens }]).map(({ what }, index) => (
              <li key={index}>
                <Visible text={plainLoosening(what)} />
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {isPublishable && request.expectedRevision != null && (
        <Notice tone="info" title="This request covers the whole namespace">
          <p>A change to any key of the namespace makes it outdated.</p>
        </Notice>
      )}
      {isPublishable && <Consequences request={request} />}
    </>
  );
}
