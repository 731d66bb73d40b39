import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { RequestLink } from "../../components/RequestLink";
import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import { ActionButton } from "../actions/ActionButton";
import { labelOf } from "../actions/words";

/** The later changes that keep values of a request when it is aborted or undone. */
export function Carriers({ request }: { request: PublishRequest }): ReactNode {
  const carriers = request.delivery?.carriers ?? [];
  if (carriers.length === 0) return null;
  return (
    <Notice tone="warning" title="Other changes have part of this one">
      <ul aria-label="Other changes">
        {carriers.map(({ request: id, message, action }) => (
          <li key={id}>
            <Visible text={message} />
            <div className="row">
              {!id.startsWith("write-") && <RequestLink id={id} prefix="See" />}
              {action && (
                <ActionButton
                  action={action}
                  request={action.request}
                  label={`${labelOf(action)} in ${action.namespace}`}
                  isOnlyWay
                />
              )}
            </div>
          </li>
        ))}
      </ul>
    </Notice>
  );
}
