// A rollout tells only the log index and keys of a direct write. The history has its author, and the activity its values.
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { api, dataOf, fresh } from "../../api/client";
import { MAX_PAGE } from "../../api/queries";
import { useRecentVersions } from "../../api/revisions";
import type { Schemas } from "../../api/types";
import { Visible } from "../../components/Visible";
import { deployOf, deployTitle } from "../../deploys";
import { namespaceTarget } from "../../paths";
import { ChangedKeys } from "../activity/ChangedKeys";
import { ValuesOf } from "../request/RequestValues";
import { type Change, nameOf } from "./changes";

export interface Write {
  namespace: string;
  index: number;
  time: string;
  author: string;
}

function writeOf(namespace: string, { position, publishedAt, publishedBy }: Schemas["VersionView"]): Write {
  return { namespace, index: position.index, time: publishedAt, author: publishedBy };
}

/** Undefined while it loads, for a request, and if this login cannot read it. */
export function useWrite(change: Change | undefined): Write | undefined {
  const key = change?.requestId ? undefined : change?.keys[0];
  const versions = useRecentVersions(change?.namespace ?? "", key).data?.items;
  const version = versions?.find(({ position }) => position.index === change?.index);
  return change && version && writeOf(change.namespace, version);
}

/** The deploy that an automatic undo took back, if it is the version just before the undo's own. */
export function useUndoneDeploy(undo: Omit<Schemas["NowItem"], "kind"> | undefined): Write | undefined {
  const versions = useRecentVersions(undo?.namespace ?? "", undo?.keys[0]).data?.items ?? [];
  const own = versions.find(({ publishedAt }) => publishedAt === undo?.since);
  const undone = own && versions.find(({ version }) => version === own.version - 1);
  return undo && undone && deployOf(undone.publishedBy) ? writeOf(undo.namespace, undone) : undefined;
}

export function ChangeName({ change }: { change: Change }): ReactNode {
  const deploy = deployOf(useWrite(change)?.author);
  return <Visible text={deploy ? deployTitle(deploy) : nameOf(change)} />;
}

/** Shows only the keys of an entry that stands for several changes. */
export function ChangeValues({ change }: { change: Change }): ReactNode {
  const { requestId, firstIndex, keys } = change;
  const write = useWrite(change);
  if (firstIndex != null) return <ValuesOf id={undefined} keys={keys} />;
  if (write) return <WriteValues write={write} keys={keys} />;
  return <ValuesOf id={requestId} keys={keys} />;
}

interface ValuesProps {
  write: Write;
  /** Shown until the values are known. */
  keys: string[];
}

export function WriteValues({ write: { namespace, index, time }, keys }: ValuesProps): ReactNode {
  const { data } = useQuery({
    queryKey: ["values", namespace, "write", index],
    queryFn: () => {
      const query = { ...fresh(), from: time, to: new Date(Date.parse(time) + 1).toISOString(), limit: MAX_PAGE };
      return dataOf(
        api.GET("/api/v1/activity/{path}", { params: { path: { path: namespaceTarget(namespace) }, query } }),
      );
    },
  });
  const changed = data?.items.find((item) => item.index === index)?.keys;
  // A page may end within a change, and part of a diff must not pass for all of it.
  if (!changed || data.pagination.nextCursor) return <ValuesOf id={undefined} keys={keys} />;
  return <ChangedKeys namespace={namespace} keys={changed} />;
}
