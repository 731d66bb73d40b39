// Pairs the namespaces below two others by their relative paths, and finds the keys in which each pair differs.
import type { Values } from "../../api/queries";
import type { EffectiveValue } from "../../api/types";
import type { Change } from "../../diff/changes";
import { isWithin, joinPath } from "../../paths";
import { contentOf } from "../../values";
import { someKeys } from "../promotion/notes";

export interface Pair {
  from: string;
  to: string;
}

/** `missing` is the path that its counterpart would have, below `otherRoot`. */
interface Unpaired {
  path: string;
  missing: string;
  otherRoot: string;
}

export interface Difference extends Change {
  source?: EffectiveValue;
  target?: EffectiveValue;
}

export function pairDescendants(paths: string[], from: string, to: string): { pairs: Pair[]; unpaired: Unpaired[] } {
  const known = new Set(paths);
  const below = (root: string, otherRoot: string): Unpaired[] =>
    paths
      .filter((path) => path !== root && isWithin(path, root))
      .map((path) => ({ path, otherRoot, missing: joinPath(otherRoot, path.slice(joinPath(root, "").length)) }));
  // Between an ancestor and its descendant, the rest of the ancestor's subtree is not expected on both sides.
  const inner = isWithin(from, to) ? from : isWithin(to, from) ? to : undefined;
  const sources = below(from, to).filter(
    ({ path, missing }) => !inner || !(isWithin(path, inner) && isWithin(missing, inner)),
  );
  return {
    pairs: sources
      .filter(({ missing }) => known.has(missing))
      .map(({ path, missing }) => ({ from: path, to: missing })),
    unpaired: inner ? [] : [...sources, ...below(to, from)].filter(({ missing }) => !known.has(missing)),
  };
}

/** Tells the target's reviewers which promoted values have failed. It names no request, which they might not read. */
export function failureNote(promoted: Difference[]): string | undefined {
  const keys = promoted.filter(({ source }) => source?.failure).map(({ key }) => key);
  if (keys.length === 0) return undefined;
  return `Failed or aborted in the source namespace: ${someKeys(keys)}.`;
}

/** Returns the pairs that differ. Ancestors must come first: a difference that is inherited is not repeated. */
export function comparePairs(pairs: Pair[], values: Map<string, Values>): (Pair & { differences: Difference[] })[] {
  const seen = new Set<string>();
  const byKey = (path: string): Map<string, EffectiveValue> =>
    new Map(values.get(path)?.items.map((item) => [item.key, item]));
  const compared = pairs.map(({ from, to }) => {
    const [sourceOf, targetOf] = [byKey(from), byKey(to)];
    const differences = [...new Set([...sourceOf.keys(), ...targetOf.keys()])].sort().flatMap((key) => {
      const [source, target] = [sourceOf.get(key), targetOf.get(key)];
      const id = JSON.stringify([key, source?.origin, target?.origin]);
      if (source?.digest === target?.digest || seen.has(id)) return [];
      seen.add(id);
      const only = source && target ? undefined : `Only in ${source ? from : to}`;
      return { key, source, target, before: contentOf(target), after: contentOf(source), status: only };
    });
    return { from, to, differences };
  });
  return compared.filter(({ differences }) => differences.length > 0);
}
