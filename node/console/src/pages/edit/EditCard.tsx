import { ActionIcon, Button, NativeSelect, Textarea } from "@mantine/core";
import { XIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { ConfigSet, Draft, EffectiveChange, EffectiveValue, RequestItem, Violation } from "../../api/types";
import { jsonError } from "../../api/writes";
import { Expiry } from "../../components/Expiry";
import { CodeEditor } from "../../components/LazyEditor";
import { OpenRequestsNotice } from "../../components/OpenRequests";
import { Label, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { SchemaHint } from "../../components/SchemaHint";
import { Notice, Violations } from "../../components/states";
import { Time } from "../../components/Time";
import { KeyText, Visible } from "../../components/Visible";
import { EffectiveSummary } from "../../diff/inherited";
import { type Edit, editOf, editOfDraft, type Format, incompleteness, storedText } from "../../edits";
import { shownKey } from "../../keys";
import { contentOf, MASK, textOf } from "../../values";
import { allowedChoices, type Choice, type Hint, isLiteral } from "./hints";
import { MergeNotice } from "./merging";
import { DraftSummary } from "./OtherDrafts";

const FORMATS: { value: Format; label: string }[] = [
  { value: "text", label: "Text" },
  { value: "json", label: "JSON, number or boolean" },
  { value: "secretRef", label: "Secret reference" },
];

interface Props {
  namespace: string;
  edit: Edit;
  live?: EffectiveValue;
  /** The value without temporary changes, from which an edit starts. */
  permanent?: EffectiveValue;
  /** On the server, and not submitted. */
  draft?: Draft;
  openRequests?: RequestItem[];
  hint?: Hint;
  configSet?: ConfigSet;
  violations: Violation[];
  /** From the dry run, if the old or new value is inherited. */
  effective?: EffectiveChange;
  autoFocus: boolean;
  onChange: (change: Partial<Edit>) => void;
  onDiscard: () => void;
}

export function EditCard(props: Props): ReactNode {
  const { namespace, edit, live, draft, hint, configSet, violations, effective, onChange } = props;
  const { key, format, isDeleted } = edit;
  const ownVersion = live?.origin === namespace ? live.version : 0;
  // A saved deletion has no text, which would blank the key that is kept.
  const restored = isDeleted && edit.text === "" ? editOf(key, props.permanent, edit.expectedVersion) : {};
  const problem = incompleteness(edit);
  return (
    <section className="panel" aria-label={shownKey(key)}>
      <div className="panel-header">
        <h3 className="key">
          <KeyText name={key} />
        </h3>
        {!live && <Label tone="success">New</Label>}
        {live && ownVersion === 0 && (
          <span className="muted small">
            overrides <NamespaceLink path={live.origin} />
          </span>
        )}
        {live?.expiresAt && (
          <span className="muted small">
            Edits start from the permanent value. Live value: <Expiry at={live.expiresAt} />
          </span>
        )}
        {violations.length > 0 && <Label tone="danger">Invalid</Label>}
        {edit.isSecret && <Label tone="warning">Secret</Label>}
        {edit.draft && <Label>{edit.isSaved ? "Draft" : "Draft, edited"}</Label>}
        {configSet && <Label tone="info">ConfigSet {configSet.name}</Label>}
        <span className="push row one-line">
          {!isDeleted && format !== "binary" && (
            <NativeSelect
              size="xs"
              aria-label={`Type of ${shownKey(key)}`}
              data={FORMATS}
              value={format}
              onChange={(event) => onChange({ format: event.target.value as Format })}
            />
          )}
          {(ownVersion > 0 || isDeleted) && (
            <Button
              size="xs"
              variant="default"
              className={isDeleted ? undefined : "danger"}
              onClick={() => onChange({ ...restored, isDeleted: !isDeleted })}
            >
              {isDeleted ? "Keep key" : "Delete key"}
            </Button>
          )}
          <ActionIcon
            variant="subtle"
            color="gray"
            aria-label={edit.isSaved ? `Leave out ${shownKey(key)}` : `Discard the edit of ${shownKey(key)}`}
            onClick={props.onDiscard}
          >
            <XIcon />
          </ActionIcon>
        </span>
      </div>
      <div className="stack tight padded" data-edited-key={shownKey(key)}>
        <SchemaHint hint={hint} />
        <MergeNotice namespace={namespace} edit={edit} version={ownVersion} onChange={onChange} />
        {!isDeleted ? (
          <ValueInput {...props} />
        ) : effective?.after && effective.after.namespace !== namespace ? (
          <p>
            <span className="muted">The request deletes this override, so the key is inherited again:</span>{" "}
            <EffectiveSummary change={effective} />
          </p>
        ) : (
          <p className="muted">The request deletes this key.</p>
        )}
        {!isDeleted && storedText(edit) !== edit.text && (
          <p className="row muted small">
            The newline at the end is not stored.
            <Button size="compact-xs" variant="default" onClick={() => onChange({ isOneLine: false })}>
              Keep the newline
            </Button>
          </p>
        )}
        <div className="field-errors" role="status">
          {problem ? <Visible text={problem} /> : violations.length > 0 && <Violations violations={violations} />}
        </div>
        {draft && edit.isSaved && (
          <p className="muted small">
            Saved by <Principal name={draft.updatedBy} /> <Time at={draft.updatedAt} />
          </p>
        )}
        {draft && draft.digest !== edit.draft && (
          <Notice tone="warning" title="This key has another draft">
            <p>
              <DraftSummary draft={draft} />
            </p>
            <div className="row">
              <Button
                size="xs"
                variant="default"
                onClick={() => onChange({ ...editOfDraft(draft, live), merged: undefined })}
              >
                Use that draft
              </Button>
              <Button size="xs" variant="default" onClick={() => onChange({ draft: draft.digest })}>
                Overwrite it when I save
              </Button>
            </div>
          </Notice>
        )}
        <OpenRequestsNotice requests={props.openRequests} />
      </div>
    </section>
  );
}

function ValueInput({ edit, live, permanent, hint, violations, autoFocus, onChange }: Props): ReactNode {
  const { key, format, text } = edit;
  const label = `Value of ${shownKey(key)}`;
  if (format === "binary")
    return (
      <p className="muted">
        {textOf(contentOf({ type: "binary", value: text }))}. To replace it, import a file as one key.
      </p>
    );
  if (edit.isSecret) {
    // A password field would drop the line breaks of a pasted certificate.
    return (
      <Textarea
        aria-label={label}
        classNames={{ input: "masked" }}
        description={
          edit.isSaved
            ? "The draft holds the secret. Type to replace it."
            : "A secret is not kept if this page reloads, unless you save a draft."
        }
        inputWrapperOrder={["input", "description"]}
        placeholder={edit.isSaved ? MASK : undefined}
        autoComplete="off"
        spellCheck={false}
        autoFocus={autoFocus}
        // It can replace the editor while somebody is typing.
        onFocus={({ target }) => target.setSelectionRange(text.length, text.length)}
        value={text}
        onChange={(event) => onChange({ text: event.target.value })}
      />
    );
  }
  // A violation names the choices even of a schema that this login cannot read.
  const named = violations.find(({ pointer, choices }) => choices && pointer.lastIndexOf("/") === 0)?.choices;
  // A choice such as "auto" is text, and must not turn the numbers that are chosen after it into text.
  const prefersJson = format === "json" || (permanent !== undefined && permanent.type !== "string" && !isLiteral(text));
  const choices = prefersJson ? hint?.jsonChoices : hint?.choices;
  if (choices && format !== "secretRef") return <Choices edit={edit} choices={choices} onChange={onChange} />;
  const mayNeedJson = violations.some(({ keyword }) => keyword === "type") || live?.type !== "string";
  return (
    <>
      <CodeEditor
        label={label}
        name={key}
        value={text}
        isJson={format === "json"}
        autoFocus={autoFocus}
        onChange={(value) => onChange({ text: value })}
      />
      {mayNeedJson && format === "text" && !jsonError(text) && (
        <p className="row muted small">
          This looks like JSON, but will be stored as text.
          <Button size="compact-xs" variant="default" onClick={() => onChange({ format: "json" })}>
            Store as JSON
          </Button>
        </p>
      )}
      {named && <Choices edit={edit} choices={allowedChoices(named, prefersJson)} onChange={onChange} />}
    </>
  );
}

function Choices({ edit, choices, onChange }: Pick<Props, "edit" | "onChange"> & { choices: Choice[] }): ReactNode {
  const current = edit.format === "json" ? edit.text : JSON.stringify(edit.text);
  const options = new Map(choices.map(({ json, label }) => [json, label]));
  if (!options.has(current)) options.set(current, edit.text || "Choose a value");
  return (
    <NativeSelect
      aria-label={`Allowed values of ${shownKey(edit.key)}`}
      data={[...options].map(([value, label]) => ({ value, label }))}
      value={current}
      onChange={({ target: { value } }) =>
        onChange(
          /^".*"$/s.test(value)
            ? { format: "text", text: JSON.parse(value) as string, isOneLine: false }
            : { format: "json", text: value },
        )
      }
    />
  );
}
