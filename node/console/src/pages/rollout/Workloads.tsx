// A mark for each pod. It is filled if the pod has the running changes, and its sign and colour tell its health.
import { AlertIcon, CheckIcon, ClockIcon, DashIcon, type Icon, QuestionIcon, XIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { Schemas } from "../../api/types";
import { Label } from "../../components/page";
import { Message, Visible } from "../../components/Visible";
import { count } from "../../text";

type Workload = Schemas["ObservedWorkload"];
type Pod = Schemas["ObservedPod"];

const LOOKS: Record<string, [icon: Icon, tone: string] | undefined> = {
  Ready: [CheckIcon, "success"],
  Starting: [ClockIcon, "info"],
  Unready: [AlertIcon, "warning"],
  Crashing: [XIcon, "danger"],
  Terminating: [DashIcon, "neutral"],
};

export function Workloads({ workloads, isRunning }: { workloads: Workload[]; isRunning: boolean }): ReactNode {
  return workloads.map((workload) => <WorkloadPods key={workload.name} workload={workload} isRunning={isRunning} />);
}

function WorkloadPods({ workload, isRunning }: { workload: Workload; isRunning: boolean }): ReactNode {
  const { name, configMaps, isMissing, isReturning, updated, desired, message, pods } = workload;
  const describe = ({ health, hasChanges }: Pod): string =>
    health.toLowerCase() + (hasChanges ? ", with the change" : isRunning ? ", without the change" : "");
  const tally = [...new Set(pods.map(describe))].map(
    (kind) => `${pods.filter((pod) => describe(pod) === kind).length} ${kind}`,
  );
  return (
    <div className="stack tight" role="group" aria-label={name}>
      <div className="row">
        <h3 className="wraps">
          <Visible text={name} />
        </h3>
        <span className="muted wraps">
          {isRunning ? `${updated} of ${count(desired, "pod")} updated` : count(desired, "pod")}
          {configMaps.length > 0 && <Visible text={` · reads ${configMaps.join(", ")}`} />}
        </span>
        {isMissing && <Label tone="danger">Does not exist</Label>}
        {isReturning && <Label tone="warning">Being replaced</Label>}
      </div>
      <div className="row pods">
        {pods.map((pod) => {
          const [Picture, tone] = LOOKS[pod.health] ?? [QuestionIcon, "neutral"];
          const label = `${pod.name}: ${describe(pod)}`;
          return (
            <span
              key={pod.uid}
              role="img"
              aria-label={label}
              title={label}
              data-tone={tone}
              data-filled={pod.hasChanges}
            >
              <Picture />
            </span>
          );
        })}
      </div>
      {pods.length > 0 && (
        <details className="small">
          <summary className="muted">{tally.join(" · ")}</summary>
          {pods.map((pod) => (
            <p key={pod.uid} className="wraps">
              <Visible text={`${pod.name}: ${describe(pod)}`} />
            </p>
          ))}
        </details>
      )}
      {message && (
        <p className="small prose">
          <Message text={message} />
        </p>
      )}
    </div>
  );
}
