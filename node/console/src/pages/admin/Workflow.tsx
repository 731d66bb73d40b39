import { Checkbox, NativeSelect, Textarea, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useNamespace } from "../../api/queries";
import type { Namespace } from "../../api/types";
import { useLooseningEffect } from "../../auth/login";
import { shownKey } from "../../keys";
import { urls } from "../../urls";
import { type Form, ListEditor, options } from "./fields";
import {
  inheritedValue,
  MAX_KEYS_PER_REQUEST,
  openChannels,
  type WorkflowField,
  type WorkflowInput,
  workflowInputOf,
  workflowOf,
} from "./inputs";
import { SettingsForm } from "./SettingsForm";

const CHOICES = [
  ["requireApproval", "Approval", { true: "Required", false: "Reviewers can write directly" }],
  ["publish", "Publishing", { automatic: "With the last approval", manual: "By a reviewer" }],
  ["rollback", "Rollback", { reviewed: "Reviewed", instant: "Instant for reviewers" }],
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
  ["autoUndo", "Automatic undo", { true: "On by default", false: "If a request asks" }],
] as const;
const APPROVALS = { type: "number", min: 1, max: 16 };
const DURATION = {
  pattern: "([0-9]+[dhms])+",
  title: "A duration, such as 30m or 1h",
};

export function Workflow({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  return (
    <SettingsForm
      namespace={namespace}
      subresource="workflow"
      stored={workflowInputOf(namespace)}
      toBody={(input) => ({ workflow: workflowOf(input, namespace) })}
      toSpec={(input) => {
        const workflow = workflowOf(input, namespace);
        const approvers = workflow?.approvers?.map((rule) => ({ ...rule, keys: rule.keys.map(shownKey) }));
        return {
          workflow: workflow && {
            ...workflow,
            approvers,
            channels: workflow.channels && openChannels(workflow.channels),
          },
        };
      }}
    >
      {(form) => (
        <>
          <p className="muted">
            Stricter rules apply at once; a looser one {looseningEffect}. The{" "}
            <Link href={urls.browse(namespace.path, { tab: "policy" })}>policy in force</Link> is never looser than that
            of the namespaces above.
          </p>
          <Checkbox label="Give this namespace its own workflow" {...form.check("isOwn")} />
          {form.input.isOwn && <Fields namespace={namespace} {...form} />}
        </>
      )}
    </SettingsForm>
  );
}

function Fields({ input, set, text, namespace }: Form<WorkflowInput> & { namespace: Namespace }): ReactNode {
  const parent = useNamespace(namespace.effective?.inheritsFrom[0] ?? "");
  const allowsNone = input.requireApproval === "false";
  const inherited = (field: WorkflowField, labels: Record<string, string> = {}): string => {
    const value = inheritedValue(field, namespace, parent);
    const source = namespace.path === "/" ? "Default" : "Inherited";
    return value ? `${source}: ${labels[value] ?? value}` : source;
  };
  return (
    <>
      <div className="fields">
        <TextInput
          label="Approvals for each request"
          placeholder={inherited("minApprovers")}
          {...APPROVALS}
          min={allowsNone ? 0 : 1}
          inputWrapperOrder={["label", "input", "description", "error"]}
          description={allowsNone && "With 0, requests from publishers and admins are published without review."}
          error={input.minApprovers === "0" && !allowsNone && "For 0, set Approval to “Reviewers can write directly”."}
          {...text("minApprovers")}
        />
        {CHOICES.map(([name, label, choices]) => (
          <NativeSelect
            key={name}
            label={label}
            data={options(
              {
                "":
                  name === "requireApproval" && input.minApprovers
                    ? "Required, as a number is set"
                    : inherited(name, choices),
                ...choices,
              },
              input[name],
            )}
            {...text(name)}
          />
        ))}
        <TextInput
          label="Default undo window"
          placeholder={inherited("defaultUndoWindow")}
          {...DURATION}
          {...text("defaultUndoWindow")}
        />
        <TextInput
          label="Longest undo window"
          placeholder={inherited("maxUndoWindow")}
          {...DURATION}
          {...text("maxUndoWindow")}
        />
        <TextInput
          label="Keys per request"
          type="number"
          min={1}
          max={MAX_KEYS_PER_REQUEST}
          placeholder={inherited("maxKeysPerRequest")}
          {...text("maxKeysPerRequest")}
        />
      </div>
      <h2>Approver rules</h2>
      <ListEditor
        noun="rule"
        items={input.approvers}
        blank={{ keys: "", subjects: "", count: "1", machines: false }}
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
              label="Reviewers, one per line"
              placeholder={rule.input.machines ? "serviceaccount:ci/lint" : "group:dba"}
              rows={rule.input.subjects.split("\n").length + 1}
              required
              {...rule.text("subjects")}
            />
            <TextInput label="Approvals from them" required {...APPROVALS} {...rule.text("count")} />
            <Checkbox
              label="They are machines"
              description="They need only the role viewer, and never count as people."
              {...rule.check("machines")}
            />
          </>
        )}
      </ListEditor>
    </>
  );
}
