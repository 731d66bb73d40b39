// The way back from a change: that of its request, else its inverse, else a restore of the whole namespace.
import { Button } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import { useQueries } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { requestQuery, useNamespace } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { useOpenRequests } from "../../components/OpenRequests";
import { requestedChanges } from "../../diff/changes";
import { ProposeDialog } from "../../diff/ProposeDialog";
import { shownKey } from "../../keys";
import { isWithin } from "../../paths";
import { urls } from "../../urls";
import { TakeBack } from "../actions/TakeBack";
import { type Activity, inverseOf } from "./changes";
import { RestorePreview } from "./RestoreDialog";

/** Whether the change still stands by itself: nothing has replaced it, and it is no undo. */
function stands({ action, request, keys }: Activity): boolean {
  return !keys.some(({ replaced }) => replaced) && (!request || action === "config.published");
}

/** The ID of an open request that would take `change` back. Only one for the same keys needs to be read. */
function usePendingRevert(change: Activity, isReadable: boolean): string | undefined {
  const { namespace, keys } = change;
  const isRevertible = isReadable && stands(change);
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
  const [open, setOpen] = useState<"revert" | "restore">();
  const isReadable = useNamespace(namespace) !== undefined;
  const pending = usePendingRevert(change, isReadable);
  if (!isReadable || !me.roles.some((held) => held.role !== "viewer" && isWithin(namespace, held.namespace)))
    return null;
  if (change.keys.some(({ before }) => before?.erased)) return null;
  const onClose = (): void => setOpen(undefined);
  const title = `Revert the change to ${change.keys[0] ? shownKey(change.keys[0].key) : namespace}`;
  return (
    <div className="row">
      {pending && (
        <Link className="label" data-tone="warning" href={urls.request(pending)}>
          Revert pending
        </Link>
      )}
      {request && stands(change) ? (
        <TakeBack id={request.id} size="xs" />
      ) : (
        <Button
          variant="default"
          size="xs"
          className={stands(change) ? "danger" : undefined}
          leftSection={<UndoIcon />}
          onClick={() => setOpen(stands(change) ? "revert" : "restore")}
        >
          {stands(change) ? "Take back" : "Restore to before"}
        </Button>
      )}
      {open === "revert" && (
        <ProposeDialog
          title={title}
          submission={{ namespace, changes: inverseOf(change), reason: title }}
          onClose={onClose}
        />
      )}
      {open === "restore" && (
        <RestorePreview namespace={namespace} time={new Date(Date.parse(time) - 1).toISOString()} onClose={onClose} />
      )}
    </div>
  );
}
