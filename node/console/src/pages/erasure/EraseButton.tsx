import { Button, Modal } from "@mantine/core";
import type { ReactNode } from "react";

import { useTargetDescription } from "../../api/erasures";
import { useNamespace } from "../../api/queries";
import type { ErasureTarget } from "../../api/types";
import { useIsAdmin } from "../../auth/login";
import { onDemand } from "../../components/onDemand";
import { useOverlays } from "../../components/overlays";
import { Visible } from "../../components/Visible";

const EraseForm = onDemand("erase", async () => (await import("./EraseForm")).EraseForm);

interface Props {
  namespace: string;
  target: ErasureTarget;
  /** For the values of a request: the keys to choose from. */
  keys?: string[];
  size?: "xs" | "compact-xs";
}

/** Nothing unless this login is an admin of `namespace`. */
export function EraseButton({ size = "xs", ...props }: Props): ReactNode {
  const title = `Erase ${useTargetDescription(props.target)}`;
  const { showDialog } = useOverlays();
  if (!useIsAdmin(useNamespace(props.namespace))) return null;
  const { kind } = props.target;
  const dialog = (close: () => void): ReactNode => (
    <Modal opened onClose={close} size={720} title={<Visible text={title} />} classNames={{ title: "wraps" }}>
      <EraseForm {...props} onClose={close} />
    </Modal>
  );
  return (
    <Button variant="default" size={size} flex="none" aria-label={title} onClick={() => showDialog(dialog)}>
      {kind === "values" || kind === "reason" ? `Erase the ${kind}` : "Erase"}
    </Button>
  );
}
