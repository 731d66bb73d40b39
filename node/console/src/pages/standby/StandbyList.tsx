import { ZapIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useStandbyChanges } from "../../api/queries";
import type { RequestItem } from "../../api/types";
import { NamespaceLink } from "../../components/page";
import { Empty, Pending } from "../../components/states";
import { Moment } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { keyMatches } from "../../keys";
import { titleOf } from "../../title";
import { urls } from "../../urls";
import { Activate, ActiveUntil, Failure } from "./Activation";

const OUTDATED = "Its keys have changed since it was reviewed; submit it again.";

export function StandbyList({ namespace, search }: { namespace: string | undefined; search: string }): ReactNode {
  const query = useStandbyChanges(namespace);
  if (!query.data) return <Pending query={query} />;
  const needle = search.trim().toLowerCase();
  const shown = query.data.filter(
    ({ temporary, reason, key, requestedBy, id }) =>
      keyMatches(key ?? "", needle) ||
      [temporary?.standby, reason, requestedBy, id].some((text) => text?.toLowerCase().includes(needle)),
  );
  if (shown.length === 0) {
    return (
      <Empty icon={ZapIcon} title={needle ? "No standby change matches" : "No standby changes"}>
        Submit a request with a standby name. Once it is approved, one reviewer can activate it here.
      </Empty>
    );
  }
  return (
    <ul className="list" aria-label="Standby changes">
      {shown.map((standby) => (
        <Row key={standby.id} standby={standby} />
      ))}
    </ul>
  );
}

function Row({ standby }: { standby: RequestItem }): ReactNode {
  const { id, namespace, temporary, urgent, outdated } = standby;
  return (
    <li>
      <div className="grow stack tight">
        <div>
          <Link className="title" href={urls.request(id)} data-item>
            <Visible text={temporary?.standby ?? id} />
          </Link>
          <div className="muted small">
            <Visible text={titleOf(standby)} /> in <NamespaceLink path={namespace} /> · for up to {temporary?.duration}
            {urgent && " · urgent"}
            {temporary?.availableUntil && (
              <>
                {" "}
                · available until <Moment at={temporary.availableUntil} />
              </>
            )}
          </div>
        </div>
        <Failure text={temporary?.failure ?? (outdated ? OUTDATED : undefined)} />
        <ActiveUntil standby={standby} />
      </div>
      <Activate standby={standby} />
    </li>
  );
}
