import { Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import type { Namespace } from "../../api/types";
import { useIsAdmin } from "../../auth/login";
import { shellCommand } from "../../commands";
import { CodeBlock } from "../../components/CodeBlock";
import { DataTable, Label } from "../../components/page";
import { Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { capitalized } from "../../text";
import { getWebhooks } from "./api";
import { type Form, ListEditor, options } from "./fields";
import { type WebhookInput, webhookOf } from "./inputs";
import { KEEP } from "./manifest";
import { SettingsForm } from "./SettingsForm";

const FORMATS = { generic: "Signed JSON", slack: "Slack", teams: "Microsoft Teams" };
const EVENTS = ["submitted", "commented", "approved", "rejected", "published", "rolledBack", "rotationDue"];
const TONES: Record<string, string> = { healthy: "success", failing: "danger", gone: "danger" };
const BLANK = { name: "", url: "", format: "generic", secret: "", recursive: false, values: "", isNew: true };

export function Webhooks({ namespace }: { namespace: Namespace }): ReactNode {
  const { path, settings, managedBy } = namespace;
  const isAdmin = useIsAdmin(namespace);
  const stored = (settings.webhooks ?? []).map((target): WebhookInput => ({
    ...BLANK,
    ...target,
    // Nodes know only the file that the operator made from the Secret.
    secret: managedBy ? "" : target.secret,
    values: String(target.values ?? ""),
    isNew: false,
  }));
  return (
    <>
      <p className="muted">
        Webhooks report requests and published changes. Viewers can read the URL, so write <code>{"{secret}"}</code> in
        place of its token.
      </p>
      {isAdmin && stored.length > 0 && <Deliveries path={path} />}
      <SettingsForm
        namespace={namespace}
        subresource="webhooks"
        stored={{ targets: stored }}
        toBody={({ targets }) => ({ webhooks: targets.map(webhookOf) })}
        toSpec={({ targets }) => ({
          webhooks: targets
            .map(webhookOf)
            .map(({ secret, ...rest }) => ({ ...rest, secretRef: secret ? { name: secret } : KEEP })),
        })}
      >
        {({ input, set }) => (
          <ListEditor<WebhookInput>
            noun="webhook"
            items={input.targets}
            blank={BLANK}
            onChange={(targets) => set({ targets })}
          >
            {(form) => <Target form={form} namespace={namespace} />}
          </ListEditor>
        )}
      </SettingsForm>
    </>
  );
}

function Target({ form, namespace }: { form: Form<WebhookInput>; namespace: Namespace }): ReactNode {
  const { input, set, text, check } = form;
  const keepsSecret = Boolean(namespace.managedBy) && !input.isNew;
  return (
    <>
      <TextInput
        label="Name"
        required
        autoFocus={!input.name}
        pattern="[a-z0-9\-]{1,63}"
        title="Lower-case letters, digits and dashes"
        {...text("name")}
      />
      <NativeSelect label="Format" data={options(FORMATS, input.format)} {...text("format")} />
      <NativeSelect
        label="Old and new values"
        data={options({ "": "The cluster's default", true: "Included, except secrets", false: "Left out" })}
        {...text("values")}
      />
      <TextInput
        className="whole"
        label="URL"
        type="url"
        required
        placeholder="https://hooks.slack.com/services/{secret}"
        {...text("url")}
      />
      <Checkbox.Group
        className="whole"
        label="Events"
        description="None ticked: all."
        value={input.events ?? []}
        onChange={(events) => set({ events })}
      >
        <div className="row choices">
          {[...new Set([...EVENTS, ...(input.events ?? [])])].map((event) => (
            <Checkbox key={event} value={event} label={event} />
          ))}
        </div>
      </Checkbox.Group>
      <Checkbox className="whole" label="Include the namespaces below" {...check("recursive")} />
      <TextInput
        className="whole"
        label={namespace.managedBy ? "Name of the Secret" : "Name of the secret file"}
        required={!keepsSecret}
        placeholder={keepsSecret ? "Unchanged" : undefined}
        {...text("secret")}
      />
      {input.secret && (
        <details className="whole" open={input.isNew}>
          <summary>How to create it</summary>
          <CodeBlock text={secretCommands(namespace, input)} />
        </details>
      )}
    </>
  );
}

function secretCommands({ path, managedBy }: Namespace, { secret, url }: WebhookInput): string {
  const key = '"whsec_$(openssl rand -base64 24)"';
  const hasToken = url.includes("{secret}");
  const name = shellCommand([secret]);
  if (!managedBy) {
    return [
      "# Copy this file into --webhook-secrets-dir of every node.",
      "# On Kubernetes, declare the namespace with a ConfigNamespace instead, which takes a Secret.",
      `printf '%s\\n' ${shellCommand([`namespace: ${path}`])} ${key}${hasToken ? ' "token: $TOKEN"' : ""} > ${name}`,
    ].join("\n");
  }
  const kubectl = shellCommand(["kubectl", "-n", managedBy.kubernetesNamespace]);
  return [
    "# The operator needs the role confman-secret-reader in this Kubernetes namespace.",
    `${kubectl} create secret generic ${name} --from-literal=namespace=${shellCommand([path])} \\`,
    `  --from-literal=key=${key}${hasToken ? ' --from-literal=token="$TOKEN"' : ""}`,
    `${kubectl} label secret ${name} confman.io/use=webhook`,
  ].join("\n");
}

function Deliveries({ path }: { path: string }): ReactNode {
  const query = useQuery({
    queryKey: ["governance", "webhooks", path],
    queryFn: () => getWebhooks(path),
    refetchInterval: 5000,
  });
  if (!query.data) return <Pending query={query} />;
  return (
    <DataTable label="Deliveries" head={["Webhook", "State", "Messages", "Last attempt"]}>
      {query.data.status?.map(({ name, state, delivered, pending, dead, lastAttemptAt, lastResult }) => (
        <tr key={name}>
          <td className="key">{name}</td>
          <td>
            <Label tone={TONES[state]}>{capitalized(state)}</Label>
          </td>
          <td className="nowrap">
            {delivered} delivered, {pending} pending, {dead} dropped
          </td>
          <td className="wide">
            {lastAttemptAt && <Time at={lastAttemptAt} />}
            {lastResult && <Visible text={lastAttemptAt ? `: ${lastResult}` : capitalized(lastResult)} />}
          </td>
        </tr>
      ))}
    </DataTable>
  );
}
