// People write and read a nested key as `db/url`, and the API names it `db¦url`. The console holds and sends the API's
// name, and converts only where a person types or reads it. Values never pass through here.
import { joinPath, pointerTokens } from "./paths";
import { includesIgnoringCase } from "./text";

const FOLDER_SEPARATOR = "¦";

/** Shows nested keys with slashes. Use it for a key, a pattern of keys, or a node's message that quotes no value. */
export function shownKey(key: string): string {
  return key.replaceAll(FOLDER_SEPARATOR, "/");
}

/** Returns the API's name for a key that was typed as either `db/url` or `db¦url`. */
export function storedKey(typed: string): string {
  return typed.replaceAll("/", FOLDER_SEPARATOR);
}

/** Whether a person has probably typed the namespace as well. */
export function looksLikePath(typed: string): boolean {
  return typed.startsWith("/");
}

/** A path would match nothing, so it is left for the nodes to refuse, unless it is among the `existing` patterns. */
export function storedPattern(typed: string, existing: string[]): string {
  const stored = storedKey(typed);
  return looksLikePath(typed) && !existing.includes(stored) ? typed : stored;
}

export function shownKeys(keys: string[]): string {
  return keys.map(shownKey).join(", ");
}

export function shownPath(namespace: string, key: string): string {
  return joinPath(namespace, shownKey(key));
}

/** Whether a filter finds the key, in either spelling. */
export function keyMatches(key: string, search: string): boolean {
  return includesIgnoringCase(key, storedKey(search));
}

/** The key that the address of a view names. */
export function keyParameter(parameters: URLSearchParams): string | undefined {
  const typed = parameters.get("key");
  return typed ? storedKey(typed) : undefined;
}

/** The key that a violation is about; undefined if it is about the whole namespace. */
export function keyOfPointer(pointer: string): string | undefined {
  const [key] = pointerTokens(pointer);
  return key ? storedKey(key) : undefined;
}

export function pointerOf(key: string): string {
  return `/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`;
}

/** What follows the key names members of its value, and so stays as it is. */
export function shownPointer(pointer: string): string {
  return shownKey(keyOfPointer(pointer) ?? "") + pointer.replace(/^\/[^/]*/, "");
}
