// The way back from a change: that of its request, else its inverse, else a restore of the whole namespace.
import { Button } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useNamespace } from "../../api/queries";
import { canWrite, useLogin } from "../../auth/login";
import { useOverlays } from "../../components/overlays";
import { requestedChanges } from "../../diff/changes";
import { ProposeDialog } from "../../diff/ProposeDialog";
import { shownKey } from "../../keys";
import { isWithin } from "../../paths";
import { urls } from "../../urls";
import { fileText } from "../../values";
import { usePendingRevert } from "../actions/pendingRevert";
import { TakeBack } from "../actions/TakeBack";
import { type Activity, inverseOf, publishesRequest } from "./changes";
import { RestorePreview } from "./RestoreDialog";

/** Whether some of the change is left to take back, and it is no undo. Nodes revert a request line by line. */
function stands(change: Activity): boolean {
  const { request, keys, delivery } = change;
  if (request && !publishesRequest(change)) return false;
  if (!keys.some(({ replaced }) => replaced)) return true;
  return Boolean(request && delivery && delivery.state !== "Replaced" && delivery.state !== "Ended");
}

/** Later edits of a file's lines do not end its way back: the revert shows them as conflicts. */
function hasOverwrittenFile(change: Activity): boolean {
  const { keys, delivery } = change;
  const hasFile = keys.some(({ after }) => fileText(after ?? {}) !== undefined);
  return publishesRequest(change) && delivery?.state === "Replaced" && hasFile;
}

/** Equal for two lists of changes that do the same. */
function fingerprint(
  changes: { key: string; operation?: string | null; toVersion?: number | null; value?: unknown }[],
): string {
  const each = changes.map(({ key, operation, toVersion, value }) =>
    JSON.stringify([key, operation, operation === "Put" ? value : toVersion]),
  );
  return each.sort().join();
}

export function RevertButton({ change }: { change: Activity }): ReactNode {
  const { me } = useLogin();
  const { namespace, request, time } = change;
  const { showDialog } = useOverlays();
  const isReadable = useNamespace(namespace) !== undefined;
  const mayRevert = isReadable && me.roles.some((held) => canWrite(held.role) && isWithin(namespace, held.namespace));
  const pending = usePendingRevert(
    mayRevert && stands(change) ? namespace : undefined,
    change.keys.map(({ key }) => key),
    (open) =>
      request
        ? open.review?.reverts === request.id
        : fingerprint(requestedChanges(open)) === fingerprint(inverseOf(change)),
  );
  if (!mayRevert) return null;
  if (change.keys.some(({ before }) => before?.erased)) return null;
  const title = `Revert the change to ${change.keys[0] ? shownKey(change.keys[0].key) : namespace}`;
  const dialog = (close: () => void): ReactNode =>
    stands(change) ? (
      <ProposeDialog
        title={title}
        submission={{ namespace, changes: inverseOf(change), reason: title }}
        onClose={close}
      />
    ) : (
      <RestorePreview namespace={namespace} time={new Date(Date.parse(time) - 1).toISOString()} onClose={close} />
    );
  return (
    <div className="row">
      {pending && (
        <Link className="label" data-tone="warning" href={urls.request(pending.id)}>
          Revert pending
        </Link>
      )}
      {request && (stands(change) || hasOverwrittenFile(change)) && <TakeBack id={request.id} size="xs" />}
      {!(request && stands(change)) && !pending && (
        <Button
          variant="default"
          size="xs"
          className={stands(change) ? "danger" : undefined}
          leftSection={<UndoIcon />}
          onClick={() => showDialog(dialog)}
        >
          {stands(change) ? "Take back" : "Restore to before"}
        </Button>
      )}
    </div>
  );
}
