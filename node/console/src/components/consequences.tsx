// What submitter and reviewers should know about a request besides its diff.
import { type ReactNode, useState } from "react";

import { useNamespace } from "../api/queries";
import type { PublishRequest, Schemas, Warning } from "../api/types";
import { requestedChanges } from "../diff/changes";
import { capitalized, count } from "../text";
import { ApproverRule } from "./ApproverRule";
import { Label, NamespaceLink } from "./page";
import { RequestLink } from "./RequestLink";
import { ShowMore } from "./ShowMore";
import { Notice } from "./states";
import { KeyName, Visible } from "./Visible";

/** For an open request or a dry run. */
export function Consequences({ request }: { request: PublishRequest }): ReactNode {
  const { namespace, review, state, operation } = request;
  const isFrozen = Boolean(useNamespace(namespace)?.effective?.freeze);
  // A request for values has a notice about its own namespace's freeze already.
  const waiting = state !== "Approved" && (operation === "Govern" || !isFrozen) ? review?.waiting : undefined;
  return (
    <>
      {review?.needsAdmin && operation !== "Govern" && (
        <Notice tone="warning" title="This needs an admin's approval">
          <p>A final key would override a descendant's own value.</p>
        </Notice>
      )}
      <UnmetRules request={request} />
      <LastApproval request={request} />
      {waiting?.reason === "Frozen" && (
        <Notice tone="info" title="Once approved, it waits for a freeze">
          <p>
            <Visible text={waiting.message} />
          </p>
        </Notice>
      )}
      <OtherValues request={request} />
      <RequestWarnings request={request} />
    </>
  );
}

/** Lists the temporary and withheld changes, which the old side of the diff leaves out. */
function OtherValues({ request: { review } }: { request: PublishRequest }): ReactNode {
  const [shown, setShown] = useState(10);
  const notes = review?.unsettled ?? [];
  if (notes.length === 0) return null;
  return (
    <Notice tone="warning" title="These keys have temporary or unfinished changes">
      <ul>
        {notes.slice(0, shown).map(({ key, requestId, message }, index) => (
          <li key={index}>
            <KeyName name={key} /> <Visible text={message} />{" "}
            {requestId && !requestId.startsWith("write-") && <RequestLink id={requestId} prefix="See" />}
          </li>
        ))}
      </ul>
      <ShowMore shown={shown} total={notes.length} noun="note" step={100} onChange={setShown} />
    </Notice>
  );
}

function LastApproval({ request: { review, standby, state } }: { request: PublishRequest }): ReactNode {
  if (state !== "PendingReview" || review?.approvalsMissing !== 0 || review.outdated) return null;
  const reason = standby ? "A person must approve a standby change last." : "The settings have changed.";
  return (
    <Notice tone="warning" title="A reviewer must approve again">
      <p>{reason}</p>
    </Notice>
  );
}

function UnmetRules({ request: { review } }: { request: PublishRequest }): ReactNode {
  const [rules, missing] = [review?.unmetRules ?? [], review?.nativeApprovalsMissing];
  if (rules.length === 0 && !missing) return null;
  const isBlocked = rules.some((rule) => rule.unmeetable);
  return (
    <Notice
      tone={isBlocked ? "danger" : "warning"}
      title={isBlocked ? "Nobody can give a required approval" : "Required approvals are missing"}
    >
      <ul>
        {rules.map((rule, index) => (
          <li key={index}>
            <UnmetRule rule={rule} />
          </li>
        ))}
        {missing && <li>{count(missing, "more approval")} in Confman, whatever the pull requests got</li>}
      </ul>
      {rules.some((rule) => rule.machines) && (
        <p>
          No person can approve for a machine. If it stays silent, admins can change its rule, or pass it as they would
          a freeze, with an urgent request.
        </p>
      )}
    </Notice>
  );
}

function UnmetRule({ rule }: { rule: Schemas["UnmetRuleView"] }): ReactNode {
  const message = <Visible text={rule.message} />;
  // Without keys it is no approver rule, and only the node's message says what it is.
  if (rule.keys.length === 0) return message;
  return (
    <>
      {rule.unmeetable ? <strong>{message}</strong> : <ApproverRule rule={rule} />}
      {rule.approvers.length > 0 && ` (${rule.approvers.length} so far)`}
      {rule.unmeetable ? ". Required" : ", required"} by{" "}
      {rule.namespace ? <NamespaceLink path={rule.namespace} /> : "a namespace that you cannot read"}
    </>
  );
}

/** Undefined if no rollout would withhold the published request. That of a standby change begins with its activation. */
export function rolloutNote({ review, standby }: PublishRequest): string | undefined {
  if (standby || !review?.rollouts?.length) return undefined;
  return `Applications then get it in stages, through the rollout of ${review.rollouts.join(" and ")}.`;
}

export function isSharedFolder({ code }: Warning): boolean {
  return code === "SharedFolder";
}

/** The diff of a handover has only deletions. Its warnings say what they mean, for the folder and not for one key. */
function RequestWarnings({ request }: { request: PublishRequest }): ReactNode {
  const { warnings = [] } = request;
  const deletions = requestedChanges(request).filter(({ operation }) => operation === "Delete");
  const handover = warnings.filter(isSharedFolder).filter(({ key }) => deletions.some((change) => change.key === key));
  return (
    <>
      {handover.length > 0 && (
        <Notice tone="warning" title="Handing a folder over">
          {handover.map(({ message }, index) => (
            <p key={index}>
              <Visible text={capitalized(message)} />
            </p>
          ))}
        </Notice>
      )}
      <Warnings warnings={warnings.filter((warning) => !handover.includes(warning))} />
    </>
  );
}

interface WarningsProps {
  warnings: Warning[] | undefined;
  /** Those that the page shows elsewhere. */
  except?: Warning[];
}

export function Warnings({ warnings: all = [], except = [] }: WarningsProps): ReactNode {
  const warnings = all.filter(({ key, message }) => !except.some((it) => it.key === key && it.message === message));
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warning" title={count(warnings.length, "warning")}>
      <ul>
        {warnings.map(({ code, key, message }, index) => (
          <li key={index}>
            {key && <KeyName name={key} />} <Visible text={message} /> <Label>{code}</Label>
          </li>
        ))}
      </ul>
    </Notice>
  );
}

export function Impact({ namespace, impact }: { namespace: string; impact: Schemas["ImpactView"] }): ReactNode {
  const [shown, setShown] = useState(10);
  const paths = [namespace, ...impact.namespaces];
  return (
    <section className="side-section">
      <h2>Affected namespaces</h2>
      <ul className="plain">
        {paths.slice(0, shown).map((path) => (
          <li key={path}>
            <NamespaceLink path={path} /> {path !== namespace && <span className="muted small">inherits</span>}
          </li>
        ))}
        {impact.hidden > 0 && <li className="muted">{count(impact.hidden, "more namespace")} that you cannot read</li>}
      </ul>
      <ShowMore shown={shown} total={paths.length} noun="namespace" step={100} onChange={setShown} />
    </section>
  );
}
