// Says on every page that the cluster has an owner, and how to turn review on.
import type { ReactNode } from "react";

import { useLogin } from "../auth/login";
import { CodeBlock } from "../components/CodeBlock";
import { Principal } from "../components/Principal";
import { Notice } from "../components/states";

export function ReviewOff(): ReactNode {
  const owner = useLogin().me.clusterOwner;
  if (!owner) return null;
  return (
    <section className="review-off" aria-label="Review is off">
      <Notice tone="warning">
        <p>
          <strong>Review is off.</strong> <Principal name={owner} /> owns this cluster, and can change it alone.
        </p>
        <details>
          <summary>Turn review on</summary>
          <div className="stack tight">
            <p>The owner names two people as root admins. Review then stays on for good.</p>
            <CodeBlock text="kubectl confman enable-review --admins NAME,NAME" />
          </div>
        </details>
      </Notice>
    </section>
  );
}
