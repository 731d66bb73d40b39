import { NativeSelect, TextInput } from "@mantine/core";
import { type ReactNode, useEffect } from "react";
import { Link } from "wouter";

import type { Namespace } from "../../api/types";
import { useLogin, useLooseningEffect } from "../../auth/login";
import { Notice } from "../../components/states";
import { Name } from "../../components/Visible";
import { OPERATOR } from "../../text";
import { urls } from "../../urls";
import { type Form, ListEditor, options } from "./fields";
import { subjectOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";
import { useSubjectHints } from "./subjects";

const ROLES = {
  viewer: "viewer: reads",
  editor: "editor: also submits",
  publisher: "publisher: also approves",
  admin: "admin: also changes settings",
  secretReader: "secretReader: reads, with secrets",
};

export interface Grant {
  subject: string;
  role: string;
}

interface Input {
  grants: Grant[];
}

export function rolesOf(grants: Grant[]): Record<string, string[]> {
  const roles: Record<string, string[]> = {};
  for (const { subject, role } of grants) roles[role] = [...new Set([...(roles[role] ?? []), subjectOf(subject)])];
  return roles;
}

export function Roles({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const { path, settings, managedBy } = namespace;
  const { config, me } = useLogin();
  // The operator adds itself as a viewer for projections; manifests do not list it.
  const grants = Object.entries(settings.governance.roles ?? {})
    .flatMap(([role, subjects]) => subjects.map((subject) => ({ subject, role })))
    .filter(({ subject }) => !(managedBy && subject === OPERATOR));
  return (
    <>
      <p className="muted">
        Granting a role {looseningEffect}. A removal applies at once.{" "}
        <Link href={urls.browse(path, { tab: "policy" })}>Inherited roles</Link> also apply.
      </p>
      <p className="muted">
        A subject is <code>user:NAME</code>, <code>group:NAME</code>, <code>serviceaccount:NAMESPACE/NAME</code> or{" "}
        <code>key:NAME</code>. You are <Name text={me.principal} />.
      </p>
      {path === "/" && !managedBy && config.mode !== "dev" && (
        <Notice tone="info">
          <p>
            On Kubernetes, change the admins of <code>/</code> in <code>spec.rootAdmins</code> of the ConfmanCluster.
          </p>
        </Notice>
      )}
      {path === "/" && me.clusterOwner && (
        <Notice tone="warning">Once the admins here are two people or a group, review is on for good.</Notice>
      )}
      <SettingsForm
        namespace={namespace}
        subresource="roles"
        stored={{ grants }}
        toBody={(input) => ({ roles: rolesOf(input.grants) })}
      >
        {(form) => <Grants {...form} />}
      </SettingsForm>
    </>
  );
}

export function Grants({ input, set }: Pick<Form<Input>, "input" | "set">): ReactNode {
  const hintFor = useSubjectHints();
  // From the list of API keys. It is not in the address, so that nobody's link can slip a grant into the form.
  useEffect(() => {
    const subject = (history.state as { grant?: string } | null)?.grant;
    if (!subject) return;
    history.replaceState(null, "");
    set({ grants: [...input.grants, { subject, role: "viewer" }] });
  });
  return (
    <ListEditor
      noun="role"
      items={input.grants}
      blank={{ subject: "", role: "viewer" }}
      onChange={(grants) => set({ grants })}
    >
      {({ text, input: { subject, role } }) => (
        <>
          <TextInput
            aria-label="Subject"
            placeholder="group:payments"
            required
            autoFocus={!subject}
            description={hintFor(subject)}
            inputWrapperOrder={["input", "description"]}
            {...text("subject")}
          />
          <NativeSelect aria-label="Role" data={options(ROLES, role)} {...text("role")} />
        </>
      )}
    </ListEditor>
  );
}
