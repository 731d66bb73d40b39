import { type ReactNode, useMemo } from "react";

import { useAncestors, useNamespace } from "../api/queries";
import { useSchemas } from "../api/schemas";
import { type Hint, hintsOf } from "../pages/edit/hints";
import { Visible } from "./Visible";

/** By key, from the readable schemas that apply in a namespace. */
export function useHints(path: string): { hints: Map<string, Hint>; isPending: boolean } {
  const own = useNamespace(path);
  const ancestors = useAncestors(own);
  const { data, isPending } = useSchemas(own ? [own, ...ancestors] : []);
  return { hints: useMemo(() => hintsOf(data?.map(({ schema }) => schema) ?? []), [data]), isPending };
}

export function hasText(hint: Hint | undefined): hint is Hint {
  return Boolean(hint?.description) || Boolean(hint?.rules);
}

/** A key's description, limits and default. Nothing if the schemas have none. */
export function SchemaHint({ hint }: { hint: Hint | undefined }): ReactNode {
  if (!hasText(hint)) return null;
  return (
    <p className="schema-hint">
      <Visible text={hint.description ?? ""} />{" "}
      <span className="rules">
        <Visible text={hint.rules ?? ""} />
      </span>
    </p>
  );
}
