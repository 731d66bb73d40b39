import { Checkbox, TextInput } from "@mantine/core";
import type { ReactNode } from "react";

import type { Namespace } from "../api/types";
import { isPositive, type TermsInput } from "../terms";

/** The node's limit, where no namespace sets a lower one. */
const MAX_UNDO_WINDOW = "7d";

interface Props {
  namespace: Namespace | undefined;
  value: TermsInput;
  onChange: (value: TermsInput) => void;
}

export function TermsFields({ namespace, value, onChange }: Props): ReactNode {
  const workflow = namespace?.effective?.workflow;
  const [usual, longest] = [workflow?.defaultUndoWindow, workflow?.maxUndoWindow ?? MAX_UNDO_WINDOW];
  const hasWindow = isPositive(value.undoWindow.trim() || usual);
  const undoesByDefault = hasWindow && workflow?.autoUndo === true;
  const limits = `At most ${longest}. ${isPositive(usual) ? `The default is ${usual}; 0s turns it off.` : "Off by default."}`;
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
    </>
  );
}
