import { Button, Checkbox, TextInput, Textarea } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useLocation } from "wouter";

import type { Namespace } from "../../api/types";
import { ErrorAlert } from "../../components/states";
import { urls } from "../../urls";
import { deleteNamespace } from "./api";
import { SettingsForm } from "./SettingsForm";

export function General({ namespace }: { namespace: Namespace }): ReactNode {
  const { path, settings, managedBy, effective } = namespace;
  const { governance } = settings;
  const [, navigate] = useLocation();
  const remove = useMutation({
    mutationFn: deleteNamespace,
    onSuccess: (pending) =>
      navigate(pending ? urls.request(pending.requestId) : urls.browse(effective?.inheritsFrom[0] ?? "/"), {
        state: pending,
      }),
  });
  return (
    <>
      <SettingsForm
        namespace={namespace}
        subresource="settings"
        stored={{
          description: settings.description ?? "",
          owner: governance.owner ?? "",
          inherit: governance.inherit ?? true,
        }}
        toBody={({ description, owner, inherit }) => ({
          ...settings,
          description: description || null,
          governance: { ...governance, owner: owner || null, inherit },
        })}
        toSpec={({ description, owner, inherit }) => ({
          description: description || null,
          owner: owner || null,
          inherit,
        })}
      >
        {({ text, check }) => (
          <>
            <Textarea label="Description" {...text("description")} />
            <TextInput label="Owner" description="How to reach the team." {...text("owner")} />
            {path !== "/" && (
              <Checkbox
                label="Inherit values, roles and schemas"
                description="Changing this needs another admin's approval."
                {...check("inherit")}
              />
            )}
          </>
        )}
      </SettingsForm>
      {path !== "/" && !managedBy && (
        <div className="panel padded row spread">
          <p>
            Only an empty namespace can be deleted. If it inherits values or has stricter rules, another admin must
            approve.
          </p>
          <Button
            variant="default"
            className="danger"
            loading={remove.isPending}
            onClick={() => {
              if (confirm(`Delete ${path} with its settings?`)) remove.mutate(namespace);
            }}
          >
            Delete namespace
          </Button>
        </div>
      )}
      <ErrorAlert error={remove.error} />
    </>
  );
}
