import type { ReactNode } from "react";

import { useNamespace } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useIsAdmin } from "../../auth/login";
import { isOpen } from "../../components/RequestState";
import { isErasableText, keysWithValues } from "../../erasure";
import { EraseButton } from "./EraseButton";

/** For the values and the reason of a request. Erased values can be named again, for the copies that have stayed. */
export function EraseSection({ request }: { request: PublishRequest }): ReactNode {
  const { id: requestId, namespace, operation, reason, requestedBy, state } = request;
  const isAdmin = useIsAdmin(useNamespace(namespace));
  const keys = isOpen(state) ? [] : keysWithValues(request);
  const hasReason = reason != null && isErasableText(reason, requestedBy);
  if (!isAdmin || operation === "Govern" || (keys.length === 0 && !hasReason)) return null;
  return (
    <section className="side-section" aria-label="Pasted a secret?">
      <h2>Pasted a secret?</h2>
      <div className="row">
        {keys.length > 0 && <EraseButton namespace={namespace} target={{ kind: "values", requestId }} keys={keys} />}
        {hasReason && <EraseButton namespace={namespace} target={{ kind: "reason", requestId }} />}
      </div>
    </section>
  );
}
