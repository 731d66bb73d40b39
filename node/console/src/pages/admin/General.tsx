import { Checkbox, TextInput, Textarea } from "@mantine/core";
import type { ReactNode } from "react";

import type { Namespace } from "../../api/types";
import { useIsAdmin, useLooseningEffect } from "../../auth/login";
import { DeleteNamespace } from "./DeleteNamespace";
import { retentionOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";

export function General({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const isAdmin = useIsAdmin(namespace);
  const { path, settings } = namespace;
  const { governance } = settings;
  const retention = {
    versions: String(governance.historyRetention?.versions ?? ""),
    days: String(governance.historyRetention?.days ?? ""),
  };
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
      {path !== "/" && isAdmin && <DeleteNamespace namespace={namespace} />}
    </>
  );
}
