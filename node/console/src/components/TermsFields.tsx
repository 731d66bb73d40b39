import { Checkbox, TextInput } from "@mantine/core";
import type { ReactNode } from "react";

import type { Namespace } from "../api/types";
import { isPositive, MAX_UNDO_WINDOW, type TermsInput, termsOf } from "../terms";

interface Props {
  namespace: Namespace | undefined;
  value: TermsInput;
  onChange: (value: TermsInput) => void;
}

/** Folded, so that the submit button stays in sight. The heading names the options that are set. */
export function TermsFields(props: Props): ReactNode {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor } = termsOf(props.value);
  const chosen = [
    undoWindow && `undo for ${undoWindow}`,
    autoUndo && "automatic undo",
    publishAt && "scheduled",
    urgent && "urgent",
    expiresAfter && `expires after ${expiresAfter}`,
    standby && `standby ${standby}`,
    availableFor && `available for ${availableFor}`,
  ].filter(Boolean);
  return (
    // The browser cannot point at an invalid field while it is folded away.
    <details className="options" onInvalid={(event) => event.currentTarget.setAttribute("open", "")}>
      <summary>Publishing options{chosen.length > 0 && <span className="muted">: {chosen.join(", ")}</span>}</summary>
      <div className="stack">
        <Fields {...props} />
      </div>
    </details>
  );
}

function Fields({ namespace, value, onChange }: Props): ReactNode {
  const workflow = namespace?.effective?.workflow;
  const [usual, longest] = [workflow?.defaultUndoWindow, workflow?.maxUndoWindow ?? MAX_UNDO_WINDOW];
  const hasWindow = isPositive(value.undoWindow.trim() || usual);
  const undoesByDefault = hasWindow && workflow?.autoUndo === true;
  const limits = `At most ${longest}. ${isPositive(usual) ? `The default is ${usual}; 0s turns it off.` : "Off by default."}`;
  const isStandby = Boolean(value.standby?.trim());
  return (
    <>
      <div className="stack tight">
        <TextInput
          label="Undo window"
          description={isPositive(longest) ? limits : "This namespace does not allow one."}
          placeholder={isPositive(usual) ? usual : "Such as 30m or 1h"}
          autoComplete="off"
          disabled={!isPositive(longest) && value.undoWindow === ""}
          value={value.undoWindow}
          onChange={(event) => onChange({ ...value, undoWindow: event.target.value })}
        />
        <Checkbox
          label="Undo automatically if a rollout or watch fails"
          description={undoesByDefault ? "The namespace's workflow turns this on." : undefined}
          disabled={undoesByDefault || (!hasWindow && !value.autoUndo)}
          checked={undoesByDefault || value.autoUndo}
          onChange={(event) => onChange({ ...value, autoUndo: event.target.checked })}
        />
      </div>
      <TextInput
        type="datetime-local"
        label="Publish at"
        description={`Optional, in ${Intl.DateTimeFormat().resolvedOptions().timeZone} time.`}
        value={value.publishAt}
        onChange={(event) => onChange({ ...value, publishAt: event.target.value })}
      />
      <Checkbox
        label="Urgent"
        description={
          isStandby
            ? "Its activations pass a freeze that you and the approvers could lift."
            : "It goes ahead of other rollouts, and passes a freeze that you and the approvers could lift."
        }
        checked={value.urgent ?? false}
        onChange={(event) => onChange({ ...value, urgent: event.target.checked })}
      />
      <TextInput
        label="Expires after"
        description={
          isStandby
            ? "The longest activation. At most 30d."
            : "It is taken back this long after publishing. At most 30d."
        }
        placeholder={isStandby ? "1h" : "Such as 30m or 1h"}
        autoComplete="off"
        value={value.expiresAfter ?? ""}
        onChange={(event) => onChange({ ...value, expiresAfter: event.target.value })}
      />
      <TextInput
        label="Standby name"
        description="Nothing is published then: any reviewer can activate it later, alone."
        placeholder="Such as payments-off"
        autoComplete="off"
        value={value.standby ?? ""}
        onChange={(event) => onChange({ ...value, standby: event.target.value })}
      />
      {(isStandby || Boolean(value.availableFor)) && (
        <TextInput
          label="Available for"
          description="How long after submitting it can be activated. At most 366d."
          placeholder="90d"
          autoComplete="off"
          value={value.availableFor ?? ""}
          onChange={(event) => onChange({ ...value, availableFor: event.target.value })}
        />
      )}
    </>
  );
}
