import { CheckIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { Rollout, Schemas } from "../../api/types";
import { Countdown } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { unreadyPods } from "./changes";

/** The stages and the bake, and how far the running changes have come. */
export function Steps({ rollout }: { rollout: Rollout }): ReactNode {
  const { stages, attempt } = rollout;
  const current = !attempt ? -1 : attempt.stage == null ? stages.length : stages.indexOf(attempt.stage);
  return (
    <ol className="steps" aria-label="Stages">
      {[...stages, "bake"].map((name, index) => (
        <li
          key={index}
          data-tone={index < current ? "success" : index === current ? "info" : "neutral"}
          aria-current={index === current ? "step" : undefined}
        >
          <span className="bullet">{index < current ? <CheckIcon aria-label="Passed" /> : index + 1}</span>
          <strong className="wraps">
            <Visible text={name} />
          </strong>
          {attempt && index === current && (
            <span className="toned small">
              <Wait attempt={attempt} isReady={unreadyPods(rollout).length === 0} />
            </span>
          )}
        </li>
      ))}
    </ol>
  );
}

function Wait({
  attempt: { hasSoaked, endsAt, awaitsPods, isUrgent },
  isReady,
}: {
  attempt: Schemas["AttemptView"];
  isReady: boolean;
}): ReactNode {
  if (awaitsPods) return "Waits for a new pod";
  if (hasSoaked && !isUrgent) return isReady ? "Ready to promote" : "Not all pods are ready";
  return endsAt ? <Countdown to={endsAt} /> : "Waits for healthy applications";
}
