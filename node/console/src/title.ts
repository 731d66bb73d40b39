import type { PublishRequest } from "./api/types";
import { isErasure } from "./erasure";
import { shownKey } from "./keys";
import { capitalized, count } from "./text";

interface Summary {
  operation: string;
  key?: string | null;
  keys?: number | null;
  reason?: string | null;
  deletesNamespace?: boolean;
  deletesSubtree?: boolean;
  recoversAdmins?: boolean;
}

const MAX_TITLE = 100;
const VERBS: Record<string, string> = { Delete: "Delete", Rollback: "Roll back" };

/** As in "Delete 3 keys". */
export function subjectOf({ operation, key, keys, reason }: Summary): string {
  if (operation === "Govern") return isErasure({ operation, reason }) ? "Erase history" : "Change governance";
  return `${VERBS[operation] ?? "Change"} ${key ? shownKey(key) : count(keys ?? 0, "key")}`;
}

/** Rewords a loosening for display. The nodes cannot change their wording, which is part of a request's digest. */
export function plainLoosening(text: string): string {
  return shownKey(text)
    .replace("schema is another one", "the schema changes")
    .replace("schema is taken away", "the schema is removed");
}

export function reasonOf({ operation, reason }: Summary): string | undefined {
  return (reason && operation === "Govern" ? plainLoosening(reason) : reason) ?? undefined;
}

/** The first line of the reason, like the subject of a commit. */
export function titleOf(request: Summary, maxLength = MAX_TITLE): string {
  if (request.deletesSubtree) return "Delete this namespace and everything below it";
  if (request.deletesNamespace) return "Delete this namespace";
  if (request.recoversAdmins) return "Recover root admins";
  const first = reasonOf(request)?.trim().split(/\r?\n/)[0] ?? "";
  const line = Array.from(isErasure(request) ? capitalized(first) : first);
  if (line.length === 0) return subjectOf(request);
  return line.slice(0, maxLength).join("") + (line.length > maxLength ? "…" : "");
}

export function requestName({ id, object }: Pick<PublishRequest, "id" | "object">): string {
  return object?.name ?? id;
}
