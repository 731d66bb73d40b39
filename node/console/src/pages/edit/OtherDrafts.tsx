import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";

import type { Draft } from "../../api/types";
import { Principal } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { Time } from "../../components/Time";
import { KeyText, Name } from "../../components/Visible";
import { shownKey } from "../../keys";
import { summaryOf } from "../../values";

export function DraftSummary({ draft }: { draft: Draft }): ReactNode {
  return (
    <>
      <Principal name={draft.updatedBy} /> saved{" "}
      {draft.deleted ? "a deletion" : <Name text={summaryOf(draft).slice(0, 200)} />} <Time at={draft.updatedAt} />
    </>
  );
}

interface Props {
  drafts: Draft[];
  onInclude: (drafts: Draft[]) => void;
  onDelete: (draft: Draft) => void;
}

/** Other editors' drafts, and own ones that were left out. */
export function OtherDrafts({ drafts, onInclude, onDelete }: Props): ReactNode {
  const [shown, setShown] = useState(20);
  if (drafts.length === 0) return null;
  return (
    <section className="panel" aria-label="Other drafts">
      <div className="panel-header spread">
        <h2>Drafts that are not in this request</h2>
        {drafts.length > 1 && (
          <Button size="xs" variant="default" onClick={() => onInclude(drafts)}>
            Include all
          </Button>
        )}
      </div>
      <ul className="list">
        {drafts.slice(0, shown).map((draft) => (
          <li key={draft.key}>
            <div className="grow">
              <span className="key">
                <KeyText name={draft.key} />
              </span>
              <p className="muted small">
                <DraftSummary draft={draft} />
              </p>
            </div>
            <div className="row end">
              <Button
                size="xs"
                variant="default"
                aria-label={`Include ${shownKey(draft.key)}`}
                onClick={() => onInclude([draft])}
              >
                Include
              </Button>
              <Button
                size="xs"
                variant="default"
                className="danger"
                aria-label={`Delete draft of ${shownKey(draft.key)}`}
                onClick={() => {
                  if (confirm(`Delete the draft of ${shownKey(draft.key)} by ${draft.updatedBy}?`)) onDelete(draft);
                }}
              >
                Delete draft
              </Button>
            </div>
          </li>
        ))}
      </ul>
      <ShowMore shown={shown} total={drafts.length} noun="draft" step={100} onChange={setShown} />
    </section>
  );
}
