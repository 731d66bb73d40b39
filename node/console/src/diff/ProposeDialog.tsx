import { Modal } from "@mantine/core";
import { type ReactNode, useMemo, useState } from "react";

import type { Submission } from "../api/types";
import { useDryRun } from "../api/writes";
import { Loading } from "../components/states";
import { SubmitForm } from "../components/SubmitForm";
import { Visible } from "../components/Visible";
import { count } from "../text";
import { ChangeList } from "./ChangeList";
import { changesOf } from "./changes";

interface Props {
  title: string;
  /** Its reason is a suggestion. */
  submission: Submission;
  onClose: () => void;
  command?: (reason: string) => string | undefined;
  /** Other ways to do it, below the form. */
  footer?: (reason: string) => ReactNode;
}

/** Shows what a rollback, revert or promotion would change, and submits it. */
export function ProposeDialog({ title, submission, onClose, command, footer }: Props): ReactNode {
  const [reason, setReason] = useState(submission.reason ?? "");
  const dryRun = useDryRun(submission);
  const changes = useMemo(() => dryRun.data && changesOf(dryRun.data), [dryRun.data]);
  return (
    <Modal opened onClose={onClose} size={880} title={<Visible text={title} />}>
      <div className="stack">
        {changes && <ChangeList changes={changes} heading={count(changes.length, "changed key")} />}
        {dryRun.isPending && <Loading />}
        <SubmitForm
          namespace={submission.namespace}
          submission={submission}
          dryRun={dryRun}
          reason={reason}
          onReasonChange={setReason}
          command={command?.(reason)}
        />
        {footer?.(reason)}
      </div>
    </Modal>
  );
}
