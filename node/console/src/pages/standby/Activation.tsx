import { Button, Modal, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useRequest } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { useLogin, useRefusal } from "../../auth/login";
import { Warnings } from "../../components/consequences";
import { useOverlays } from "../../components/overlays";
import { Principal } from "../../components/Principal";
import { ErrorAlert, Notice } from "../../components/states";
import { Moment } from "../../components/Time";
import { Name, Visible } from "../../components/Visible";
import { shownKeys } from "../../keys";
import { pendingEnd } from "../../terms";
import { capitalized } from "../../text";
import { urls } from "../../urls";
import { ActionForm } from "../actions/ActionForm";
import { EndForm } from "../actions/OfferedAction";

interface Props {
  standby: Pick<PublishRequest, "id" | "namespace" | "temporary">;
}

function activationLabel({ temporary }: Props["standby"]): "Activate" | "Extend" {
  return temporary?.isActive ? "Extend" : "Activate";
}

/** The node judges each attempt, so a reported failure does not disable the button. */
export function Activate({ standby }: Props): ReactNode {
  const { me } = useLogin();
  const { showDialog } = useOverlays();
  const lacksRole = useRefusal(standby.namespace, "publisher") !== undefined;
  return (
    <div className="row">
      <Button
        className="go"
        disabled={lacksRole || !me.person}
        onClick={() => showDialog((close) => <ActivateDialog standby={standby} onClose={close} />)}
      >
        {activationLabel(standby)}
      </Button>
      {(lacksRole || !me.person) && (
        <span className="muted small">
          {lacksRole ? `This takes a reviewer of ${standby.namespace}.` : "Only people can activate."}
        </span>
      )}
    </div>
  );
}

/** Why a standby change cannot be activated, or an expired change cannot be taken back. */
export function Failure({ text }: { text: string | null | undefined }): ReactNode {
  if (!text) return null;
  return (
    <Notice tone="danger">
      <Visible text={capitalized(text)} />
    </Notice>
  );
}

/** The descendants in which an activation leaves keys as they are. */
export function Unreached({ request: { unreached = [] } }: { request: PublishRequest }): ReactNode {
  if (unreached.length === 0) return null;
  return (
    <Notice tone="warning" title="An activation will not reach these namespaces">
      <ul>
        {unreached.map(({ namespace, keys }) => (
          <li key={namespace}>
            <Name text={namespace} /> overrides or does not inherit <Visible text={shownKeys(keys)} />
          </li>
        ))}
      </ul>
    </Notice>
  );
}

/** Shows nothing unless the standby change is active, which may be through an earlier one of the same name. */
export function ActiveUntil({ standby }: Props): ReactNode {
  const { activation, activates, isActive } = standby.temporary ?? {};
  if (activates || isActive === false) return null;
  return activation ? <LastActivation standby={standby} id={activation} /> : <Active standby={standby} />;
}

function LastActivation({ standby, id }: Props & { id: string }): ReactNode {
  const { data, error, refetch } = useRequest(id);
  return data ? <Active standby={standby} last={data} /> : <ErrorAlert error={error} retry={refetch} />;
}

function Active({ standby, last }: Props & { last?: PublishRequest }): ReactNode {
  const { showDialog } = useOverlays();
  const lacksRole = useRefusal(standby.namespace, "publisher") !== undefined;
  const end = last && pendingEnd(last);
  if (!standby.temporary?.isActive) return null;
  return (
    <>
      <div className="row">
        {last && end ? (
          <span>
            <strong>
              Active until <Moment at={end} />
            </strong>
            , <Link href={urls.request(last.id)}>activated</Link> by <Principal name={last.requestedBy} />
          </span>
        ) : (
          <strong>Active through an earlier activation</strong>
        )}
        <Button
          variant="default"
          className="danger"
          disabled={lacksRole}
          onClick={() => showDialog((close) => <EndDialog standby={standby} onClose={close} />)}
        >
          End now
        </Button>
      </div>
      <Failure text={last?.temporary?.failure} />
    </>
  );
}

interface DialogProps extends Props {
  onClose: () => void;
}

function ActivateDialog({ standby, onClose }: DialogProps): ReactNode {
  const { id, namespace, temporary } = standby;
  const request = useRequest(id).data;
  const label = activationLabel(request ?? standby);
  const longest = temporary?.duration ?? "";
  const [duration, setDuration] = useState(longest);
  const [settled] = useDebouncedValue(duration, TYPING_PAUSE_MS);
  const [reason, setReason] = useState("");
  return (
    <Modal opened size={640} onClose={onClose} title={<Visible text={`${label} ${temporary?.standby ?? id}?`} />}>
      <ActionForm
        action={{ kind: "activate", namespace, id, duration: settled.trim() || longest }}
        isBehind={settled !== duration || duration.trim() === ""}
        label={label}
        tone="go"
        reason={reason}
        onReasonChange={setReason}
        onCancel={onClose}
        onDone={onClose}
      >
        {() => (
          <>
            {label === "Extend" && <p>It is active already. The duration counts from now, and never shortens it.</p>}
            <Warnings warnings={request?.warnings} />
            {request && <Unreached request={request} />}
            <TextInput
              label="Duration"
              description={`At most ${longest}. It then ends by itself.`}
              autoComplete="off"
              value={duration}
              onChange={(event) => setDuration(event.target.value)}
            />
          </>
        )}
      </ActionForm>
    </Modal>
  );
}

function EndDialog({ standby, onClose }: DialogProps): ReactNode {
  const [reason, setReason] = useState("");
  const title = `End ${standby.temporary?.standby ?? standby.id}?`;
  return (
    <Modal opened size={640} onClose={onClose} title={<Visible text={title} />}>
      <EndForm standby={standby} reason={reason} onReasonChange={setReason} onClose={onClose} />
    </Modal>
  );
}
