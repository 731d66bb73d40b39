import { Modal, Textarea } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { useSingleMutation } from "../../api/mutation";
import { queryClient } from "../../api/queries";
import { dismissApproval } from "../../api/writes";
import { DialogFooter } from "../../components/DialogFooter";
import { Principal } from "../../components/Principal";
import { ErrorAlert } from "../../components/states";

interface Props {
  id: string;
  approver: string;
  onCancel: () => void;
  onDismissed: () => void;
}

export function DismissDialog({ id, approver, onCancel, onDismissed }: Props): ReactNode {
  const [comment, setComment] = useState("");
  const dismiss = useSingleMutation({
    mutationFn: () => dismissApproval(id, { approver, comment: comment.trim() || undefined }),
    onSuccess: onDismissed,
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["workflow"] }),
  });
  return (
    <Modal opened onClose={onCancel} title="Dismiss this approval?">
      <div className="stack">
        <p>
          The approval of <Principal name={approver} /> stops counting. They can approve again.
        </p>
        <Textarea
          label="Reason"
          placeholder="For the audit log"
          rows={3}
          data-autofocus
          value={comment}
          onChange={(event) => setComment(event.target.value)}
        />
        <ErrorAlert error={dismiss.error} />
        <DialogFooter tone="danger" loading={dismiss.isPending} onCancel={onCancel} onConfirm={() => dismiss.mutate()}>
          Dismiss approval
        </DialogFooter>
      </div>
    </Modal>
  );
}
