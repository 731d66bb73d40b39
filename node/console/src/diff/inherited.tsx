// Changes as applications will see them: the effective value before and after, and where each comes from.
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { useNamespaces } from "../api/queries";
import type { EffectiveChange } from "../api/types";
import { DataTable, NamespaceLink } from "../components/page";
import { ShowMore } from "../components/ShowMore";
import { InOrder, Visible } from "../components/Visible";
import { urls } from "../urls";
import { useReportCut } from "./cut";

const FIRST_CHANGES = 30;
/** A node lists no more for a governance change. */
const MAX_LISTED = 200;

/** The node's summary, such as "30 (from /environments) → 3", with links to the origins that this login can read. */
export function EffectiveSummary({ change }: { change: EffectiveChange }): ReactNode {
  const { key, before, after, summary } = change;
  const namespaces = useNamespaces().data;
  const isLinked = (path: string): boolean =>
    [before?.namespace, after?.namespace].includes(path) && namespaces?.some((each) => each.path === path) === true;
  return (
    <span className="effective">
      {summary.split(/(?<=\(from )(\/[\w./-]*)(?=\))/).map((part, index) =>
        index % 2 === 1 && isLinked(part) ? (
          <Link key={index} className="namespace" href={urls.browse(part, { key })}>
            {part}
          </Link>
        ) : (
          <InOrder key={index} text={part} />
        ),
      )}
    </span>
  );
}

/** The values that a change of `final` or `inherit` changes. */
export function EffectiveChanges({ changes }: { changes: EffectiveChange[] }): ReactNode {
  const [shown, setShown] = useState(FIRST_CHANGES);
  const isPartial = changes.length >= MAX_LISTED;
  useReportCut(isPartial || shown < changes.length);
  if (changes.length === 0) return null;
  return (
    <section className="stack">
      <h2>Effective values that change</h2>
      <DataTable label="Effective values" head={["Namespace", "Key", "Change"]}>
        {changes.slice(0, shown).map((change) => (
          <tr key={`${change.namespace} ${change.key}`}>
            <td>
              <NamespaceLink path={change.namespace} />
            </td>
            <td className="key">
              <Visible text={change.key} />
            </td>
            <td className="wide">
              <EffectiveSummary change={change} />
            </td>
          </tr>
        ))}
      </DataTable>
      <ShowMore shown={shown} total={changes.length} noun="value" step={MAX_LISTED} onChange={setShown} />
      {isPartial && <p className="muted">Only the first {MAX_LISTED} values are listed.</p>}
    </section>
  );
}
