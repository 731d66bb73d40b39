import { Button, Loader, Textarea } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import type { Preview } from "../api/actions";
import { hasStatus, isRefusal } from "../api/client";
import { withDrafts } from "../api/drafts";
import { useSingleMutation } from "../api/mutation";
import { queryClient, refreshAfterDecision, useNamespace } from "../api/queries";
import type { Namespace, PublishRequest, Schemas, Submission } from "../api/types";
import { submit } from "../api/writes";
import { useLogin, useRefusal } from "../auth/login";
import { kubectlSubmit, shellCommand } from "../commands";
import { ChangedNotice } from "../pages/actions/Readers";
import { termsOf, type TermsInput } from "../terms";
import { count } from "../text";
import { PUBLISH_NOW, unreviewedOutcome } from "../unreviewed";
import { urls } from "../urls";
import { CodeBlock } from "./CodeBlock";
import { Consequences, Impact, rolloutNote } from "./consequences";
import { useOverlays } from "./overlays";
import { Prose } from "./Prose";
import { ErrorAlert, Notice } from "./states";
import { TermsFields } from "./TermsFields";

interface Props {
  namespace: string;
  /** Undefined while there is nothing to submit. */
  submission: Submission | undefined;
  dryRun: UseQueryResult<PublishRequest>;
  /** Ties the submission to what the page says that applications get. */
  preview?: Preview;
  /** True while `dryRun` is of an earlier submission. */
  isBehind?: boolean;
  reason: string;
  /** What reviewers must know. It is added to the reason. */
  note?: string;
  onReasonChange: (reason: string) => void;
  /** The caller puts them into `submission`, so that the dry run checks them. */
  terms: TermsInput;
  onTermsChange: (terms: TermsInput) => void;
  /** Runs on submitting, and returns what to send. */
  prepare?: (submission: Submission) => Promise<Submission>;
  onSubmitted?: (sent: Submission, request: PublishRequest) => void;
  /** Does the same through Kubernetes, where a manifest of the changes cannot. */
  command?: string;
}

/** Includes unchanged keys, whose values are sent too. */
export function secretKeys(request: PublishRequest | undefined): Set<string> {
  const all = request?.key ? [{ ...request, key: request.key }] : (request?.changes ?? []);
  return new Set(all.filter((change) => change.sensitive && change.type !== "secret-ref").map(({ key }) => key));
}

/** The node's verdict on a submission, its reason, and the button that submits it. */
export function SubmitForm(props: Props): ReactNode {
  const { submission, dryRun, preview, reason, note } = props;
  const { announce } = useOverlays();
  const fullReason = [reason.trim(), note].filter(Boolean).join("\n\n");
  const { config, me } = useLogin();
  const [, navigate] = useLocation();
  const namespace = useNamespace(props.namespace);
  const workflow = namespace?.effective?.workflow;
  const isPublisher = !useRefusal(props.namespace, "publisher");
  const isChecking =
    submission !== undefined && (props.isBehind === true || dryRun.isPending || dryRun.isPlaceholderData);
  const checked = submission && !isChecking && !dryRun.error ? dryRun.data : undefined;
  // Adding or deleting an override that equals the inherited value has an empty diff, but is a change.
  const isSame = checked?.review?.diff?.entries.length === 0 && !checked.review.effective?.length;
  // What is live now says nothing about a change for later, nor the diff about a temporary or withheld value.
  const changesNothing = isSame && !checked.standby && !checked.publishAt && !checked.review?.unsettled?.length;
  const isClosed = config.mode !== "kubectl" && namespace?.effective?.workflow.channels?.http === false;

  const send = useSingleMutation({
    mutationFn: async (given: Submission) => {
      const body = (await props.prepare?.(given)) ?? given;
      const sent = config.mode === "kubectl" ? await withDrafts(body, secretKeys(checked), me.principal) : body;
      return submit(sent, preview?.accepted?.digest);
    },
    onError: () => preview && refreshAfterDecision(),
    onSuccess: (request, sent) => {
      void queryClient.invalidateQueries({ queryKey: ["workflow"] });
      navigate(urls.request(request.id));
      const done = request.state === "Published" ? "published" : "submitted";
      if (preview) announce(`The request was ${done} in ${request.namespace}.`);
      props.onSubmitted?.(sent, request);
      if (request.state === "Published")
        void queryClient.invalidateQueries({ queryKey: ["values"], refetchType: "none" });
    },
  });

  const awaitsPreview = preview && !preview.accepted;
  const shown = submission && !dryRun.error ? dryRun.data : undefined;
  // Only a disabled button shows this guess.
  const expected = isPublisher && workflow?.minApprovers === 0 ? PUBLISH_NOW : undefined;
  const unreviewed = shown ? unreviewedOutcome(shown, workflow) : expected;
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        if (submission && !awaitsPreview) send.mutate({ ...submission, reason: fullReason || undefined });
      }}
    >
      <Textarea
        label="Reason"
        placeholder={unreviewed ? "Say why, for the history" : "Tell the reviewers why"}
        rows={3}
        resize="vertical"
        value={reason}
        onChange={(event) => props.onReasonChange(event.target.value)}
      />
      {note && (
        <Notice tone="warning" title={unreviewed ? "This is added to the reason" : "Reviewers will also read this"}>
          <Prose text={note} />
        </Notice>
      )}
      <TermsFields namespace={namespace} value={props.terms} onChange={props.onTermsChange} />
      {submission && <ErrorAlert error={dryRun.error} retry={isRefusal(dryRun.error) ? undefined : dryRun.refetch} />}
      {shown && <Consequences request={shown} />}
      {preview && !send.isPending && <ChangedNotice preview={preview} error={send.error} />}
      {!(preview && hasStatus(send.error, 412)) && <ErrorAlert error={send.error} />}
      {isClosed ? (
        <ClosedChannel {...props} reason={fullReason} owner={namespace} checked={checked} />
      ) : (
        <Button
          type="submit"
          className="go"
          disabled={!checked || changesNothing || awaitsPreview}
          loading={send.isPending}
        >
          {unreviewed?.button ?? "Submit for review"}
        </Button>
      )}
      <p className="muted small row" role="status">
        {isChecking && (
          <>
            <Loader size={12} /> Checking…
          </>
        )}
        {changesNothing && "These values are live already."}
        {checked?.review && !changesNothing && verdictOf(checked, checked.review, unreviewed?.effect)}
      </p>
      {shown?.review?.impact && <Impact namespace={props.namespace} impact={shown.review.impact} />}
    </form>
  );
}

function verdictOf(dryRun: PublishRequest, review: Schemas["ReviewView"], unreviewedEffect?: string): string {
  const [rules, warnings] = [review.unmetRules ?? [], dryRun.warnings ?? []];
  if (rules.some(({ unmeetable }) => unmeetable)) return "You can submit it, but it cannot get its approvals.";
  const validity = warnings.length > 0 ? `You can submit it despite ${count(warnings.length, "warning")}.` : "Valid.";
  const approvals = count(review.approvalsMissing ?? review.approvalsNeeded, "approval");
  const effect = unreviewedEffect ?? `It needs ${rules.length > 0 ? "at least " : ""}${approvals}.`;
  return [validity, effect, rolloutNote(dryRun)].filter(Boolean).join(" ");
}

function ClosedChannel(props: Props & { owner: Namespace; checked: PublishRequest | undefined }): ReactNode {
  const { owner, checked, submission, reason } = props;
  const [name] = useState(() => `edit-${Date.now().toString(36)}`);
  const object = owner.managedBy;
  const secrets = secretKeys(checked);
  const holdsSecret = submission?.changes?.some(({ key, operation }) => secrets.has(key) && !operation);
  const manifest =
    object && checked && submission?.changes && !holdsSecret
      ? kubectlSubmit(
          object,
          name,
          submission.changes,
          reason.trim(),
          termsOf(props.terms),
          submission.expectedRevision,
          submission.amends,
        )
      : undefined;
  const command = props.command ?? manifest;
  return (
    <Notice tone="info" title={`${owner.path} takes requests only through Kubernetes`}>
      {command && (
        <>
          <p>This command submits the change as your Kubernetes user:</p>
          <CodeBlock text={command} />
        </>
      )}
      <p>{command ? "Or open" : "Open"} a console that can submit it:</p>
      <CodeBlock
        text={shellCommand(["kubectl", "confman", "ui", ...(object ? ["-n", object.kubernetesNamespace] : [])])}
      />
    </Notice>
  );
}
