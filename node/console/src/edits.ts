// Unsent edits. They are kept for each login and namespace in this tab, so they survive a reload and an expired login.
import { useSyncExternalStore } from "react";

import type { KeyChange } from "./api/types";
import { jsonError } from "./api/writes";
import { useLogin } from "./auth/login";
import { load, save } from "./storage";
import type { TermsInput } from "./terms";
import { count } from "./text";
import { putOf, type Stored } from "./values";

/** Which member of a change holds the value. */
export type Format = "text" | "json" | "secretRef" | "binary";

export interface Edit {
  key: string;
  format: Format;
  text: string;
  /** The namespace's own version when the edit began, 0 for none. */
  expectedVersion: number;
  isDeleted?: boolean;
  /** Secrets are masked, and are never written to the browser's storage. */
  isSecret?: boolean;
}

export interface Unsent {
  edits: Edit[];
  reason: string;
  terms?: TermsInput;
  resubmits?: string;
  /** Of a resubmitted restore, which is valid only while no other key has changed. */
  expectedRevision?: number;
  /** True if the browser's storage had no room. */
  isUnsaved?: boolean;
}

export const NOTHING_UNSENT: Unsent = { edits: [], reason: "" };

export function editOfChange(change: KeyChange, expectedVersion: number): Edit {
  const format = (["json", "secretRef", "binary"] as const).find((each) => change[each] != null) ?? "text";
  return { key: change.key, format, text: change[format] ?? "", expectedVersion };
}

export function editOf(key: string, stored: Stored | undefined, expectedVersion: number): Edit {
  if (stored?.value !== undefined && !stored.sensitive) return editOfChange(putOf(key, stored), expectedVersion);
  const isText = !stored?.type || stored.type === "string" || stored.type === "binary";
  const format = stored?.type === "secret-ref" ? "secretRef" : isText ? "text" : "json";
  return { key, format, text: "", expectedVersion, isSecret: stored?.sensitive };
}

/** What keeps an edit from being sent at all. Everything else is for the node to judge. */
export function incompleteness({ format, text, isDeleted, isSecret }: Edit): string | undefined {
  if (isDeleted) return undefined;
  if (isSecret && text === "") return "Enter the new secret.";
  const error = format === "json" ? jsonError(text) : undefined;
  // The parser's message quotes the text.
  return error && (isSecret ? "This is not JSON." : `This is not JSON: ${error}`);
}

export function changeOf({ key, format, text, expectedVersion, isDeleted }: Edit): KeyChange {
  return isDeleted ? { key, operation: "Delete", expectedVersion } : { key, [format]: text, expectedVersion };
}

const unsent = new Map<string, Unsent>();
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function read(name: string): Unsent {
  const found = unsent.get(name) ?? (load("sessionStorage", name) as Unsent | undefined) ?? NOTHING_UNSENT;
  unsent.set(name, found);
  return found;
}

function write(name: string, next: Unsent): void {
  const edits = next.edits.map((edit) => (edit.isSecret ? { ...edit, text: "" } : edit));
  const isSaved = save("sessionStorage", name, next === NOTHING_UNSENT ? undefined : { ...next, edits });
  unsent.set(name, { ...next, isUnsaved: !isSaved });
  for (const listener of listeners) listener();
}

export type UpdateUnsent = (change: (current: Unsent) => Unsent) => void;

export function useUnsent(namespace: string): [Unsent, UpdateUnsent] {
  const name = `edits ${useLogin().me.principal} ${namespace}`;
  return [useSyncExternalStore(subscribe, () => read(name)), (change) => write(name, change(read(name)))];
}

/** Puts `added` first. They replace earlier edits of the same keys. */
export function withEdits(current: Unsent, added: Edit[]): Unsent {
  const keys = new Set(added.map(({ key }) => key));
  return { ...current, edits: [...added, ...current.edits.filter(({ key }) => !keys.has(key))] };
}

const MAX_NAMED_KEYS = 10;

/** Asks before `added` replaces unsent edits that differ from it. */
export function confirmReplacing(edits: Edit[], added: Edit[]): boolean {
  const content = (edit: Edit): string => JSON.stringify({ ...changeOf(edit), expectedVersion: 0 });
  const incoming = new Map(added.map((edit) => [edit.key, content(edit)]));
  const lost = edits.filter((edit) => incoming.has(edit.key) && incoming.get(edit.key) !== content(edit));
  const names = lost.slice(0, MAX_NAMED_KEYS).map(({ key }) => key);
  if (lost.length > MAX_NAMED_KEYS) names.push("…");
  return (
    lost.length === 0 || confirm(`Replace your unsent edits of ${count(lost.length, "key")}?\n\n${names.join("\n")}`)
  );
}

/** What is left once `sent` is submitted: whatever was typed while it was under way. */
export function withoutSent(current: Unsent, sent: KeyChange[]): Unsent {
  const done = new Set(sent.map((change) => JSON.stringify(change)));
  const edits = current.edits.filter((edit) => !done.has(JSON.stringify(changeOf(edit))));
  return edits.length > 0 ? { edits, reason: "" } : NOTHING_UNSENT;
}
