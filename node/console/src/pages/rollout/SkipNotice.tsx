import type { ReactNode } from "react";

import type { Rollout } from "../../api/types";
import { Principal } from "../../components/Principal";
import { Notice } from "../../components/states";

/** Tells a second reviewer that their promotion would cut the rollout short. */
export function SkipNotice({ rollout: { promotedBy, isPromotedFully, attempt } }: { rollout: Rollout }): ReactNode {
  if (!promotedBy || (!isPromotedFully && attempt?.hasSoaked)) return null;
  return (
    <Notice tone="warning">
      <p>
        <Principal name={promotedBy} /> has asked to skip{" "}
        {isPromotedFully ? "all remaining stages" : "the rest of this step"}. That happens once a second reviewer does
        the same.
      </p>
    </Notice>
  );
}
