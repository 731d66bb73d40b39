// Marks the published values that a rollout has not given to all applications.
import { useQueries } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { requestQuery } from "../../api/queries";
import { useRollout } from "../../api/rollouts";
import type { EffectiveValue, Schemas } from "../../api/types";
import { Label } from "../../components/page";
import { LISTED_KEYS } from "../../components/WithheldNotice";
import { isWithin } from "../../paths";
import { urls } from "../../urls";
import { isObject } from "../../values";

type Change = Schemas["RolloutChangeView"];

/** Returns a lookup of the newest withheld change to a value of `namespace`. */
export function useWithheld(namespace: string): (value: EffectiveValue) => Change | undefined {
  const rollout = useRollout(namespace).data;
  const all = rollout && !rollout.isWatch ? rollout.changes : [];
  const changes = all.filter((change) => change.state !== "Baking" && isWithin(namespace, change.namespace));
  const truncated = changes.flatMap(({ keys, requestId }) =>
    requestId && keys.length >= LISTED_KEYS ? requestId : [],
  );
  const requests = useQueries({ queries: [...new Set(truncated)].map((id) => requestQuery(id)) });
  const affects = (change: Change, { key, origin, value }: EffectiveValue): boolean => {
    // An override hides a change above it, unless it is an object, which is merged with the inherited one.
    if (!isWithin(change.namespace, origin) && !isObject(value)) return false;
    const request = requests.find(({ data }) => data?.id === change.requestId)?.data;
    return change.keys.includes(key) || request?.changes?.some((each) => each.key === key) === true;
  };
  return (value) => changes.findLast((change) => affects(change, value));
}

export function WithheldLabel({ namespace, change }: { namespace: string; change: Change }): ReactNode {
  const isWithheld = change.state === "Failed" || change.state === "Queued";
  return (
    <Link href={urls.browse(namespace, { tab: "rollout" })} title="Applications may still have the previous value">
      <Label tone={change.state === "Failed" ? "danger" : "warning"}>{isWithheld ? "Withheld" : "Rolling out"}</Label>
    </Link>
  );
}
