import { Modal } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { type ReactNode, useMemo, useState } from "react";

import { usePreview } from "../api/actions";
import { ApiError } from "../api/client";
import type { ConflictedFile, Submission } from "../api/types";
import { TYPING_PAUSE_MS, useDryRun } from "../api/writes";
import { FreezeNotice } from "../components/FreezeNotice";
import { ErrorAlert, Loading } from "../components/states";
import { SubmitForm } from "../components/SubmitForm";
import { Visible } from "../components/Visible";
import { Readers } from "../pages/actions/Readers";
import { NO_TERMS, type Terms, termsOf, type TermsInput } from "../terms";
import { count } from "../text";
import { ChangeList } from "./ChangeList";
import { changesOf } from "./changes";

/** What was typed as the reason, if anything, and its setter. */
export type TypedReason = [string | undefined, (reason: string) => void];

interface Props {
  title: string;
  /** Its reason and urgency are suggestions. */
  submission: Submission;
  /** For a caller that offers other forms with the same reason. */
  typedReason?: TypedReason;
  /** Added to whatever reason is given. */
  note?: string;
  onClose: () => void;
  command?: (reason: string, terms: Terms) => string | undefined;
  /** Other ways to do it, below the form. */
  footer?: ReactNode;
  /** Replaces the form while the node cannot merge these files. */
  conflicts?: (files: ConflictedFile[]) => ReactNode;
}

/** Shows what a rollback, revert or promotion would change, and submits it. */
export function ProposeDialog({ title, onClose, ...proposal }: Props): ReactNode {
  return (
    <Modal opened onClose={onClose} size={880} title={<Visible text={title} />}>
      <Proposal {...proposal} />
    </Modal>
  );
}

export function Proposal({
  submission,
  typedReason,
  note,
  command,
  footer,
  conflicts,
}: Omit<Props, "title" | "onClose">): ReactNode {
  const ownReason = useState<string>();
  const [reason = submission.reason ?? "", setReason] = typedReason ?? ownReason;
  const [terms, setTerms] = useState<TermsInput>({ ...NO_TERMS, urgent: submission.urgent });
  const [settled] = useDebouncedValue(terms, TYPING_PAUSE_MS);
  const checked = { ...submission, ...termsOf(settled) };
  const dryRun = useDryRun(checked);
  const preview = usePreview({ kind: "submit", namespace: submission.namespace, submission: checked });
  // Without a temporary value or a rollout, the diff says what applications get.
  const isStaged = preview.shown?.applications.some(({ isWithheld }) => isWithheld);
  const readers = isStaged || dryRun.data?.review?.unsettled?.length ? preview.shown : undefined;
  const changes = useMemo(() => dryRun.data && changesOf(dryRun.data), [dryRun.data]);
  const conflicted = dryRun.error instanceof ApiError ? dryRun.error.problem.conflicts : undefined;
  if (conflicts && conflicted?.length) return conflicts(conflicted);
  return (
    <div className="stack">
      <FreezeNotice namespace={submission.namespace} />
      {changes && <ChangeList changes={changes} heading={count(changes.length, "changed key")} />}
      {dryRun.isPending && <Loading />}
      {readers && <Readers dryRun={readers} />}
      {!dryRun.error && <ErrorAlert error={preview.query.error} retry={preview.query.refetch} />}
      <SubmitForm
        namespace={submission.namespace}
        submission={{ ...submission, ...termsOf(terms) }}
        dryRun={dryRun}
        preview={preview}
        isBehind={settled !== terms}
        terms={terms}
        onTermsChange={setTerms}
        reason={reason}
        note={note}
        onReasonChange={setReason}
        command={command?.(reason, termsOf(terms))}
      />
      {footer}
    </div>
  );
}
