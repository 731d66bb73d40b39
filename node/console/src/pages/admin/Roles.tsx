import { Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { type ReactNode, useEffect } from "react";
import { Link } from "wouter";

import type { Namespace } from "../../api/types";
import { useLogin, useLooseningEffect } from "../../auth/login";
import { Label } from "../../components/page";
import { Notice } from "../../components/states";
import { Name } from "../../components/Visible";
import { isAhead } from "../../terms";
import { OPERATOR } from "../../text";
import { urls } from "../../urls";
import { type Form, ListEditor, options } from "./fields";
import { type Grant, grantsOf, rolesOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";
import { useSubjectHints } from "./subjects";

const ROLES = {
  viewer: "viewer: reads",
  editor: "editor: also submits",
  publisher: "publisher: also approves",
  admin: "admin: also changes settings",
  secretReader: "secretReader: reads secrets",
};

interface Input {
  grants: Grant[];
  inheritRoles: boolean;
}

export function Roles({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const { path, settings, managedBy } = namespace;
  const { config, me } = useLogin();
  const { governance } = settings;
  // The operator adds itself as a viewer for projections; manifests do not list it.
  const grants = grantsOf(governance).filter(({ subject }) => !(managedBy && subject === OPERATOR));
  const stored = { grants, inheritRoles: governance.inheritRoles ?? true };
  const toSpec = (input: Input): object => {
    const { roles, temporaryRoles } = rolesOf(input.grants);
    const removal = (isStored: boolean): null | undefined => (isStored ? null : undefined);
    return {
      roles,
      temporaryRoles: temporaryRoles.length > 0 ? temporaryRoles : removal(grants.some(({ until }) => until)),
      inheritRoles: input.inheritRoles ? removal(!stored.inheritRoles) : false,
    };
  };
  return (
    <>
      <p className="muted">
        Granting a role {looseningEffect}. A removal applies at once. The{" "}
        <Link href={urls.browse(path, { tab: "policy" })}>roles in force</Link> include inherited ones.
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
        subresource="settings"
        name="roles"
        stored={stored}
        toBody={({ grants, inheritRoles }) => ({
          ...settings,
          governance: { ...governance, ...rolesOf(grants), inheritRoles },
        })}
        toSpec={toSpec}
      >
        {(form) => (
          <>
            <Grants {...form} />
            {path !== "/" && governance.inherit !== false && (
              <Checkbox
                label="Inherit roles"
                description={`Without this, only these roles and the admins of / apply. Values are still inherited. Changing it ${looseningEffect}.`}
                {...form.check("inheritRoles")}
              />
            )}
          </>
        )}
      </SettingsForm>
    </>
  );
}

export function Grants({ input, set }: Pick<Form<Pick<Input, "grants">>, "input" | "set">): ReactNode {
  const hintFor = useSubjectHints();
  // From the list of API keys. It is not in the address, so that nobody's link can slip a grant into the form.
  useEffect(() => {
    const subject = (history.state as { grant?: string } | null)?.grant;
    if (!subject) return;
    history.replaceState(null, "");
    set({ grants: [...input.grants, { subject, role: "viewer" }] });
  });
  return (
    <ListEditor<Grant>
      noun="role"
      items={input.grants}
      blank={{ subject: "", role: "viewer" }}
      onChange={(grants) => set({ grants })}
    >
      {({ text, set, input: { subject, role, until = "" } }) => (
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
          <TextInput
            aria-label="Until"
            type="datetime-local"
            description={describeEnd(until)}
            inputWrapperOrder={["input", "description"]}
            value={until}
            onChange={({ target }) => set({ until: target.value || undefined })}
          />
        </>
      )}
    </ListEditor>
  );
}

function describeEnd(until: string): ReactNode {
  if (!until) return "No end. Set a time for a temporary role.";
  if (isAhead(until)) return `Ends at this time in ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`;
  return (
    <>
      <Label tone="warning">Ended</Label> It grants nothing.
    </>
  );
}
