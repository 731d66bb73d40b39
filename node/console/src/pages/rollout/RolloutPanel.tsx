import type { ReactNode } from "react";
import { Link } from "wouter";

import { useRollout } from "../../api/rollouts";
import type { PublishRequest, Rollout, Schemas } from "../../api/types";
import { Facts, Label, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { ErrorAlert, Notice } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { Name, Visible } from "../../components/Visible";
import { count, shortId } from "../../text";
import { urls } from "../../urls";
import { Decide } from "./Decide";
import { decisionsFor, decisionsForChange } from "./decisions";

type Change = Schemas["RolloutChangeView"];
type Attempt = Schemas["AttemptView"];

const LOOKS: Record<string, [label: string, tone: string, audience: string]> = {
  Queued: ["Queued", "neutral", "No application gets it yet"],
  RollingOut: ["Rolling out", "info", "The selected applications get it"],
  Baking: ["Baking", "info", "All applications get it"],
  Failed: ["Failed", "danger", "No application gets it"],
};

export function nameOf({ requestName, requestId, index }: Change): string {
  return requestName ?? (requestId ? shortId(requestId) : `Write ${index}`);
}

/** The rollout that a published request is still in. */
export function RequestRollout({ request: { id, namespace } }: { request: PublishRequest }): ReactNode {
  const { data, error, refetch } = useRollout(namespace);
  if (!data?.changes.some(({ requestId }) => requestId === id)) return null;
  return (
    <>
      <ErrorAlert error={error} retry={refetch} />
      <RolloutPanel rollout={data}>
        <Link className="push" href={urls.browse(namespace, { tab: "rollout" })}>
          Who has it
        </Link>
      </RolloutPanel>
    </>
  );
}

/** `children` end the header. */
export function RolloutPanel({ rollout, children }: { rollout: Rollout; children?: ReactNode }): ReactNode {
  const { namespace, stages, changes, attempt, blocked, promotedBy, isPromotedFully } = rollout;
  const { isWatch, isOrphaned, unstaged = [] } = rollout;
  const hasFailed = changes.some(({ state }) => state === "Failed");
  return (
    <section className="panel" aria-label="Rollout">
      <div className="panel-header">
        <h2>Rollout</h2>
        <span role="status" aria-label="Rollout state">
          {attempt ? (
            <Label tone="info">
              <Visible text={attempt.stage == null ? "Baking" : `Stage ${attempt.stage}`} />
            </Label>
          ) : isReturning(rollout) ? (
            <Label tone="warning">Replacing pods</Label>
          ) : changes.length > 0 ? (
            <Label tone={hasFailed ? "danger" : "warning"}>
              {isWatch ? "Live" : unstaged.length > 0 ? "Partly withheld" : "Withheld"}
            </Label>
          ) : (
            <Label tone="success">Delivered</Label>
          )}
        </span>
        {children}
      </div>
      {changes.length > 0 && (
        <ul className="list">
          {changes.map((change) => (
            <ChangeRow key={change.index} rollout={rollout} change={change} />
          ))}
        </ul>
      )}
      <div className="stack padded">
        <Facts
          facts={[
            ["Set in", <NamespaceLink path={namespace} />],
            ["Stages", <Visible text={[...stages, "bake"].join(", ")} />],
            ["Selected", attempt && <Visible text={selectionOf(rollout, attempt)} />],
            ["Began", attempt && <Time at={attempt.since} />],
            ["Waits for", attempt && <Wait attempt={attempt} />],
          ]}
        />
        {changes.length === 0 && !isReturning(rollout) && (
          <p className="muted">All applications get the published values.</p>
        )}
        {isWatch && <p>A watch withholds nothing: applications keep a failed change until it is undone or fixed.</p>}
        {!isWatch && unstaged.length > 0 && (
          <p>
            Unstaged: <Visible text={unstaged.join(", ")} />. They get each change at once, and keep a failed one.
          </p>
        )}
        {isOrphaned && (
          <Notice tone="warning" title="Its ConfigNamespace was deleted">
            <p>Only publishers can move this rollout until the ConfigNamespace is created again.</p>
          </Notice>
        )}
        {blocked && (
          <Notice tone="warning" title="Blocked">
            <p>
              <Visible text={blocked} />
            </p>
          </Notice>
        )}
        {promotedBy && (isPromotedFully === true || !attempt?.hasSoaked) && (
          <Notice tone="info">
            <p>
              <Principal name={promotedBy} /> has asked to skip. Nothing moves until a second publisher does the same.
            </p>
          </Notice>
        )}
        {hasFailed && (
          <p>Failed changes are still published. Undo or revert their requests, publish a fix, or retry.</p>
        )}
        <Decide rollout={rollout} decisions={decisionsFor(rollout)} />
      </div>
    </section>
  );
}

function ChangeRow({ rollout, change }: { rollout: Rollout; change: Change }): ReactNode {
  const { namespace, requestId, firstIndex, keys, state, message, isActivation } = change;
  const [label, tone] = LOOKS[state] ?? [state, "neutral"];
  const name = <Visible text={nameOf(change)} />;
  return (
    <li>
      <div className="grow stack tight">
        <div className="row">
          <span>
            {requestId ? <Link href={urls.request(requestId)}>{name}</Link> : name}
            {firstIndex != null && " and earlier changes"} in <NamespaceLink path={namespace} />
          </span>
          <span className="muted small push">{audienceOf(rollout, change)}</span>
          {isActivation && <Label tone="warning">Activation</Label>}
          <Label tone={tone}>{label}</Label>
        </div>
        <div className="row wraps">
          {keys.map((key) => (
            <Name key={key} text={key} />
          ))}
        </div>
        {message && (
          <p className="small prose">
            <Visible text={message} />
          </p>
        )}
        <Decide rollout={rollout} decisions={decisionsForChange(rollout, change)} subject={nameOf(change)} />
      </div>
    </li>
  );
}

function isReturning({ observed }: Rollout): boolean {
  return observed?.workloads.some((workload) => workload.isReturning) ?? false;
}

function audienceOf(rollout: Rollout, { state, isActivation }: Change): string {
  if (rollout.isWatch) return "All applications get it";
  const isHeld = state === "Failed" || state === "Queued";
  if (isHeld && isActivation) return "The applications that have it keep it";
  if (isHeld && isReturning(rollout)) return "Pods may have it until they are replaced";
  if (rollout.unstaged?.length) {
    if (isHeld) return "The unstaged applications get it";
    if (state === "RollingOut") return "The selected and the unstaged applications get it";
  }
  return LOOKS[state]?.[2] ?? "";
}

function selectionOf(
  { unstaged = [], observed }: Rollout,
  { isForEveryone, readers, namespaces, pods }: Attempt,
): string {
  if (isForEveryone) return "All applications";
  const selected = [...readers, ...namespaces.map((path) => `readers of ${path}`)];
  if (pods.length > 0) selected.push(count(pods.length, "pod"));
  if (selected.length === 0) return "The pods that this stage reaches";
  const hasOthers = unstaged.length > 0 || observed?.workloads.some(({ configMaps }) => configMaps.length > 0);
  return `${selected.join(", ")}; ${hasOthers ? "other HTTP readers" : "all others"} get the last good values`;
}

function Wait({ attempt: { stage, hasSoaked, endsAt, isUrgent, awaitsPods } }: { attempt: Attempt }): ReactNode {
  const period = stage == null ? "bake" : "soak";
  if (awaitsPods) return "A new pod to start and read";
  // An urgent stage can be promoted before any pod has the change.
  if (isUrgent && stage != null) return "Healthy applications with the urgent change, or a promotion";
  if (hasSoaked) return `A promotion; the ${period} is over`;
  if (!endsAt) return `The operator to see healthy applications; the ${period} begins then`;
  return (
    <span>
      The {period} to end, on <Moment at={endsAt} /> if all stays healthy
    </span>
  );
}
