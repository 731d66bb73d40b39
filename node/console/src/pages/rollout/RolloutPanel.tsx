import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useRollout } from "../../api/rollouts";
import type { Action, PublishRequest, Rollout, Schemas } from "../../api/types";
import { DeliveryLabel } from "../../components/DeliveryLabel";
import { Facts, Label, NamespaceLink } from "../../components/page";
import { Author } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { ErrorAlert, Notice } from "../../components/states";
import { Time } from "../../components/Time";
import { Message, Visible } from "../../components/Visible";
import { capitalized, count } from "../../text";
import { urls } from "../../urls";
import { ActionButton } from "../actions/ActionButton";
import { isWayBack } from "../actions/words";
import { useReadableRequest } from "../request/RequestValues";
import { type Change, idOf } from "./changes";
import { CheckPlot } from "./CheckPlot";
import { SkipNotice } from "./SkipNotice";
import { Steps } from "./Steps";
import { Workloads } from "./Workloads";
import { ChangeName, ChangeValues, useWrite } from "./writes";

/** How many changes are shown at first. The number is small because each row fetches its request. */
const FIRST_CHANGES = 10;

/** The rollout that a published request is still in. */
export function RequestRollout({ request, namespace }: { request: PublishRequest; namespace: string }): ReactNode {
  const { data, error, refetch } = useRollout(namespace);
  if (!data) return null;
  return (
    <>
      <ErrorAlert error={error} retry={refetch} />
      <RolloutPanel rollout={data} shownRequest={request}>
        <Link className="push" href={urls.browse(namespace, { tab: "rollout" })}>
          Who has it
        </Link>
      </RolloutPanel>
    </>
  );
}

interface Props {
  rollout: Rollout;
  /** The request whose page shows this panel. That page already shows its values and how to take it back. */
  shownRequest?: PublishRequest;
  /** Shown at the end of the header. */
  children?: ReactNode;
}

export function RolloutPanel({ rollout, shownRequest, children }: Props): ReactNode {
  const [shown, setShown] = useState(FIRST_CHANGES);
  const { namespace, changes, attempt, blocked } = rollout;
  const { isWatch, isOrphaned, observed, unstaged = [], covered = [], actions = [] } = rollout;
  const all = [...changes, ...covered];
  // A long rollout lists the actions of its first changes only, and a request always lists its own.
  const actionsOn = (change: Change): Action[] => {
    const offered = idOf(change) === shownRequest?.id ? (shownRequest.actions ?? []) : actions;
    return offered.filter(
      (action) => action.request === idOf(change) && (isWayBack(action) || action.namespace === namespace),
    );
  };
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
          ) : all.length > 0 ? (
            <Label tone={hasFailed ? "danger" : "warning"}>
              {isWatch ? "Live" : unstaged.length > 0 ? "Partly withheld" : "Withheld"}
            </Label>
          ) : (
            <DeliveryLabel delivery={{ state: "Delivered" }} />
          )}
        </span>
        {children}
      </div>
      <div className="stack padded">
        <Steps rollout={rollout} />
        {attempt && observed?.message && (
          <p className="muted prose">
            <Message text={capitalized(observed.message)} />
          </p>
        )}
        {isOrphaned && (
          <Notice tone="warning" title="Its ConfigNamespace was deleted">
            <p>Only reviewers can move this rollout until the ConfigNamespace is created again.</p>
          </Notice>
        )}
        {blocked && (
          <Notice tone="warning" title="Blocked">
            <p>
              <Message text={blocked} />
            </p>
          </Notice>
        )}
        <SkipNotice rollout={rollout} />
        {hasFailed && <p>Failed changes are still published. Take them back, publish a fix, or retry.</p>}
        <Actions actions={actions.filter(({ request }) => !request)} />
      </div>
      {all.length > 0 && (
        <ul className="list divided" aria-label="Changes in the rollout">
          {all.slice(0, shown).map((change, index) => (
            <ChangeRow
              key={`${change.index} ${index >= changes.length}`}
              change={change}
              actions={actionsOn(change)}
              isCovered={index >= changes.length}
              isShown={idOf(change) === shownRequest?.id}
            />
          ))}
        </ul>
      )}
      <ShowMore shown={shown} total={all.length} noun="change" step={20} onChange={setShown} />
      <div className="stack padded divided">
        <Workloads workloads={observed?.workloads ?? []} isRunning={Boolean(attempt)} />
        {observed && observed.checks.length > 0 && (
          <div className="plots">
            {observed.checks.map((check) => (
              <CheckPlot key={check.name} check={check} changedAt={observed.changedAt} />
            ))}
          </div>
        )}
        <Facts
          facts={[
            ["Set in", <NamespaceLink path={namespace} />],
            ["Selected", attempt && <Visible text={selectionOf(rollout, attempt)} />],
            ["Step began", attempt && <Time at={attempt.since} />],
            ["Pods seen", observed && <Time at={observed.at} />],
          ]}
        />
        {all.length === 0 && !isReturning(rollout) && (
          <p className="muted">All applications get the published values.</p>
        )}
        {isWatch && <p>A watch withholds nothing: applications keep a failed change until it is undone or fixed.</p>}
        {!isWatch && unstaged.length > 0 && (
          <p>
            Unstaged: <Visible text={unstaged.join(", ")} />. They get each change at once, and keep a failed one.
          </p>
        )}
      </div>
    </section>
  );
}

/** Shows a button for each action. The actions that take a change back share one button. */
function Actions({ actions, request }: { actions: Action[]; request?: string }): ReactNode {
  const wayBack = actions.find(isWayBack);
  return (
    <div className="row">
      {actions
        .filter((action) => !isWayBack(action))
        .map((action) => (
          <ActionButton key={action.action} action={action} request={request} />
        ))}
      {wayBack && <ActionButton action={wayBack} request={request} />}
    </div>
  );
}

interface RowProps {
  change: Change;
  actions: Action[];
  isCovered: boolean;
  isShown: boolean;
}

function ChangeRow({ change, actions, isCovered, isShown }: RowProps): ReactNode {
  const { namespace, requestId, firstIndex, state, message, isActivation } = change;
  const request = useReadableRequest(requestId);
  const write = useWrite(change);
  const author = request?.requestedBy ?? write?.author;
  const open = [...(request?.actions ?? []).filter(isWayBack), ...actions];
  const name = <ChangeName change={change} />;
  return (
    <li>
      <div className="grow stack tight">
        <div className="row">
          <DeliveryLabel delivery={{ state }} />
          {isActivation && <Label tone="warning">Activation</Label>}
          {isCovered && <Label tone="warning">Beneath a temporary value</Label>}
          <span className="wraps">
            {isShown ? "This request" : requestId ? <Link href={urls.request(requestId)}>{name}</Link> : name}
            {firstIndex != null && " and earlier changes"} in <NamespaceLink path={namespace} />
            {author && (
              <>
                {" "}
                by <Author name={author} />
              </>
            )}
          </span>
        </div>
        {!isShown && <ChangeValues change={change} />}
        {message && (
          <p className="small prose">
            <Message text={capitalized(message)} />
          </p>
        )}
        <Actions actions={open.filter((action) => !isShown || !isWayBack(action))} request={request?.id} />
      </div>
    </li>
  );
}

function isReturning({ observed }: Rollout): boolean {
  return observed?.workloads.some((workload) => workload.isReturning) ?? false;
}

function selectionOf(
  { unstaged = [], observed }: Rollout,
  { isForEveryone, readers, namespaces, pods }: Schemas["AttemptView"],
): string {
  if (isForEveryone) return "All applications";
  const selected = [...readers, ...namespaces.map((path) => `readers of ${path}`)];
  if (pods.length > 0) selected.push(count(pods.length, "pod"));
  if (selected.length === 0) return "The pods that this stage reaches";
  const hasOthers = unstaged.length > 0 || observed?.workloads.some(({ configMaps }) => configMaps.length > 0);
  return `${selected.join(", ")}; ${hasOthers ? "other HTTP readers" : "all others"} get the last good values`;
}
