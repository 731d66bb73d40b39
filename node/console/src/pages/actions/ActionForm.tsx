import { Textarea } from "@mantine/core";
import type { ReactNode } from "react";

import { type DryRun, perform, usePreview, type ValueAction } from "../../api/actions";
import { hasStatus, isRefusal } from "../../api/client";
import { useSingleMutation } from "../../api/mutation";
import { refreshAfterDecision } from "../../api/queries";
import { Warnings } from "../../components/consequences";
import { DialogFooter } from "../../components/DialogFooter";
import { useOverlays } from "../../components/overlays";
import { ErrorAlert, Loading, Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { ChangedNotice, Readers } from "./Readers";
import { describeDelivery, whoIsNeeded } from "./words";

const DONE: Record<ValueAction["kind"], string> = {
  undo: "The change was undone",
  activate: "The standby change was activated",
  deactivate: "The activation was ended",
  rollback: "The key was rolled back",
  promote: "The change was promoted",
  retry: "The change was retried",
  abort: "The change was aborted",
  submit: "The request was submitted",
};

/** The caller keeps the reason, so that it survives the choice of another action. */
export interface Reason {
  reason: string;
  onReasonChange: (reason: string) => void;
}

interface Props extends Reason {
  action: ValueAction;
  /** True while `action` lacks the latest input. */
  isBehind?: boolean;
  label: string;
  /** The label of the button, if it is not `label`. */
  confirm?: string;
  tone: "danger" | "go" | undefined;
  onCancel: () => void;
  /** Gets the node's response. */
  onDone: (response: unknown) => unknown;
  /** Further facts and fields. */
  children?: (dryRun: DryRun | undefined) => ReactNode;
}

/** Shows the dry run of an action, and sends the action if it still does the same. */
export function ActionForm(props: Props): ReactNode {
  const { action, label, reason } = props;
  const { announce } = useOverlays();
  const preview = usePreview(action);
  const { query, shown, accepted } = preview;
  const send = useSingleMutation({
    mutationFn: (dryRun: DryRun) => perform(action, dryRun, reason),
    onSuccess: async (response, dryRun) => {
      await props.onDone(response);
      announce(resultOf(action, dryRun));
    },
    onSettled: refreshAfterDecision,
  });
  // The action's own event may arrive before its response.
  const isSent = send.isPending;
  const delivery = shown && (describeDelivery(shown) ?? (action.kind === "promote" && ACCEPTED));
  // A new dry run says why the action was refused.
  const isExplained = isRefusal(send.error) && (hasStatus(send.error, 412) || query.error !== null);
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        if (accepted && !props.isBehind) send.mutate(accepted);
      }}
    >
      {query.isPending && <Loading />}
      {shown && (
        <>
          <Notice tone={shown.needs === "nobody" ? "info" : "warning"} title={`${label}. ${whoIsNeeded(shown)}`}>
            {delivery && (
              <p>
                <Visible text={delivery} />
              </p>
            )}
          </Notice>
          <Readers dryRun={shown} />
          <Warnings warnings={shown.warnings} />
        </>
      )}
      {props.children?.(shown)}
      <Textarea
        label="Reason"
        placeholder="Optional, for the audit log"
        rows={2}
        data-autofocus
        value={reason}
        onChange={(event) => props.onReasonChange(event.target.value)}
      />
      {!isSent && <ErrorAlert error={query.error} retry={isRefusal(query.error) ? undefined : query.refetch} />}
      {!isSent && <ChangedNotice preview={preview} error={send.error} />}
      {!isExplained && <ErrorAlert error={send.error} />}
      <DialogFooter tone={props.tone} disabled={!accepted || props.isBehind} loading={isSent} onCancel={props.onCancel}>
        {props.confirm ?? label}
      </DialogFooter>
    </form>
  );
}

const ACCEPTED = "The rollout then has finished with the change, which can no longer be aborted.";

function resultOf({ kind, namespace }: ValueAction, { needs, applications }: DryRun): string {
  if (needs === "secondPublisher") return `Your promotion in ${namespace} waits for a second reviewer.`;
  const isWithheld = kind !== "abort" && applications.some((audience) => audience.isWithheld);
  return `${DONE[kind]} in ${namespace}.${isWithheld ? " A rollout withholds it from some applications." : ""}`;
}
