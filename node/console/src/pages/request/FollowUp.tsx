import { useDisclosure } from "@mantine/hooks";
import { PencilIcon, UndoIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { useLocation } from "wouter";

import type { PublishRequest } from "../../api/types";
import { useLogin, useRefusal } from "../../auth/login";
import { kubectlRevert } from "../../commands";
import { GuardedButton } from "../../components/GuardedButton";
import { isOpen } from "../../components/RequestState";
import { ProposeDialog } from "../../diff/ProposeDialog";
import { unknownContentRefusal } from "../../unknown";
import { urls } from "../../urls";

/** What can follow a request: its next revision, or its revert. */
export function FollowUp({ request }: { request: PublishRequest }): ReactNode {
  if (request.operation === "Govern" || request.revisedBy) return null;
  // Resubmitting an activation would replace its standby change.
  if (request.temporary?.activates) return null;
  if (request.state === "Published" && !request.undone) return <Revert request={request} />;
  return request.erasure?.erasedKeys?.length ? null : <Amend request={request} />;
}

function Revert({ request }: { request: PublishRequest }): ReactNode {
  const [isShown, { open, close }] = useDisclosure();
  const refusal = useRefusal(request.namespace, "editor");
  const title = `Revert ${request.object?.name ?? request.id}`;
  return (
    <>
      <GuardedButton refusal={refusal} variant="default" leftSection={<UndoIcon />} onClick={open}>
        Revert
      </GuardedButton>
      {isShown && (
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

function Amend({ request }: { request: PublishRequest }): ReactNode {
  const { id, namespace, state, requestedBy } = request;
  const { me } = useLogin();
  const [, navigate] = useLocation();
  const refusal = useRefusal(namespace, "editor") ?? unknownContentRefusal(request);
  if (state === "Approved" && requestedBy !== me.principal) return null;
  return (
    <GuardedButton
      refusal={refusal}
      variant="default"
      leftSection={<PencilIcon />}
      onClick={() => navigate(`${urls.edit(namespace)}?amend=${id}`)}
    >
      {isOpen(state) ? "Amend" : "Edit and resubmit"}
    </GuardedButton>
  );
}
