import { expect, test } from "@playwright/test";

import type { PublishRequest } from "../../src/api/types";
import { ownApproval } from "../../src/pages/request/approvals";

const ME = { principal: "user:bob", groups: ["group:dba"] };

test("approving again is offered only where it can help", () => {
  const unmet = (subject: string, count = 1): object => ({
    unmetRules: [{ subjects: [subject], count, approvers: [] }],
  });
  for (const [given, review, isRedundant, leavesRuleUnmet] of [
    ["confman", {}, false, false],
    ["confman", { approvalsNeeded: 2 }, true, false],
    ["confman", unmet("group:sre"), true, true],
    ["confman", unmet("group:dba"), false, false],
    ["confman", unmet("group:dba", 2), false, true],
    ["confman", { nativeApprovalsMissing: 1 }, true, false],
    ["pullRequest", { nativeApprovalsMissing: 1 }, false, false],
  ] as const) {
    const request = {
      steps: given === "confman" ? [{ kind: "Approved", actor: ME.principal }] : [],
      pullRequests: { items: [{ approvers: [ME.principal] }] },
      review: { approvalsCounted: [ME.principal], approvalsNeeded: 1, ...review },
    } as unknown as PublishRequest;
    expect(ownApproval(request, ME), JSON.stringify(review)).toEqual({ given, isRedundant, leavesRuleUnmet });
  }
});
