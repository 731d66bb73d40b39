// Shows a dry run: which values each group of applications gets before and after an action.
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";

import type { DryRun, Preview } from "../../api/actions";
import { hasStatus } from "../../api/client";
import type { Schemas } from "../../api/types";
import { ShowMore } from "../../components/ShowMore";
import { Notice } from "../../components/states";
import { ValueSummary } from "../../components/ValueSummary";
import { KeyText, Visible } from "../../components/Visible";
import { count } from "../../text";
import { ChangedKeys } from "../activity/ChangedKeys";

type Audience = Schemas["AudienceView"];

const FIRST_KEYS = 8;

export function Readers({ dryRun }: { dryRun: DryRun }): ReactNode {
  const { applications, published, isRequest } = dryRun;
  const listed = applications.filter(({ keys }) => keys.length > 0);
  if (listed.length === 0) return null;
  const publishes = published.keys.filter(({ isUnchanged }) => !isUnchanged);
  return (
    <section className="stack" aria-label="What applications get">
      {isRequest && <p>Right after the request is published:</p>}
      {listed.map((audience) => {
        const name = nameOf(audience, applications);
        return <Values key={name} name={name} audience={audience} />;
      })}
      {publishes.length > 0 && listed.some(({ isWithheld }) => isWithheld) && (
        <Values name="Published, but withheld by a rollout" audience={{ ...published, keys: publishes }} />
      )}
    </section>
  );
}

function nameOf({ namespace, stages, usesConfigMap }: Audience, all: Audience[]): string {
  const peers = all.filter((other) => other.namespace === namespace);
  const who = usesConfigMap
    ? "ConfigMap users"
    : peers.some((other) => other.usesConfigMap)
      ? "HTTP readers"
      : "applications";
  if (stages.length > 0) return `The ${who} of ${namespace} in stage ${stages.join(" or ")}`;
  const hasStages = peers.some((other) => other.usesConfigMap === usesConfigMap && other.stages.length > 0);
  return `${hasStages ? "The other" : "All"} ${who} of ${namespace}`;
}

function Values({ name, audience }: { name: string; audience: Audience }): ReactNode {
  const { namespace, keys, moreKeys } = audience;
  const [shown, setShown] = useState(FIRST_KEYS);
  const changed = keys.filter(({ isUnchanged }) => !isUnchanged).map((each) => ({ ...each, replaced: false }));
  const kept = keys.filter(({ isUnchanged }) => isUnchanged);
  return (
    <div className="stack tight" role="group" aria-label={name}>
      <strong className="wraps">
        <Visible text={name} />
      </strong>
      {changed.length > 0 && <ChangedKeys namespace={namespace} keys={changed} />}
      {kept.length > 0 && (
        <dl className="activity-keys">
          {kept.slice(0, shown).map(({ key, after }) => (
            <div key={key}>
              <dt className="key">
                <KeyText name={key} />
              </dt>
              <dd>
                <span className="muted">{after ? "stays" : "still has no value"}</span>{" "}
                {after && (
                  <span className="mono">
                    <ValueSummary value={{ ...after, sensitive: after.omitted === "secret" }} />
                  </span>
                )}
              </dd>
            </div>
          ))}
        </dl>
      )}
      <ShowMore shown={shown} total={kept.length} noun="key" step={100} onChange={setShown} />
      {moreKeys > 0 && <p className="muted">And {count(moreKeys, "more key")}, too large to list.</p>}
    </div>
  );
}

/** Stands between a changed dry run and the button that sends the action. `error` is that of the last try. */
export function ChangedNotice({ preview: { accept }, error }: { preview: Preview; error: unknown }): ReactNode {
  if (!accept) return null;
  return (
    <Notice tone="warning" title="The namespace has changed meanwhile">
      <p>{hasStatus(error, 412) && "Nothing was done. "}This now shows the new state; check it before you go on.</p>
      <Button variant="default" size="xs" onClick={accept}>
        I have checked it
      </Button>
    </Notice>
  );
}
