import { CheckIcon, DotFillIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { useIsUnreadable } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { Principal } from "../../components/Principal";
import { isOpen } from "../../components/RequestState";
import { count } from "../../text";
import { isUnreviewed } from "../../unreviewed";
import { Dismiss } from "./Dismiss";

export function Reviewers({ request }: { request: PublishRequest }): ReactNode {
  const { me } = useLogin();
  const isUnreadable = useIsUnreadable(request.namespace);
  const current = isOpen(request.state) ? request.review : undefined;
  if (isUnreviewed(request) && !current?.approvalsMissing && request.approvers.length === 0) {
    return (
      <section className="side-section" aria-label="Reviewers">
        <h2>Reviewers</h2>
        <p className="muted small">None: this request {isOpen(request.state) ? "needs" : "needed"} no approval.</p>
      </section>
    );
  }
  const approved = current?.approvalsCounted ?? request.approvers;
  // The count is that of one pull request. The approvers of the others are listed with those.
  const pulls = request.pullRequests?.items ?? [];
  const listed = [...approved, ...(pulls.length > 1 ? pulls.flatMap(({ approvers }) => approvers) : [])];
  // These have lapsed, or count only for a descendant's rule. The node does not say which.
  const uncounted = request.approvers.filter((name) => !listed.includes(name));
  const byMachines = request.steps.filter((step) => step.machine && step.kind === "Approved" && !step.dismissedAt);
  const machines = [...new Set(byMachines.map(({ actor }) => actor))];
  const dismissed = [...new Set(request.steps.flatMap(({ actor, dismissedAt }) => (dismissedAt ? actor : [])))].filter(
    (name) => !approved.includes(name) && !uncounted.includes(name) && !machines.includes(name),
  );
  const isApprovable = current && !current.outdated;
  const eligible = isApprovable ? current.eligibleApprovers.filter((name) => !approved.includes(name)) : [];
  const machineRules = isApprovable ? (current.unmetRules ?? []).filter((rule) => rule.machines) : [];
  const awaited = [...new Set(machineRules.flatMap(({ subjects }) => subjects))].filter(
    (name) => !machines.includes(name) && !dismissed.includes(name),
  );
  const hasUnmetRules = Boolean(current?.unmetRules?.length) || Boolean(current?.nativeApprovalsMissing);
  const isReviewer = !isUnreadable && !current?.refusals?.reject;
  // Approvals in pull requests have no step, and cannot be dismissed here.
  const dismiss = (name: string): ReactNode =>
    current &&
    (isReviewer || name === me.principal) &&
    request.steps.some(({ kind, actor, dismissedAt }) => kind === "Approved" && actor === name && !dismissedAt) && (
      <Dismiss id={request.id} approver={name} />
    );
  const isVerified = request.pullRequests?.state === "Verified";
  // `requiredApprovals` is the number that it would have needed without pull requests.
  const needed = current?.approvalsNeeded ?? (isVerified ? undefined : request.requiredApprovals);
  return (
    <section className="side-section" aria-label="Reviewers">
      <h2>
        Reviewers{" "}
        <span className="push">
          {!needed ? count(approved.length, "approval") : `${approved.length} of ${needed} approvals`}
          {hasUnmetRules && ", rules unmet"}
        </span>
      </h2>
      <ul className="plain">
        {approved.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar />
            <span className="toned small push" data-tone="success">
              approved <CheckIcon />
            </span>
            {dismiss(name)}
          </li>
        ))}
        {machines.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar />
            <span className="toned small push" data-tone="success">
              machine approved <CheckIcon />
            </span>
            {dismiss(name)}
          </li>
        ))}
        {awaited.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar />
            <span className="toned small" data-tone="warning">
              no answer yet <DotFillIcon />
            </span>
          </li>
        ))}
        {uncounted.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar /> <span className="muted small push">not in the count</span>
            {dismiss(name)}
          </li>
        ))}
        {dismissed.map((name) => (
          <li key={name} className="row spread">
            <Principal name={name} avatar /> <span className="muted small">approval dismissed</span>
          </li>
        ))}
        {eligible
          .filter((name) => !dismissed.includes(name) && !uncounted.includes(name))
          .map((name) => (
            <li key={name} className="row spread">
              <Principal name={name} avatar />
              <span className="toned small" data-tone="warning">
                can approve <DotFillIcon />
              </span>
            </li>
          ))}
      </ul>
      {request.state === "PendingReview" && isApprovable && eligible.length === 0 && !hasUnmetRules && (
        <p className="muted small">Nobody else can approve. An admin must grant someone the role.</p>
      )}
    </section>
  );
}
