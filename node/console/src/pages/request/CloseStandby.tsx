import { Button, Modal } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { DialogFooter } from "../../components/DialogFooter";
import { Visible } from "../../components/Visible";

interface Props {
  request: PublishRequest;
  label: "Withdraw" | "Reject";
  disabled: boolean;
  onConfirm: () => void;
}

/** Asks first, since people on call count on an approved standby change. */
export function CloseStandby({ request: { id, temporary }, label, disabled, onConfirm }: Props): ReactNode {
  const [isConfirming, { open, close }] = useDisclosure();
  const confirm = (): void => {
    close();
    onConfirm();
  };
  return (
    <>
      <Button
        variant="default"
        className={label === "Reject" ? "danger" : undefined}
        disabled={disabled}
        onClick={open}
      >
        {label}
      </Button>
      {isConfirming && (
        <Modal opened onClose={close} title={<Visible text={`${label} ${temporary?.standby ?? id}?`} />}>
          <div className="stack">
            <p>
              Nobody can activate or extend this standby change until it is submitted again, and has any approvals that
              it needs.
            </p>
            {temporary?.isActive && <p>It is active, and its activation goes on until it expires or is ended.</p>}
            <DialogFooter tone="danger" onCancel={close} onConfirm={confirm}>
              {label}
            </DialogFooter>
          </div>
        </Modal>
      )}
    </>
  );
}
