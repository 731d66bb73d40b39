import { Button, Textarea } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { CheckIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { useAddComment } from "../../api/comments";
import { useNamespace } from "../../api/queries";
import type { PublishRequest, Refusal, ReviewAction } from "../../api/types";
import { useLogin } from "../../auth/login";
import { rolloutNote } from "../../components/consequences";
import { isOpen } from "../../components/RequestState";
import { ErrorAlert, Notice } from "../../components/states";
import { CutNotice } from "../../diff/CutNotice";
import { isOnStandby, isPositive } from "../../terms";
import { count } from "../../text";
import { isUnreviewed } from "../../unreviewed";
import { CommentAdded, useUnsentComment } from "./comments";
import { refusalFor, Refused, useDecision } from "./decision";
import { CloseStandby } from "./CloseStandby";

/** A click that was aimed at Approve must not land on Publish. */
const BUTTON_CHANGE_MS = 1000;

const DONE: Record<ReviewAction, string> = {
  approve: "approved",
  publish: "published",
  reject: "rejected",
  withdraw: "withdrawn",
  undo: "undone",
};

interface Props {
  request: PublishRequest;
  isCut: boolean;
  onShowAll?: () => void;
}

/** The node says which actions it would refuse this login, and why. Nothing is decided here. */
export function ReviewForm({ request, isCut, onShowAll }: Props): ReactNode {
  const { config, me } = useLogin();
  const { review, recoversAdmins } = request;
  const [comment, setComment] = useUnsentComment(request.id);
  const addComment = useAddComment(request.id, () => setComment(""));
  const decision = useDecision(request, comment, () => setComment(""));
  // A rule that was added after the last approval needs another one, although the state is still Approved.
  // So does an urgent request that lacks the admins to pass a freeze.
  const needsApproval = review?.approvalsMissing || review?.ownApproval?.wouldCount;
  const main = request.state === "Approved" && !needsApproval ? "publish" : "approve";
  const [settled] = useDebouncedValue(main, BUTTON_CHANGE_MS);
  if (!isOpen(request.state)) {
    if (!decision.isSuccess) return <ErrorAlert error={decision.error} />;
    return <Notice tone="success">You have {DONE[decision.variables]} this request.</Notice>;
  }

  const refusalOf = (action: ReviewAction): Refusal | undefined => refusalFor(request, action, config.mode);
  const isAuthor =
    main === "approve" &&
    (request.contributors.includes(me.principal) || review?.refusals?.approve?.code === "selfApproval");
  const heading = isAuthor ? "Your request" : isUnreviewed(request) ? "Actions" : "Your review";
  const hasMain = !recoversAdmins && !isAuthor && !(main === "publish" && isOnStandby(request));
  const refusal = refusalOf(main);
  const own = main === "approve" ? review?.ownApproval : undefined;
  const isRepeated = own?.given === true && !own.wouldCount;
  const withdrawal = refusalOf("withdraw");
  const [canReject, canWithdraw] = [!refusalOf("reject"), !withdrawal];
  const canDecide = !refusal || canReject || canWithdraw;
  const sendComment = (): void => {
    if (comment.trim() && !addComment.isPending) addComment.mutate({ comment: comment.trim() });
  };
  const button = (action: ReviewAction, disabled = false): object => ({
    loading: decision.isPending && decision.variables === action,
    disabled: disabled || decision.isPending,
    onClick: () => decision.mutate(action),
  });

  return (
    <section className="stack side-section" aria-label={heading}>
      <h2>{heading}</h2>
      {isAuthor && !review?.outdated && <p className="muted">You contributed to this change, so others review it.</p>}
      {refusal && hasMain && <Refused request={request} action={main} refusal={refusal} />}
      {withdrawal?.code === "kubernetesLogin" && <Refused request={request} action="withdraw" refusal={withdrawal} />}
      {isCut && !refusal && <CutNotice onShowAll={onShowAll} />}
      {own && (own.given || review?.approvalsCounted.includes(me.principal)) && (
        <Notice tone="success">You have approved {own.given ? "this" : "its pull request"}.</Notice>
      )}
      <Textarea
        id="review-comment"
        aria-label="Comment"
        placeholder={`Leave a comment${canReject ? " (required to reject)" : ""}. It cannot be edited, so keep secrets out.`}
        rows={3}
        resize="vertical"
        readOnly={addComment.isPending}
        value={comment}
        onChange={(event) => setComment(event.target.value)}
        onKeyDown={(event) => {
          if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) sendComment();
        }}
      />
      <ErrorAlert error={decision.error} />
      <ErrorAlert error={addComment.error} />
      {addComment.isSuccess && comment === "" && <CommentAdded />}
      <div className="row fill">
        {hasMain && (
          <Button
            className="go"
            leftSection={<CheckIcon />}
            {...button(main, Boolean(refusal) || isRepeated || settled !== main)}
          >
            {main === "publish" ? "Publish" : "Approve"}
          </Button>
        )}
        {canReject && isOnStandby(request) && (
          <CloseStandby
            request={request}
            label="Reject"
            disabled={decision.isPending || comment.trim() === ""}
            onConfirm={() => decision.mutate("reject")}
          />
        )}
        {canReject && !isOnStandby(request) && (
          <Button variant="default" className="danger" {...button("reject", comment.trim() === "")}>
            Reject
          </Button>
        )}
        {canWithdraw && isOnStandby(request) && (
          <CloseStandby
            request={request}
            label="Withdraw"
            disabled={decision.isPending}
            onConfirm={() => decision.mutate("withdraw")}
          />
        )}
        {canWithdraw && !isOnStandby(request) && (
          <Button variant="default" {...button("withdraw")}>
            Withdraw
          </Button>
        )}
        <Button
          variant="default"
          disabled={comment.trim() === "" || decision.isPending}
          loading={addComment.isPending}
          onClick={sendComment}
        >
          {canDecide && !isAuthor ? "Comment only" : "Comment"}
        </Button>
      </div>
      {own && own.missingAfter > 0 && !refusal && !isRepeated && (
        <p className="muted small">
          {own.wouldCount ? "Your approval is not enough" : "Your approval would not count"}: this needs at least{" "}
          {count(own.missingAfter, "approval")} from someone else.
        </p>
      )}
      {main === "approve" && request.standby && (
        <p className="muted small">Approval publishes nothing. It lets any one reviewer activate this later.</p>
      )}
      {!request.standby && request.operation !== "Govern" && !review?.outdated && <Outlook request={request} />}
    </section>
  );
}

/** When an open request is published, how it reaches applications, and whether it can be undone. */
function Outlook({ request }: { request: PublishRequest }): ReactNode {
  const { namespace, state, review, undoWindow, expiresAfter } = request;
  const workflow = useNamespace(namespace)?.effective?.workflow;
  const freeze = request.urgent ? "the freeze (unless its requester and approvers could lift that)" : "the freeze";
  const awaited = [
    review?.waiting && (review.waiting.reason === "Frozen" ? freeze : "its publish time"),
    workflow?.publish === "manual" && "someone to publish it",
  ].filter(Boolean);
  const publication =
    awaited.length > 0
      ? `${state === "Approved" ? "The" : "Once approved, the"} change waits for ${awaited.join(" and ")}.`
      : workflow && state !== "Approved" && "The last required approval publishes the change.";
  const undo =
    !isPositive(undoWindow) &&
    !expiresAfter &&
    "It has no undo window, so it cannot be undone, only reverted or rolled back.";
  return <p className="muted small">{[publication, rolloutNote(request), undo].filter(Boolean).join(" ")}</p>;
}
