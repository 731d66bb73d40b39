import { Button, Textarea } from "@mantine/core";
import { type ReactNode, useEffect, useRef, useSyncExternalStore } from "react";

import { useAddComment } from "../../api/comments";
import type { Comment } from "../../api/types";
import { useLogin } from "../../auth/login";
import { Principal } from "../../components/Principal";
import { Prose } from "../../components/Prose";
import { ErrorAlert } from "../../components/states";
import { Time } from "../../components/Time";
import { shownKey } from "../../keys";
import { load, save } from "../../storage";

const unsent = new Map<string, string>();
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** The unsent comment on a request or one of its keys. It survives a reload, an expired login and the request's end. */
export function useUnsentComment(id: string, key = ""): [string, (text: string) => void] {
  const name = `comment ${useLogin().me.principal} ${id}/${key}`;
  const read = (): string => unsent.get(name) ?? (load("sessionStorage", name) as string | undefined) ?? "";
  const change = (next: string): void => {
    save("sessionStorage", name, next || undefined);
    unsent.set(name, next);
    for (const listener of listeners) listener();
  };
  return [useSyncExternalStore(subscribe, read), change];
}

export function CommentAdded(): ReactNode {
  return (
    <p className="muted small" role="status">
      Your comment is in the timeline.
    </p>
  );
}

interface FormProps {
  id: string;
  /** The key that the comment is about. */
  name?: string;
  onClose?: () => void;
}

export function CommentForm({ id, name, onClose }: FormProps): ReactNode {
  const [text, setText] = useUnsentComment(id, name);
  const add = useAddComment(id, () => {
    setText("");
    onClose?.();
  });
  // Typing goes on at the end of an unsent comment, and not at its start.
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => field.current?.setSelectionRange(field.current.value.length, field.current.value.length), []);
  const send = (): void => {
    if (text.trim() && !add.isPending) add.mutate({ comment: text.trim(), key: name });
  };
  return (
    <div className="stack tight">
      <Textarea
        aria-label={name ? `Your comment on ${shownKey(name)}` : "Add a comment"}
        placeholder="Ask a question or reply. Comments cannot be edited, so keep secrets out."
        rows={2}
        resize="vertical"
        // A comment that was being typed for a review moves here when the request closes.
        autoFocus={onClose !== undefined || text !== ""}
        ref={field}
        readOnly={add.isPending}
        value={text}
        onChange={(event) => setText(event.target.value)}
        onKeyDown={(event) => {
          if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) send();
          if (event.key === "Escape") onClose?.();
        }}
      />
      <ErrorAlert error={add.error} />
      {add.isSuccess && text === "" && <CommentAdded />}
      <div className="row">
        <Button size="xs" disabled={text.trim() === ""} loading={add.isPending} onClick={send}>
          Comment
        </Button>
        {onClose && (
          <Button size="xs" variant="default" onClick={onClose}>
            Cancel
          </Button>
        )}
      </div>
    </div>
  );
}

/** The comments on one key, as revision `id` shows them. `children` is the way to reply. */
export function Thread({
  comments,
  id,
  children,
}: {
  comments: Comment[];
  id: string;
  children: ReactNode;
}): ReactNode {
  return (
    <div className="thread stack tight padded">
      {comments.map(({ requestId, author, at, comment }, index) => (
        <div key={index}>
          <p className="muted">
            <Principal name={author} avatar /> <Time at={at} />
            {requestId !== id && " · on another revision"}
          </p>
          <Prose text={comment} />
        </div>
      ))}
      <div>{children}</div>
    </div>
  );
}
