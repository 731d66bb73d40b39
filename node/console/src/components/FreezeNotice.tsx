import type { ReactNode } from "react";

import { useNamespace } from "../api/queries";
import { isAhead } from "../terms";
import { Prose } from "./Prose";
import { Notice } from "./states";
import { Moment } from "./Time";

/** The freeze in force in a namespace, or else the one that it has planned. */
export function FreezeNotice({ namespace: path }: { namespace: string }): ReactNode {
  const namespace = useNamespace(path);
  const current = namespace?.effective?.freeze;
  const own = namespace?.settings.governance.freeze;
  const freeze = current ?? (own && isAhead(own.from) ? own : undefined);
  if (!freeze) return null;
  return (
    <Notice
      tone={current ? "warning" : "info"}
      title={
        <>
          {current ? `${current.namespace} is frozen` : `${path} will be frozen from `}
          {!current && freeze.from && <Moment at={freeze.from} />} until{" "}
          {freeze.until ? <Moment at={freeze.until} /> : "the freeze is lifted"}
        </>
      }
    >
      {freeze.reason && <Prose text={freeze.reason} />}
      <p>During a freeze, requests wait and direct writes are refused. Undo still works.</p>
    </Notice>
  );
}
