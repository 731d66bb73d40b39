import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { lookOf } from "../../components/RequestState";
import { Time } from "../../components/Time";
import { Visible } from "../../components/Visible";

export function Timeline({ request }: { request: PublishRequest }): ReactNode {
  const version = request.key && request.publishedVersion ? `version ${request.publishedVersion}` : "this";
  const { steps, undone } = request;
  const all = undone ? [...steps, { ...undone, kind: "Undone", actor: undone.by }] : steps;
  return (
    <section className="stack" aria-label="Timeline">
      <h2>Timeline</h2>
      <ol className="timeline">
        {all.map(({ kind, actor, at, comment }, index) => {
          const { icon: Picture, tone } = lookOf(kind === "Submitted" ? "PendingReview" : kind);
          return (
            <li key={index}>
              <span className="bullet" data-tone={tone}>
                <Picture />
              </span>
              <div className="grow stack tight">
                <p className="muted">
                  {kind === "Superseded" ? (
                    "Superseded"
                  ) : (
                    <>
                      <Principal name={actor} avatar /> {kind === "Undone" ? "undid" : kind.toLowerCase()}{" "}
                      {kind === "Published" ? version : "this"}
                    </>
                  )}{" "}
                  <Time at={at} />
                </p>
                {comment && comment !== request.reason && (
                  <p className="panel padded prose">
                    <Visible text={comment.replaceAll("\r\n", "\n")} />
                  </p>
                )}
              </div>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
