// Takes the place of the diff on the page of an erasure.
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useErasureEnd, useErasurePlan, usePurgeObstacles, useTargetDescription } from "../../api/erasures";
import { useNamespace } from "../../api/queries";
import type { ErasureTarget, PublishRequest } from "../../api/types";
import { useIsAdmin } from "../../auth/login";
import { isOpen } from "../../components/RequestState";
import { Notice, Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { Name, Visible } from "../../components/Visible";
import { capitalized } from "../../text";
import { isUnreviewed } from "../../unreviewed";
import { urls } from "../../urls";
import { Plan } from "./Plan";

function urlOf(target: ErasureTarget, namespace: string): string {
  if (target.kind === "version") return urls.history(target.namespace, target.key, target.version);
  if (target.kind === "place") {
    if (target.row.version) return urls.history(...target.row.version);
    const requestId = target.row.request ?? target.row.comment?.[0];
    if (requestId) return urls.request(requestId);
  }
  return "requestId" in target ? urls.request(target.requestId) : urls.audit({ namespace });
}

export function ErasureReview({ request }: { request: PublishRequest }): ReactNode {
  const { namespace, state } = request;
  const targets = request.erasure?.targets ?? [];
  const isAdmin = useIsAdmin(useNamespace(namespace));
  const plan = useErasurePlan(isOpen(state) && isAdmin ? { namespace, targets } : undefined);
  return (
    <section className="stack" aria-label="Erasure">
      {state === "Published" && <Progress request={request} />}
      <h2>Erasure</h2>
      <ul className="panel list">
        {targets.map((target, index) => (
          <li key={index}>
            <Link className="wraps" href={urlOf(target, namespace)}>
              <Target target={target} />
            </Link>
          </li>
        ))}
      </ul>
      {!isOpen(state) && state !== "Published" && <p className="muted">This request erased nothing.</p>}
      {isOpen(state) && (
        <>
          <p>
            {isUnreviewed(request) ? "This" : "Approval"} removes every copy of the above in <Name text={namespace} />{" "}
            and below it. That cannot be undone. What applications read does not change, and who changed what, and when,
            stays.
          </p>
          {!isAdmin ? (
            <p className="muted">Only admins can list the copies.</p>
          ) : plan.data && !plan.error ? (
            <Plan plan={plan.data} />
          ) : (
            <Pending query={plan} />
          )}
        </>
      )}
    </section>
  );
}

function Target({ target }: { target: ErasureTarget }): ReactNode {
  return <Visible text={capitalized(useTargetDescription(target))} />;
}

function Progress({ request }: { request: PublishRequest }): ReactNode {
  const end = useErasureEnd(request).data;
  const obstacles = usePurgeObstacles(end?.id).data;
  const waitsFor = obstacles?.map((obstacle) => <p key={obstacle}>{obstacle}</p>);
  if (end === null) {
    return (
      <Notice tone="info" title="The copies are being erased">
        {waitsFor}
      </Notice>
    );
  }
  // If the event cannot be read, the timeline still shows the nodes' report.
  if (!end?.detail) return null;
  const inUse = end.detail.remainingCopies ?? 0;
  const isPurged = obstacles?.length === 0;
  const tone = isPurged ? "success" : "info";
  return (
    <Notice
      tone={inUse > 0 ? "warning" : tone}
      title={isPurged ? "The erasure has finished" : "The erased copies can no longer be read"}
    >
      {waitsFor ?? <p>Admins of / see here whether every member has removed the bytes from its files.</p>}
      <p>
        The copies were removed from the history <Time at={end.time} />. Older backups and copies outside Confman keep
        them, so rotate the secret.
      </p>
      {inUse > 0 && <p>Copies that stay because they are in use: {inUse}. Replace them, and erase again.</p>}
    </Notice>
  );
}
