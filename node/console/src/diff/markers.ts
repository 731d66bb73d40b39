// The conflict markers in a text that a node has merged.
const MARKER = /^(<{7} ours|>{7} theirs)$/m;
const CONFLICT = /^<{7} ours\n(.*?)^={7}\n(.*?)^>{7} theirs\n/gms;

/** The number of the first line that is a marker, if any is. */
export function firstMarkerLine(text: string): number | undefined {
  const index = text.search(MARKER);
  return index < 0 ? undefined : text.slice(0, index).split("\n").length;
}

/** Resolves every conflict in favour of one side. */
export function takeSide(text: string, side: "ours" | "theirs"): string {
  return text.replace(CONFLICT, side === "ours" ? "$1" : "$2");
}
