import type { ReactNode } from "react";

import { Label } from "./page";
import { Moment } from "./Time";

/** Marks a temporary value with its end time. Nothing for a value that stays. */
export function Expiry({ at }: { at: string | null | undefined }): ReactNode {
  if (!at) return null;
  return (
    <Label tone="warning">
      Until <Moment at={at} />
    </Label>
  );
}
