// Groups the requests that make the same change, by the rules of `kubectl confman review`.
import type { Comment, PublishRequest } from "../../api/types";
import { changesOf, requestedChanges } from "../../diff/changes";
import { shownKey } from "../../keys";
import { isWithin, pointerTokens } from "../../paths";
import { count, shownPrincipal } from "../../text";
import { formatJson } from "../../values";

export interface Member {
  request: PublishRequest;
  comments: Comment[];
}

export interface Group {
  members: [Member, ...Member[]];
  /** The first earlier group that changes the same keys, counted from 1, and what keeps the two apart. */
  differs?: { from: number; aspects: string[] };
}

/** The parts of a change as comparable text, under the names that a reviewer reads. */
type Aspects = Record<string, string>;

/** Names a path from `namespace`, as in `./prod`, so that services with the same layout read alike. */
function relativeTo(namespace: string, path: string): string {
  if (path === namespace) return ".";
  return isWithin(path, namespace) ? `.${path.slice(namespace.replace(/\/$/, "").length)}` : path;
}

function descendantsOf({ namespace, review }: PublishRequest): string[] {
  const { namespaces = [], hidden = 0 } = review?.impact ?? {};
  const unreadable = hidden > 0 ? [`${count(hidden, "namespace")} that you cannot read`] : [];
  return [...namespaces.map((path) => relativeTo(namespace, path)), ...unreadable];
}

function aspectsOf(request: PublishRequest): Aspects {
  const { namespace, key, review, undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor } =
    request;
  const changes = requestedChanges(request);
  // The diff of a change set starts at the namespace, and that of one key at its value.
  const entries = (review?.diff?.entries ?? []).map((entry) => ({
    ...entry,
    place: [...(key ? [key] : []), ...pointerTokens(entry.path)],
  }));
  const origins = (side: "before" | "after"): unknown[] =>
    (review?.effective ?? []).flatMap(({ key, [side]: value }) =>
      value && value.namespace !== namespace ? [[key, value.namespace]] : [],
    );
  const coversNamespace = request.expectedRevision != null;
  const aspects = {
    keys: changes.map((change) => change.key),
    "old values": [
      entries.map(({ place, op, before, beforeBinary }) => [place, op, { before, beforeBinary }]),
      origins("before"),
    ],
    "new values": [
      changes.map(({ operation, type, toVersion }) => [operation, type, toVersion]),
      entries.map(({ place, value, afterBinary }) => [place, { value, afterBinary }]),
      origins("after"),
    ],
    "publishing options": [
      undoWindow,
      autoUndo,
      publishAt,
      urgent,
      expiresAfter,
      standby,
      availableFor,
      coversNamespace,
    ],
    warnings: request.warnings ?? [],
    "affected descendants": descendantsOf(request),
  };
  return Object.fromEntries(Object.entries(aspects).map(([name, aspect]) => [name, formatJson(aspect)]));
}

function differingAspects(first: Aspects, second: Aspects): string[] {
  return Object.keys(first).filter((name) => first[name] !== second[name]);
}

/** What a reviewer of `shown` has not seen of `current`. */
export function differences(shown: PublishRequest, current: PublishRequest): string[] {
  return differingAspects(aspectsOf(shown), aspectsOf(current));
}

/** Whether the diff masks and cuts nothing, so that an equal diff means an equal change. */
function isComparable(request: PublishRequest): boolean {
  const { diff, effective = [] } = request.review ?? {};
  if (!diff || diff.masked || diff.truncated) return false;
  const values = [request, ...(request.changes ?? []), ...effective.flatMap(({ before, after }) => [before, after])];
  const hasContent = diff.entries.every(
    ({ before, value, beforeBinary, afterBinary }) =>
      before !== undefined || value !== undefined || (beforeBinary ?? afterBinary),
  );
  return hasContent && !values.some((value) => value?.sensitive);
}

/** Keeps the order of `members`. */
export function groupByChange(members: Member[]): Group[] {
  const groups: Group[] = [];
  const byChange = new Map<string, Group>();
  const firstByKeys = new Map<string | undefined, { number: number; aspects: Aspects }>();
  for (const member of members) {
    if (!isComparable(member.request)) {
      groups.push({ members: [member] });
      continue;
    }

    const aspects = aspectsOf(member.request);
    const change = JSON.stringify(aspects);
    const same = byChange.get(change);
    if (same) {
      same.members.push(member);
      continue;
    }

    const similar = firstByKeys.get(aspects.keys);
    const differs = similar && { from: similar.number, aspects: differingAspects(similar.aspects, aspects) };
    const group: Group = { members: [member], differs };
    groups.push(group);
    byChange.set(change, group);
    if (!similar) firstByKeys.set(aspects.keys, { number: groups.length, aspects });
  }
  return groups;
}

/** Whether the same edit is made to documents that are otherwise different. */
export function hasDifferentContext({ members }: Group): boolean {
  const valuesOf = ({ request }: Member): string =>
    formatJson(changesOf(request).map(({ before, after }) => [before, after]));
  return new Set(members.map(valuesOf)).size > 1;
}

/** What a reviewer reads about a request besides its change. */
export interface Note {
  label: string;
  text: string;
  /** Undefined if the note is true of the whole group. */
  only?: PublishRequest[];
}

function notesOf({ request, comments }: Member): Note[] {
  const { review, requestedBy, contributors, pullRequests } = request;
  const texts: Record<string, (string | false | null | undefined)[] | undefined> = {
    "Requested by": [shownPrincipal(requestedBy)],
    "Co-author": contributors.filter((name) => name !== requestedBy).map(shownPrincipal),
    Reason: [request.reason],
    Revision: [request.resubmits && "It replaces an earlier request. Its page shows what has changed since."],
    "Also changes": [descendantsOf(request).join(", ")],
    Covers: [request.expectedRevision != null && "The whole namespace: a change to any key makes it outdated."],
    "Still needs": review?.unmetRules?.map(({ message }) => message),
    "Rolled out in stages by": [review?.rollouts?.join(", ")],
    Waits: [review?.waiting?.message],
    "Temporary or unfinished changes": review?.unsettled?.map(({ key, message }) => `${shownKey(key)} ${message}`),
    "An activation will not reach": request.unreached?.map(
      ({ namespace, keys }) => `${namespace}: ${keys.map(shownKey).join(", ")}`,
    ),
    "Pull request": [...(pullRequests?.items ?? []).map(({ url }) => url), pullRequests?.message],
  };
  const facts = Object.entries(texts).flatMap(([label, all = []]) =>
    all.flatMap((text) => (text ? { label, text } : [])),
  );
  const reviews = request.steps.filter(({ kind }) => kind !== "Submitted");
  const said = [...reviews.map(({ actor, comment }) => ({ author: actor, comment, key: undefined })), ...comments];
  const remarks = said.flatMap(({ author, comment, key }) =>
    comment ? { label: `Comment by ${shownPrincipal(author)}${key ? ` on ${shownKey(key)}` : ""}`, text: comment } : [],
  );
  return [...facts, ...remarks];
}

/** Each distinct note once: first those of all members, then the others with the requests that have them. */
export function notesOfGroup({ members }: Group): Note[] {
  const distinct = new Map<string, { note: Note; holders: Set<PublishRequest> }>();
  for (const member of members) {
    for (const note of notesOf(member)) {
      const name = JSON.stringify(note);
      distinct.set(name, { note, holders: (distinct.get(name)?.holders ?? new Set()).add(member.request) });
    }
  }
  const notes = [...distinct.values()].map(({ note, holders }) =>
    holders.size === members.length ? note : { ...note, only: [...holders] },
  );
  return [...notes.filter(({ only }) => !only), ...notes.filter(({ only }) => only)];
}
