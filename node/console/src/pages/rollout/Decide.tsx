import { Button, Modal, Textarea } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";

import { decideRollout, endActivation } from "../../api/rollouts";
import type { Rollout } from "../../api/types";
import { useLogin } from "../../auth/login";
import { DialogFooter } from "../../components/DialogFooter";
import { ErrorAlert } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { count } from "../../text";
import type { Decision } from "./decisions";

/** `rollout` is as it was when the button was pressed. */
interface Choice {
  decision: Decision;
  rollout: Rollout;
}

interface Props {
  rollout: Rollout;
  decisions: Decision[];
  /** The name of the change that the decisions are about, if they are about one. */
  subject?: string;
}

export function Decide({ rollout, decisions, subject }: Props): ReactNode {
  const { me } = useLogin();
  const [choice, setChoice] = useState<Choice>();
  // The list of roles may be truncated, so the node judges a login that it does not mention.
  const role = me.roles.find(({ namespace }) => namespace === rollout.namespace)?.role;
  const lacksRole = role === "viewer" || role === "editor";
  return (
    <>
      {decisions.length > 0 && (
        <div className="row">
          {decisions.map((decision) => (
            <Button
              key={decision.label}
              aria-label={subject && `${decision.label} ${subject}`}
              size={subject ? "xs" : undefined}
              variant={isRoutine(decision) ? undefined : "default"}
              className={classOf(decision)}
              disabled={lacksRole || (!takesBack(decision) && !me.person)}
              onClick={() => setChoice({ decision, rollout })}
            >
              {decision.label}
            </Button>
          ))}
          {!subject && (lacksRole || !me.person) && (
            <span className="muted">
              {lacksRole ? `This takes a publisher of ${rollout.namespace}.` : "Only people can promote."}
            </span>
          )}
        </div>
      )}
      {choice && <Confirmation {...choice} subject={subject} onClose={() => setChoice(undefined)} />}
    </>
  );
}

function isRoutine({ body, takesTwo }: Decision): boolean {
  return body.action === "promote" && !body.retry && !takesTwo;
}

function takesBack({ body }: Decision): boolean {
  return body.action === "abort" || body.action === "end";
}

function classOf(decision: Decision): "danger" | "go" | undefined {
  if (takesBack(decision)) return "danger";
  return isRoutine(decision) ? "go" : undefined;
}

function Confirmation({
  decision,
  rollout,
  subject,
  onClose,
}: Choice & { subject?: string; onClose: () => void }): ReactNode {
  const { label, effect, body, takesTwo } = decision;
  const [comment, setComment] = useState("");
  const decide = useMutation({
    mutationFn: async () => {
      const reason = comment.trim() || undefined;
      if (body.action === "end") await endActivation(body.request, reason);
      else await decideRollout(rollout, { ...body, comment: reason });
    },
    onSuccess: onClose,
  });
  return (
    <Modal opened onClose={onClose} title={<Visible text={subject ? `${label} ${subject}?` : `${label}?`} />}>
      <div className="stack">
        <p>
          The rollout of <Name text={rollout.namespace} /> has {count(rollout.changes.length, "change")}.{" "}
          <Visible text={effect} />
        </p>
        {takesTwo && <p>This takes two publishers: nothing moves until both have pressed {label}.</p>}
        <Textarea
          label="Reason"
          placeholder="For the audit log"
          rows={3}
          data-autofocus
          value={comment}
          onChange={(event) => setComment(event.target.value)}
        />
        <ErrorAlert error={decide.error} />
        <DialogFooter
          tone={classOf(decision)}
          loading={decide.isPending}
          onCancel={onClose}
          onConfirm={() => decide.mutate()}
        >
          {label}
        </DialogFooter>
      </div>
    </Modal>
  );
}
