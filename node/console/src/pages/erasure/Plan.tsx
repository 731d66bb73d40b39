import { type ReactNode, useState } from "react";

import type { ErasurePlan } from "../../api/erasures";
import type { Schemas } from "../../api/types";
import { ShowMore } from "../../components/ShowMore";
import { Notice } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { shownKey } from "../../keys";
import { capitalized } from "../../text";

const FIRST_COPIES = 10;

/** The result of a dry run. */
export function Plan({ plan: { copies = [], truncated, beyondReach } }: { plan: ErasurePlan }): ReactNode {
  const [erased, staying] = [copies.filter(({ kept }) => !kept), copies.filter(({ kept }) => kept)];
  return (
    <>
      {erased.length === 0 && !truncated && <Notice tone="info">No copy is left that this would erase.</Notice>}
      <Copies heading="Copies to erase" copies={erased} />
      <Copies heading="Copies that stay" copies={staying} />
      {truncated && <p className="muted">There are more copies than are listed. The erasure covers those too.</p>}
      <Notice tone="warning" title="What an erasure cannot reach">
        <ul>
          {beyondReach.map((sentence) => (
            <li key={sentence}>{sentence}</li>
          ))}
        </ul>
      </Notice>
    </>
  );
}

function Copies({ heading, copies }: { heading: string; copies: Schemas["CopyView"][] }): ReactNode {
  const [shown, setShown] = useState(FIRST_COPIES);
  if (copies.length === 0) return null;
  return (
    <section className="stack tight" aria-label={heading}>
      <h3>
        {heading} <span className="counter">{copies.length}</span>
      </h3>
      <ul className="panel list">
        {copies.slice(0, shown).map(({ namespace, place, kept }, index) => (
          <li key={index}>
            <div className="grow wraps">
              <Visible text={capitalized(shownKey(place))} /> in <Name text={namespace} />
              {kept && (
                <p className="muted small">
                  <Visible text={capitalized(kept)} />
                </p>
              )}
            </div>
          </li>
        ))}
      </ul>
      <ShowMore shown={shown} total={copies.length} noun="row" step={100} onChange={setShown} />
    </section>
  );
}
