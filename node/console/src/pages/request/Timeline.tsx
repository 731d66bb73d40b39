import { CommentIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { useComments } from "../../api/comments";
import type { ErasureTarget, PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { Prose } from "../../components/Prose";
import { lookOf } from "../../components/RequestState";
import { ErrorAlert } from "../../components/states";
import { Time } from "../../components/Time";
import { Name } from "../../components/Visible";
import { isErasableText } from "../../erasure";
import { EraseButton } from "../erasure/EraseButton";
import { CommentForm } from "./comments";

interface Entry {
  kind: string;
  actor: string;
  at: string;
  comment?: string | null;
  key?: string | null;
  dismissedAt?: string | null;
  /** How an erasure names `comment`. */
  target?: ErasureTarget;
}

const VERBS: Record<string, string> = { Undone: "undid", Withdrawn: "withdrew", Commented: "commented on" };
const COMMENT_LOOK = { icon: CommentIcon, tone: "neutral" };

export function Timeline({ request }: { request: PublishRequest }): ReactNode {
  const version = request.key && request.publishedVersion ? `version ${request.publishedVersion}` : "this";
  const { id: requestId, steps, undone } = request;
  const comments = useComments(request.id);
  const all: Entry[] = [
    ...steps.map((step, index): Entry => ({ ...step, target: { kind: "step", requestId, index } })),
    ...(undone ? [{ ...undone, kind: "Undone", actor: undone.by }] : []),
    ...(comments.data ?? []).map((comment): Entry => ({
      ...comment,
      kind: "Commented",
      actor: comment.author,
      target: { kind: "comment", requestId, number: comment.id },
    })),
  ].sort((first, second) => Date.parse(first.at) - Date.parse(second.at));
  return (
    <section className="stack" id="timeline" aria-label="Timeline">
      <h2>Timeline</h2>
      <ol className="timeline">
        {all.map(({ kind, actor, at, comment, key, dismissedAt, target }, index) => {
          const { icon: Picture, tone } =
            kind === "Commented" ? COMMENT_LOOK : lookOf(kind === "Submitted" ? "PendingReview" : kind);
          return (
            <li key={index}>
              <span className="bullet" data-tone={dismissedAt ? "neutral" : tone}>
                <Picture />
              </span>
              <div className="grow stack tight">
                <p className="muted">
                  {kind === "Superseded" ? (
                    "Superseded"
                  ) : (
                    <>
                      <Principal name={actor} avatar /> {VERBS[kind] ?? kind.toLowerCase()}{" "}
                      {kind === "Published" ? version : key ? <Name text={key} /> : "this"}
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
                    <Prose className="grow" text={comment} />
                    {target && isErasableText(comment, actor) && (
                      <EraseButton namespace={request.namespace} target={target} size="compact-xs" />
                    )}
                  </div>
                )}
              </div>
            </li>
          );
        })}
      </ol>
      <ErrorAlert error={comments.error} retry={comments.refetch} />
      <CommentForm id={request.id} />
    </section>
  );
}
