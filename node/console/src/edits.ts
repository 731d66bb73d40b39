// Unsent edits. They are kept for each login and namespace in this tab, so they survive a reload and an expired login.
// The login's drafts on the server are merged into them.
import type { UseQueryResult } from "@tanstack/react-query";
import { useMemo, useSyncExternalStore } from "react";

import { cachedDrafts, useDrafts } from "./api/drafts";
import { noteAction } from "./api/mutation";
import { useValues } from "./api/queries";
import type { Draft, EffectiveValue, KeyChange } from "./api/types";
import { jsonError } from "./api/writes";
import { useLogin } from "./auth/login";
import { firstMarkerLine } from "./diff/markers";
import { shownKey } from "./keys";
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
  /** True if it began without a line break. Enter after such a value then adds none, unless more text follows. */
  isOneLine?: boolean;
  /** Secrets are masked, and are never written to the browser's storage. */
  isSecret?: boolean;
  /** The digest of the draft that this was loaded from or saved as. */
  draft?: string;
  /** True while it equals that draft. */
  isSaved?: boolean;
  /** Set once a later version has been merged into it. `replaced` are the members in which it overrules that version. */
  merged?: { by?: string | null; request?: string | null; replaced: string[] };
}

export interface Unsent {
  edits: Edit[];
  /** Keys whose drafts are not to be part of any request until they are included again. */
  leftOut?: string[];
  reason: string;
  terms?: TermsInput;
  /** The request of which this is the next revision. */
  amends?: string;
  /** Of a resubmitted restore, which is valid only while no other key has changed. */
  expectedRevision?: number;
  /** True if the browser's storage had no room. */
  isUnsaved?: boolean;
}

export const NOTHING_UNSENT: Unsent = { edits: [], reason: "" };

export function editOfChange(change: KeyChange, expectedVersion: number): Edit {
  const format = (["json", "secretRef", "binary"] as const).find((each) => change[each] != null) ?? "text";
  const text = change[format] ?? "";
  return {
    key: change.key,
    format,
    text,
    expectedVersion,
    isOneLine: !text.includes("\n"),
    isDeleted: change.operation === "Delete",
  };
}

export function editOf(key: string, stored: Stored | undefined, expectedVersion: number): Edit {
  if (stored?.value !== undefined && !stored.sensitive) return editOfChange(putOf(key, stored), expectedVersion);
  const isText = !stored?.type || stored.type === "string" || stored.type === "binary";
  const format = stored?.type === "secret-ref" ? "secretRef" : isText ? "text" : "json";
  return { key, format, text: "", expectedVersion, isOneLine: true, isSecret: stored?.sensitive };
}

/** A draft may not say which version it edits. If it is older than the live one, it conflicts with all of that. */
export function editOfDraft(draft: Draft, live: EffectiveValue | undefined): Edit {
  const isKnown = live?.origin === draft.namespace && Date.parse(live.publishedAt) <= Date.parse(draft.updatedAt);
  const edit = editOf(
    draft.key,
    draft.deleted ? undefined : draft,
    draft.expectedVersion ?? (isKnown ? live.version : 0),
  );
  return { ...edit, isSecret: draft.sensitive, isDeleted: draft.deleted === true, draft: draft.digest, isSaved: true };
}

/** The text that an edit stores. */
export function storedText({ format, text, isOneLine }: Edit): string {
  return isOneLine && format !== "json" ? text.replace(/^([^\r\n]*)\r?\n\s*$/, "$1") : text;
}

export function patched(edit: Edit, patch: Partial<Edit>): Edit {
  const next = { ...edit, ...patch };
  // A saved secret cannot be saved again with another version, since the browser does not have it.
  const keepsVersion = next.expectedVersion === edit.expectedVersion || edit.isSecret;
  const isSame =
    storedText(next) === storedText(edit) && next.format === edit.format && next.isDeleted === edit.isDeleted;
  return { ...next, isSaved: patch.isSaved ?? (edit.isSaved && isSame && keepsVersion) };
}

/** What keeps an edit from being sent at all. Everything else is for the node to judge. */
export function incompleteness(edit: Edit): string | undefined {
  const { format, isDeleted, isSecret, isSaved, merged } = edit;
  const text = storedText(edit);
  if (merged && !isDeleted && firstMarkerLine(text) !== undefined)
    return "Choose between your lines (ours) and the live ones (theirs), and remove the conflict markers.";
  if (isDeleted || isSaved) return undefined;
  if (isSecret && text === "") return "Enter the new secret.";
  if (format === "json" && text.trim() === "") return "Enter a value.";
  const error = format === "json" ? jsonError(text) : undefined;
  // The parser's message quotes the text.
  return error && (isSecret ? "This is not JSON." : `This is not JSON: ${error}`);
}

export function changeOf(edit: Edit): KeyChange {
  const { key, format, expectedVersion, isDeleted, isSecret, isSaved, draft } = edit;
  const text = storedText(edit);
  if (isDeleted) return { key, operation: "Delete", expectedVersion };
  return isSecret && isSaved && text === ""
    ? { key, draft, expectedVersion }
    : { key, [format]: text, expectedVersion };
}

const unsent = new Map<string, Unsent>();
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function read(name: string): Unsent {
  const found = unsent.get(name) ?? {
    ...((load("sessionStorage", name) as Unsent | undefined) ?? NOTHING_UNSENT),
    leftOut: load("localStorage", `left out of ${name}`) as string[] | undefined,
  };
  unsent.set(name, found);
  return found;
}

function write(name: string, next: Unsent): void {
  const edits = next.edits.map((edit) => (edit.isSecret ? { ...edit, text: "" } : edit));
  const isSaved = save("sessionStorage", name, { ...next, edits });
  // A draft outlives the tab, and so must the choice to leave it out.
  save("localStorage", `left out of ${name}`, next.leftOut?.length ? next.leftOut : undefined);
  unsent.set(name, { ...next, isUnsaved: !isSaved });
  for (const listener of listeners) listener();
}

/** Saved edits follow their drafts, and the drafts of `me` are added. Unsaved edits are never touched. */
function mergeDrafts(local: Unsent, drafts: Map<string, Draft>, me: string, own: Map<string, EffectiveValue>): Unsent {
  const fromDraft = (draft: Draft): Edit => editOfDraft(draft, own.get(draft.key));
  const edits = local.edits.flatMap((edit) => {
    const draft = drafts.get(edit.key);
    if (!draft) return edit.isSaved ? [] : { ...edit, draft: undefined };
    if (!edit.isSaved) return edit;
    if (draft.submittedIn && draft.submittedIn !== local.amends) return [];
    return draft.digest === edit.draft ? edit : fromDraft(draft);
  });
  const leftOut = (local.leftOut ?? []).filter((key) => drafts.has(key));
  const known = new Set([...edits.map(({ key }) => key), ...leftOut]);
  const mine = [...drafts.values()].filter((it) => it.updatedBy === me && !it.submittedIn && !known.has(it.key));
  return { ...local, leftOut, edits: [...edits, ...mine.map(fromDraft)] };
}

export interface UnsentState {
  unsent: Unsent;
  update: (change: (current: Unsent) => Unsent) => void;
  drafts: UseQueryResult<Map<string, Draft>>;
  /** The namespace's own live version of a key, 0 for none. */
  versionOf: (key: string) => number;
  isLoaded: boolean;
}

export function useUnsent(namespace: string): UnsentState {
  const me = useLogin().me.principal;
  const name = `edits ${me} ${namespace}`;
  const local = useSyncExternalStore(subscribe, () => read(name));
  const drafts = useDrafts(namespace);
  const values = useValues(namespace).data;
  const own = useMemo(
    () => new Map(values?.items.filter(({ origin }) => origin === namespace).map((it) => [it.key, it])),
    [values, namespace],
  );
  return {
    unsent: useMemo(
      () => (drafts.data ? mergeDrafts(local, drafts.data, me, own) : local),
      [local, drafts.data, me, own],
    ),
    update: (change) => {
      // Adding or removing an edit moves other buttons under the pointer.
      noteAction();
      // A caller that has awaited a write holds an older `drafts`.
      const newest = cachedDrafts(namespace);
      write(name, change(newest ? mergeDrafts(read(name), newest, me, own) : read(name)));
    },
    drafts,
    versionOf: (key) => own.get(key)?.version ?? 0,
    isLoaded: values?.complete === true && drafts.data !== undefined,
  };
}

/** Puts `added` first. They replace earlier edits of the same keys, and take over their drafts. */
export function withEdits(current: Unsent, added: Edit[]): Unsent {
  const keys = new Set(added.map(({ key }) => key));
  const drafts = new Map(current.edits.map(({ key, draft }) => [key, draft]));
  const first = added.map((edit) => ({ draft: drafts.get(edit.key), ...edit }));
  const leftOut = current.leftOut?.filter((key) => !keys.has(key));
  return { ...current, leftOut, edits: [...first, ...current.edits.filter(({ key }) => !keys.has(key))] };
}

const MAX_NAMED_KEYS = 10;

/** Asks before `added` replaces unsent edits that differ from it. */
export function confirmReplacing(edits: Edit[], added: Edit[]): boolean {
  const content = (edit: Edit): string => JSON.stringify({ ...changeOf(edit), expectedVersion: 0 });
  const incoming = new Map(added.map((edit) => [edit.key, content(edit)]));
  const lost = edits.filter((edit) => incoming.has(edit.key) && incoming.get(edit.key) !== content(edit));
  const names = lost.slice(0, MAX_NAMED_KEYS).map(({ key }) => shownKey(key));
  if (lost.length > MAX_NAMED_KEYS) names.push("…");
  return (
    lost.length === 0 || confirm(`Replace your unsent edits of ${count(lost.length, "key")}?\n\n${names.join("\n")}`)
  );
}

/** What is left once `sent` is submitted: whatever was typed while it was under way. */
export function withoutSent(current: Unsent, sent: KeyChange[]): Unsent {
  const done = new Set(sent.map((change) => JSON.stringify(change)));
  const edits = current.edits.filter((edit) => !done.has(JSON.stringify(changeOf(edit))));
  return { edits, reason: "", leftOut: current.leftOut };
}
