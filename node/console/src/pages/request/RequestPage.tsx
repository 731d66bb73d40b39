import { Button } from "@mantine/core";
import { HistoryIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useReducer } from "react";
import { Link } from "wouter";

import { hasStatus } from "../../api/client";
import { useRequest } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { Consequences, Impact } from "../../components/consequences";
import { FreezeNotice } from "../../components/FreezeNotice";
import { Facts, NamespaceLink, PageHeader } from "../../components/page";
import { Principal } from "../../components/Principal";
import { isOpen, StateBadge } from "../../components/RequestState";
import { Empty, ErrorAlert, Notice, Pending } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { Name, Visible } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import { changesOf, requestedChanges } from "../../diff/changes";
import { CutContext } from "../../diff/cut";
import { EffectiveChanges } from "../../diff/inherited";
import { count, shortDigest } from "../../text";
import { urls } from "../../urls";
import { Delivery } from "./Delivery";
import { FollowUp } from "./FollowUp";
import { PullRequests } from "./PullRequests";
import { Reviewers } from "./Reviewers";
import { ReviewForm } from "./ReviewForm";
import { TermsPanel } from "./TermsPanel";
import { Timeline } from "./Timeline";
import { titleOf } from "./title";
import { Undo } from "./Undo";

export function RequestPage({ id }: { id: string }): ReactNode {
  const query = useRequest(id);
  if (hasStatus(query.error, 400, 404)) {
    return <Empty title="Request not found">It does not exist, or you have no role in its namespace.</Empty>;
  }
  if (!query.data) return <Pending query={query} />;
  return (
    <div className="stack">
      <ErrorAlert error={query.error} retry={query.refetch} />
      <Request request={query.data} />
    </div>
  );
}

function Request({ request }: { request: PublishRequest }): ReactNode {
  const { id, namespace, reason, review, governance, object, resubmits, state } = request;
  const changes = useMemo(() => changesOf(request), [request]);
  const [cuts, addCuts] = useReducer((sum: number, by: number) => sum + by, 0);
  const owner = object ?? governance?.settings?.claim;
  const title = titleOf({ ...request, keys: changes.length });
  const unchanged = request.changes?.filter((change) => change.unchanged).length ?? 0;
  const submittedAt = request.steps[0]?.at;
  const coauthors = request.contributors.filter((name) => name !== request.requestedBy);
  return (
    <>
      <PageHeader
        title={title}
        suffix={object?.name ?? id}
        actions={
          isOpen(state) ? (
            <Button className="go single-column" onClick={() => document.getElementById("review")?.scrollIntoView()}>
              Review
            </Button>
          ) : (
            <FollowUp request={request} />
          )
        }
      >
        <StateBadge state={request.undone ? "Undone" : state} />
        <span>
          <Principal name={request.requestedBy} /> {isOpen(state) ? "wants" : "asked"} to change{" "}
          {governance ? "the governance of" : `${count(changes.length, "key")} in`} <NamespaceLink path={namespace} />
          {submittedAt && (
            <>
              {" · "}
              <Time at={submittedAt} />
            </>
          )}
        </span>
      </PageHeader>
      <div className="with-sidebar">
        <div className="stack">
          {reason && reason.trim() !== title && (
            <section className="panel" aria-label="Reason">
              <div className="panel-header">
                <Principal name={request.requestedBy} avatar /> <span className="muted">gave this reason</span>
              </div>
              <p className="padded prose">
                <Visible text={reason.replaceAll("\r\n", "\n")} />
              </p>
            </section>
          )}
          <Notices request={request} />
          {request.delivery && <Delivery delivery={request.delivery} />}
          <PullRequests request={request} />
          <TermsPanel request={request} />
          <CutContext value={addCuts}>
            {governance && <EffectiveChanges changes={review?.effective ?? []} />}
            <ChangeList
              changes={changes}
              heading={governance ? "Governance change" : count(changes.length, "changed key")}
              actions={({ key }) =>
                !governance && (
                  <Link className="small quiet" href={urls.history(namespace, key)} aria-label={`History of ${key}`}>
                    <HistoryIcon /> History
                  </Link>
                )
              }
            />
          </CutContext>
          {unchanged > 0 && <p className="muted">{count(unchanged, "other key")} already had the requested value.</p>}
          <Timeline request={request} />
        </div>
        <aside className="sidebar" id="review" aria-label="Review">
          <ReviewForm request={request} isCut={cuts > 0} />
          <Undo request={request} keys={changes.length} />
          <Reviewers request={request} />
          {review?.impact && <Impact namespace={namespace} impact={review.impact} />}
          <section className="side-section">
            <h2>Details</h2>
            <Facts
              facts={[
                ["Digest", <code title={request.digest}>{shortDigest(request.digest)}</code>],
                ["Object", owner && `${owner.kubernetesNamespace}/${owner.name}`],
                ["Co-authors", coauthors.length > 0 && coauthors.map((name) => <Principal key={name} name={name} />)],
                ["Resubmits", resubmits && <Link href={urls.request(resubmits)}>{resubmits}</Link>],
                ["Audit", <Link href={urls.audit({ namespace, request: id })}>Events of this request</Link>],
              ]}
            />
          </section>
        </aside>
      </div>
    </>
  );
}

const MAX_NAMED_KEYS = 10;

function Notices({ request }: { request: PublishRequest }): ReactNode {
  const { key, baseVersion, review, governance, state, undone } = request;
  const waiting = state === "Approved" ? review?.waiting : undefined;
  const outdated = key && (review?.lastVersion ?? baseVersion) !== baseVersion ? [key] : (review?.outdatedKeys ?? []);
  const isOutdated = new Set(outdated);
  const hasOutdatedDeletion = requestedChanges(request).some((change) => !change.type && isOutdated.has(change.key));
  const loosening = governance?.settings ?? governance?.cluster;
  return (
    <>
      {undone && (
        <Notice
          tone="warning"
          title={
            <>
              <Principal name={undone.by} /> undid this <Time at={undone.at} />
            </>
          }
        >
          {undone.comment && (
            <p className="prose">
              <Visible text={undone.comment.replaceAll("\r\n", "\n")} />
            </p>
          )}
        </Notice>
      )}
      {waiting && (
        <Notice
          tone="info"
          title={
            <>
              Approved, and waiting{" "}
              {waiting.until ? (
                <>
                  until <Moment at={waiting.until} />
                </>
              ) : (
                "for the freeze to be lifted"
              )}
            </>
          }
        >
          {waiting.reason === "Scheduled" ? (
            <p>Its base versions, schema and approvers are checked again at that publish time.</p>
          ) : (
            <p>
              <Visible text={waiting.message} />
            </p>
          )}
        </Notice>
      )}
      {isOpen(state) && !governance && !waiting && <FreezeNotice namespace={request.namespace} />}
      {isOpen(state) && outdated.length > 0 && (
        <Notice tone="warning" title="This request is out of date">
          <p>
            {outdated.slice(0, MAX_NAMED_KEYS).map((each) => (
              <span key={each}>
                <Name text={each} />{" "}
              </span>
            ))}
            {outdated.length > MAX_NAMED_KEYS && `and ${outdated.length - MAX_NAMED_KEYS} more `}
            changed after it was submitted{hasOutdatedDeletion && ", here or in an ancestor"}. Approving it publishes
            nothing and closes it as superseded.
          </p>
        </Notice>
      )}
      {loosening && (
        <Notice tone="warning" title="This loosens governance">
          <ul>
            {(loosening.loosened ?? [{ what: loosening.loosens }]).map(({ what }, index) => (
              <li key={index}>
                <Visible text={what} />
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {isOpen(state) && request.expectedRevision != null && (
        <Notice tone="info" title="This request covers the whole namespace">
          <p>If any of its keys has changed since submission, approving it closes it as superseded.</p>
        </Notice>
      )}
      {isOpen(state) && <Consequences request={request} />}
    </>
  );
}
