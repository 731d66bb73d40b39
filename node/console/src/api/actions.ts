// The actions that change what applications get. Each is tried in a dry run, and then sent with that run's digest, so
// that the node refuses it if it would do anything else.
import { hashKey, keepPreviousData, useQuery, type UseQueryResult } from "@tanstack/react-query";
import { useState } from "react";

import { keyTarget, namespaceTarget } from "../paths";
import { api, dataOf } from "./client";
import type { Schemas, Submission } from "./types";
import { once, serialize } from "./writes";

export type DryRun = Schemas["DryRunView"];

export type ValueAction = { namespace: string } & (
  | { kind: "undo"; id: string; digest: string }
  | { kind: "activate"; id: string; duration: string }
  | { kind: "deactivate"; id: string }
  | { kind: "rollback"; key: string; toVersion: number }
  | { kind: "promote" | "retry" | "abort"; request?: string | null; full?: boolean }
  | { kind: "submit"; submission: Submission }
);

interface Sending {
  query: { dryRun?: string; digest?: string };
  header?: { "Idempotency-Key": string };
}

function post(action: ValueAction, sending: Sending, comment?: string): Promise<{ data?: unknown }> {
  switch (action.kind) {
    case "undo": {
      const params = { ...sending, path: { id: action.id, action: "undo" } };
      return api.POST("/api/v1/publish-requests/{id}/{action}", { params, body: { digest: action.digest, comment } });
    }
    case "activate":
    case "deactivate": {
      const params = { ...sending, path: { id: action.id } };
      const body = action.kind === "activate" ? { for: action.duration, comment } : { end: true, comment };
      return api.POST("/api/v1/publish-requests/{id}/activate", { params, body });
    }
    case "rollback": {
      const params = { ...sending, path: { path: keyTarget(action.namespace, action.key) } };
      return api.POST("/api/v1/rollback/{path}", { params, body: { toVersion: action.toVersion, comment } });
    }
    case "promote":
    case "retry":
    case "abort": {
      const { kind, namespace, request, full } = action;
      const params = { ...sending, path: { path: namespaceTarget(namespace) } };
      return api.POST("/api/v1/rollouts/{path}", { params, body: { action: kind, request, full, comment } });
    }
    case "submit": {
      const { submission } = action;
      const params = { query: { ...sending.query, readers: "true" } };
      const bodySerializer = (): string => serialize(submission);
      return api.POST("/api/v1/publish-requests", { params, body: submission, bodySerializer });
    }
  }
}

/** A submission is sent by `submit` instead. */
export function perform(action: ValueAction, { digest }: DryRun, reason: string): Promise<unknown> {
  const comment = reason.trim() || undefined;
  return once([action, digest, comment], (key) =>
    dataOf(post(action, { query: { digest }, header: { "Idempotency-Key": key } }, comment)),
  );
}

export function useDryRunOf(action: ValueAction): UseQueryResult<DryRun> {
  return useQuery({
    queryKey: ["values", action.namespace, "action", action],
    gcTime: 0,
    placeholderData: keepPreviousData,
    queryFn: async () => (await dataOf(post(action, { query: { dryRun: "true" } }))) as DryRun,
  });
}

export interface Preview {
  query: UseQueryResult<DryRun>;
  /** The dry run to show. */
  shown: DryRun | undefined;
  /** The same, if the action may be sent with it. */
  accepted: DryRun | undefined;
  /** Present while the dry run differs from the one that was shown first. */
  accept: (() => void) | undefined;
}

/** Keeps the dry run of `action` current. If it changes, a person has to accept it anew. */
export function usePreview(action: ValueAction): Preview {
  const query = useDryRunOf(action);
  const [seen, setSeen] = useState<{ name: string; digest: string }>();
  const name = hashKey([action]);
  const shown = query.error ? undefined : query.data;
  const current = query.isPlaceholderData ? undefined : shown;
  if (current && seen?.name !== name) setSeen({ name, digest: current.digest });
  const hasChanged = current !== undefined && seen?.name === name && seen.digest !== current.digest;
  return {
    query,
    shown,
    accepted: hasChanged ? undefined : current,
    accept: hasChanged ? () => setSeen({ name, digest: current.digest }) : undefined,
  };
}
