import { Checkbox, Textarea } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import { readRequest, refreshAfterDecision } from "../../api/queries";
import { decideRollout, useRollout } from "../../api/rollouts";
import type { Action } from "../../api/types";
import { activate, decide } from "../../api/writes";
import { DialogFooter } from "../../components/DialogFooter";
import { ErrorAlert, Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { urls } from "../../urls";
import { isWayBack, whoIsNeeded, wordsOf } from "./words";

interface Props {
  action: Action;
  /** The digest of the request on the screen, which an undo needs. */
  digest?: string;
  /** The `revision` of the rollout on the screen, so that the decision cannot apply to a later stage or change. */
  revision?: number;
  /** Confirming is not the usual next step, so its button is plain. */
  isRisky?: boolean;
  onClose: () => void;
  /** The changes that it acts on. */
  children: ReactNode;
}

/** Says what an action does and who else is needed, and sends it. */
export function ActionForm({ action, digest = "", revision, isRisky, onClose, children }: Props): ReactNode {
  const [reason, setReason] = useState("");
  const [full, setFull] = useState(false);
  const { action: kind, namespace, request } = action;
  const [, navigate] = useLocation();
  const send = useSingleMutation({
    mutationFn: async () => {
      const comment = reason.trim() || undefined;
      if (kind === "promote" || kind === "retry" || kind === "abort") {
        const { carriers, decided = [] } = await decideRollout(namespace, {
          action: kind,
          request,
          full,
          revision,
          comment,
        });
        return carriers?.length ? firstCarried(decided) : undefined;
      }
      const id = request ?? "";
      if (kind === "deactivate") await activate(id, { end: true, comment });
      else await decide({ id, digest }, "undo", reason);
      return firstCarried([id]);
    },
    onSuccess: (carried) => {
      onClose();
      // This dialog disappears with the row that opened it, so the request's page shows what is left to do.
      if (carried) navigate(urls.request(carried));
    },
    onSettled: refreshAfterDecision,
  });
  return (
    <div className="stack">
      <Effect action={action} skipsStages={full} />
      {kind === "abort" && <Unstaged namespace={namespace} />}
      {children}
      {!isWayBack(action) && (
        <Checkbox
          label="Skip all remaining stages"
          checked={full}
          onChange={(event) => setFull(event.target.checked)}
        />
      )}
      <Textarea
        label="Reason"
        placeholder="Optional, for the audit log"
        rows={2}
        data-autofocus
        value={reason}
        onChange={(event) => setReason(event.target.value)}
      />
      <ErrorAlert error={send.error} />
      <DialogFooter
        tone={isWayBack(action) ? "danger" : isRisky ? undefined : "go"}
        loading={send.isPending}
        onCancel={onClose}
        onConfirm={() => send.mutate()}
      >
        {wordsOf(action).label}
        {isWayBack(action) && " now"}
      </DialogFooter>
    </div>
  );
}

/** The first of the requests `ids` whose values another change still has. */
async function firstCarried(ids: string[]): Promise<string | undefined> {
  for (const id of ids) {
    // The decision has succeeded, even if this read fails.
    const request = await readRequest(id).catch(() => undefined);
    if (request?.delivery?.carriers?.length) return id;
  }
  return undefined;
}

export function Effect({ action, skipsStages }: { action: Action; skipsStages?: boolean }): ReactNode {
  const { label, effect } = wordsOf(action);
  const needs = skipsStages ? "secondPublisher" : action.needs;
  return (
    <Notice tone={needs === "nobody" ? "info" : "warning"} title={`${label}. ${whoIsNeeded({ ...action, needs })}`}>
      <p>{skipsStages ? "All applications get the change at once, and the bake begins." : effect}</p>
      {action.urgent && <p>Keep it urgent, or it waits for a freeze or for other changes.</p>}
    </Notice>
  );
}

function Unstaged({ namespace }: { namespace: string }): ReactNode {
  const unstaged = useRollout(namespace).data?.unstaged ?? [];
  if (unstaged.length === 0) return null;
  return (
    <Notice tone="warning">
      <p>
        These are in no stage, and keep the change: <Visible text={unstaged.join(", ")} />.
      </p>
    </Notice>
  );
}
