// Cuts one side of a row into what is marked, what is shown plainly and what is folded.
import { changedWords, LONG_LINE, type Range, type Row } from "./rows";

export interface Piece {
  kind: "plain" | "marked" | "folded";
  text: string;
  /** The position among the row's changes, which is the same on both sides. */
  place: number;
}

/** How many characters stay in view beside a change, and at each end of the line. */
const CONTEXT = 40;
/** A shorter fold would save no more room than its button takes. */
const SHORTEST_FOLD = 80;

/** Folds the middle of a text that both sides share, if it is long enough. */
function foldMiddle(text: string, place: number): Piece[] {
  const characters = Array.from(text);
  if (characters.length < 2 * CONTEXT + SHORTEST_FOLD) return [{ kind: "plain", text, place }];
  return [
    { kind: "plain", text: characters.slice(0, CONTEXT).join(""), place },
    { kind: "folded", text: characters.slice(CONTEXT, -CONTEXT).join(""), place },
    { kind: "plain", text: characters.slice(-CONTEXT).join(""), place },
  ];
}

function cut(text: string, changes: Range[], canFold: boolean): Piece[] {
  const unchanged = (part: string, place: number): Piece[] =>
    canFold ? foldMiddle(part, place) : [{ kind: "plain", text: part, place }];
  const pieces: Piece[] = [];
  let end = 0;
  for (const [place, [from, to]] of changes.entries()) {
    pieces.push(...unchanged(text.slice(end, from), place), { kind: "marked", text: text.slice(from, to), place });
    end = to;
  }
  pieces.push(...unchanged(text.slice(end), changes.length));
  return pieces.filter((piece) => piece.text !== "");
}

type Sides = Record<"before" | "after", Piece[]>;

/** A comparison can run out of time, so each row is compared once, and both of its sides show the same result. */
const known = new WeakMap<Row, Sides>();

export function piecesOf(row: Row): Sides {
  const sides = known.get(row) ?? cutRow(row);
  known.set(row, sides);
  return sides;
}

function cutRow(row: Row): Sides {
  const [before, after] = [row.before?.text ?? "", row.after?.text ?? ""];
  // A line without a counterpart has no marks, but all of it has changed.
  const isPair = row.before !== undefined && row.after !== undefined;
  const canFold = isPair && Math.max(before.length, after.length) > LONG_LINE;
  const changes = changedWords(row);
  return { before: cut(before, changes.before, canFold), after: cut(after, changes.after, canFold) };
}
