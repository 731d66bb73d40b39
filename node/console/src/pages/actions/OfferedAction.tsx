// The form for an action that the nodes have offered on a request or a rollout, other than a revert.
import { Checkbox } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import type { DryRun, ValueAction } from "../../api/actions";
import { api, dataOf, fresh } from "../../api/client";
import { allPages, MAX_PAGE, readRequest } from "../../api/queries";
import { useRollout } from "../../api/rollouts";
import type { Action, PublishRequest, Rollout } from "../../api/types";
import { Notice, Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { urls } from "../../urls";
import { ActionForm, type Reason } from "./ActionForm";
import { isWayBack, labelOf } from "./words";

interface Props extends Reason {
  action: Action;
  /** The request on the screen, which an undo or the end of an activation needs. */
  request?: PublishRequest;
  /** Confirming is not the usual next step, so its button is plain. */
  isRisky?: boolean;
  onClose: () => void;
  children?: (dryRun: DryRun | undefined) => ReactNode;
}

export function OfferedAction({ action, request, isRisky, onClose, children, ...reason }: Props): ReactNode {
  const [full, setFull] = useState(false);
  const closeOrFollow = useFollowUp(onClose);
  const { action: kind, namespace } = action;
  const id = action.request ?? "";
  if (kind === "deactivate") {
    return <EndForm standby={{ id, namespace, temporary: request?.temporary }} onClose={onClose} {...reason} />;
  }

  const isDecision = kind === "promote" || kind === "retry" || kind === "abort";
  const sent: ValueAction = isDecision
    ? { kind, namespace, request: action.request, full }
    : { kind: "undo", namespace, id, digest: request?.digest ?? "" };
  const onDone = (response: unknown): Promise<void> => {
    const { carriers = [], decided = [] } = response as Partial<Rollout>;
    return closeOrFollow(isDecision ? (carriers.length > 0 ? decided : []) : [id]);
  };
  const label = labelOf(action);
  return (
    <ActionForm
      {...reason}
      action={sent}
      label={label}
      confirm={isWayBack(action) ? `${label} now` : label}
      tone={isWayBack(action) ? "danger" : isRisky ? undefined : "go"}
      onCancel={onClose}
      onDone={onDone}
    >
      {(dryRun) => (
        <>
          {kind === "abort" && <Unstaged namespace={namespace} />}
          {children?.(dryRun)}
          {!isWayBack(action) && (
            <Checkbox
              label="Skip all remaining stages"
              checked={full}
              onChange={(event) => setFull(event.target.checked)}
            />
          )}
        </>
      )}
    </ActionForm>
  );
}

interface EndProps extends Reason {
  /** A standby change, or one activation. */
  standby: Pick<PublishRequest, "id" | "namespace" | "temporary">;
  onClose: () => void;
}

/** A standby change that was edited while it was active can have several activations. Each has its own dry run. */
export function EndForm({ standby: { id, namespace, temporary }, onClose, ...reason }: EndProps): ReactNode {
  const closeOrFollow = useFollowUp(onClose);
  const [ended, setEnded] = useState(0);
  const query = useQuery({
    queryKey: ["activations", namespace],
    // An activation that begins while the dialog is open is not ended unseen.
    staleTime: "static",
    gcTime: 0,
    queryFn: () =>
      allPages((cursor) => {
        const query = { ...fresh(), namespace, state: "active", limit: MAX_PAGE, cursor };
        return dataOf(api.GET("/api/v1/publish-requests", { params: { query } }));
      }),
  });
  if (!query.data) return <Pending query={query} />;
  const active = query.data
    .filter(
      (each) => !temporary?.activates && each.namespace === namespace && each.temporary?.standby === temporary?.standby,
    )
    .reverse()
    .slice(ended);
  const oldest = active[0]?.id ?? id;
  return (
    <ActionForm
      {...reason}
      action={{ kind: "deactivate", namespace, id: oldest }}
      label="End"
      confirm="End now"
      tone="danger"
      onCancel={onClose}
      onDone={() => (active.length > 1 ? setEnded(ended + 1) : closeOrFollow([oldest]))}
    >
      {() => active.length > 1 && <p>This ends the oldest of {active.length} activations. The next one follows.</p>}
    </ActionForm>
  );
}

/** Closes the dialog. If another change still has values of a request in `ids`, its page shows what is left to do. */
function useFollowUp(onClose: () => void): (ids: string[]) => Promise<void> {
  const [, navigate] = useLocation();
  return async (ids) => {
    const carried = await firstCarried(ids);
    onClose();
    if (carried) navigate(urls.request(carried));
  };
}

async function firstCarried(ids: string[]): Promise<string | undefined> {
  for (const id of ids) {
    // The decision has succeeded, even if this read fails.
    const request = await readRequest(id).catch(() => undefined);
    if (request?.delivery?.carriers?.length) return id;
  }
  return undefined;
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
