import { Button, Modal } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import type { ReactNode } from "react";

import { count } from "../../text";

interface Props {
  keys: number;
  drafts: number;
  disabled: boolean;
  onDiscard: () => void;
}

export function DiscardAll({ keys, drafts, disabled, onDiscard }: Props): ReactNode {
  const [isOpen, { open, close }] = useDisclosure();
  return (
    <>
      <Button variant="default" className="danger" disabled={disabled} onClick={open}>
        Discard all
      </Button>
      <Modal opened={isOpen} onClose={close} title="Discard all edits?">
        <div className="stack">
          <p>
            This discards the edits of {count(keys, "key")}
            {drafts > 0 && `, and deletes ${count(drafts, "draft")} of yours`}. It cannot be undone.
          </p>
          <div className="row end">
            <Button variant="default" data-autofocus onClick={close}>
              Keep editing
            </Button>
            <Button
              variant="default"
              className="danger"
              onClick={() => {
                close();
                onDiscard();
              }}
            >
              Discard
            </Button>
          </div>
        </div>
      </Modal>
    </>
  );
}
