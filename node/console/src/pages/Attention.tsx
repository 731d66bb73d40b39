// What has happened to a person's own request, and how to deal with it.
import type { ReactNode } from "react";

import type { Schemas } from "../api/types";
import { Principal } from "../components/Principal";
import { Time } from "../components/Time";
import { Message, Visible } from "../components/Visible";

const MAX_QUOTE = 200;
const KINDS: Record<string, { what: string; next: string } | undefined> = {
  question: { what: "commented", next: "Reply to clear this." },
  rejected: { what: "rejected it", next: "Resubmit it, or reply to clear this." },
  amended: { what: "amended it", next: "Comment on its latest revision to clear this." },
  outdated: { what: "Another change came first", next: "Update or withdraw it." },
  superseded: { what: "Closed without publishing", next: "Resubmit it, or comment to clear this." },
  rolloutFailed: { what: "Its rollout stopped", next: "Retry, undo or fix it, or comment to clear this." },
  standby: { what: "It may not work in an incident", next: "Withdraw it if you no longer need it." },
  undone: { what: "undid it", next: "Submit a fix, or comment to clear this." },
};

export function Attention({ attention: { kind, by, at, text } }: { attention: Schemas["AttentionView"] }): ReactNode {
  const letters = Array.from(text?.replaceAll(/\s+/g, " ") ?? "");
  const quote = letters.slice(0, MAX_QUOTE).join("") + (letters.length > MAX_QUOTE ? "…" : "");
  return (
    <p className="small prose">
      <strong>
        {by && (
          <>
            <Principal name={by} />{" "}
          </>
        )}
        {kind === "undone" && !by ? "Undone automatically" : (KINDS[kind]?.what ?? kind)}
      </strong>
      {at && (
        <>
          {" "}
          <Time at={at} />
        </>
      )}
      {quote ? (
        <>
          :{" "}
          <q>
            {(kind === "undone" && !by) || kind === "rolloutFailed" ? (
              <Message text={quote} />
            ) : (
              <Visible text={quote} />
            )}
          </q>
        </>
      ) : (
        "."
      )}{" "}
      <span className="muted">{KINDS[kind]?.next}</span>
    </p>
  );
}
