// Values as people read them. JSON.parse loses nothing of a stored value: nodes refuse numbers that a double would round.
import type { DiffEntry, KeyChange } from "./api/types";
import { formatBytes, shortDigest } from "./text";

/** One side of a comparison. */
export type Content =
  | { kind: "absent" }
  | { kind: "masked" }
  | { kind: "erased" }
  | { kind: "binary"; size: number; digest?: string | null }
  | { kind: "value"; type: string; value: unknown };

export const ABSENT: Content = { kind: "absent" };
export const MASKED: Content = { kind: "masked" };
export const ERASED: Content = { kind: "erased" };
export const MASK = "••••••••";

/** What the API's views of a value have in common. */
export interface Stored {
  type?: string | null;
  value?: unknown;
  digest?: string | null;
  sensitive?: boolean;
  erased?: boolean;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return typeof value === "object" ? "json" : typeof value;
}

export function contentOf(stored: Stored | undefined): Content {
  if (stored?.erased) return ERASED;
  if (stored?.sensitive) return MASKED;
  if (stored?.value === undefined) return ABSENT;
  if (stored.type === "binary" && typeof stored.value === "string") {
    const size = Math.floor((stored.value.replace(/=+$/, "").length * 3) / 4);
    return { kind: "binary", size, digest: stored.digest };
  }
  return { kind: "value", type: stored.type ?? typeOf(stored.value), value: stored.value };
}

/** The old and new content in an entry of a node's diff. */
export function sidesOfEntry(entry: DiffEntry): Record<"before" | "after", Content> {
  const side = (value: unknown, binary: DiffEntry["beforeBinary"], isSecretRef?: boolean): Content => {
    if (binary) return { kind: "binary", ...binary };
    return value === undefined ? MASKED : contentOf({ value, type: isSecretRef ? "secret-ref" : undefined });
  };
  return {
    before: entry.op === "add" ? ABSENT : side(entry.before, entry.beforeBinary, entry.beforeSecretRef),
    after: entry.op === "remove" ? ABSENT : side(entry.value, entry.afterBinary, entry.afterSecretRef),
  };
}

export function typeName(content: Content): string | undefined {
  if (content.kind === "value") return content.type;
  return content.kind === "binary" ? "binary" : undefined;
}

/** Indented, with members in order, so that equal values have equal text. */
export function formatJson(value: unknown): string {
  const byName = ([first]: [string, unknown], [second]: [string, unknown]): number => (first < second ? -1 : 1);
  const sorted = (_: string, each: unknown): unknown =>
    isObject(each) ? Object.fromEntries(Object.entries(each).sort(byName)) : each;
  return JSON.stringify(value, sorted, 2);
}

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;

/** Changes only the space between tokens. Parsing would round the 64-bit integers of a schema, and reorder members. */
export function indentJson(text: string): string {
  let depth = 0;
  const newLine = (): string => `\n${"  ".repeat(depth)}`;
  return text.replace(JSON_TOKEN, (token) => {
    switch (token) {
      case "{":
      case "[":
        depth++;
        return token + newLine();
      case "}":
      case "]":
        depth--;
        return newLine() + token;
      case ",":
        return token + newLine();
      case ":":
        return ": ";
      default:
        return token.startsWith('"') ? token : token.replace(/\s/g, "");
    }
  });
}

/** Strings are bare, unless `quoted`: beside another type, "1" must not look like 1. */
export function textOf(content: Content, quoted = false): string | undefined {
  switch (content.kind) {
    case "absent":
    case "erased":
      return undefined;
    case "masked":
      return MASK;
    case "binary":
      return `Binary, ${formatBytes(content.size)}${content.digest ? `, digest ${shortDigest(content.digest)}` : ""}`;
    case "value":
      return typeof content.value === "string" && !quoted ? content.value : formatJson(content.value);
  }
}

/** The text of a string that has several lines, and otherwise undefined. */
export function fileText(stored: Stored): string | undefined {
  const content = contentOf(stored);
  if (content.kind !== "value" || typeof content.value !== "string") return undefined;
  return content.value.trimEnd().includes("\n") ? content.value : undefined;
}

/** On one line, for lists and for searching. */
export function summaryOf(stored: Stored): string {
  const content = contentOf(stored);
  if (content.kind !== "value") return textOf(content) ?? "";
  const { value } = content;
  return typeof value === "string" && value !== "" ? value.replaceAll("\n", "↵") : JSON.stringify(value);
}

/** The change that gives `key` the value and type of `stored`. */
export function putOf(key: string, { type, value }: Stored): KeyChange {
  if (typeof value !== "string") return { key, json: formatJson(value) };
  if (type === "binary") return { key, binary: value };
  return type === "secret-ref" ? { key, secretRef: value } : { key, text: value };
}
