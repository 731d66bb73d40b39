import { Button } from "@mantine/core";
import { CheckIcon, DotFillIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";

import { useIsUnreadable } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { Principal } from "../../components/Principal";
import { approvalCount, isOpen } from "../../components/RequestState";
import { Notice } from "../../components/states";
import { isUnreviewed } from "../../unreviewed";
import { DismissDialog } from "./Dismiss";

/** Owns the dialog, which would otherwise vanish with its row when the request changes. */
export function Reviewers({ request }: { request: PublishRequest }): ReactNode {
  const [dismissal, setDismissal] = useState<{ approver: string; isDone: boolean }>();
  const isStillDismissed = dismissal?.isDone && !request.approvers.includes(dismissal.approver);
  return (
    <>
      <ReviewerList request={request} onDismiss={(approver) => setDismissal({ approver, isDone: false })} />
      {isStillDismissed && (
        <Notice tone="success">
          You have dismissed the approval of <Principal name={dismissal.approver} />.
        </Notice>
      )}
      {dismissal?.isDone === false && (
        <DismissDialog
          id={request.id}
          approver={dismissal.approver}
          onCancel={() => setDismissal(undefined)}
          onDismissed={() => setDismissal({ ...dismissal, isDone: true })}
        />
      )}
    </>
  );
}

function ReviewerList({
  request,
  onDismiss,
}: {
  request: PublishRequest;
  onDismiss: (name: string) => void;
}): ReactNode {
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
  const isReviewer = !isUnreadable && !current?.refusals?.reject;
  // Approvals in pull requests have no step, and cannot be dismissed here.
  const dismiss = (name: string): ReactNode =>
    current &&
    (isReviewer || name === me.principal) &&
    request.steps.some(({ kind, actor, dismissedAt }) => kind === "Approved" && actor === name && !dismissedAt) && (
      <Button
        size="compact-xs"
        flex="none"
        variant="default"
        aria-label={`Dismiss the approval of ${name}`}
        onClick={() => onDismiss(name)}
      >
        Dismiss
      </Button>
    );
  const isVerified = request.pullRequests?.state === "Verified";
  // `requiredApprovals` is the number that it would have needed without pull requests.
  const needed = current?.approvalsNeeded ?? (isVerified ? 0 : request.requiredApprovals);
  const missing = current?.approvalsMissing ?? 0;
  return (
    <section className="side-section" aria-label="Reviewers">
      <h2>
        Reviewers{" "}
        <span className="push">
          {approvalCount(approved.length, needed, missing > 0)}
          {missing > Math.max(needed - approved.length, 0) && `, needs ${missing} more`}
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
    </section>
  );
}
