// Changes as applications will see them: the effective value before and after, and where each comes from.
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useNamespace } from "../api/queries";
import type { EffectiveChange } from "../api/types";
import { DataTable, NamespaceLink } from "../components/page";
import { ShowMore } from "../components/ShowMore";
import { InOrder, KeyText } from "../components/Visible";
import { urls } from "../urls";
import { useReportCut, useShown } from "./cut";

const FIRST_CHANGES = 30;
/** A node lists no more for a governance change. */
const MAX_LISTED = 200;

/** The namespace that the key `name` is inherited from; a link if this login can read it. */
export function Origin({ path, name }: { path: string; name: string }): ReactNode {
  if (!useNamespace(path)) return path;
  return (
    <Link className="namespace" href={urls.browse(path, { key: name })}>
      {path}
    </Link>
  );
}

/** The node's summary, such as "30 (from /environments) → 3", with links to the origins. */
export function EffectiveSummary({ change }: { change: EffectiveChange }): ReactNode {
  const { key, before, after, summary } = change;
  return (
    <span className="effective">
      {summary
        .split(/(?<=\(from )(\/[\w./-]*)(?=\))/)
        .map((part, index) =>
          index % 2 === 1 && [before?.namespace, after?.namespace].includes(part) ? (
            <Origin key={index} path={part} name={key} />
          ) : (
            <InOrder key={index} text={part} />
          ),
        )}
    </span>
  );
}

/** The values that a change of `final` or `inherit` changes. */
export function EffectiveChanges({ changes }: { changes: EffectiveChange[] }): ReactNode {
  const [shown, setShown] = useShown(FIRST_CHANGES, changes.length);
  const isPartial = changes.length >= MAX_LISTED;
  useReportCut(isPartial);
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
              <KeyText name={change.key} />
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
