import { Button, Modal, Textarea, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import { refreshAfterDecision, useRequest } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { activate } from "../../api/writes";
import { useLogin, useRefusal } from "../../auth/login";
import { Warnings } from "../../components/consequences";
import { DialogFooter } from "../../components/DialogFooter";
import { Principal } from "../../components/Principal";
import { ErrorAlert, Notice, Pending } from "../../components/states";
import { Moment } from "../../components/Time";
import { Name, Visible } from "../../components/Visible";
import { shownKeys } from "../../keys";
import { pendingEnd } from "../../terms";
import { capitalized } from "../../text";
import { urls } from "../../urls";
import { RequestValues } from "../request/RequestValues";

interface Props {
  standby: Pick<PublishRequest, "id" | "namespace" | "temporary">;
}

function activationLabel({ temporary }: Props["standby"]): "Activate" | "Extend" {
  return temporary?.isActive ? "Extend" : "Activate";
}

/** The node judges each attempt, so a reported failure does not disable the button. */
export function Activate({ standby }: Props): ReactNode {
  const { me } = useLogin();
  const [isConfirming, setConfirming] = useState(false);
  const lacksRole = useRefusal(standby.namespace, "publisher") !== undefined;
  return (
    <div className="row">
      <Button className="go" disabled={lacksRole || !me.person} onClick={() => setConfirming(true)}>
        {activationLabel(standby)}
      </Button>
      {(lacksRole || !me.person) && (
        <span className="muted small">
          {lacksRole ? `This takes a reviewer of ${standby.namespace}.` : "Only people can activate."}
        </span>
      )}
      {isConfirming && <Confirmation standby={standby} isEnd={false} onClose={() => setConfirming(false)} />}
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
  const [isConfirming, setConfirming] = useState(false);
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
        <Button variant="default" className="danger" disabled={lacksRole} onClick={() => setConfirming(true)}>
          End now
        </Button>
      </div>
      <Failure text={last?.temporary?.failure} />
      {isConfirming && <Confirmation standby={standby} isEnd onClose={() => setConfirming(false)} />}
    </>
  );
}

function Confirmation({ standby, isEnd, onClose }: Props & { isEnd: boolean; onClose: () => void }): ReactNode {
  const { id, namespace, temporary } = standby;
  const query = useRequest(id);
  const [label] = useState(activationLabel(standby));
  const longest = temporary?.duration ?? "";
  const [duration, setDuration] = useState(longest);
  const [comment, setComment] = useState("");
  const send = useSingleMutation({
    mutationFn: () =>
      activate(id, { ...(isEnd ? { end: true } : { for: duration.trim() }), comment: comment.trim() || undefined }),
    onSuccess: onClose,
    onSettled: refreshAfterDecision,
  });
  return (
    <Modal
      opened
      size={640}
      onClose={onClose}
      title={<Visible text={`${isEnd ? "End" : label} ${temporary?.standby ?? id}?`} />}
    >
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          send.mutate();
        }}
      >
        {!isEnd && label === "Extend" ? (
          <p>
            It is active in <Name text={namespace} /> already. The duration counts from now, and never shortens it.
          </p>
        ) : (
          <p>
            This {isEnd ? "restores the previous" : "publishes these"} values in <Name text={namespace} /> at once.
            Nobody else is needed.
          </p>
        )}
        {!isEnd &&
          (query.data ? (
            <>
              <RequestValues request={query.data} />
              <Warnings warnings={query.data.warnings?.filter(({ code }) => code === "FailedBefore")} />
              <Unreached request={query.data} />
            </>
          ) : (
            <Pending query={query} />
          ))}
        {!isEnd && (
          <TextInput
            label="Duration"
            description={`At most ${longest}. The previous values then return.`}
            autoComplete="off"
            value={duration}
            onChange={(event) => setDuration(event.target.value)}
          />
        )}
        <Textarea
          label="Comment"
          placeholder="Optional, for the audit log"
          rows={3}
          data-autofocus
          value={comment}
          onChange={(event) => setComment(event.target.value)}
        />
        <ErrorAlert error={send.error} />
        <DialogFooter
          tone={isEnd ? "danger" : "go"}
          disabled={duration.trim() === ""}
          loading={send.isPending}
          onCancel={onClose}
        >
          {isEnd ? "End now" : label}
        </DialogFooter>
      </form>
    </Modal>
  );
}
