import type { ReactNode } from "react";

import type { PromotionSource } from "../../api/promotion";
import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { shownProgress, someKeys } from "./notes";

/** How far the values got in `from`. */
export function SourceProgress({ from, source }: { from: string; source?: PromotionSource }): ReactNode {
  const progress = source?.progress ?? [];
  const keysByMessage = new Map<string, string[]>();
  for (const { key, delivery } of progress) {
    keysByMessage.set(delivery.message, [...(keysByMessage.get(delivery.message) ?? []), key]);
  }
  const isAvailable = progress.length > 0 && progress.every(({ delivery }) => delivery.state === "Delivered");
  return (
    <Notice tone={isAvailable ? "success" : "warning"} title={`How far it got in ${from}`}>
      {progress.length === 0 && <p>The nodes cannot tell.</p>}
      {[...keysByMessage].map(([message, keys]) => (
        <p key={message}>
          <Visible text={`${someKeys(keys)}: ${shownProgress(message)}`} />
        </p>
      ))}
    </Notice>
  );
}
