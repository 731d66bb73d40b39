import { Button, Modal } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { useDryRunOf, type ValueAction } from "../../api/actions";
import { useLogin } from "../../auth/login";
import { Loading } from "../../components/states";
import { Visible } from "../../components/Visible";
import { Proposal } from "../../diff/ProposeDialog";
import { shownKey } from "../../keys";
import { urls } from "../../urls";
import { ActionForm } from "./ActionForm";

interface Props {
  namespace: string;
  name: string;
  to: number;
  onClose: () => void;
}

/** Rolls a key back at once if a dry run shows that this login may, and otherwise by a request. */
export function RollbackDialog({ namespace, name: key, to, onClose }: Props): ReactNode {
  const { me } = useLogin();
  const [, navigate] = useLocation();
  const action: ValueAction = { kind: "rollback", namespace, key, toVersion: to };
  const { data, isPending } = useDryRunOf(action);
  // `kubectl confman ui` makes a request of every rollback.
  const mayBeInstant = data?.isRequest === false && me.credential !== "kubernetesLogin";
  // The choice stays as it was made, so that the button never changes its meaning under the pointer.
  const [isInstant, setInstant] = useState<boolean>();
  if (isInstant === undefined && !isPending) setInstant(mayBeInstant);
  const [reason, setReason] = useState<string>();
  const title = `Roll back ${shownKey(key)} to version ${to}`;
  const onDone = (): void => {
    onClose();
    navigate(urls.history(namespace, key));
  };
  return (
    <Modal opened onClose={onClose} size={880} title={<Visible text={title} />}>
      <div className="stack">
        {isInstant === undefined ? (
          <Loading />
        ) : isInstant ? (
          <ActionForm
            action={action}
            label="Roll back"
            confirm="Roll back now, without review"
            tone="danger"
            reason={reason ?? ""}
            onReasonChange={setReason}
            onCancel={onClose}
            onDone={onDone}
          />
        ) : (
          <Proposal
            submission={{ namespace, changes: [{ key, operation: "Rollback", toVersion: to }], reason: title }}
            typedReason={[reason, setReason]}
          />
        )}
        {(isInstant === true || mayBeInstant) && (
          <div className="row">
            <Button variant="default" size="xs" onClick={() => setInstant(!isInstant)}>
              {isInstant ? "Submit a request instead" : "Roll back now instead"}
            </Button>
          </div>
        )}
      </div>
    </Modal>
  );
}
