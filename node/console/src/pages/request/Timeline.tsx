import { CommentIcon, RocketIcon, ServerIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useComments } from "../../api/comments";
import { hasRevisions, useRevisions } from "../../api/revisions";
import type { ErasureTarget, PublishRequest, Schemas } from "../../api/types";
import { DeliveryLabel, deliveryOf, toneOf } from "../../components/DeliveryLabel";
import { NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { Prose } from "../../components/Prose";
import { isOpen, lookOf } from "../../components/RequestState";
import { ErrorAlert } from "../../components/states";
import { Countdown, Time } from "../../components/Time";
import { KeyName, Message } from "../../components/Visible";
import { isErasableText } from "../../erasure";
import { capitalized, withoutCause } from "../../text";
import { isUnreviewed } from "../../unreviewed";
import { urls } from "../../urls";
import { EraseButton } from "../erasure/EraseButton";
import { CommentForm } from "./comments";

interface Entry {
  requestId: string;
  kind: string;
  actor: string;
  at: string;
  comment?: string | null;
  key?: string | null;
  dismissedAt?: string | null;
  machine?: boolean;
  /** How an erasure names `comment`. */
  target?: ErasureTarget;
}

const VERBS: Record<string, string> = { Undone: "undid", Withdrawn: "withdrew", Commented: "commented on" };
const COMMENT_LOOK = { icon: CommentIcon, tone: "neutral" };

export function Timeline({ request }: { request: PublishRequest }): ReactNode {
  const version = request.key && request.publishedVersion ? `version ${request.publishedVersion}` : undefined;
  const { id, undone } = request;
  const comments = useComments(id, hasRevisions(request));
  const revisions = useRevisions(request).data?.revisions ?? [request];
  const nameOf = (requestId: string): ReactNode => {
    const name = `revision ${revisions.findIndex((revision) => revision.id === requestId) + 1}`;
    if (revisions.length === 1) return "this";
    return requestId === id ? name : <Link href={urls.request(requestId)}>{name}</Link>;
  };
  const delivery = deliveryOf(request);
  const all: (Entry | Schemas["DeliveryStep"])[] = [
    ...revisions.flatMap(({ id: requestId, steps }, number) => {
      // An amendment withdraws one revision and submits the next in one step.
      const next = revisions[number + 1]?.steps[0]?.position.index;
      return (requestId === id ? request.steps : steps)
        .map((step, index) => ({ ...step, requestId, target: { kind: "step" as const, requestId, index } }))
        .filter(({ position }) => position.index !== next);
    }),
    // The notice at the top of the page gives the cause of an undo.
    ...(delivery?.steps ?? []).map((step) => ({ ...step, message: withoutCause(step.message, undone?.comment) })),
    ...(undone ? [{ at: undone.at, requestId: id, kind: "Undone", actor: undone.by }] : []),
    ...(comments.data ?? []).map((comment): Entry => ({
      ...comment,
      kind: "Commented",
      actor: comment.author,
      target: { kind: "comment", requestId: comment.requestId, number: comment.id },
    })),
  ].sort((first, second) => Date.parse(first.at) - Date.parse(second.at));
  return (
    <section className="stack" id="timeline" aria-label="Timeline">
      <h2>Timeline</h2>
      <ol className="timeline">
        {all.map((entry, index) => {
          if (!("kind" in entry)) return <RolloutMove key={index} step={entry} />;
          const { requestId, kind, actor, at, comment, key, dismissedAt, target } = entry;
          const { icon: Picture, tone } =
            kind === "Commented" ? COMMENT_LOOK : lookOf(kind === "Submitted" ? "PendingReview" : kind);
          return (
            // An entry that arrives late must not hand an open Erase dialog to its neighbour.
            <li key={JSON.stringify(target ?? kind)}>
              <span
                className="bullet"
                data-tone={Boolean(dismissedAt) || (kind === "Approved" && requestId !== id) ? "neutral" : tone}
              >
                <Picture />
              </span>
              <div className="grow stack tight">
                <p className="muted">
                  {kind === "Superseded" ? (
                    "Superseded"
                  ) : (
                    <>
                      <Principal name={actor} avatar /> {entry.machine && "(machine) "}
                      {VERBS[kind] ?? kind.toLowerCase()}{" "}
                      {key && (
                        <>
                          <KeyName name={key} />
                          {revisions.length > 1 && " in "}
                        </>
                      )}
                      {kind === "Published" && requestId === id && version
                        ? version
                        : (!key || revisions.length > 1) && nameOf(requestId)}
                      {kind === "Published" && requestId === id && isUnreviewed(request) && " without review"}
                    </>
                  )}{" "}
                  <Time at={at} />
                  {dismissedAt && (
                    <>
                      {" · "}dismissed <Time at={dismissedAt} />
                    </>
                  )}
                </p>
                {comment && (kind === "Commented" || comment !== request.reason) && (
                  <div className="panel padded row one-line top">
                    <Prose className="grow" text={comment} by={actor} />
                    {target && isErasableText(comment, actor) && (
                      <EraseButton namespace={request.namespace} target={target} size="compact-xs" />
                    )}
                  </div>
                )}
              </div>
            </li>
          );
        })}
        {delivery && !undone && (
          <li>
            <span className="bullet" data-tone={toneOf(delivery.state)}>
              <ServerIcon />
            </span>
            <div className="grow row">
              <DeliveryLabel delivery={delivery} />
              {delivery.endsAt && <Countdown to={delivery.endsAt} />}
            </div>
          </li>
        )}
      </ol>
      <ErrorAlert error={comments.error} retry={comments.refetch} />
      {!isOpen(request.state) && <CommentForm id={id} />}
    </section>
  );
}

function RolloutMove({ step: { at, by, namespace, message } }: { step: Schemas["DeliveryStep"] }): ReactNode {
  return (
    <li>
      <span className="bullet" data-tone="neutral">
        <RocketIcon />
      </span>
      <div className="grow">
        <p className="prose">
          <Message text={capitalized(message)} />
        </p>
        <p className="muted small">
          <Principal name={by} /> in <NamespaceLink path={namespace} /> <Time at={at} />
        </p>
      </div>
    </li>
  );
}
