// Aligns two texts line by line, with CodeMirror's diff algorithm.
import { diff, presentableDiff } from "@codemirror/merge";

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

const CONTEXT = 3;
/** Beyond this the diff gets coarser, never wrong. */
const LIMITS = { scanLimit: 5000, timeout: 200 };
const FIRST_SURROGATE = 0xd800;

/** The changed runs of lines. The algorithm compares characters, so each distinct line becomes one. */
function changedRuns(before: string[], after: string[]): readonly Record<"fromA" | "toA" | "fromB" | "toB", number>[] {
  const codes = new Map([...new Set([...before, ...after])].map((line, code) => [line, code]));
  if (codes.size > FIRST_SURROGATE) return [{ fromA: 0, toA: before.length, fromB: 0, toB: after.length }];
  const encode = (lines: string[]): string => lines.map((line) => String.fromCharCode(codes.get(line) ?? 0)).join("");
  return diff(encode(before), encode(after), LIMITS);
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
  for (const { fromA, toA, fromB, toB } of changedRuns(before, after)) {
    advance(fromA, fromB, false);
    advance(toA, toB, true);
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

/** 100 to 50 changes a number, not two of its digits. The result is in order, without overlaps or empty ranges. */
function wholeNumbers(text: string, ranges: Range[]): Range[] {
  const isDigit = (index: number): boolean => /\d/.test(text.charAt(index));
  const result: Range[] = [];
  let end = 0;
  for (let [from, to] of ranges) {
    [from, to] = [Math.max(from, end), Math.max(to, end)];
    const isEmpty = from === to;
    if (isEmpty || isDigit(from)) while (from > end && isDigit(from - 1)) from--;
    if (isEmpty || isDigit(to - 1)) while (isDigit(to)) to++;
    if (from < to) result.push([from, to]);
    end = to;
  }
  return result;
}

/** The words that differ within a pair of lines. */
export function changedWords({ before, after, changed }: Row): { before: Range[]; after: Range[] } {
  const changes = changed && before && after ? presentableDiff(before.text, after.text, { scanLimit: 500 }) : [];
  return {
    before: wholeNumbers(
      before?.text ?? "",
      changes.map(({ fromA, toA }) => [fromA, toA]),
    ),
    after: wholeNumbers(
      after?.text ?? "",
      changes.map(({ fromB, toB }) => [fromB, toB]),
    ),
  };
}
