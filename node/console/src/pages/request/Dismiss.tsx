import { Button, Modal, Textarea } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { type ReactNode, useState } from "react";

import { useSingleMutation } from "../../api/mutation";
import { queryClient } from "../../api/queries";
import { dismissApproval } from "../../api/writes";
import { DialogFooter } from "../../components/DialogFooter";
import { Principal } from "../../components/Principal";
import { ErrorAlert } from "../../components/states";

export function Dismiss({ id, approver }: { id: string; approver: string }): ReactNode {
  const [isConfirming, { open, close }] = useDisclosure();
  const [comment, setComment] = useState("");
  const dismiss = useSingleMutation({
    mutationFn: () => dismissApproval(id, { approver, comment: comment.trim() || undefined }),
    onSuccess: close,
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["workflow"] }),
  });
  return (
    <>
      <Button
        size="compact-xs"
        flex="none"
        variant="default"
        aria-label={`Dismiss the approval of ${approver}`}
        onClick={open}
      >
        Dismiss
      </Button>
      {isConfirming && (
        <Modal opened onClose={close} title="Dismiss this approval?">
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
            <DialogFooter tone="danger" loading={dismiss.isPending} onCancel={close} onConfirm={() => dismiss.mutate()}>
              Dismiss approval
            </DialogFooter>
          </div>
        </Modal>
      )}
    </>
  );
}
