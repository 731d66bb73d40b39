import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useRollout } from "../../api/rollouts";
import type { Action, Schemas } from "../../api/types";
import { Label, NamespaceLink } from "../../components/page";
import { Author } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { Countdown, Time } from "../../components/Time";
import { Message, Visible } from "../../components/Visible";
import { deployOf, deployTitle } from "../../deploys";
import { capitalized } from "../../text";
import { requestName, titleOf } from "../../title";
import { urls } from "../../urls";
import { ActionButton } from "../actions/ActionButton";
import { isWayBack } from "../actions/words";
import { useReadableRequest, ValuesOf } from "../request/RequestValues";
import { type Change, idOf } from "../rollout/changes";
import { SkipNotice } from "../rollout/SkipNotice";
import { useUndoneDeploy, useWrite, WriteValues } from "../rollout/writes";

/** The nodes list automatic undos apart, with the kind `failure`. */
type NowItem = Omit<Schemas["NowItem"], "kind"> & { kind: Schemas["NowItem"]["kind"] | "undone" };

/** How many items are shown at first. Each row fetches its request, and a long list would push the inbox away. */
const FIRST_ITEMS = 6;

const LOOKS: Record<string, [label: string, tone: string] | undefined> = {
  failure: ["Failed", "danger"],
  deploy: ["Failed deploy", "danger"],
  undone: ["Undone", "warning"],
  promotion: ["Waits for you", "warning"],
  switch: ["Active switch", "warning"],
  rollout: ["Rollout", "info"],
  temporary: ["Temporary", "done"],
  freeze: ["Frozen", "neutral"],
};

export function NowItems({ items }: { items: NowItem[] }): ReactNode {
  const [shown, setShown] = useState(FIRST_ITEMS);
  return (
    <>
      {items.slice(0, shown).map((item) => (
        <Item
          key={`${item.kind === "undone" ? (item.since ?? "") : item.kind} ${item.namespace} ${item.request ?? item.action?.request ?? (item.keys.join() || item.message)}`}
          item={item}
        />
      ))}
      <ShowMore shown={shown} total={items.length} noun="item" step={20} onChange={setShown} />
    </>
  );
}

function Item({ item }: { item: NowItem }): ReactNode {
  const { kind, namespace, request: id, keys, since, until, action } = item;
  const request = useReadableRequest(id);
  const change = useListedWrite(item);
  const pending = useWrite(change);
  const undone = useUndoneDeploy(kind === "undone" && !id ? item : undefined);
  const write = pending ?? undone;
  const deploy = deployOf(write?.author);
  const who = item.who ?? write?.author;
  const { message } = item;
  // A standby change is listed if it cannot be activated, or lapses soon.
  const isStandby = Boolean(request?.standby) && request?.state !== "Published";
  const [label, tone] = kind === "failure" && isStandby ? ["Standby", "danger"] : (LOOKS[kind] ?? [kind, "neutral"]);
  const hasRollout =
    kind === "rollout" || kind === "promotion" || (kind === "failure" && !isStandby && !request?.temporary?.failure);
  const promotesFix = kind === "failure" && action?.action === "promote";
  const wayBack = action && isWayBack(action) ? action : request?.actions?.find(isWayBack);
  return (
    <article className="activity now" data-tone={tone} aria-label={`${label} in ${namespace}`} tabIndex={-1} data-item>
      <div className="row">
        <Label tone={tone}>{label}</Label>
        <NamespaceLink path={namespace} />
        {id && (
          <Link className="title" href={urls.request(id)}>
            <Visible
              text={request ? titleOf({ ...request, keys: request.changes?.length }) : (item.requestName ?? id)}
            />
          </Link>
        )}
        {deploy && (
          <strong className="wraps">
            <Visible text={deployTitle(deploy)} />
          </strong>
        )}
      </div>
      {write && change?.firstIndex == null ? (
        <WriteValues write={write} keys={keys} />
      ) : (
        <ValuesOf id={id} keys={keys} />
      )}
      {message !== request?.reason && (
        <p className="prose">
          {kind === "switch" ? <Visible text={message} /> : <Message text={capitalized(message)} />}
        </p>
      )}
      {(kind === "rollout" || kind === "promotion") && <RequestedSkip namespace={namespace} />}
      <div className="row spread">
        <div className="row muted small">
          {request && (
            <span className="wraps">
              <Visible text={requestName(request)} />
            </span>
          )}
          {who && <Author name={who} />}
          {since && <Time at={since} />}
          {until && <Countdown to={until} />}
          {hasRollout && <Link href={urls.browse(namespace, { tab: "rollout" })}>See the rollout</Link>}
          {kind === "freeze" && <Link href={urls.settings(namespace, "freeze")}>See the freeze</Link>}
        </div>
        <div className="row">
          {action && !isWayBack(action) && (
            <ActionButton action={action} request={id} label={promotesFix ? "Promote the fix" : undefined} />
          )}
          {wayBack && <ActionButton action={wayBack} request={id} />}
          {!id && action && kind === "promotion" && <AbortInstead promotion={action} />}
        </div>
      </div>
    </article>
  );
}

/** The direct write that `item` is about. An item has no log index, so this is undefined if several writes fit. */
function useListedWrite({ kind, namespace, request, keys, action }: NowItem): Change | undefined {
  const isWrite = !request && keys.length > 0 && ["rollout", "promotion", "failure"].includes(kind);
  const changes = useRollout(namespace, isWrite).data?.changes ?? [];
  // The promotion beside a failure is that of its fix.
  const named = kind === "failure" && action?.action === "promote" ? undefined : action?.request;
  const fitting = changes.filter((change) =>
    named
      ? idOf(change) === named
      : !change.requestId && (change.state === "Failed") === (kind === "failure") && change.keys.join() === keys.join(),
  );
  return isWrite && fitting.length === 1 ? fitting[0] : undefined;
}

function RequestedSkip({ namespace }: { namespace: string }): ReactNode {
  const rollout = useRollout(namespace).data;
  return rollout && <SkipNotice rollout={rollout} />;
}

/** For a change without a readable request, only its rollout lists the way back. */
function AbortInstead({ promotion }: { promotion: Action }): ReactNode {
  const actions = useRollout(promotion.namespace).data?.actions;
  const abort = actions?.find(({ action, request }) => action === "abort" && request === promotion.request);
  return abort && <ActionButton action={abort} />;
}
