// Brings an edit up to date with what was published after it began. The node merges; a person settles conflicts.
import { Button } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useEffectEvent } from "react";

import { type Merge, merge } from "../../api/revisions";
import type { KeyChange } from "../../api/types";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { Principal } from "../../components/Principal";
import { RequestLink } from "../../components/RequestLink";
import { ErrorAlert, Notice } from "../../components/states";
import { Name } from "../../components/Visible";
import { PatchView } from "../../diff/PatchView";
import { changeOf, type Edit, editOf, incompleteness } from "../../edits";

/** The browser does not send a secret, or a value that is not finished. */
export function mergeable(edit: Edit): KeyChange {
  const { key, expectedVersion, isSecret } = edit;
  return isSecret || incompleteness(edit) ? { key, expectedVersion } : changeOf(edit);
}

/** What `result` changes in `edit`. After a conflict, that leaves the markers, or overrules the other change. */
export function patchOf({ key }: Edit, result: Merge): Partial<Edit> {
  const { outcome, liveVersion: expectedVersion, value, changedBy: by, request, conflicts = [] } = result;
  if (outcome === "Current") return { expectedVersion };
  // Binary values and secret references are never merged, so such a result is the live value.
  const [live] = result.diff.entries;
  const type = live?.afterBinary ? "binary" : live?.afterSecretRef ? "secret-ref" : undefined;
  const { format, text, isOneLine } = editOf(key, { value, type }, expectedVersion);
  const replaced = format === "json" ? conflicts : [];
  return { format, text, isOneLine, expectedVersion, merged: { by, request, replaced } };
}

function Origin({ by, request }: { by?: string | null; request?: string | null }): ReactNode {
  return (
    <>
      {by ? <Principal name={by} /> : "someone"}
      {request && (
        <>
          {" in "}
          <RequestLink id={request} />
        </>
      )}
    </>
  );
}

interface Props {
  namespace: string;
  edit: Edit;
  /** The namespace's own live version of the key, 0 for none. */
  version: number;
  onChange: (change: Partial<Edit>) => void;
}

export function MergeNotice(props: Props): ReactNode {
  const { expectedVersion, merged } = props.edit;
  if (props.version !== expectedVersion) return <StaleEdit {...props} />;
  if (!merged) return null;
  return (
    <Notice tone={merged.replaced.length > 0 || incompleteness(props.edit) ? "warning" : "success"}>
      <p>
        {incompleteness(props.edit) ? "Merging" : "Merged"} with the change by <Origin {...merged} />.
      </p>
      {merged.replaced.length > 0 && (
        <p>
          Your edit replaces theirs at <Name text={merged.replaced.map((it) => it || "the top level").join(", ")} />.
        </p>
      )}
    </Notice>
  );
}

function StaleEdit({ namespace, edit, version, onChange }: Props): ReactNode {
  const [settled] = useDebouncedValue(edit, TYPING_PAUSE_MS);
  const change = mergeable(settled);
  const query = useQuery({
    queryKey: ["values", namespace, "merge", version, change],
    gcTime: 0,
    placeholderData: keepPreviousData,
    queryFn: () => merge(namespace, change),
  });
  const result = query.data;
  const isBehind = query.isPlaceholderData || JSON.stringify(change) !== JSON.stringify(mergeable(edit));
  const isCurrent = result?.outcome === "Current" && !isBehind && result.liveVersion === version;
  const follow = useEffectEvent(() => onChange({ expectedVersion: version }));
  useEffect(() => {
    if (isCurrent) follow();
  }, [isCurrent]);

  const isClean = result?.outcome === "Merged";
  const members = result?.conflicts?.filter(Boolean) ?? [];
  return (
    <Notice tone="warning" title="This key changed after you began to edit it">
      <ErrorAlert error={query.error} retry={query.refetch} />
      {result && (
        <>
          <p>
            {isClean ? "Your edit can be merged with" : "Your edit conflicts with"} this change by{" "}
            <Origin by={result.changedBy} request={result.request} />
            {members.length > 0 && (
              <>
                , at <Name text={members.join(", ")} />
              </>
            )}
            :
          </p>
          <div className="panel patch">
            <PatchView diff={result.diff} />
          </div>
        </>
      )}
      {!query.isPending && (
        <div className="row">
          {result?.value !== undefined && (
            <Button size="xs" disabled={isBehind} onClick={() => onChange(patchOf(edit, result))}>
              {isClean
                ? "Merge both changes"
                : edit.format === "json"
                  ? "Merge, keeping mine there"
                  : "Merge and resolve"}
            </Button>
          )}
          <Button
            size="xs"
            variant="default"
            disabled={query.isPlaceholderData}
            onClick={() => onChange({ expectedVersion: version, merged: undefined })}
          >
            Replace it with my edit
          </Button>
        </div>
      )}
    </Notice>
  );
}
