// Carries what one published request changed to another namespace. The node merges it.
import { Button, Checkbox, Modal } from "@mantine/core";
import { Activity, type ReactNode, useState } from "react";
import { Link } from "wouter";

import { type PromotionSource, usePromotionPlan, usePromotionSource } from "../../api/promotion";
import type { ConflictedFile, PublishRequest } from "../../api/types";
import { CodeBlock } from "../../components/CodeBlock";
import { useOverlays } from "../../components/overlays";
import { NamespaceSelect } from "../../components/page";
import { ErrorAlert, Loading, Notice, Pending } from "../../components/states";
import { KeyName, Visible } from "../../components/Visible";
import { Proposal } from "../../diff/ProposeDialog";
import { Resolution } from "../../diff/Resolution";
import { count } from "../../text";
import { requestName } from "../../title";
import { urls } from "../../urls";
import { putOf } from "../../values";
import { originalReason, originNote, someKeys } from "./notes";
import { SourceProgress } from "./SourceProgress";

export function PromoteRequest({ request }: { request: PublishRequest }): ReactNode {
  const { showDialog } = useOverlays();
  if (request.temporary) return null;
  const title = `Promote ${requestName(request)} to another namespace`;
  const dialog = (close: () => void): ReactNode => (
    <Modal opened size={880} onClose={close} title={<Visible text={title} />}>
      <TargetChoice request={request} />
    </Modal>
  );
  return (
    <Button variant="default" onClick={() => showDialog(dialog)}>
      Promote to…
    </Button>
  );
}

function TargetChoice({ request }: { request: PublishRequest }): ReactNode {
  const [to, setTo] = useState("");
  const source = usePromotionSource({ namespace: request.namespace, request: request.id });
  if (!source.data) return source.error ? <ErrorAlert error={source.error} /> : <Loading />;
  return (
    <div className="stack">
      <ErrorAlert error={source.error} />
      {/* The rollout may fail while the dialog is open. What was typed is kept, in case the error passes. */}
      <Activity mode={source.error ? "hidden" : "visible"}>
        <p>Only what this request changed is carried over. The target keeps its other values and lines.</p>
        <SourceProgress from={request.namespace} source={source.data} />
        <NamespaceSelect label="Target" none="Choose a namespace" value={to} onChange={setTo} />
        {to && <Plan key={to} request={request} source={source.data} to={to} />}
      </Activity>
    </div>
  );
}

function Plan({ request, source, to }: { request: PublishRequest; source: PromotionSource; to: string }): ReactNode {
  const [skipsConflicts, setSkipsConflicts] = useState(false);
  const [resolved, setResolved] = useState<ConflictedFile[]>([]);
  const [editing, setEditing] = useState<ConflictedFile[]>();
  const plan = usePromotionPlan({ namespace: to, edits: source.edits });
  if (!plan.data) return <Pending query={plan} />;
  const resolve = (files: ConflictedFile[]): void => {
    setResolved([...resolved, ...files]);
    setEditing(undefined);
  };
  const { secrets } = plan.data;
  const resolvedKeys = resolved.map(({ key }) => key);
  const conflicts = plan.data.conflicts.filter(({ key }) => !resolvedKeys.includes(key));
  const merged = plan.data.changes.map(({ key, after, expectedVersion }) => ({
    ...(after ? putOf(key, after) : { key, operation: "Delete" }),
    expectedVersion,
  }));
  const changes = [...merged, ...resolved];
  const name = requestName(request);
  const leftOut = [...conflicts.map(({ key }) => key), ...secrets];
  const notes = [originNote(`${name} in ${request.namespace}`, source)];
  if (source.reason) notes.push(originalReason(source.reason));
  if (resolved.length > 0) notes.push(`Resolves conflicts in ${someKeys(resolvedKeys)}.`);
  if (leftOut.length > 0) notes.push(`Leaves out ${someKeys(leftOut)}.`);
  return (
    <>
      {editing && <Resolution kind="promotion" files={editing} onChange={setEditing} onResolve={resolve} />}
      <Activity mode={editing ? "hidden" : "visible"}>
        {conflicts.map(({ key, message, excerpt, file }) => (
          <Notice
            key={key}
            tone="danger"
            title={
              <>
                Conflict in <KeyName name={key} />
              </>
            }
          >
            <p>
              It cannot be merged: <Visible text={message} />.
            </p>
            {excerpt && <CodeBlock text={excerpt} />}
            {file && (
              <Button variant="default" size="xs" onClick={() => setEditing([file])}>
                Edit the lines
              </Button>
            )}
            <p>
              <Link href={urls.edit(to, key)}>Edit it in {to}</Link>
            </p>
          </Notice>
        ))}
        {resolved.length > 0 && (
          <div className="row">
            <Button variant="default" size="xs" onClick={() => setResolved([])}>
              Start again
            </Button>
          </div>
        )}
        {secrets.length > 0 && (
          <Notice tone="warning" title="Secrets are not promoted">
            <p>
              <Visible text={`Change ${someKeys(secrets)} in ${to} separately.`} />
            </p>
          </Notice>
        )}
        {changes.length + leftOut.length === 0 && (
          <p role="status">There is nothing to promote: {to} has this change.</p>
        )}
        {conflicts.length > 0 && changes.length > 0 && (
          <Checkbox
            label={`Promote only the ${count(changes.length, "key")} without a conflict`}
            checked={skipsConflicts}
            onChange={(event) => setSkipsConflicts(event.target.checked)}
          />
        )}
        {/* A conflict that appears while the dialog is open must not clear the reason. */}
        <Activity mode={changes.length > 0 && (conflicts.length === 0 || skipsConflicts) ? "visible" : "hidden"}>
          <Proposal submission={{ namespace: to, changes, reason: `Promote ${name}` }} note={notes.join("\n")} />
        </Activity>
      </Activity>
    </>
  );
}
