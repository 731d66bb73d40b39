// Which values get a search field and highlighting. The code for both loads on demand.
export type Syntax = "json" | "yaml" | "properties";

const LARGE_LINES = 12;
const LARGE_LENGTH = 1000;

export function isLarge(text: string): boolean {
  return text.length > LARGE_LENGTH || text.split("\n").length > LARGE_LINES;
}

/** By the key's extension, or else by the first line of a text that has several. */
export function syntaxOf(key: string, text: string): Syntax | undefined {
  if (/\.json$/i.test(key)) return "json";
  if (/\.ya?ml$/i.test(key)) return "yaml";
  if (/\.(properties|env|ini)$/i.test(key)) return "properties";
  const lines = text.slice(0, LARGE_LENGTH).split("\n");
  const first = lines.length > 1 ? (lines.find((line) => !/^\s*(#|$)/.test(line)) ?? "") : "";
  if (/^\s*(\{|\[\s*($|["{]))/.test(first)) return "json";
  if (/^(---\s*$|- |[\w.-]+:(\s|$))/.test(first)) return "yaml";
  return /^[\w.-]+\s*=/.test(first) ? "properties" : undefined;
}
