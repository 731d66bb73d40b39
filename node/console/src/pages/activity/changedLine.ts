import { alignLines } from "../../diff/rows";
import { count } from "../../text";

interface ChangedLine {
  /** As in "Line 16", or "Line 16 and 2 others". */
  place: string;
  before?: string;
  after?: string;
}

/** The first line in which two files differ. Undefined unless both sides are files. */
export function firstChangedLine(oldFile: string | undefined, newFile: string | undefined): ChangedLine | undefined {
  if (oldFile === undefined || newFile === undefined) return undefined;
  const [first, ...others] = alignLines(oldFile, newFile).filter((row) => row.changed);
  const line = first?.after ?? first?.before;
  if (!line) return undefined;
  const more = others.length > 0 ? ` and ${count(others.length, "other")}` : "";
  return { place: `Line ${line.number}${more}`, before: first?.before?.text, after: first?.after?.text };
}
