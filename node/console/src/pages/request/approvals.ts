// Reads the node's count of a request's approvals, for wording and for enabling buttons. The node decides.
import type { PublishRequest, Schemas } from "../../api/types";

export function hasUnmetRules({ review }: PublishRequest): boolean {
  return Boolean(review?.unmetRules?.length) || Boolean(review?.nativeApprovalsMissing);
}

export interface OwnApproval {
  /** Where the approval that counts was given. */
  given?: "confman" | "pullRequest";
  /** True if approving again would change nothing. */
  isRedundant: boolean;
  /** True if an approver rule would still be unmet after approving. */
  leavesRuleUnmet: boolean;
}

export function ownApproval(
  request: PublishRequest,
  me: Pick<Schemas["WhoamiView"], "principal" | "groups">,
): OwnApproval {
  const { approvalsCounted = [], approvalsNeeded = 0, unmetRules = [] } = request.review ?? {};
  const helps = ({ subjects, approvers }: Schemas["UnmetRuleView"]): boolean =>
    [me.principal, ...me.groups].some((name) => subjects.includes(name)) && !approvers.includes(me.principal);
  const hasStep = request.steps.some(({ kind, actor }) => kind === "Approved" && actor === me.principal);
  const isOnForge = !hasStep && approvedPullRequest(request, me.principal);
  const given = approvalsCounted.includes(me.principal) ? (isOnForge ? "pullRequest" : "confman") : undefined;
  const lacksApprovals = approvalsCounted.length < approvalsNeeded || hasUnmetRules(request);
  return {
    given,
    // A rule may be newer than the approval, which then did not record the group that the rule names.
    isRedundant: given === "confman" && lacksApprovals && !unmetRules.some(helps),
    leavesRuleUnmet: unmetRules.some((rule) => rule.approvers.length + Number(helps(rule)) < rule.count),
  };
}

export function approvedPullRequest({ pullRequests }: PublishRequest, name: string): boolean {
  return pullRequests?.items?.some(({ approvers }) => approvers.includes(name)) === true;
}
