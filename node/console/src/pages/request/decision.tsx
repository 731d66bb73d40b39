// Sends a decision on a request, and says why the node would refuse it.
import { type UseMutationResult, useMutationState } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { useSingleMutation } from "../../api/mutation";
import { refreshAfterDecision } from "../../api/queries";
import type { PublishRequest, Refusal, ReviewAction } from "../../api/types";
import { decide } from "../../api/writes";
import type { Config } from "../../auth/session";
import { kubectlEditSpec, kubectlReview } from "../../commands";
import { CodeBlock } from "../../components/CodeBlock";
import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { capitalized } from "../../text";
import { unknownContentRefusal } from "../../unknown";

export function useDecision(
  request: PublishRequest,
  comment: string,
  onSuccess: () => void,
): UseMutationResult<PublishRequest, Error, ReviewAction> {
  return useSingleMutation({
    mutationKey: ["decision", request.id],
    mutationFn: (action: ReviewAction) => decide(request, action, comment),
    onSuccess,
    onSettled: refreshAfterDecision,
  });
}

/** The request as the node returned it for this tab's last decision on it. */
export function useDecided(id: string): PublishRequest | undefined {
  const filters = { mutationKey: ["decision", id], status: "success" } as const;
  return useMutationState({ filters, select: ({ state }) => state.data as PublishRequest }).at(-1);
}

export function refusalFor(request: PublishRequest, action: ReviewAction, mode: Config["mode"]): Refusal | undefined {
  const unknown = action === "approve" || action === "publish" ? unknownContentRefusal(request) : undefined;
  if (unknown) return { code: "unknownContent", message: unknown };
  const refusal = request.review?.refusals?.[action] ?? undefined;
  // A closed channel hides these two reasons.
  if (request.review?.outdated && (action === "approve" || action === "publish")) {
    return { code: "outdated", message: request.review.outdated };
  }
  if (refusal?.code === "channelClosed" && action === "publish" && request.review?.waiting) {
    return { code: "frozen", message: request.review.waiting.message };
  }
  // The plugin sends these through the API server, if the request has an object there.
  const hasChannel = mode === "kubectl" && kubectlReview(request, action) !== undefined;
  return hasChannel && refusal?.code === "channelClosed" ? undefined : refusal;
}

export function Refused(props: { request: PublishRequest; action: ReviewAction; refusal: Refusal }): ReactNode {
  const { request, action, refusal } = props;
  // The page says what the request waits for.
  if (refusal.code === "frozen") return null;
  if (refusal.code === "outdated") return <p className="muted">An outdated request cannot be approved or published.</p>;
  // It is so for everyone, and the message says what cannot be done.
  const title = ["undoUnavailable", "unknownContent", "kubernetesLogin"].includes(refusal.code)
    ? undefined
    : `This login cannot ${action}`;
  const kubectl = refusal.code === "channelClosed" ? kubectlReview(request, action) : undefined;
  return (
    <Notice tone="info" title={title}>
      <p>
        <Visible text={title ? refusal.message : capitalized(refusal.message)} />
      </p>
      {kubectl && (
        <>
          <CodeBlock text={kubectl} />
          <p>
            Or review it in <code>kubectl confman ui</code>.
          </p>
        </>
      )}
      {refusal.code === "kubernetesLogin" && <CodeBlock text={kubectlEditSpec(request)} />}
    </Notice>
  );
}
