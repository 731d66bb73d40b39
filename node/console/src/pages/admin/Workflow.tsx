import { Checkbox, NativeSelect, Textarea, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "wouter";

import type { Namespace, Schemas } from "../../api/types";
import { urls } from "../../urls";
import { type Form, linesOf, ListEditor, options, subjectOf } from "./fields";
import { SettingsForm } from "./SettingsForm";

const CHOICES = [
  ["requireApproval", "Approval", { true: "Required", false: "Publishers can write directly" }],
  ["publish", "Publishing", { automatic: "With the last approval", manual: "By a publisher" }],
  ["rollback", "Rollback", { reviewed: "Reviewed", instant: "Instant for publishers" }],
  ["warnings", "Warnings", { warn: "Shown to reviewers", deny: "Refuse the request" }],
  [
    "protectInherited",
    "Changes to inherited values",
    { true: "Need approval here too", false: "Bypass this workflow" },
  ],
  [
    "channels",
    "Submit and review through",
    { kubernetes: "Kubernetes", http: "HTTP", "kubernetes http": "Kubernetes and HTTP" },
  ],
  ["autoUndo", "Automatic undo", { true: "On by default", false: "Only if a request asks for it" }],
] as const;
const APPROVALS = { type: "number", min: 1, max: 16 };
const DURATION = {
  pattern: "([0-9]+[dhms])+",
  title: "A duration, such as 30m or 1h",
  placeholder: "Inherited, or such as 1h",
};

/** An empty field is inherited. */
interface Input extends Record<(typeof CHOICES)[number][0], string> {
  isOwn: boolean;
  minApprovers: string;
  maxKeysPerRequest: string;
  defaultUndoWindow: string;
  maxUndoWindow: string;
  approvers: { keys: string; subjects: string; count: string }[];
}

function inputOf({ settings }: Namespace): Input {
  const own = settings.governance.workflow;
  return {
    isOwn: Boolean(own),
    requireApproval: String(own?.requireApproval ?? ""),
    minApprovers: String(own?.minApprovers ?? ""),
    publish: own?.publish ?? "",
    rollback: own?.rollback ?? "",
    warnings: own?.warnings ?? "",
    protectInherited: String(own?.protectInherited ?? ""),
    channels: (["kubernetes", "http"] as const).filter((channel) => own?.channels?.[channel]).join(" "),
    maxKeysPerRequest: String(own?.maxKeysPerRequest ?? ""),
    defaultUndoWindow: own?.defaultUndoWindow ?? "",
    autoUndo: String(own?.autoUndo ?? ""),
    maxUndoWindow: own?.maxUndoWindow ?? "",
    approvers: (own?.approvers ?? []).map(({ keys, subjects, count = 1 }) => ({
      keys: keys.join("\n"),
      subjects: subjects.join("\n"),
      count: String(count),
    })),
  };
}

/** Keeps what the form has no field for, such as `pullRequests`. */
function workflowOf(input: Input, { settings }: Namespace): Schemas["Workflow"] | null {
  if (!input.isOwn) return null;
  const { autoUndo, channels, protectInherited, requireApproval } = input;
  const approvers = input.approvers.map(({ keys, subjects, count }) => ({
    keys: linesOf(keys),
    subjects: linesOf(subjects).map(subjectOf),
    count: Number(count),
  }));
  return {
    ...settings.governance.workflow,
    requireApproval: requireApproval ? requireApproval === "true" : undefined,
    minApprovers: Number(input.minApprovers) || undefined,
    publish: input.publish || undefined,
    rollback: input.rollback || undefined,
    warnings: input.warnings || undefined,
    protectInherited: protectInherited ? protectInherited === "true" : undefined,
    channels: channels ? { kubernetes: channels.includes("kubernetes"), http: channels.includes("http") } : undefined,
    maxKeysPerRequest: Number(input.maxKeysPerRequest) || undefined,
    defaultUndoWindow: input.defaultUndoWindow || undefined,
    autoUndo: autoUndo ? autoUndo === "true" : undefined,
    maxUndoWindow: input.maxUndoWindow || undefined,
    approvers: approvers.length > 0 ? approvers : undefined,
  };
}

export function Workflow({ namespace }: { namespace: Namespace }): ReactNode {
  return (
    <SettingsForm
      namespace={namespace}
      subresource="workflow"
      stored={inputOf(namespace)}
      toBody={(input) => ({ workflow: workflowOf(input, namespace) })}
      toSpec={(input) => {
        const workflow = workflowOf(input, namespace);
        return { workflow: workflow && { ...workflow, channels: workflow.channels && input.channels.split(" ") } };
      }}
    >
      {(form) => (
        <>
          <p className="muted">
            Stricter rules apply at once; looser ones need another admin's approval. The{" "}
            <Link href={urls.browse(namespace.path, { tab: "policy" })}>policy in force</Link> is never looser than that
            of the namespaces above.
          </p>
          <Checkbox label="Give this namespace its own workflow" {...form.check("isOwn")} />
          {form.input.isOwn && <Fields {...form} />}
        </>
      )}
    </SettingsForm>
  );
}

function Fields({ input, set, text }: Form<Input>): ReactNode {
  return (
    <>
      <div className="fields">
        <TextInput
          label="Approvals for each request"
          placeholder="Inherited"
          {...APPROVALS}
          {...text("minApprovers")}
        />
        {CHOICES.map(([name, label, choices]) => (
          <NativeSelect
            key={name}
            label={label}
            data={options({
              "": name === "requireApproval" && input.minApprovers ? "Required, as a number is set" : "Inherited",
              ...choices,
            })}
            {...text(name)}
          />
        ))}
        <TextInput label="Default undo window" {...DURATION} {...text("defaultUndoWindow")} />
        <TextInput label="Longest undo window" {...DURATION} {...text("maxUndoWindow")} />
        <TextInput
          label="Keys per request"
          type="number"
          min={1}
          max={2000}
          placeholder="Inherited"
          {...text("maxKeysPerRequest")}
        />
      </div>
      <h2>Approver rules</h2>
      <ListEditor
        noun="rule"
        items={input.approvers}
        blank={{ keys: "", subjects: "", count: "1" }}
        onChange={(approvers) => set({ approvers })}
      >
        {(rule) => (
          <>
            <Textarea
              label="Keys, one per line"
              placeholder="db.*"
              rows={rule.input.keys.split("\n").length + 1}
              required
              autoFocus={!rule.input.keys}
              {...rule.text("keys")}
            />
            <Textarea
              label="Approvers, one per line"
              placeholder="group:dba"
              rows={rule.input.subjects.split("\n").length + 1}
              required
              {...rule.text("subjects")}
            />
            <TextInput label="Approvals from them" required {...APPROVALS} {...rule.text("count")} />
          </>
        )}
      </ListEditor>
    </>
  );
}
