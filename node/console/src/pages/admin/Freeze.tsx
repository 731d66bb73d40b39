import { Checkbox, TextInput } from "@mantine/core";
import type { ReactNode } from "react";

import type { Namespace } from "../../api/types";
import { FreezeNotice } from "../../components/FreezeNotice";
import { isAhead } from "../../terms";
import { localTime } from "../../text";
import { freezeOf } from "./inputs";
import { SettingsForm } from "./SettingsForm";

export function Freeze({ namespace }: { namespace: Namespace }): ReactNode {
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
            A freeze stops publishing here and in the namespaces below. Lifting or shortening it needs another admin's
            approval.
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
