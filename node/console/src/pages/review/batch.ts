// Reads the requests that await this login, and approves them one by one. One that fails does not stop the others.
import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { useEffect, useId, useRef, useState } from "react";

import { api, dataOf, fresh } from "../../api/client";
import { readComments } from "../../api/comments";
import { useSingleMutation } from "../../api/mutation";
import { allPages, MAX_PAGE, readRequest, refreshAfterDecision, type RequestFilter } from "../../api/queries";
import { hasRevisions } from "../../api/revisions";
import type { PublishRequest, RequestItem } from "../../api/types";
import { decide } from "../../api/writes";
import type { Config } from "../../auth/session";
import { isOpen, lookOf } from "../../components/RequestState";
import { needsDecision } from "../now/Inbox";
import { refusalFor } from "../request/decision";
import { differences, type Group, groupByChange, type Member } from "./groups";

const CONCURRENT_READS = 4;

export interface Skipped {
  item: RequestItem;
  why: string;
}

export interface Batch {
  groups: Group[];
  skipped: Skipped[];
}

export type Outcome = { approved: PublishRequest } | { failure: string };

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Why this login cannot approve `request` among others. Undefined if it can. */
export function whySkipped(request: PublishRequest, mode: Config["mode"]): string | undefined {
  const { state, operation, review } = request;
  if (!isOpen(state)) return `it is ${lookOf(state).label.toLowerCase()}`;
  if (operation === "Govern") return "a governance change, deletion or erasure is reviewed on its own page";
  if (review?.outdated) return `it is outdated: ${review.outdated}`;
  if (state === "Approved" && !review?.approvalsMissing && !review?.ownApproval?.wouldCount)
    return "it has its approvals";
  const refusal = refusalFor(request, "approve", mode);
  if (refusal) return refusal.message;
  if (!review?.ownApproval?.wouldCount) {
    return review?.ownApproval?.given ? "you have approved it already" : "your approval would not count";
  }
  return !review.diff || review.diff.truncated ? "only its own page can show its whole diff" : undefined;
}

async function readMember(item: RequestItem, mode: Config["mode"]): Promise<Member | Skipped> {
  try {
    const request = await readRequest(item.id);
    const why = whySkipped(request, mode);
    return why ? { item, why } : { request, comments: await readComments(item.id, hasRevisions(request)) };
  } catch (error) {
    return { item, why: `it could not be read: ${messageOf(error)}` };
  }
}

async function readBatch(filter: RequestFilter, mode: Config["mode"]): Promise<Batch> {
  const listed = await allPages((cursor) => {
    const query = { ...fresh(), ...filter, "waiting-for": "me", limit: MAX_PAGE, cursor };
    return dataOf(api.GET("/api/v1/publish-requests", { params: { query } }));
  });
  const items = listed.filter(needsDecision).sort((a, b) => a.namespace.localeCompare(b.namespace));

  const read: (Member | Skipped)[] = [];
  for (let start = 0; start < items.length; start += CONCURRENT_READS) {
    const reads = items.slice(start, start + CONCURRENT_READS).map((item) => readMember(item, mode));
    read.push(...(await Promise.all(reads)));
  }
  return {
    groups: groupByChange(read.filter((each) => "request" in each)),
    skipped: read.filter((each) => "why" in each),
  };
}

/** Reads once for each mount. With live updates, a request could join a group between its reading and the click. */
export function useBatch(filter: RequestFilter, mode: Config["mode"]): UseQueryResult<Batch> {
  return useQuery({
    queryKey: ["batch", useId(), filter],
    staleTime: "static",
    gcTime: 0,
    queryFn: () => readBatch(filter, mode),
  });
}

async function approveAsShown(shown: PublishRequest, comment: string, mode: Config["mode"]): Promise<Outcome> {
  try {
    // The digest covers neither inherited values nor warnings, and approving an outdated request would close it.
    const current = await readRequest(shown.id);
    const why = whySkipped(current, mode);
    if (why) return { failure: why };
    const changed = differences(shown, current);
    if (changed.length > 0)
      return { failure: `its ${changed.join(" and ")} have changed; reload the list to see them` };
    return { approved: await decide(shown, "approve", comment) };
  } catch (error) {
    return { failure: messageOf(error) };
  }
}

export interface Approvals {
  /** By request ID. */
  outcomes: ReadonlyMap<string, Outcome>;
  isPending: boolean;
  approve: (requests: PublishRequest[]) => void;
}

export function useApprovals(comment: string, mode: Config["mode"]): Approvals {
  const [outcomes, setOutcomes] = useState<ReadonlyMap<string, Outcome>>(new Map());
  // Once the page is gone, nobody would see a failure, and another user may have signed in.
  const isShown = useRef(false);
  useEffect(() => {
    isShown.current = true;
    return () => {
      isShown.current = false;
    };
  }, []);

  const { mutate, isPending } = useSingleMutation({
    mutationFn: async (requests: PublishRequest[]) => {
      // In turn, since publishing one can make the next outdated.
      for (const request of requests) {
        if (!isShown.current) return;
        const outcome = await approveAsShown(request, comment, mode);
        setOutcomes((earlier) => new Map(earlier).set(request.id, outcome));
      }
    },
    onSettled: refreshAfterDecision,
  });
  return { outcomes, isPending, approve: mutate };
}

/** Those of `members` that have not been approved on this page. */
export function unapproved(members: Member[], { outcomes }: Approvals): PublishRequest[] {
  return members.map(({ request }) => request).filter(({ id }) => !("approved" in (outcomes.get(id) ?? {})));
}
