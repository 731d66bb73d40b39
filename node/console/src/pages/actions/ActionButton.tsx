import { Button, Modal } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useRollout } from "../../api/rollouts";
import type { Action, Rollout } from "../../api/types";
import { useOverlays } from "../../components/overlays";
import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { count } from "../../text";
import { urls } from "../../urls";
import { idOf, isRunning, unreadyPods } from "../rollout/changes";
import { SkipNotice } from "../rollout/SkipNotice";
import { Steps } from "../rollout/Steps";
import { ChangeValues } from "../rollout/writes";
import { OfferedAction } from "./OfferedAction";
import { TakeBackDialog } from "./TakeBack";
import { isWayBack, labelOf, movesRollout } from "./words";

const NAMED_PODS = 5;

interface Props {
  action: Action;
  /** The request that it is about, if this login can read it. */
  request?: string | null;
  label?: string;
  /** Offers no other way to take the request back. */
  isOnlyWay?: boolean;
}

/** An action of a rollout or of the Now page. One that takes a review leads to the request. */
export function ActionButton({ action, request, label, isOnlyWay }: Props): ReactNode {
  const { showDialog } = useOverlays();
  const takesBack = isWayBack(action);
  const isOwnPromotion = action.action === "promote" && action.needs === "nobody";
  const rollout = useRollout(action.namespace, isOwnPromotion).data;
  if (!takesBack && !movesRollout(action)) {
    return (
      request && (
        <Button size="xs" variant="default" component={Link} href={urls.request(request)}>
          Open
        </Button>
      )
    );
  }
  const isRoutine = isOwnPromotion && rollout && unreadyPodsPassedBy(action, rollout).length === 0;
  const dialog = (close: () => void): ReactNode =>
    request && takesBack ? (
      <TakeBackDialog id={request} only={isOnlyWay ? action : undefined} onClose={close} />
    ) : (
      <RolloutDialog action={action} onClose={close} />
    );
  return (
    <Button
      size="xs"
      variant={isRoutine ? undefined : "default"}
      className={takesBack ? "danger" : isRoutine ? "go" : undefined}
      leftSection={takesBack && <UndoIcon />}
      onClick={() => showDialog(dialog)}
    >
      {label ?? (takesBack ? "Take back" : labelOf(action))}
    </Button>
  );
}

/** The unready pods that `action` would promote past. Promoting a queued change, such as a fix, passes none. */
function unreadyPodsPassedBy({ action, request }: Action, rollout: Rollout): string[] {
  const movesStage = rollout.changes.some((change) => isRunning(change) && (!request || idOf(change) === request));
  return action === "promote" && movesStage ? unreadyPods(rollout) : [];
}

function RolloutDialog({ action, onClose }: { action: Action; onClose: () => void }): ReactNode {
  const rollout = useRollout(action.namespace).data;
  const [reason, setReason] = useState("");
  const unready = rollout ? unreadyPodsPassedBy(action, rollout) : [];
  const named = rollout?.changes.filter((change) =>
    action.request ? idOf(change) === action.request : isRunning(change),
  );
  return (
    <Modal opened size={720} onClose={onClose} title={<Visible text={`${labelOf(action)} in ${action.namespace}?`} />}>
      <OfferedAction
        action={action}
        reason={reason}
        onReasonChange={setReason}
        isRisky={unready.length > 0}
        onClose={onClose}
      >
        {(dryRun) => (
          <>
            <UnreadyPods names={unready} />
            {rollout && <SkipNotice rollout={rollout} />}
            {rollout && <Steps rollout={rollout} />}
            {/* The first of two promotions moves nothing, so its dry run has no values. */}
            {dryRun?.needs === "secondPublisher" &&
              named?.map((change) => <ChangeValues key={change.index} change={change} />)}
          </>
        )}
      </OfferedAction>
    </Modal>
  );
}

function UnreadyPods({ names }: { names: string[] }): ReactNode {
  if (names.length === 0) return null;
  return (
    <Notice
      tone="warning"
      title={`${count(names.length, "pod")} with the change ${names.length === 1 ? "is" : "are"} not ready`}
    >
      <p className="wraps">
        <Visible text={names.slice(0, NAMED_PODS).join(", ") + (names.length > NAMED_PODS ? ", …" : "")} />
      </p>
    </Notice>
  );
}
