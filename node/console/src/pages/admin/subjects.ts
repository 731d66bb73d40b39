// Notices a mistyped subject. Nodes have no directory of users, so it is compared with those that this login has seen.
import { useMemo } from "react";

import { useNamespaces, useRequests } from "../../api/queries";
import { useLogin } from "../../auth/login";
import { grantsOf, subjectOf } from "./inputs";

const MAX_TYPOS = 2;

/** Returns the Levenshtein edit distance between two strings. */
function distance(first: string, second: string): number {
  let row = Array.from({ length: second.length + 1 }, (_, index) => index);
  for (let at = 0; at < first.length; at++) {
    const next = [at + 1];
    for (let other = 0; other < second.length; other++) {
      const replaced = (row[other] ?? 0) + (first[at] === second[other] ? 0 : 1);
      next.push(Math.min(replaced, (row[other + 1] ?? 0) + 1, (next[other] ?? 0) + 1));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}

/** Returns a function that gives a hint for a user or group that is new. */
export function useSubjectHints(): (typed: string) => string | undefined {
  const { me } = useLogin();
  const [namespaces, requests] = [useNamespaces().data, useRequests({}).data];
  const known = useMemo(
    () =>
      new Set([
        me.principal,
        ...me.groups,
        ...(namespaces ?? []).flatMap(({ settings }) => grantsOf(settings.governance).map(({ subject }) => subject)),
        ...(requests ?? []).flatMap(({ requestedBy, approvers }) => [requestedBy, ...approvers]),
      ]),
    [me, namespaces, requests],
  );
  return (typed) => {
    const subject = subjectOf(typed);
    if (known.has(subject) || !/^(user|group):./.test(subject)) return undefined;
    const withoutRealm = (name: string): string => name.replace(/:[^/]*\//, ":");
    const typos = (name: string): number =>
      withoutRealm(name) === subject ? 0 : distance(name.toLowerCase(), subject.toLowerCase());
    const similar = [...known].filter((name) => typos(name) <= MAX_TYPOS).sort((a, b) => typos(a) - typos(b))[0];
    return `This name has no role or recent request that you can see. ${similar ? `Did you mean ${similar}?` : "Check its spelling."}`;
  };
}
