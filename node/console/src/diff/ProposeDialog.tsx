import { Modal } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { type ReactNode, useMemo, useState } from "react";

import { ApiError } from "../api/client";
import type { ConflictedFile, Submission } from "../api/types";
import { TYPING_PAUSE_MS, useDryRun } from "../api/writes";
import { FreezeNotice } from "../components/FreezeNotice";
import { Loading } from "../components/states";
import { SubmitForm } from "../components/SubmitForm";
import { Visible } from "../components/Visible";
import { NO_TERMS, type Terms, termsOf, type TermsInput } from "../terms";
import { count } from "../text";
import { ChangeList } from "./ChangeList";
import { changesOf } from "./changes";

interface Props {
  title: string;
  /** Its reason and urgency are suggestions. */
  submission: Submission;
  /** Added to whatever reason is given. */
  note?: string;
  onClose: () => void;
  command?: (reason: string, terms: Terms) => string | undefined;
  /** Other ways to do it, below the form. */
  footer?: (reason: string) => ReactNode;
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
  note,
  command,
  footer,
  conflicts,
}: Omit<Props, "title" | "onClose">): ReactNode {
  const [reason, setReason] = useState(submission.reason ?? "");
  const [terms, setTerms] = useState<TermsInput>({ ...NO_TERMS, urgent: submission.urgent });
  const [settled] = useDebouncedValue(terms, TYPING_PAUSE_MS);
  const dryRun = useDryRun({ ...submission, ...termsOf(settled) });
  const changes = useMemo(() => dryRun.data && changesOf(dryRun.data), [dryRun.data]);
  const conflicted = dryRun.error instanceof ApiError ? dryRun.error.problem.conflicts : undefined;
  if (conflicts && conflicted?.length) return conflicts(conflicted);
  return (
    <div className="stack">
      <FreezeNotice namespace={submission.namespace} />
      {changes && <ChangeList changes={changes} heading={count(changes.length, "changed key")} />}
      {dryRun.isPending && <Loading />}
      <SubmitForm
        namespace={submission.namespace}
        submission={{ ...submission, ...termsOf(terms) }}
        dryRun={dryRun}
        isBehind={settled !== terms}
        terms={terms}
        onTermsChange={setTerms}
        reason={reason}
        note={note}
        onReasonChange={setReason}
        command={command?.(reason, termsOf(terms))}
      />
      {footer?.(reason)}
    </div>
  );
}
