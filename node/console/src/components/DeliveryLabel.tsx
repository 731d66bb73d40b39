import type { ReactNode } from "react";

import type { Delivery } from "../api/types";
import { count } from "../text";
import { Label } from "./page";
import { Visible } from "./Visible";

const LOOKS: Record<string, [label: string, tone: string] | undefined> = {
  Queued: ["Queued", "neutral"],
  RollingOut: ["Rolling out", "info"],
  Baking: ["Baking", "info"],
  Failed: ["Failed", "danger"],
  // The nodes mean only that the next read gets the change, so no reader need have it yet.
  Delivered: ["Available", "success"],
  Ended: ["Ended", "warning"],
};

/** Undefined for a request that has published no values. */
export function deliveryOf({
  operation,
  delivery,
}: {
  operation: string;
  delivery?: Delivery | null;
}): Delivery | undefined {
  return operation !== "Govern" && delivery?.state && delivery.state !== "Unpublished" ? delivery : undefined;
}

export function toneOf(state: string): string {
  return LOOKS[state]?.[1] ?? "neutral";
}

/** Where the nodes say that a change is. */
export function DeliveryLabel({ delivery }: { delivery: Omit<Delivery, "message"> }): ReactNode {
  const { state, stage, updated, desired } = delivery;
  const pods = desired ? `${updated ?? 0} of ${count(desired, "pod")}` : undefined;
  return (
    <Label tone={toneOf(state)}>
      <Visible text={[LOOKS[state]?.[0] ?? state, pods ?? stage].filter(Boolean).join(" · ")} />
    </Label>
  );
}
