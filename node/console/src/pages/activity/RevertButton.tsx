// The quickest way back from a change: an undo, else a reviewed revert, else a restore of the whole namespace.
import { Button, Modal } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import { useQueries } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { requestQuery, useNamespace, useRequest } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { kubectlRevert } from "../../commands";
import { useOpenRequests } from "../../components/OpenRequests";
import { Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { requestedChanges } from "../../diff/changes";
import { ProposeDialog } from "../../diff/ProposeDialog";
import { isWithin } from "../../paths";
import { isAhead } from "../../terms";
import { count } from "../../text";
import { urls } from "../../urls";
import { refusalFor, Refused } from "../request/decision";
import { UndoForm } from "../request/Undo";
import { ChangedKeys } from "./ChangedKeys";
import { type Activity, inverseOf } from "./changes";
import { RestorePreview } from "./RestoreDialog";

type Action = "Undo" | "Revert" | "Restore to before";

interface DialogProps {
  change: Activity;
  onClose: () => void;
}

function actionFor({ action, request, keys }: Activity): Action {
  if (keys.some(({ replaced }) => replaced) || (request && action !== "config.published")) return "Restore to before";
  return isAhead(request?.undoUntil) ? "Undo" : "Revert";
}

/** The ID of an open request that would take `change` back. Only one for the same keys needs to be read. */
function usePendingRevert(change: Activity, isReadable: boolean): string | undefined {
  const { namespace, keys } = change;
  const isRevertible = isReadable && actionFor(change) === "Revert";
  const candidates = useOpenRequests(isRevertible ? namespace : undefined).get(keys[0]?.key ?? "") ?? [];
  const sameKeys = candidates.filter(({ changedKeys }) => changedKeys?.length === keys.length);
  const requests = useQueries({ queries: sameKeys.map(({ id }) => requestQuery(id)) });
  const inverse = new Map(inverseOf(change).map((each) => [each.key, each]));
  const reverts = (request: PublishRequest): boolean =>
    requestedChanges(request).every(({ key, operation, toVersion }) => {
      const wanted = inverse.get(key);
      return wanted?.operation === operation && (wanted.toVersion ?? 0) === (toVersion ?? 0);
    });
  return requests.find(({ data }) => data && reverts(data))?.data?.id;
}

export function RevertButton({ change }: { change: Activity }): ReactNode {
  const { me } = useLogin();
  const { namespace, request, time } = change;
  const [open, setOpen] = useState<Action>();
  const isReadable = useNamespace(namespace) !== undefined;
  const pending = usePendingRevert(change, isReadable);
  if (!isReadable || !me.roles.some((held) => held.role !== "viewer" && isWithin(namespace, held.namespace)))
    return null;
  if (change.keys.some(({ before }) => before?.erased)) return null;
  const action = actionFor(change);
  const onClose = (): void => setOpen(undefined);
  const title = `Revert the change to ${change.keys[0]?.key ?? namespace}`;
  if (pending && action === "Revert" && !open) {
    return (
      <Link className="label" data-tone="warning" href={urls.request(pending)}>
        Revert pending
      </Link>
    );
  }
  return (
    <>
      <Button
        variant="default"
        size="xs"
        className={action === "Undo" ? "danger" : undefined}
        leftSection={<UndoIcon size={14} />}
        onClick={() => setOpen(action)}
      >
        {action}
      </Button>
      {open === "Undo" && request && (
        <UndoDialog id={request.id} change={change} onClose={onClose} onRevert={() => setOpen("Revert")} />
      )}
      {open === "Revert" &&
        (request ? (
          <RevertDialog id={request.id} change={change} onClose={onClose} />
        ) : (
          <ProposeDialog
            title={title}
            submission={{ namespace, changes: inverseOf(change), reason: title }}
            onClose={onClose}
          />
        ))}
      {open === "Restore to before" && (
        <RestorePreview namespace={namespace} time={new Date(Date.parse(time) - 1).toISOString()} onClose={onClose} />
      )}
    </>
  );
}

function RevertDialog({ id, change, onClose }: DialogProps & { id: string }): ReactNode {
  const request = useRequest(id).data;
  const title = `Revert ${change.request?.name ?? id}`;
  return (
    <ProposeDialog
      title={title}
      submission={{ namespace: change.namespace, reverts: id, reason: title }}
      command={(reason, terms) => request && kubectlRevert(request, reason, terms)}
      onClose={onClose}
    />
  );
}

type UndoProps = DialogProps & { onRevert: () => void };

function UndoDialog({ id, ...props }: UndoProps & { id: string }): ReactNode {
  const request = useRequest(id);
  return (
    <Modal
      opened
      size={640}
      onClose={props.onClose}
      title={<Visible text={`Undo ${props.change.request?.name ?? id}?`} />}
    >
      {request.data ? <UndoOrRefusal {...props} request={request.data} /> : <Pending query={request} />}
    </Modal>
  );
}

function UndoOrRefusal({ request, change, onClose, onRevert }: UndoProps & { request: PublishRequest }): ReactNode {
  const { config } = useLogin();
  const refusal = refusalFor(request, "undo", config.mode);
  if (refusal) {
    return (
      <div className="stack">
        <Refused request={request} action="undo" refusal={refusal} />
        <Button variant="default" onClick={onRevert}>
          Request a revert instead
        </Button>
      </div>
    );
  }
  const keys = change.keys.map((key) => ({ ...key, before: key.after, after: key.before }));
  const others = requestedChanges(request).length - keys.length;
  return (
    <UndoForm request={request} onClose={onClose}>
      <ChangedKeys namespace={request.namespace} keys={keys} />
      {others > 0 && <strong>It also restores {count(others, "other key")} of the request.</strong>}
    </UndoForm>
  );
}
