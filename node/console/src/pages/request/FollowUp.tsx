import { PencilIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { useLocation } from "wouter";

import type { PublishRequest } from "../../api/types";
import { useLogin, useRefusal } from "../../auth/login";
import { GuardedButton } from "../../components/GuardedButton";
import { isOpen } from "../../components/RequestState";
import { unknownContentRefusal } from "../../unknown";
import { urls } from "../../urls";
import { TakeBack } from "../actions/TakeBack";
import { PromoteRequest } from "../promotion/PromoteRequest";

/** What can follow a request: its next revision, its promotion, or taking it back. */
export function FollowUp({ request }: { request: PublishRequest }): ReactNode {
  if (request.operation === "Govern" || request.revisedBy) return null;
  if (request.state === "Published" && !request.undone) {
    return (
      <>
        <PromoteRequest request={request} />
        <WayBack request={request} />
      </>
    );
  }
  // Resubmitting an activation would replace its standby change.
  if (request.temporary?.activates) return null;
  return request.erasure?.erasedKeys?.length ? null : <Amend request={request} />;
}

function WayBack({ request: { id, namespace, actions } }: { request: PublishRequest }): ReactNode {
  const refusal = useRefusal(namespace, "editor");
  return <TakeBack id={id} refusal={actions?.length ? undefined : refusal} />;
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
