import { NativeSelect } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useRevisions } from "../../api/revisions";
import type { PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { ErrorAlert, Notice } from "../../components/states";
import { Time } from "../../components/Time";
import { KeyText } from "../../components/Visible";
import { PatchView } from "../../diff/PatchView";
import { urls } from "../../urls";
import { PublishedMeanwhile } from "./PublishedMeanwhile";

const FIRST_KEYS = 10;

export function LaterRevision({ request }: { request: PublishRequest }): ReactNode {
  const latest = useRevisions(request).data?.revisions.at(-1);
  if (!request.revisedBy) return null;
  const submitted = latest?.id === request.id ? undefined : latest?.steps[0];
  return (
    <Notice tone="info" title="This request has a later revision">
      <p>
        <Link href={urls.request(submitted && latest ? latest.id : request.revisedBy)}>Open the latest revision</Link>
        {submitted && (
          <>
            , which <Principal name={submitted.actor} /> submitted <Time at={submitted.at} />
          </>
        )}
        .
      </p>
    </Notice>
  );
}

/** What this revision does differently from an earlier one. */
export function ChangesSince({ request }: { request: PublishRequest }): ReactNode {
  const [chosen, setChosen] = useState<string>();
  const [shown, setShown] = useState(FIRST_KEYS);
  const { data, error, refetch } = useRevisions(request, chosen);
  if (!data?.since) return <ErrorAlert error={error} retry={refetch} />;
  const { id, seen, termsChanged, keys } = data.since;
  const ids = data.revisions.map((revision) => revision.id);
  const earlier = ids.slice(0, ids.indexOf(request.id));
  return (
    <section className="stack" aria-label="Since an earlier revision">
      <div className="row spread">
        <h2>Changed since {seen && !chosen ? "your last look" : `revision ${ids.indexOf(id) + 1}`}</h2>
        {earlier.length > 1 && (
          <NativeSelect
            size="xs"
            aria-label="Compare with"
            data={earlier.map((value, index) => ({ value, label: `Revision ${index + 1}` }))}
            value={chosen ?? id}
            onChange={(event) => setChosen(event.target.value)}
          />
        )}
      </div>
      <PublishedMeanwhile request={request} first={ids[0] ?? id} />
      {termsChanged && <p>The publishing options have changed.</p>}
      {keys.length === 0 && <p className="muted">It makes the same changes to the values.</p>}
      {keys.slice(0, shown).map(({ key, diff }) => (
        <div className="panel patch" key={`${id} ${key}`}>
          <div className="panel-header">
            <h3 className="key">
              <KeyText name={key} />
            </h3>
          </div>
          <PatchView diff={diff} />
        </div>
      ))}
      <ShowMore shown={shown} total={keys.length} noun="key" step={50} onChange={setShown} />
    </section>
  );
}
