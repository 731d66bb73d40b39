// Loads a request into the editor, so that submitting makes its next revision.
import { Button } from "@mantine/core";
import type { UseMutationResult } from "@tanstack/react-query";
import { type ReactNode, useEffect, useEffectEvent } from "react";

import { api, dataOf, fresh } from "../../api/client";
import { useSingleMutation } from "../../api/mutation";
import { queryClient, requestNameQuery, useRequest } from "../../api/queries";
import { merge } from "../../api/revisions";
import type { PublishRequest } from "../../api/types";
import { RequestLink } from "../../components/RequestLink";
import { isOpen } from "../../components/RequestState";
import { Notice } from "../../components/states";
import { requestedChanges } from "../../diff/changes";
import { confirmReplacing, type Edit, editOf, editOfDraft, patched, type UnsentState, withEdits } from "../../edits";
import { inputOf } from "../../terms";
import { requestName } from "../../title";
import { setQuery, useQueryParameters } from "../../urls";
import { mergeable, patchOf } from "./merging";

/** Each edit keeps the version that the request was based on, so that no later change is replaced unseen. */
function editsOf(request: PublishRequest, { unsent, drafts }: UnsentState): Edit[] {
  return requestedChanges(request).map((change) => {
    const { key, type, sensitive, baseVersion } = change;
    const draft = drafts.data?.get(key);
    const own = draft?.submittedIn === request.id ? draft : undefined;
    // A request does not show its secrets, so use those that are already typed or saved.
    const secret = unsent.edits.find((edit) => edit.key === key) ?? (own && editOfDraft(own, undefined));
    if (sensitive && type && secret) return own ? { ...secret, expectedVersion: baseVersion } : secret;
    return { ...editOf(key, change, baseVersion), isDeleted: !type, ...(own && { draft: own.digest }) };
  });
}

async function load(id: string, namespace: string, state: UnsentState): Promise<void> {
  const params = { path: { id }, query: fresh() };
  const request = (await dataOf(api.GET("/api/v1/publish-requests/{id}", { params }))) as PublishRequest;
  if (request.namespace !== namespace || request.operation === "Govern") {
    throw new Error(`Request ${requestName(request)} does not change the values of ${namespace}.`);
  }
  const { unsent, update, versionOf } = state;
  if (unsent.amends === id && unsent.edits.length > 0) return;
  const isOfOther = unsent.amends !== undefined && unsent.edits.length > 0;
  const edits = editsOf(request, state);
  const other = queryClient.getQueryData<string>(requestNameQuery(unsent.amends ?? "").queryKey) ?? unsent.amends;
  const question = `Discard your unsent revision of ${other ?? ""}?`;
  if (!(isOfOther ? confirm(question) : confirmReplacing(unsent.edits, edits))) return;
  const [conflicting, ready]: [Edit[], Edit[]] = [[], []];
  for (const edit of edits) {
    const isStale = edit.expectedVersion !== versionOf(edit.key);
    // The key's card asks again, and shows the error.
    const result = isStale ? await merge(namespace, mergeable(edit)).catch(() => undefined) : undefined;
    if (result && result.outcome !== "Conflict") ready.push(patched(edit, patchOf(edit, result)));
    else (isStale ? conflicting : ready).push(edit);
  }
  update((current) => {
    const kept = isOfOther ? { edits: [], reason: "", leftOut: current.leftOut } : current;
    const next = withEdits(kept, [...conflicting, ...ready]);
    return {
      ...next,
      reason: next.reason || (request.reason ?? ""),
      terms: next.terms ?? inputOf(request),
      amends: request.state === "Published" ? undefined : id,
      expectedRevision: request.expectedRevision ?? next.expectedRevision,
    };
  });
}

/** Loads the request in the URL's `amend`. */
export function useAmendLink(namespace: string, state: UnsentState): UseMutationResult<void, Error, string> {
  const id = useQueryParameters().get("amend");
  const loading = useSingleMutation({ mutationFn: (given: string) => load(given, namespace, state) });
  const start = useEffectEvent(loading.mutate);
  useEffect(() => {
    if (!id) return;
    start(id);
    setQuery({ amend: null });
  }, [id]);
  return loading;
}

export function AmendNotice({ id, onDetach }: { id: string; onDetach: () => void }): ReactNode {
  const request = useRequest(id).data;
  return (
    <Notice
      tone={request?.revisedBy ? "warning" : "info"}
      title={
        <>
          This is the next revision of <RequestLink id={id} />
        </>
      }
    >
      {request?.revisedBy ? (
        <p>
          It was amended meanwhile. Copy what you need from here, then amend <RequestLink id={request.revisedBy} />{" "}
          instead.
        </p>
      ) : (
        <p>
          It keeps the conversation. Any approvals must be new, and from people who wrote none of its revisions.
          {request && isOpen(request.state) && " Submitting it withdraws the current revision."}
        </p>
      )}
      <Button size="xs" variant="default" onClick={onDetach}>
        Make it a separate request
      </Button>
    </Notice>
  );
}
