import { Button, Modal } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { DialogFooter } from "../../components/DialogFooter";
import { Visible } from "../../components/Visible";

interface Props {
  request: PublishRequest;
  disabled: boolean;
  onConfirm: () => void;
}

/** Asks first, since people on call count on an approved standby change. */
export function WithdrawStandby({ request: { id, temporary }, disabled, onConfirm }: Props): ReactNode {
  const [isConfirming, { open, close }] = useDisclosure();
  const confirm = (): void => {
    close();
    onConfirm();
  };
  return (
    <>
      <Button variant="default" disabled={disabled} onClick={open}>
        Withdraw
      </Button>
      {isConfirming && (
        <Modal opened onClose={close} title={<Visible text={`Withdraw ${temporary?.standby ?? id}?`} />}>
          <div className="stack">
            <p>
              Nobody can activate or extend this standby change until it is submitted again, and has any approvals that
              it needs.
            </p>
            <DialogFooter tone="danger" onCancel={close} onConfirm={confirm}>
              Withdraw
            </DialogFooter>
          </div>
        </Modal>
      )}
    </>
  );
}
