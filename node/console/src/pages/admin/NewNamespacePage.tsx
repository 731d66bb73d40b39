import { Button, Checkbox, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import { useNamespaces } from "../../api/queries";
import type { Namespace } from "../../api/types";
import { useIsAdmin, useLogin } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { PageHeader } from "../../components/page";
import { ErrorAlert, InputError, Pending } from "../../components/states";
import { ancestorsOf, joinPath } from "../../paths";
import { initialUndoWindow } from "../../terms";
import { urls, useQueryParameters } from "../../urls";
import { createNamespace } from "./api";
import { formOf } from "./fields";
import { type Grant, rolesOf } from "./inputs";
import { configNamespaceYaml } from "./manifest";
import { Grants } from "./Roles";

export function NewNamespacePage(): ReactNode {
  const query = useNamespaces();
  return (
    <div className="stack settings">
      <PageHeader title="New namespace">
        It inherits the values, roles, schemas and workflow of those above it.
      </PageHeader>
      {query.data ? <CreateForm namespaces={query.data} /> : <Pending query={query} />}
    </div>
  );
}

function CreateForm({ namespaces }: { namespaces: Namespace[] }): ReactNode {
  const find = (path: string): Namespace | undefined => namespaces.find((each) => each.path === path);
  const [, navigate] = useLocation();
  const { config } = useLogin();
  const start = useQueryParameters().get("parent") ?? "/";
  const managedBy = find(start)?.managedBy;
  const [input, setInput] = useState({
    path: joinPath(start, ""),
    description: "",
    owner: "",
    grants: [] as Grant[],
    inheritRoles: true,
    allowsUndo: true,
    requireApproval: undefined as boolean | undefined,
    isManifest: Boolean(managedBy) || config.mode === "kubectl",
    kubernetesNamespace: managedBy?.kubernetesNamespace ?? "",
    cluster: "",
    clusterNamespace: "",
  });
  const path = `/${input.path.trim().replace(/^\/+|\/+$/g, "")}`;
  const parent = ancestorsOf(path).map(find).find(Boolean);
  const isAdmin = useIsAdmin(parent);
  const inherited = parent?.effective?.workflow;
  // Where requests are unreviewed, there may be nobody who could approve.
  const requireApproval = input.requireApproval ?? inherited?.minApprovers !== 0;
  const undoWindow = initialUndoWindow(inherited);

  const create = useSingleMutation({
    mutationFn: async (): Promise<string | undefined> => {
      if (find(path))
        throw new InputError("This path is taken", `${path} already exists. Add the new namespace's name to the path.`);
      if (!/^(\/[a-z0-9]([a-z0-9._-]*[a-z0-9])?)+$/.test(path)) {
        throw new InputError(
          "This path is not valid",
          "Each part of a path has lower-case letters and digits, with . _ or - only between them.",
        );
      }
      const [description, owner] = [input.description || undefined, input.owner || undefined];
      const isStricter = requireApproval && !inherited?.requireApproval;
      const defaultUndoWindow = input.allowsUndo ? undoWindow : undefined;
      const workflow =
        isStricter || defaultUndoWindow ? { requireApproval: isStricter || undefined, defaultUndoWindow } : undefined;
      const { roles, temporaryRoles } = rolesOf(input.grants);
      const access = {
        roles: Object.keys(roles).length > 0 ? roles : undefined,
        temporaryRoles: temporaryRoles.length > 0 ? temporaryRoles : undefined,
        inheritRoles: input.inheritRoles ? undefined : false,
      };
      if (input.isManifest) {
        const object = { ...input, name: path.slice(1).replace(/[^a-z0-9]+/g, "-") };
        const clusterRef = { name: input.cluster, namespace: input.clusterNamespace || undefined };
        return configNamespaceYaml(object, { clusterRef, path, description, owner, ...access, workflow });
      }
      if (!isAdmin)
        throw new InputError("Permission denied", `To create ${path}, you must be an admin of the namespace above it.`);
      const written = await createNamespace({
        path,
        settings: { description, governance: { owner, ...access, workflow } },
      });
      navigate("requestId" in written ? urls.request(written.requestId) : urls.settings(path, "roles"), {
        state: written,
      });
      return undefined;
    },
  });
  const { text, check, set } = formOf(input, (next) => {
    create.reset();
    setInput(next);
  });

  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        create.mutate();
      }}
    >
      <TextInput
        label="Path"
        description="Such as /teams/payments. It cannot be changed later."
        required
        {...text("path")}
      />
      <TextInput label="Description" {...text("description")} />
      <TextInput label="Owner" description="How to reach the team." {...text("owner")} />
      <h2>Roles</h2>
      <Grants input={input} set={set} />
      <Checkbox
        label="Inherit roles"
        description="Without this, only these roles and the admins of / apply. Add yourself to keep access."
        {...check("inheritRoles")}
      />
      <h2>Changes</h2>
      {undoWindow && (
        <Checkbox
          label={`Allow undo for ${undoWindow} after publishing`}
          description="The requester or any reviewer can then take a change back alone."
          {...check("allowsUndo")}
        />
      )}
      {!inherited?.requireApproval && (
        <Checkbox
          label="Require approval for changes"
          checked={requireApproval}
          onChange={(event) => set({ requireApproval: event.target.checked })}
        />
      )}
      <Checkbox
        label="Manage it in Kubernetes"
        description="Gives you a ConfigNamespace to commit. ConfigSets and projections need one."
        {...check("isManifest")}
      />
      {input.isManifest && (
        <div className="fields">
          <TextInput label="Kubernetes namespace" required {...text("kubernetesNamespace")} />
          <TextInput label="Name of the ConfmanCluster" required {...text("cluster")} />
          <TextInput label="Namespace of the ConfmanCluster" placeholder="The same" {...text("clusterNamespace")} />
        </div>
      )}
      <ErrorAlert error={create.error} />
      <Button type="submit" className="go" mr="auto" loading={create.isPending}>
        {input.isManifest ? "Show YAML" : "Create namespace"}
      </Button>
      {create.data && (
        <section aria-label="YAML to commit">
          <CodeBlock text={create.data} />
        </section>
      )}
    </form>
  );
}
