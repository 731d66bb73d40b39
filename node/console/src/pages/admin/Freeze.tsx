import { Checkbox, TextInput } from "@mantine/core";
import type { ReactNode } from "react";

import { useNow } from "../../api/now";
import type { Namespace } from "../../api/types";
import { useLooseningEffect } from "../../auth/login";
import { FreezeNotice } from "../../components/FreezeNotice";
import { ErrorAlert } from "../../components/states";
import { isWithin } from "../../paths";
import { isAhead } from "../../terms";
import { localTime } from "../../text";
import { NowItems } from "../now/NowItems";
import { freezeOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";

export function Freeze({ namespace }: { namespace: Namespace }): ReactNode {
  return (
    <>
      <FreezeForm namespace={namespace} />
      <StillRollingOut namespace={namespace} />
    </>
  );
}

function StillRollingOut({ namespace: { path, effective } }: { namespace: Namespace }): ReactNode {
  const { data, error, refetch } = useNow();
  if (!data) return <ErrorAlert error={error} retry={refetch} />;
  const items = data.items
    .filter(({ kind }) => kind === "rollout" || kind === "promotion")
    .filter(({ namespace }) => isWithin(namespace, path) || effective?.inheritsFrom.includes(namespace));
  if (items.length === 0 && !data.truncated) return null;
  return (
    <section className="panel" aria-label="Still rolling out">
      <p className="padded">
        <strong>A freeze does not stop these published changes.</strong> To stop one, press Take back, or ask a reviewer
        of its namespace.
      </p>
      <NowItems items={items} />
      {data.truncated && <p className="padded muted">There may be more than the nodes list here.</p>}
    </section>
  );
}

function FreezeForm({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const own = namespace.settings.governance.freeze;
  const freeze = own?.until && !isAhead(own.until) ? undefined : own;
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return (
    <SettingsForm
      namespace={namespace}
      subresource="freeze"
      stored={{
        isOn: Boolean(freeze),
        from: localTime(freeze?.from ?? ""),
        until: localTime(freeze?.until ?? ""),
        reason: freeze?.reason ?? "",
      }}
      toBody={(input) => ({ freeze: input.isOn ? freezeOf(input, freeze) : null })}
    >
      {({ input, text, check }) => (
        <>
          <p className="muted">
            A freeze stops publishing here and in the namespaces below. Lifting or shortening it {looseningEffect}.
          </p>
          <FreezeNotice namespace={namespace.path} />
          <Checkbox label="Freeze this namespace" {...check("isOn")} />
          {input.isOn && (
            <div className="fields">
              <TextInput
                label={`From (${timeZone})`}
                description="Empty: now."
                type="datetime-local"
                {...text("from")}
              />
              <TextInput
                label={`Until (${timeZone})`}
                description="Empty: until it is lifted."
                type="datetime-local"
                min={input.from}
                {...text("until")}
              />
              <TextInput className="whole" label="Reason" maxLength={256} {...text("reason")} />
            </div>
          )}
        </>
      )}
    </SettingsForm>
  );
}
