// A request's diff, with each key's comments, live value and competing requests.
import { Button } from "@mantine/core";
import { CommentIcon, HistoryIcon } from "@primer/octicons-react";
import { type ReactNode, useMemo, useRef, useState } from "react";
import { Link } from "wouter";

import { useComments } from "../../api/comments";
import { useIsUnreadable, useValues } from "../../api/queries";
import { hasRevisions } from "../../api/revisions";
import type { PublishRequest } from "../../api/types";
import { OpenRequestsLabel, OpenRequestsNotice, useOpenRequests } from "../../components/OpenRequests";
import { isOpen } from "../../components/RequestState";
import { SchemaHint, useHints } from "../../components/SchemaHint";
import { ChangeList } from "../../diff/ChangeList";
import { type Change, withLiveBases } from "../../diff/changes";
import { shownKey } from "../../keys";
import { count } from "../../text";
import { urls } from "../../urls";
import { CommentForm, Thread } from "./comments";
import { Conflict } from "./Outdated";

export function RequestDiff({ request, changes }: { request: PublishRequest; changes: Change[] }): ReactNode {
  const { id, namespace, review, state } = request;
  const comments = useComments(id, hasRevisions(request)).data ?? [];
  const isUnreadable = useIsUnreadable(namespace);
  const { hints } = useHints(namespace);
  const others = useOpenRequests(isOpen(state) ? namespace : undefined, id);
  const live = useValues(review?.diff?.truncated ? namespace : undefined).data;
  const resolved = useMemo(() => (live ? withLiveBases(changes, live.items) : changes), [changes, live]);
  const [commenting, setCommenting] = useState<string>();
  const returnFocus = useRef<HTMLElement>(null);
  const conflicts = new Map(review?.conflicts?.map((conflict) => [conflict.key, conflict]));
  const competing = [...new Set(changes.flatMap(({ key }) => others.get(key) ?? []))];

  const openForm = (key: string, button: HTMLElement): void => {
    returnFocus.current = button.closest<HTMLElement>("[data-item]");
    setCommenting(key);
  };
  const closeForm = (): void => {
    setCommenting(undefined);
    returnFocus.current?.focus();
  };
  const footer = ({ key }: Change): ReactNode => {
    const conflict = conflicts.get(key);
    const thread = comments.filter((comment) => comment.key === key);
    const hasThread = thread.length > 0 || commenting === key;
    if (!conflict && !hasThread) return null;
    return (
      <>
        {conflict && (
          <p className="diff-note" data-tone="warning">
            <Conflict namespace={namespace} conflict={conflict} />
          </p>
        )}
        {hasThread && (
          <Thread comments={thread} id={id}>
            {commenting === key ? (
              <CommentForm id={id} name={key} onClose={closeForm} />
            ) : (
              <Button size="xs" variant="default" onClick={(event) => openForm(key, event.currentTarget)}>
                Reply
              </Button>
            )}
          </Thread>
        )}
      </>
    );
  };
  return (
    <>
      <OpenRequestsNotice
        requests={competing}
        title={`${count(competing.length, "other open request")} for the same keys`}
      />
      <ChangeList
        changes={resolved}
        heading={`${request.resubmits ? "The whole request: " : ""}${count(changes.length, "changed key")}`}
        labels={({ key }) => <OpenRequestsLabel requests={others.get(key)} noun="other request" />}
        about={({ key }) => <SchemaHint hint={hints.get(key)} />}
        footer={footer}
        actions={({ key }) => (
          <>
            <button
              type="button"
              className="icon-action"
              title="Comment"
              aria-label={`Comment on ${shownKey(key)}`}
              onClick={(event) => openForm(key, event.currentTarget)}
            >
              <CommentIcon />
            </button>
            {!isUnreadable && (
              <Link
                className="icon-action"
                href={urls.history(namespace, key)}
                title="History"
                aria-label={`History of ${shownKey(key)}`}
              >
                <HistoryIcon />
              </Link>
            )}
          </>
        )}
      />
    </>
  );
}
