import type { ReactNode } from "react";

import type { DiffEntry, Schemas } from "../api/types";
import { Visible } from "../components/Visible";
import { contentOf, textOf } from "../values";
import { DiffTable } from "./DiffTable";

function sideOf(value: unknown, binary: DiffEntry["beforeBinary"], isQuoted: boolean): string | undefined {
  return textOf(binary ? { kind: "binary", ...binary } : contentOf({ value }), isQuoted);
}

/** A diff as the node reports it, member by member, for when neither whole value is at hand. */
export function PatchView({ diff }: { diff: Schemas["DiffView"] }): ReactNode {
  if (diff.masked) return <p className="padded muted">This value is secret, so it is not shown.</p>;
  return (
    <>
      {diff.entries.map(({ path, before, value, beforeBinary, afterBinary }, index) => {
        const isQuoted = path !== "" || (before !== undefined && value !== undefined && typeof before !== typeof value);
        return (
          <div key={index}>
            {path && (
              <p className="diff-note key">
                <Visible text={path} />
              </p>
            )}
            <DiffTable
              before={sideOf(before, beforeBinary, isQuoted)}
              after={sideOf(value, afterBinary, isQuoted)}
              isSplit={false}
            />
          </div>
        );
      })}
      {diff.truncated && <p className="diff-note">The value differs in more places than these.</p>}
    </>
  );
}
