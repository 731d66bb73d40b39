import { Button } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { PencilIcon, UndoIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { useLocation } from "wouter";

import type { PublishRequest } from "../../api/types";
import { kubectlRevert } from "../../commands";
import { requestedChanges } from "../../diff/changes";
import { ProposeDialog } from "../../diff/ProposeDialog";
import { confirmReplacing, editOf, useUnsent, withEdits } from "../../edits";
import { inputOf } from "../../terms";
import { urls } from "../../urls";

/** What can be done about a closed request. */
export function FollowUp({ request }: { request: PublishRequest }): ReactNode {
  if (request.operation === "Govern") return null;
  // Resubmitting an activation would replace its standby change.
  if (request.temporary?.activates) return null;
  if (request.state === "Published" && !request.undone) return <Revert request={request} />;
  return request.erasure?.erasedKeys?.length ? null : <Resubmit request={request} />;
}

function Revert({ request }: { request: PublishRequest }): ReactNode {
  const [isOpen, { open, close }] = useDisclosure();
  const title = `Revert ${request.object?.name ?? request.id}`;
  return (
    <>
      <Button variant="default" leftSection={<UndoIcon />} onClick={open}>
        Revert
      </Button>
      {isOpen && (
        <ProposeDialog
          title={title}
          submission={{ namespace: request.namespace, reverts: request.id, reason: title }}
          command={(reason, terms) => kubectlRevert(request, reason, terms)}
          onClose={close}
        />
      )}
    </>
  );
}

function Resubmit({ request }: { request: PublishRequest }): ReactNode {
  const { id, namespace, reason } = request;
  const { unsent, update, versionOf, isLoaded } = useUnsent(namespace);
  const [, navigate] = useLocation();
  const edit = (): void => {
    // A request does not show its secrets, so keep those that are already typed or saved.
    const edited = new Set(unsent.edits.map(({ key }) => key));
    const edits = requestedChanges(request)
      .filter(({ key, type, sensitive }) => !(sensitive && type && edited.has(key)))
      .map((change) => ({ ...editOf(change.key, change, versionOf(change.key)), isDeleted: !change.type }));
    if (!confirmReplacing(unsent.edits, edits)) return;
    update((current) => ({
      ...withEdits(current, edits),
      reason: current.reason || (reason ?? ""),
      terms: current.terms ?? inputOf(request),
      resubmits: request.undone ? undefined : id,
      expectedRevision: request.expectedRevision ?? current.expectedRevision,
    }));
    navigate(urls.edit(namespace));
  };
  return (
    <Button variant="default" leftSection={<PencilIcon />} disabled={!isLoaded} onClick={edit}>
      Edit and resubmit
    </Button>
  );
}
