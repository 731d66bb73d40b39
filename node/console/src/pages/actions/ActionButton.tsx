import { Button, Modal } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useIsReread } from "../../api/reread";
import { useRollout } from "../../api/rollouts";
import type { Action, Rollout } from "../../api/types";
import { Notice, Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { count } from "../../text";
import { urls } from "../../urls";
import { idOf, isRunning, unreadyPods } from "../rollout/changes";
import { SkipNotice } from "../rollout/SkipNotice";
import { Steps } from "../rollout/Steps";
import { ChangeValues } from "../rollout/writes";
import { ActionForm } from "./ActionForm";
import { TakeBackDialog } from "./TakeBack";
import { isWayBack, movesRollout, wordsOf } from "./words";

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
  const [pressed, setPressed] = useState<Action>();
  const onClose = (): void => setPressed(undefined);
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
  return (
    <>
      <Button
        size="xs"
        variant={isRoutine ? undefined : "default"}
        className={takesBack ? "danger" : isRoutine ? "go" : undefined}
        leftSection={takesBack && <UndoIcon />}
        onClick={() => setPressed(action)}
      >
        {label ?? (takesBack ? "Take back" : wordsOf(action).label)}
      </Button>
      {pressed &&
        (request && isWayBack(pressed) ? (
          <TakeBackDialog id={request} only={isOnlyWay ? pressed : undefined} onClose={onClose} />
        ) : (
          <RolloutDialog action={pressed} onClose={onClose} />
        ))}
    </>
  );
}

/** The unready pods that `action` would promote past. Promoting a queued change, such as a fix, passes none. */
function unreadyPodsPassedBy({ action, request }: Action, rollout: Rollout): string[] {
  const movesStage = rollout.changes.some((change) => isRunning(change) && (!request || idOf(change) === request));
  return action === "promote" && movesStage ? unreadyPods(rollout) : [];
}

interface DialogProps {
  action: Action;
  onClose: () => void;
}

function RolloutDialog({ action, onClose }: DialogProps): ReactNode {
  const query = useRollout(action.namespace);
  const isReread = useIsReread(query);
  return (
    <Modal
      opened
      size={720}
      onClose={onClose}
      title={<Visible text={`${wordsOf(action).label} in ${action.namespace}?`} />}
    >
      {!isReread ? (
        <Pending query={query} />
      ) : query.data ? (
        <RolloutForm action={action} rollout={query.data} onClose={onClose} />
      ) : (
        <p>This namespace no longer has a rollout.</p>
      )}
    </Modal>
  );
}

function RolloutForm({ action, rollout, onClose }: DialogProps & { rollout: Rollout }): ReactNode {
  const [seen] = useState(rollout);
  const named = seen.changes.filter((change) => !action.request || idOf(change) === action.request);
  // A promotion moves the whole stage, so everything in it is shown.
  const moved = action.action === "promote" && named.some(isRunning) ? seen.changes.filter(isRunning) : named;
  const unready = unreadyPodsPassedBy(action, rollout);
  return (
    <ActionForm action={action} revision={seen.revision} isRisky={unready.length > 0} onClose={onClose}>
      {unready.length > 0 && (
        <Notice
          tone="warning"
          title={`${count(unready.length, "pod")} with the change ${unready.length === 1 ? "is" : "are"} not ready`}
        >
          <p className="wraps">
            <Visible text={unready.slice(0, NAMED_PODS).join(", ") + (unready.length > NAMED_PODS ? ", …" : "")} />
          </p>
        </Notice>
      )}
      <SkipNotice rollout={seen} />
      <Steps rollout={seen} />
      {moved.map((change) => (
        <ChangeValues key={change.index} change={change} isReversed={isWayBack(action)} />
      ))}
    </ActionForm>
  );
}
