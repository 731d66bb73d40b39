// One decision for taking a request back: the quickest way that the nodes offer, with the others below it.
import { Button, Modal } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { UndoIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";

import { requestQuery } from "../../api/queries";
import { useIsReread } from "../../api/reread";
import type { Action, PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { GuardedButton } from "../../components/GuardedButton";
import { Notice, Pending } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { requestName } from "../../title";
import { refusalFor, Refused } from "../request/decision";
import { RequestValues } from "../request/RequestValues";
import { ActionForm, Effect } from "./ActionForm";
import { RevertProposal } from "./RevertProposal";
import { isWayBack, whoIsNeeded, wordsOf } from "./words";

export function TakeBack({ id, size, refusal }: { id: string; size?: "xs"; refusal?: string }): ReactNode {
  const [isOpen, { open, close }] = useDisclosure();
  return (
    <>
      <GuardedButton
        refusal={refusal}
        variant="default"
        className="danger"
        size={size}
        leftSection={<UndoIcon />}
        onClick={open}
      >
        Take back
      </GuardedButton>
      {isOpen && <TakeBackDialog id={id} onClose={close} />}
    </>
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
  return (
    <div className="stack">
      {chosen && chosen.action !== "revert" ? (
        <ActionForm key={keyOf(chosen)} action={chosen} digest={request.digest} onClose={onClose}>
          <div className="stack tight">
            <p className="muted">
              What this changes in <Name text={chosen.namespace} />:
            </p>
            <RequestValues request={request} isReversed />
          </div>
        </ActionForm>
      ) : (
        <>
          {chosen ? (
            <Effect action={chosen} />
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
          />
        </>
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
                {wordsOf(way).label} {way.namespace !== request.namespace && `in ${way.namespace} `}instead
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
