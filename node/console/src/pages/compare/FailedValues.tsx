import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import type { Values } from "../../api/queries";
import { FailureLabel } from "../../components/FailureLabel";
import { ShowMore } from "../../components/ShowMore";
import { Notice } from "../../components/states";
import { KeyName } from "../../components/Visible";
import { urls } from "../../urls";

/** Includes values that are equal on both sides, since applications may still have different ones. */
export function FailedValues({ compared }: { compared: Values[] }): ReactNode {
  const [shown, setShown] = useState(10);
  const failed = compared.flatMap(({ items }) => items.filter(({ failure }) => failure));
  const distinct = [...new Map(failed.map((value) => [`${value.origin} ${value.key}`, value]))];
  if (distinct.length === 0) return null;
  return (
    <Notice tone="warning" title="Some of the compared values have failed or were aborted">
      <ul>
        {distinct.slice(0, shown).map(([id, { key, origin, failure }]) => (
          <li key={id}>
            <KeyName name={key} /> in <Link href={urls.history(origin, key)}>{origin}</Link>{" "}
            <FailureLabel failure={failure} />
          </li>
        ))}
      </ul>
      <ShowMore shown={shown} total={distinct.length} noun="value" step={100} onChange={setShown} />
      <p>Applications may have the last good values instead. Select all leaves failed values out.</p>
    </Notice>
  );
}
