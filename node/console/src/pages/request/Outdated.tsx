import type { ReactNode } from "react";
import { Link } from "wouter";

import type { PublishRequest, Schemas } from "../../api/types";
import { Principal } from "../../components/Principal";
import { RequestLink } from "../../components/RequestLink";
import { Notice } from "../../components/states";
import { Time } from "../../components/Time";
import { KeyName, Name, Visible } from "../../components/Visible";
import { capitalized, count } from "../../text";
import { urls } from "../../urls";
import { summaryOf } from "../../values";

const MAX_LISTED = 5;
/** A longer value is linked, not quoted. */
const MAX_QUOTED = 60;

/** Why a request can no longer be published, and what was published instead. */
export function Outdated({ request: { namespace, review, operation } }: { request: PublishRequest }): ReactNode {
  const outdated = review?.outdated;
  const conflicts = review?.conflicts ?? [];
  if (!outdated && conflicts.length === 0) return null;
  return (
    <Notice tone="warning" title={outdated ? "This request is outdated" : "Another change was published first"}>
      <ul>
        {conflicts.slice(0, MAX_LISTED).map((conflict) => (
          <li key={conflict.key}>
            <Conflict namespace={namespace} conflict={conflict} />
          </li>
        ))}
        {conflicts.length > MAX_LISTED && <li>and {count(conflicts.length - MAX_LISTED, "more key")}</li>}
        {outdated && conflicts.length === 0 && (
          <li>
            <Visible text={capitalized(outdated)} />
          </li>
        )}
      </ul>
      {outdated && (
        <p>
          It cannot be approved or published.{" "}
          {operation === "Govern"
            ? "Withdraw or reject it, then make the change again if it is still needed."
            : "Amend it to merge it with the live values."}
        </p>
      )}
    </Notice>
  );
}

/** As in "timeout is now 8, changed in pr-9". For a request, `by` is its last approver, so it is left out. */
export function Conflict(props: { namespace: string; conflict: Schemas["ConflictView"] }): ReactNode {
  const { key, live, request, by, at } = props.conflict;
  return (
    <>
      <KeyName name={key} /> is {at ? "now" : "still"}{" "}
      {!live ? (
        "deleted"
      ) : live.value === undefined || summaryOf(live).length > MAX_QUOTED ? (
        <Link href={urls.browse(props.namespace, { key })}>at version {live.version}</Link>
      ) : (
        <Name text={summaryOf(live)} />
      )}
      {live && live.namespace !== props.namespace && ` in ${live.namespace}`}
      {at ? ", changed " : ", but its inherited value has changed"}
      {request && (
        <>
          in <RequestLink id={request} />{" "}
        </>
      )}
      {by && !request && (
        <>
          by <Principal name={by} />{" "}
        </>
      )}
      {at && <Time at={at} />}
    </>
  );
}
