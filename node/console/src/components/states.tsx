// Loading, empty and error states, and notices.
import { Button, Skeleton } from "@mantine/core";
import { AlertIcon, CheckCircleIcon, type Icon, InfoIcon, SearchIcon, StopIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { ApiError } from "../api/client";
import { useHasRecovered } from "../api/connection";
import type { Pages } from "../api/queries";
import type { Problem, Violation } from "../api/types";
import { shownPointer } from "../keys";
import { Name, Visible } from "./Visible";

export function Loading(): ReactNode {
  return (
    <div className="stack padded" role="status" aria-label="Loading">
      {["40%", "90%", "75%"].map((width) => (
        <Skeleton key={width} height={16} width={width} />
      ))}
    </div>
  );
}

interface EmptyProps {
  icon?: Icon;
  title: string;
  children?: ReactNode;
}

export function Empty({ icon: Picture = SearchIcon, title, children }: EmptyProps): ReactNode {
  return (
    <div className="empty">
      <Picture size={24} />
      <h2>{title}</h2>
      <div>{children}</div>
    </div>
  );
}

const TONES = { info: InfoIcon, success: CheckCircleIcon, warning: AlertIcon, danger: StopIcon };

interface NoticeProps {
  tone: keyof typeof TONES;
  title?: ReactNode;
  children?: ReactNode;
}

export function Notice({ tone, title, children }: NoticeProps): ReactNode {
  const Picture = TONES[tone];
  return (
    <div className="notice" data-tone={tone} role={tone === "danger" ? "alert" : "status"}>
      <Picture />
      <div>
        {title && <strong>{title}</strong>}
        {children}
      </div>
    </div>
  );
}

export function Violations({ violations }: { violations: Pick<Violation, "pointer" | "message">[] }): ReactNode {
  return (
    <ul>
      {violations.map(({ pointer, message }, index) => (
        <li key={index}>
          {pointer.length > 1 && <Name text={shownPointer(pointer)} />} <Visible text={message} />
        </li>
      ))}
    </ul>
  );
}

/** Input that the console refuses without asking the node. */
export class InputError extends Error {
  constructor(
    readonly title: string,
    message: string,
  ) {
    super(message);
  }
}

/** People fill in forms, and never see the body of a request. */
function headingOf(problem: Problem | undefined): string {
  if (!problem?.type.endsWith("invalid-body")) return problem?.title ?? "Something went wrong";
  return problem.field?.split(".").includes("schema") ? "This schema is not valid" : "This input is not valid";
}

/** Nothing if there is no error. */
export function ErrorAlert({ error, retry }: { error: unknown; retry?: () => unknown }): ReactNode {
  const hasRecovered = useHasRecovered(error);
  if (!error) return null;
  // Reads are repeated automatically. Writes are not, and their failure must not pass for success.
  if (hasRecovered && !retry) {
    return <Notice tone="info">The connection is back. If your last action had no effect, try it again.</Notice>;
  }
  const problem = error instanceof ApiError ? error.problem : undefined;
  return (
    <Notice tone="danger" title={error instanceof InputError ? error.title : headingOf(problem)}>
      {problem?.violations?.length ? (
        <Violations violations={problem.violations} />
      ) : (
        <p className="prose">
          <Visible text={error instanceof Error ? error.message : "The cause is unknown."} />
          {problem?.limit && !problem.detail.includes(problem.limit) && ` (${problem.limit})`}
        </p>
      )}
      {problem?.warnings && (
        <Violations violations={problem.warnings.map(({ key, message }) => ({ pointer: `/${key}`, message }))} />
      )}
      {problem?.traceId && problem.status >= 500 && <p className="muted">Trace ID {problem.traceId}</p>}
      {retry && (
        <Button variant="default" size="xs" onClick={() => void retry()}>
          Try again
        </Button>
      )}
    </Notice>
  );
}

/** For a query without data: its error, or a placeholder. */
export function Pending({ query }: { query: { error: unknown; refetch: () => unknown } }): ReactNode {
  return query.error ? <ErrorAlert error={query.error} retry={query.refetch} /> : <Loading />;
}

export function LoadMore({ pages }: { pages: Pages<unknown> }): ReactNode {
  return (
    <>
      {pages.data && <ErrorAlert error={pages.error} retry={pages.refetch} />}
      {pages.hasNextPage && (
        <Button
          variant="default"
          mx="auto"
          loading={pages.isFetchingNextPage}
          onClick={() => void pages.fetchNextPage()}
        >
          Load more
        </Button>
      )}
    </>
  );
}
