// Asks before a save for which the node's dry run has reported a loss of access, or a warning.
import { Modal } from "@mantine/core";
import type { ReactNode } from "react";

import type { Schemas } from "../../api/types";
import { useLogin } from "../../auth/login";
import { Warnings } from "../../components/consequences";
import { DialogFooter } from "../../components/DialogFooter";
import { Principal } from "../../components/Principal";
import { Notice } from "../../components/states";

interface Props {
  path: string;
  report: Schemas["SchemaReport"];
  disabled: boolean;
  loading: boolean;
  onCancel: () => void;
  onConfirm: () => void;
  /** What has gone wrong or changed since the dialog opened. */
  children: ReactNode;
}

function describe({ role, remainingRole, losesSecrets, waitsForApproval }: Schemas["AccessLossView"]): string {
  const weaker = remainingRole !== role && `${role} becomes ${remainingRole}`;
  const partly = [weaker, losesSecrets && "can no longer read secrets"].filter(Boolean).join(", and ");
  const loss = remainingRole ? partly : `no longer ${role}, and no other role`;
  return `${loss}, ${waitsForApproval ? "once this is approved" : "at once"}`;
}

export function SaveDialog({ path, report, children, ...footer }: Props): ReactNode {
  const { principal } = useLogin().me;
  const { accessLosses = [], warnings } = report;
  const own = accessLosses.find(({ subject }) => subject === principal);
  return (
    <Modal
      opened
      onClose={footer.onCancel}
      closeOnClickOutside={false}
      size="lg"
      title={`Save the settings of ${path}?`}
    >
      <div className="stack">
        {own?.role === "admin" && own.remainingRole !== "admin" && (
          <Notice tone="danger" title="You will no longer be an admin here">
            <p>Only another admin can give you the role back.</p>
          </Notice>
        )}
        {accessLosses.length > 0 && (
          <Notice tone="warning" title="Who loses access">
            <ul>
              {accessLosses.map((loss) => (
                <li key={loss.subject}>
                  <Principal name={loss.subject} />
                  {loss === own && " (you)"}: {describe(loss)}
                </li>
              ))}
            </ul>
            <p>This also applies below. Others keep what a group of theirs still grants.</p>
          </Notice>
        )}
        <Warnings warnings={warnings} />
        {children}
        <DialogFooter tone="danger" {...footer}>
          Save anyway
        </DialogFooter>
      </div>
    </Modal>
  );
}
