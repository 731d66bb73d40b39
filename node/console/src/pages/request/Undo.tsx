import { Button, Modal, Textarea } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { UndoIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";

import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { DialogFooter } from "../../components/DialogFooter";
import { ErrorAlert } from "../../components/states";
import { Moment } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { count } from "../../text";
import { refusalFor, Refused, useDecision } from "./decision";

/** For a published request with an undo window. `keys` is how many it changed. */
export function Undo({ request, keys }: { request: PublishRequest; keys: number }): ReactNode {
  const { config } = useLogin();
  const [isConfirming, { open, close }] = useDisclosure();
  if (!request.undoUntil || request.undone) return null;
  const refusal = refusalFor(request, "undo", config.mode);
  return (
    <section className="stack side-section" aria-label="Undo">
      <h2>Undo</h2>
      {refusal ? (
        <Refused request={request} action="undo" refusal={refusal} />
      ) : (
        <p>
          You can undo this without a review until <Moment at={request.undoUntil} />.
        </p>
      )}
      <Button
        variant="default"
        className="danger"
        leftSection={<UndoIcon />}
        disabled={Boolean(refusal)}
        onClick={open}
      >
        Undo
      </Button>
      {isConfirming && (
        <Modal opened onClose={close} title={<Visible text={`Undo ${request.object?.name ?? request.id}?`} />}>
          <UndoForm request={request} onClose={close}>
            <p>It restores {count(keys, "key")}.</p>
          </UndoForm>
        </Modal>
      )}
    </section>
  );
}

interface FormProps {
  request: PublishRequest;
  onClose: () => void;
  /** What the undo restores. */
  children: ReactNode;
}

export function UndoForm({ request, onClose, children }: FormProps): ReactNode {
  const [comment, setComment] = useState("");
  const decision = useDecision(request, comment, onClose);
  return (
    <div className="stack">
      <p>
        This changes <code>{request.namespace}</code> and the namespaces that inherit from it at once, without a review.
        Publishing the change again takes a new request.
      </p>
      {children}
      <Textarea
        label="Reason"
        placeholder="For the audit log"
        rows={3}
        data-autofocus
        value={comment}
        onChange={(event) => setComment(event.target.value)}
      />
      <ErrorAlert error={decision.error} />
      <DialogFooter
        tone="danger"
        loading={decision.isPending}
        onCancel={onClose}
        onConfirm={() => decision.mutate("undo")}
      >
        Undo now
      </DialogFooter>
    </div>
  );
}
