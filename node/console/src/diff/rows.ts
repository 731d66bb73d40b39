// Aligns two texts line by line, with CodeMirror's diff algorithm.
import { diff } from "@codemirror/merge";

export interface Line {
  number: number;
  text: string;
}

export interface Row {
  before?: Line;
  after?: Line;
  changed: boolean;
}

/** A run of unchanged rows that is hidden until it is expanded. */
export interface Fold {
  start: number;
  length: number;
}

export type Range = [from: number, to: number];

/** A part of the old side, A, and the part of the new side, B, that replaces it. */
type Span = Record<"fromA" | "toA" | "fromB" | "toB", number>;

/** In a line with more characters, the unchanged parts are folded. */
export const LONG_LINE = 200;
/** How many lines ahead the new version of a long line is looked for. */
const LOOKAHEAD = 50;
const CONTEXT = 3;
/** Beyond this the diff gets coarser, never wrong. */
const LIMITS = { scanLimit: 5000, timeout: 200 };
const FIRST_SURROGATE = 0xd800;

/** The changed runs of lines or words. The algorithm compares characters, so each distinct one becomes a character. */
function changedRuns(before: string[], after: string[]): readonly Span[] {
  const codes = new Map([...new Set([...before, ...after])].map((line, code) => [line, code]));
  if (codes.size > FIRST_SURROGATE) return [{ fromA: 0, toA: before.length, fromB: 0, toB: after.length }];
  const encode = (lines: string[]): string => lines.map((line) => String.fromCharCode(codes.get(line) ?? 0)).join("");
  return diff(encode(before), encode(after), LIMITS);
}

/** Whether two long lines share at least half of the shorter one, counting from both ends. */
function areAlike(first: string, second: string): boolean {
  const length = Math.min(first.length, second.length);
  if (length <= LONG_LINE) return false;
  let [start, end] = [0, 0];
  while (start < length && first[start] === second[start]) start++;
  while (start + end < length && first.at(-1 - end) === second.at(-1 - end)) end++;
  return start + end >= length / 2;
}

/** Finds the old and new index of each long line in `run` that was edited, so that the two share a row. */
function editedLongLines(before: string[], after: string[], run: Span): [number, number][] {
  const pairs: [number, number][] = [];
  // Lines that were replaced one for one share their rows already.
  if (run.toA - run.fromA === run.toB - run.fromB) return pairs;
  let next = run.fromB;
  for (let index = run.fromA; index < run.toA; index++) {
    const candidates = after.slice(next, Math.min(next + LOOKAHEAD, run.toB));
    const distance = candidates.findIndex((line) => areAlike(before[index] ?? "", line));
    if (distance < 0) continue;
    pairs.push([index, next + distance]);
    next += distance + 1;
  }
  return pairs;
}

/** An undefined text has no lines; an empty one has one. */
export function alignLines(beforeText: string | undefined, afterText: string | undefined): Row[] {
  const [before, after] = [beforeText?.split("\n") ?? [], afterText?.split("\n") ?? []];
  const rows: Row[] = [];
  let [a, b] = [0, 0];
  const advance = (toA: number, toB: number, changed: boolean): void => {
    while (a < toA || b < toB) {
      rows.push({
        before: a < toA ? { text: before[a] ?? "", number: ++a } : undefined,
        after: b < toB ? { text: after[b] ?? "", number: ++b } : undefined,
        changed,
      });
    }
  };
  for (const run of changedRuns(before, after)) {
    advance(run.fromA, run.fromB, false);
    for (const [oldIndex, newIndex] of editedLongLines(before, after, run)) advance(oldIndex, newIndex, true);
    advance(run.toA, run.toB, true);
  }
  advance(before.length, after.length, false);
  return rows;
}

/** Replaces unchanged rows far from any change with folds, except those whose start is in `expanded`. */
export function foldRows(rows: Row[], expanded: ReadonlySet<number>): (Row | Fold)[] {
  const result: (Row | Fold)[] = [];
  for (let index = 0; index < rows.length;) {
    let end = index;
    while (rows[end]?.changed === false) end++;
    const start = index === 0 ? 0 : index + CONTEXT;
    const length = (end === rows.length ? end : end - CONTEXT) - start;
    const isFolded = length > 1 && !expanded.has(start);
    for (; index <= end; index++) {
      const row = rows[index];
      if (isFolded && index === start) result.push({ start, length });
      else if (row && !(isFolded && index > start && index < start + length)) result.push(row);
    }
  }
  return result;
}

/** Runs of text between the separators of lists, and each separator. */
const ITEMS = /[^\s,;|&"'()[\]{}<>]+|./gsu;
/** 100 to 50 changes a number, not two of its digits. */
const WORDS = /[\p{L}\p{M}\p{N}]+|.\p{M}*/gsu;
const CHARACTERS = /.\p{M}*/gsu;
/** A longer word, such as encoded data, is compared by characters. Fewer equal ones in a row count as chance. */
const LONG_WORD = 32;

/** Compares the two sides of `span` in units that `unit` matches. The offsets are those of the whole texts. */
function narrow(before: string, after: string, span: Span, unit: RegExp): Span[] {
  const split = (text: string, from: number, to: number): { units: string[]; offsets: number[] } => {
    const matches = [...text.slice(from, to).matchAll(unit)];
    return { units: matches.map(([match]) => match), offsets: matches.map(({ index }) => from + index) };
  };
  if (span.fromA === span.toA || span.fromB === span.toB) return [span];
  const [a, b] = [split(before, span.fromA, span.toA), split(after, span.fromB, span.toB)];
  return changedRuns(a.units, b.units).map(({ fromA, toA, fromB, toB }) => ({
    fromA: a.offsets[fromA] ?? span.toA,
    toA: a.offsets[toA] ?? span.toA,
    fromB: b.offsets[fromB] ?? span.toB,
    toB: b.offsets[toB] ?? span.toB,
  }));
}

/** Finds the changed characters of a replaced word, if it is long. */
function narrowLongWord(before: string, after: string, span: Span): Span[] {
  if (Math.min(span.toA - span.fromA, span.toB - span.fromB) <= LONG_WORD) return [span];
  const joined: Span[] = [];
  for (const next of narrow(before, after, span, CHARACTERS)) {
    const last = joined.at(-1);
    if (last && next.fromA - last.toA < LONG_WORD)
      joined[joined.length - 1] = { ...last, toA: next.toA, toB: next.toB };
    else joined.push(next);
  }
  return joined;
}

/** Whole items are compared first, so that an item that is removed is not matched with parts of its neighbours. */
function changedSpans(before: string, after: string): Span[] {
  const whole = { fromA: 0, toA: before.length, fromB: 0, toB: after.length };
  const items = narrow(before, after, whole, ITEMS);
  const words = items.flatMap((span) => narrow(before, after, span, WORDS));
  return words.flatMap((span) => narrowLongWord(before, after, span));
}

/** What differs within a pair of lines. Each change has a range on both sides, which is empty where it has no text. */
export function changedWords({ before, after, changed }: Row): { before: Range[]; after: Range[] } {
  const spans = changed && before && after ? changedSpans(before.text, after.text) : [];
  return {
    before: spans.map(({ fromA, toA }) => [fromA, toA]),
    after: spans.map(({ fromB, toB }) => [fromB, toB]),
  };
}
