import type { ReactNode } from "react";
import { Link } from "wouter";

import { useRollout } from "../api/rollouts";
import { count } from "../text";
import { urls } from "../urls";
import { Notice } from "./states";

/** The most keys that the node lists for a change. */
export const LISTED_KEYS = 10;

/** Says that applications have other values than those on the screen. `onlyKey` narrows it to one key's changes. */
export function WithheldNotice({ namespace, onlyKey }: { namespace: string; onlyKey?: string }): ReactNode {
  const { data: rollout } = useRollout(namespace);
  const withheld = rollout?.changes.filter(
    ({ state, keys }) =>
      state !== "Baking" && (onlyKey === undefined || keys.includes(onlyKey) || keys.length >= LISTED_KEYS),
  );
  if (!withheld?.length || rollout?.isWatch) return null;
  return (
    <Notice
      tone={withheld.some(({ state }) => state === "Failed") ? "warning" : "info"}
      title={`A rollout withholds ${count(withheld.length, "published change")} in ${namespace}`}
    >
      <p>
        You see the published values. Some or all applications get the last good ones.{" "}
        <Link href={urls.browse(namespace, { tab: "rollout" })}>See the rollout</Link>
      </p>
    </Notice>
  );
}
