import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { KeyName } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import type { Change } from "../../diff/changes";
import { SettingsChanges } from "../../diff/SettingsChanges";

export function GovernanceDiff({ request, changes }: { request: PublishRequest; changes: Change[] }): ReactNode {
  const [settings, key] = [request.review?.settings, request.governance?.entry?.key];
  if (!settings) return <ChangeList changes={changes} heading="Governance change" />;
  return (
    <section className="stack" aria-label="Changes">
      <h2>
        {key ? (
          <>
            Settings of the key <KeyName name={key} />
          </>
        ) : (
          "Governance change"
        )}
      </h2>
      <div className="panel settings-panel">
        <SettingsChanges settings={settings} />
      </div>
    </section>
  );
}
