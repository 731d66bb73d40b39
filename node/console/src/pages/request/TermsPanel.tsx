import { AlertIcon, ClockIcon, HourglassIcon, type Icon, PulseIcon, UndoIcon, ZapIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import type { PublishRequest } from "../../api/types";
import { isOpen } from "../../components/RequestState";
import { Moment } from "../../components/Time";
import { isPositive } from "../../terms";
import { isUnreviewed } from "../../unreviewed";

/** What an approval grants besides the diff. */
export function TermsPanel({ request }: { request: PublishRequest }): ReactNode {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor, temporary, state } = request;
  const isStandby = Boolean(standby) && !temporary?.activates;
  if (!isPositive(undoWindow) && !publishAt && !urgent && !expiresAfter && !standby) return null;
  return (
    <section className="panel" aria-label="Publishing options">
      <h2 className="panel-header">
        {isOpen(state) && !isUnreviewed(request) ? "Publishing options that you also approve" : "Publishing options"}
      </h2>
      <ul className="list">
        {isStandby && (
          <Term icon={ZapIcon} tone="warning" title={`Standby change ${standby ?? ""}`}>
            {isUnreviewed(request) ? "Submitting" : "Approval"} publishes nothing. Any one reviewer can then activate
            these values alone, as often as they like, and end them early. An activation goes ahead of other rollouts
            {urgent ? "." : ", but does not pass a freeze."}
          </Term>
        )}
        {availableFor && (
          <Term icon={ClockIcon} tone="warning" title={`Available for ${availableFor}`}>
            It can be activated{" "}
            {temporary?.availableUntil ? (
              <>
                until <Moment at={temporary.availableUntil} />
              </>
            ) : (
              "for that long after it was submitted"
            )}
            .
          </Term>
        )}
        {urgent && (
          <Term icon={AlertIcon} tone="danger" title="Urgent">
            {isStandby
              ? "One reviewer can activate it during"
              : "It goes ahead of other rollouts, soaks only briefly, and is published during"}{" "}
            a freeze that its requester and approvers could lift. Its rollout still stops at a failure.
          </Term>
        )}
        {expiresAfter && (
          <Term
            icon={HourglassIcon}
            tone="warning"
            title={isStandby ? `Each activation lasts up to ${expiresAfter}` : `Expires after ${expiresAfter}`}
          >
            The previous values then return without a review, even during a freeze. Until then,{" "}
            {isStandby ? "any reviewer" : "the requester or any reviewer"} can end it alone.
          </Term>
        )}
        {publishAt && (
          <Term
            icon={ClockIcon}
            title={
              <>
                Publish at <Moment at={publishAt} />
              </>
            }
          >
            It does not go live before then.
          </Term>
        )}
        {isPositive(undoWindow) && (
          <Term icon={UndoIcon} title={`Undo window of ${undoWindow}`}>
            For that long after publishing, the requester or any reviewer can restore the previous values without a
            review.
          </Term>
        )}
        {autoUndo && !standby && (
          <Term icon={PulseIcon} title="Automatic undo">
            The operator undoes it if a rollout or watch of this namespace fails within that window.
          </Term>
        )}
      </ul>
    </section>
  );
}

interface TermProps {
  icon: Icon;
  tone?: string;
  title: ReactNode;
  children: ReactNode;
}

function Term({ icon: Picture, tone = "info", title, children }: TermProps): ReactNode {
  return (
    <li>
      <span className="toned" data-tone={tone}>
        <Picture />
      </span>
      <div className="grow">
        <strong>{title}</strong>
        <p className="muted small">{children}</p>
      </div>
    </li>
  );
}
