// Tells the reviewer of a revision whose changes it comes after, since settling a conflict may have taken one back.
import { type ReactNode, useState } from "react";

import { useRequest } from "../../api/queries";
import { useRecentVersions } from "../../api/revisions";
import type { PublishRequest } from "../../api/types";
import { Principal } from "../../components/Principal";
import { RequestLink } from "../../components/RequestLink";
import { ShowMore } from "../../components/ShowMore";
import { Notice } from "../../components/states";
import { KeyName, Visible } from "../../components/Visible";

const KEYS_AT_ONCE = 5;

function baseVersions({ key, baseVersion, changes = [] }: PublishRequest): Map<string, number> {
  return new Map(key ? [[key, baseVersion]] : changes.map((change) => [change.key, change.baseVersion]));
}

/** `first` is the ID of the request's first revision. */
export function PublishedMeanwhile({ request, first }: { request: PublishRequest; first: string }): ReactNode {
  const [shown, setShown] = useState(KEYS_AT_ONCE);
  const original = useRequest(first).data;
  if (!original) return null;
  const originalBases = baseVersions(original);
  const moved = [...baseVersions(request)]
    .map(([name, to]) => ({ name, from: originalBases.get(name) ?? to, to }))
    .filter(({ from, to }) => from < to);
  if (moved.length === 0) return null;
  return (
    <Notice tone="warning" title="This revision changes values that were published after revision 1">
      <ul>
        {moved.slice(0, shown).map((range) => (
          <Versions key={range.name} namespace={request.namespace} {...range} />
        ))}
      </ul>
      <ShowMore shown={shown} total={moved.length} noun="key" step={KEYS_AT_ONCE} onChange={setShown} />
    </Notice>
  );
}

function Versions({
  namespace,
  name,
  from,
  to,
}: {
  namespace: string;
  name: string;
  from: number;
  to: number;
}): ReactNode {
  const recent = useRecentVersions(namespace, name).data?.items ?? [];
  const versions = recent.filter(({ version }) => from < version && version <= to);
  return (
    <li>
      <KeyName name={name} />
      {versions.map(({ version, author, publishedBy, requestId, reason }) => (
        <span key={version}>
          , by <Principal name={author ?? publishedBy} />
          {requestId && " in "}
          {requestId && <RequestLink id={requestId} />}
          {reason && <Visible text={` (${reason})`} />}
        </span>
      ))}
    </li>
  );
}
