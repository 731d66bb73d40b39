import { Button, Checkbox, TextInput, Textarea } from "@mantine/core";
import type { ReactNode } from "react";
import { useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import type { Namespace } from "../../api/types";
import { useLooseningEffect } from "../../auth/login";
import { ErrorAlert } from "../../components/states";
import { urls } from "../../urls";
import { deleteNamespace } from "./api";
import { retentionOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";

export function General({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const { path, settings, managedBy, effective } = namespace;
  const { governance } = settings;
  const retention = {
    versions: String(governance.historyRetention?.versions ?? ""),
    days: String(governance.historyRetention?.days ?? ""),
  };
  const [, navigate] = useLocation();
  const remove = useSingleMutation({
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
          ...retention,
        }}
        toBody={({ description, owner, inherit, ...limits }) => ({
          ...settings,
          description: description || null,
          governance: {
            ...governance,
            owner: owner || null,
            inherit,
            historyRetention: retentionOf(limits, governance.historyRetention),
          },
        })}
        toSpec={({ description, owner, inherit, ...limits }) => ({
          description: description || null,
          owner: owner || null,
          inherit,
          historyRetention:
            JSON.stringify(limits) === JSON.stringify(retention)
              ? undefined
              : retentionOf(limits, governance.historyRetention),
        })}
      >
        {({ input, text, check }) => (
          <>
            <Textarea label="Description" {...text("description")} />
            <TextInput label="Owner" description="How to reach the team." {...text("owner")} />
            {path !== "/" && (
              <Checkbox
                label="Inherit values, roles and schemas"
                description={`Changing this ${looseningEffect}.`}
                {...check("inherit")}
              />
            )}
            <div className="fields">
              <TextInput
                label="Versions to keep"
                type="number"
                min={2}
                max={1_000_000}
                placeholder="Inherited, else all"
                required={retentionOf(input) !== null}
                {...text("versions")}
              />
              <TextInput
                label="Days to keep"
                type="number"
                min={0}
                max={36_500}
                placeholder="Inherited, else forever"
                required={retentionOf(input) !== null}
                {...text("days")}
              />
            </div>
            <p>Retention also covers deleted keys and closed requests. Keeping less {looseningEffect}.</p>
          </>
        )}
      </SettingsForm>
      {path !== "/" && !managedBy && (
        <div className="panel padded row spread">
          <p>
            Only an empty namespace can be deleted. If it inherits values or has stricter rules, deleting it{" "}
            {looseningEffect}.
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
