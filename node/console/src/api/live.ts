// Keeps what is on the screen current: events of the watch API mark queries as stale.
import { useDocumentVisibility } from "@mantine/hooks";
import type { Query } from "@tanstack/react-query";
import { createParser, type EventSourceMessage } from "eventsource-parser";
import { useEffect, useState } from "react";

import { isWithin, namespaceTarget, topmost } from "../paths";
import { api, dataOf, isRefusal, noteIndex } from "./client";
import { queryClient } from "./queries";
import type { Schemas } from "./types";

/** Browsers allow six HTTP/1.1 connections to a host, over all tabs. Further namespaces are polled. */
const MAX_STREAMS = 2;
const POLL_MS = 10_000;
const RECONNECT_MS = 3000;
/** A change set is many events; they cause one refresh. */
const BATCH_MS = 200;
const MAX_POSTPONEMENTS = 25;

let changes: { kinds: Set<string>; namespaces: Set<string> } | undefined;
let postponed = 0;
/** Queries that began before a stream did, or that a refresh could not restart. No event tells what they missed. */
const unwatched = new Set<string>();

function refresh(): void {
  if (!changes) return;
  const { kinds, namespaces } = changes;
  // A read that is under way may predate the event, and restarting it on every event could starve it.
  if (queryClient.isFetching() > 0 && ++postponed < MAX_POSTPONEMENTS) {
    setTimeout(refresh, BATCH_MS);
    return;
  }
  [changes, postponed] = [undefined, 0];
  const predicate = ({ queryKey: [kind, path], queryHash }: Query): boolean => {
    if (kind === "workflow" || kinds.has("governance") || unwatched.has(queryHash)) return true;
    const isRelated = (changed: string): boolean =>
      typeof path === "string" && (isWithin(path, changed) || isWithin(changed, path));
    return kind === "values" && [...namespaces].some(isRelated);
  };
  // Invalidating restarts neither a first read nor one that no page shows, and its answer would count as current.
  const unfinished = queryClient
    .getQueryCache()
    .findAll({ predicate, fetchStatus: "fetching" })
    .filter((query) => query.state.data === undefined || !query.isActive());
  void queryClient.invalidateQueries({ predicate });
  unwatched.clear();
  for (const { queryHash } of unfinished) unwatched.add(queryHash);
  if (unfinished.length > 0) noteChange("workflow");
}

function noteChange(kind: string, namespace?: string): void {
  if (!changes) setTimeout(refresh, BATCH_MS);
  changes ??= { kinds: new Set(), namespaces: new Set() };
  changes.kinds.add(kind);
  if (kind === "values" && namespace) changes.namespaces.add(namespace);
}

async function watch(namespace: string, signal: AbortSignal, setConnected: (is: boolean) => void): Promise<void> {
  let from: string | undefined;
  const onEvent = ({ id, event, data }: EventSourceMessage): void => {
    if (event === "values" || event === "workflow" || event === "comment" || event === "governance") {
      noteIndex(parseInt(id ?? "0"));
      const { namespace: changed, request } = JSON.parse(data) as Schemas["ChangeView"];
      // An erasure changes the history, and only a comment on its request tells of that.
      noteChange(event === "comment" && request?.state === "Published" ? "values" : event, changed);
    } else if (event === "reset") {
      noteChange("governance");
    } else if (event === "ready" && from === undefined) {
      noteIndex(parseInt(id ?? "0"));
      for (const { queryHash } of queryClient.getQueryCache().getAll()) unwatched.add(queryHash);
      noteChange("workflow");
    }
    from = id ?? from;
  };
  while (!signal.aborted) {
    try {
      const query = { recursive: "true", types: "values,workflow,governance", from };
      const call = api.GET("/api/v1/watch/{path}", {
        params: { path: { path: namespaceTarget(namespace) }, query },
        parseAs: "stream",
        signal,
      });
      const reader = (await dataOf(call))?.pipeThrough(new TextDecoderStream()).getReader();
      setConnected(true);
      void queryClient.invalidateQueries({ predicate: ({ state }) => state.error !== null && !isRefusal(state.error) });
      const parser = createParser({ onEvent });
      for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
        parser.feed(chunk.value);
      }
    } catch {
      setConnected(false);
    }
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    // The stream may have ended because a role was lost.
    void queryClient.invalidateQueries({ queryKey: ["governance", "whoami"] });
  }
}

/** Polls requests and comments, for a request in a namespace that this login cannot watch. */
export function useWorkflowPolling(isEnabled: boolean): void {
  useEffect(() => {
    const poll = isEnabled ? setInterval(() => noteChange("workflow"), POLL_MS) : undefined;
    return () => clearInterval(poll);
  }, [isEnabled]);
}

/** Watches everything that `me` can read while the tab is visible. False while a stream is broken. */
export function useLiveUpdates(me: Schemas["WhoamiView"]): boolean {
  const isVisible = useDocumentVisibility() === "visible";
  const roots = topmost(me.roles.map((role) => role.namespace)).join(" ");
  const [broken, setBroken] = useState<Record<string, boolean>>({});
  useEffect(() => {
    if (!isVisible) return;
    const namespaces = roots.split(" ").filter(Boolean);
    const abort = new AbortController();
    for (const namespace of namespaces.slice(0, MAX_STREAMS)) {
      void watch(namespace, abort.signal, (isConnected) => {
        if (!abort.signal.aborted) setBroken((others) => ({ ...others, [namespace]: !isConnected }));
      });
    }
    const needsPolling = namespaces.length === 0 || namespaces.length > MAX_STREAMS;
    const poll = needsPolling ? setInterval(() => noteChange("governance"), POLL_MS) : undefined;
    return () => {
      abort.abort();
      clearInterval(poll);
      setBroken({});
    };
  }, [roots, isVisible]);
  return !Object.values(broken).includes(true);
}
