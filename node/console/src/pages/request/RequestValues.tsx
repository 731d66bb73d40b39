// A request's old and new values in brief, for lists and dialogs.
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";

import { requestQuery } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { KeyName } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import { changesOf } from "../../diff/changes";
import { count } from "../../text";
import { type Content, textOf } from "../../values";
import { ChangedKeys } from "../activity/ChangedKeys";
import type { ActivityKey } from "../activity/changes";

function sideOf(content: Content | undefined, namespace: string): ActivityKey["before"] {
  const origin = { namespace, version: 0 };
  if (!content || content.kind === "absent") return undefined;
  if (content.kind === "value") return { ...origin, type: content.type, value: content.value };
  if (content.kind === "binary") return { ...origin, value: textOf(content) };
  return { ...origin, omitted: "secret", erased: content.kind === "erased" };
}

export function RequestValues({ request }: { request: PublishRequest }): ReactNode {
  const { namespace } = request;
  const changes = useMemo(() => changesOf(request), [request]);
  // Only the full diff reads the old values that the request leaves out.
  if (changes.some(({ before }) => !before)) {
    return (
      <details>
        <summary>{count(changes.length, "changed key")}</summary>
        <ChangeList changes={changes} heading="Values" />
      </details>
    );
  }
  const keys = changes.map(({ key, before, after, effective }) => ({
    key,
    before: sideOf(before, effective?.before?.namespace ?? namespace),
    after: sideOf(after, effective?.after?.namespace ?? namespace),
    replaced: false,
  }));
  return <ChangedKeys namespace={namespace} keys={keys} />;
}

/** Undefined while it loads, without an ID, and if this login cannot read it. */
export function useReadableRequest(id: string | null | undefined): PublishRequest | undefined {
  return useQuery({ ...requestQuery(id ?? ""), enabled: Boolean(id) }).data;
}

/** Shows only `keys` for a change without a readable request. */
export function ValuesOf({ id, keys }: { id: string | null | undefined; keys: string[] }): ReactNode {
  const request = useReadableRequest(id);
  if (request && request.operation !== "Govern") return <RequestValues request={request} />;
  return (
    <div className="row wraps">
      {keys.map((key) => (
        <KeyName key={key} name={key} />
      ))}
    </div>
  );
}
