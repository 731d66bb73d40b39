// One decision for taking a request back: the quickest way that the nodes offer, with the others below it.
import { Button, Modal } from "@mantine/core";
import { UndoIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";

import { requestQuery } from "../../api/queries";
import { useIsReread } from "../../api/reread";
import type { Action, PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { GuardedButton } from "../../components/GuardedButton";
import { useOverlays } from "../../components/overlays";
import { RequestLink } from "../../components/RequestLink";
import { Notice, Pending } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { requestedChanges } from "../../diff/changes";
import { requestName } from "../../title";
import { refusalFor, Refused } from "../request/decision";
import { OfferedAction } from "./OfferedAction";
import { usePendingRevert } from "./pendingRevert";
import { RevertProposal } from "./RevertProposal";
import { isWayBack, labelOf, whoIsNeeded } from "./words";

export function TakeBack({ id, size, refusal }: { id: string; size?: "xs"; refusal?: string }): ReactNode {
  const { showDialog } = useOverlays();
  return (
    <GuardedButton
      refusal={refusal}
      variant="default"
      className="danger"
      size={size}
      leftSection={<UndoIcon />}
      onClick={() => showDialog((close) => <TakeBackDialog id={id} onClose={close} />)}
    >
      Take back
    </GuardedButton>
  );
}

interface DialogProps {
  /** The one way to offer, in place of those that the request lists. */
  only?: Action;
  onClose: () => void;
}

export function TakeBackDialog({ id, only, onClose }: DialogProps & { id: string }): ReactNode {
  const query = useQuery(requestQuery(id));
  const isReread = useIsReread(query);
  const title = `Take back ${query.data ? requestName(query.data) : "this request"}?`;
  return (
    <Modal opened size={720} onClose={onClose} title={<Visible text={title} />}>
      {isReread && query.data ? <Ways request={query.data} only={only} onClose={onClose} /> : <Pending query={query} />}
    </Modal>
  );
}

function Ways({ request, only, onClose }: DialogProps & { request: PublishRequest }): ReactNode {
  const { config } = useLogin();
  const undoRefusal = !only && request.undoUntil && refusalFor(request, "undo", config.mode);
  const ways = only ? [only] : (request.actions ?? []).filter(isWayBack);
  // The choice stays as it was made, so that the button never changes its meaning under the pointer.
  const [chosen, choose] = useState(ways[0]);
  const others = ways.filter((way) => keyOf(way) !== (chosen && keyOf(chosen)));
  const namespace = chosen?.namespace ?? request.namespace;
  const [reason, setReason] = useState<string>();
  const keys = requestedChanges(request).map(({ key }) => key);
  const pending = usePendingRevert(namespace, keys, ({ review }) => review?.reverts === request.id);
  const [wantsAnother, setWantsAnother] = useState(false);
  const isRevert = !chosen || chosen.action === "revert";
  return (
    <div className="stack">
      {pending && (
        <Notice tone="info" title="A revert is pending">
          <div className="row">
            <RequestLink id={pending.id} prefix="See" />
            {isRevert && !wantsAnother && (
              <Button variant="default" size="xs" onClick={() => setWantsAnother(true)}>
                Submit another
              </Button>
            )}
          </div>
        </Notice>
      )}
      {isRevert ? (
        <div hidden={pending && !wantsAnother}>
          <div className="stack">
            {chosen ? (
              <Notice tone={chosen.needs === "nobody" ? "info" : "warning"} title={`Revert. ${whoIsNeeded(chosen)}`}>
                <p>A new request takes the change out of the current values.</p>
                {chosen.urgent && <p>Keep it urgent, or it waits for a freeze or for other changes.</p>}
              </Notice>
            ) : (
              <Notice tone="warning">
                You cannot undo or abort this change. To revert it, submit the new request below.
              </Notice>
            )}
            {namespace !== request.namespace && (
              <p>
                This takes the change out of the copy in <Name text={namespace} />.
              </p>
            )}
            <RevertProposal
              key={chosen && keyOf(chosen)}
              request={request}
              namespace={namespace}
              urgent={chosen?.urgent}
              typedReason={[reason, setReason]}
            />
          </div>
        </div>
      ) : (
        <OfferedAction
          key={keyOf(chosen)}
          action={chosen}
          request={request}
          reason={reason ?? ""}
          onReasonChange={setReason}
          onClose={onClose}
        />
      )}
      {undoRefusal && chosen?.action !== "deactivate" && (
        <Refused request={request} action="undo" refusal={undoRefusal} />
      )}
      {others.length > 0 && (
        <section className="side-section" aria-label="Other ways">
          <h2>Other ways</h2>
          {others.map((way) => (
            <div key={keyOf(way)} className="row">
              <Button variant="default" size="xs" onClick={() => choose(way)}>
                {labelOf(way)} {way.namespace !== request.namespace && `in ${way.namespace} `}instead
              </Button>
              <span className="muted small">{whoIsNeeded(way)}</span>
            </div>
          ))}
        </section>
      )}
    </div>
  );
}

function keyOf({ action, namespace }: Action): string {
  return `${action} ${namespace}`;
}
