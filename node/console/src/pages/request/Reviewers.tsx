import { CheckIcon, DotFillIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { isOpen } from "../../components/RequestState";

export function Reviewers({ request }: { request: PublishRequest }): ReactNode {
  const current = isOpen(request.state) ? request.review : undefined;
  const approved = current?.approvalsCounted ?? request.approvers;
  const lapsed = request.approvers.filter((name) => !approved.includes(name));
  const eligible = current?.eligibleApprovers.filter((name) => !approved.includes(name)) ?? [];
  return (
    <section className="side-section" aria-label="Reviewers">
      <h2>
        Reviewers{" "}
        <span className="push">
          {approved.length} of {current?.approvalsNeeded ?? request.requiredApprovals} approvals
        </span>
      </h2>
      <ul className="plain">
        {approved.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar />
            <span className="toned small" data-tone="success">
              approved <CheckIcon />
            </span>
          </li>
        ))}
        {lapsed.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar /> <span className="muted small">approval no longer counts</span>
          </li>
        ))}
        {eligible.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar />
            <span className="toned small" data-tone="warning">
              can approve <DotFillIcon />
            </span>
          </li>
        ))}
      </ul>
      {request.state === "PendingReview" && eligible.length === 0 && (
        <p className="muted small">Nobody else can approve. An admin must grant someone the role.</p>
      )}
    </section>
  );
}
