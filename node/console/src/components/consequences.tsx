// What submitter and reviewers should know about a request besides its diff.
import { type ReactNode, useState } from "react";

import type { PublishRequest, Schemas } from "../api/types";
import { count } from "../text";
import { NamespaceLink } from "./page";
import { ShowMore } from "./ShowMore";
import { Notice } from "./states";
import { Name, Visible } from "./Visible";

export function Warnings({ request: { warnings = [] } }: { request: PublishRequest }): ReactNode {
  const [shown, setShown] = useState(10);
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warning" title={count(warnings.length, "warning")}>
      <ul>
        {warnings.slice(0, shown).map(({ key, message }, index) => (
          <li key={index}>
            {key && <Name text={key} />} <Visible text={message} />
          </li>
        ))}
      </ul>
      <ShowMore shown={shown} total={warnings.length} noun="warning" step={100} onChange={setShown} />
    </Notice>
  );
}

export function Impact({ namespace, impact }: { namespace: string; impact: Schemas["ImpactView"] }): ReactNode {
  const [shown, setShown] = useState(10);
  const paths = [namespace, ...impact.namespaces];
  return (
    <section className="side-section">
      <h2>Affected namespaces</h2>
      <ul className="plain">
        {paths.slice(0, shown).map((path) => (
          <li key={path}>
            <NamespaceLink path={path} /> {path !== namespace && <span className="muted small">inherits</span>}
          </li>
        ))}
        {impact.hidden > 0 && <li className="muted">{count(impact.hidden, "more namespace")} that you cannot read</li>}
      </ul>
      <ShowMore shown={shown} total={paths.length} noun="namespace" step={100} onChange={setShown} />
    </section>
  );
}
