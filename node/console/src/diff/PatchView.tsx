import type { ReactNode } from "react";

import type { Schemas } from "../api/types";
import { Visible } from "../components/Visible";
import { sidesOfEntry, textOf } from "../values";
import { subtleDifference, textsOf } from "./changes";
import { DiffTable } from "./DiffTable";

/** A diff as the node reports it, member by member, for when neither whole value is at hand. */
export function PatchView({ diff }: { diff: Schemas["DiffView"] }): ReactNode {
  if (diff.masked) return <p className="padded muted">This value is secret, so it is not shown.</p>;
  return (
    <>
      {diff.entries.map((entry, index) => {
        const { path } = entry;
        const { before, after } = sidesOfEntry(entry);
        const texts = path ? [textOf(before, true), textOf(after, true)] : textsOf({ key: "", before, after });
        const subtle = subtleDifference(texts);
        return (
          <div key={index}>
            {path && (
              <p className="diff-note key">
                <Visible text={path} />
              </p>
            )}
            {subtle && <p className="diff-note">{subtle}.</p>}
            <DiffTable before={texts[0]} after={texts[1]} isSplit={false} />
          </div>
        );
      })}
      {diff.truncated && <p className="diff-note">The value differs in more places than these.</p>}
    </>
  );
}
