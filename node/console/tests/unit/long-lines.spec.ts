import { expect, test } from "@playwright/test";

import { type Piece, piecesOf } from "../../src/diff/pieces";
import { alignLines, changedWords, type Row } from "../../src/diff/rows";

const ADDRESSES = Array.from({ length: 600 }, (_, index) => `10.${Math.floor(index / 200)}.${index % 200}.1`);

function marked(row: Row | undefined): { before: string[]; after: string[] } {
  if (!row) throw new Error("The diff has no such row.");
  const words = changedWords(row);
  const texts = (side: "before" | "after"): string[] =>
    words[side].map((range) => row[side]?.text.slice(...range) ?? "").filter(Boolean);
  return { before: texts("before"), after: texts("after") };
}

test("an item that leaves or joins a list is marked whole, and nothing else is", () => {
  for (const separator of [",", ", ", " ", ";", "|"]) {
    for (const gone of [[0], [9], [194], [199], [395], [598], [3, 195, 196, 420]]) {
      const long = ADDRESSES.join(separator);
      const short = ADDRESSES.filter((_, index) => !gone.includes(index)).join(separator);
      const removal = marked(alignLines(long, short)[0]);
      expect(removal.after).toEqual([]);
      expect(removal.before.flatMap((text) => text.match(/[\d.]+/g))).toEqual(gone.map((index) => ADDRESSES[index]));
      expect(marked(alignLines(short, long)[0]).before).toEqual([]);
    }
  }
});

test("a change within a long word marks only its characters", () => {
  const blob = (first: string, second: string): string =>
    "ab".repeat(500) + first + "cd".repeat(500) + second + "ef".repeat(500);
  expect(marked(alignLines(blob("X", "Y"), blob("P", "Q"))[0])).toEqual({ before: ["X", "Y"], after: ["P", "Q"] });
});

test("an edited long line is compared with its old self, although a line was added above it", () => {
  const rows = alignLines(ADDRESSES.join(","), `# Offices\n${ADDRESSES.slice(1).join(",")}`);
  expect(rows.map(marked)).toEqual([
    { before: [], after: [] },
    { before: ["10.0.0.1,"], after: [] },
  ]);
});

test("pieces hold both lines whole, and only what both sides share is unmarked or folded", () => {
  let seed = 1;
  const random = (below: number): number => (seed = (seed * 48271) % 2147483647) % below;
  const units = [",", " ", ".", "1", "20", "a", "😀", "😁", "e\u0301", "\r", "\u202e", "\ud800", "x".repeat(40)];
  const unit = (): string => units[random(units.length)] ?? "";
  const textOf = (pieces: Piece[]): string => pieces.map(({ text }) => text).join("");
  const shared = (pieces: Piece[]): Piece[] => pieces.filter(({ kind }) => kind !== "marked");
  let folds = 0;
  for (let round = 0; round < 300; round++) {
    const old = Array.from({ length: random(400) }, unit);
    const edited = old.flatMap((each) => (random(60) > 0 ? [each] : Array.from({ length: random(3) }, unit)));
    const [row] = alignLines(old.join(""), edited.join(""));
    if (!row) throw new Error("The diff has no row.");
    const { before, after } = piecesOf(row);
    expect([textOf(before), textOf(after)]).toEqual([old.join(""), edited.join("")]);
    expect(shared(before)).toEqual(shared(after));
    folds += before.filter(({ kind }) => kind === "folded").length;
  }
  expect(folds).toBeGreaterThan(100);
});

test("a long line that is added or removed is never folded", () => {
  const list = ADDRESSES.join(",");
  const rows = [
    alignLines(undefined, list),
    alignLines(list, undefined),
    alignLines("", list),
    alignLines("a", `a\n${list}`),
  ];
  const pieces = rows.flat().flatMap((row) => Object.values(piecesOf(row)).flat());
  expect(pieces.filter(({ kind }) => kind === "folded")).toEqual([]);
});
