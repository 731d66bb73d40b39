import { GitMergeIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { PublishRequest, Schemas } from "../../api/types";
import { Joined } from "../../components/ApproverRule";
import { Label } from "../../components/page";
import { Principal } from "../../components/Principal";
import { PullRequestLink } from "../../components/PullRequestLink";
import { Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { shortDigest } from "../../text";

const LOOKS: Record<string, [label: string, tone: string, explanation: string] | undefined> = {
  Checking: ["Checking", "info", "Asking the forge which pull requests made this change."],
  Verified: ["Verified", "success", "Merged pull requests made exactly this change."],
  NotCovered: ["Not covered", "warning", "This request needs ordinary review."],
  ForgeUnavailable: ["Forge unavailable", "warning", "Confman keeps trying. Ordinary review works meanwhile."],
};

/** The pull requests behind a request, or why their approvals do not count. */
export function PullRequests({ request }: { request: PublishRequest }): ReactNode {
  if (!request.pullRequests) return null;
  const { state, message, items = [] } = request.pullRequests;
  // Only a pending request is checked, so any other keeps a result that no longer matters.
  if (state !== "Verified" && request.state !== "PendingReview") return null;
  const [label, tone, explanation] = LOOKS[state] ?? [state, "neutral", ""];
  return (
    <section className="panel" aria-label="Pull requests">
      <div className="panel-header" role="status">
        <h2>Pull requests</h2> <Label tone={tone}>{label}</Label>
        <span className="muted">
          {explanation} {items.length > 1 && "Each needs enough approvals by itself."}
        </span>
      </div>
      {message && (
        <p className="padded prose">
          <Visible text={message} />
        </p>
      )}
      {items.length > 0 && (
        <ul className="list">
          {items.map((pull) => (
            <PullRequest key={pull.number} pull={pull} />
          ))}
        </ul>
      )}
    </section>
  );
}

function PullRequest({ pull }: { pull: Schemas["PullRequestView"] }): ReactNode {
  return (
    <li>
      <span className="toned" data-tone="done">
        <GitMergeIcon />
      </span>
      <div className="grow">
        <div className="row">
          <strong>
            <PullRequestLink pull={pull} />
          </strong>
          <code title={pull.commit}>{shortDigest(pull.commit)}</code>
          <span className="muted small">
            merged <Time at={pull.mergedAt} />
          </span>
        </div>
        <p>
          {pull.approvers.length > 0 ? "Approved by " : "No approval counts."}
          <Joined by=", ">
            {pull.approvers.map((name) => (
              <Principal key={name} name={name} />
            ))}
          </Joined>
        </p>
        {pull.notes?.map((note, index) => (
          <p key={index} className="muted small prose">
            <Visible text={note} />
          </p>
        ))}
      </div>
    </li>
  );
}
