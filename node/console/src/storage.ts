// Web storage can be full or forbidden. The console then works without remembering.
import { PREFIX } from "./urls";

export type Area = "localStorage" | "sessionStorage";

/** Keeps apart the consoles that one origin serves below different prefixes. No prefix contains `#`. */
export function scoped(name: string): string {
  return `${PREFIX && `${PREFIX}#`}confman.${name}`;
}

export function load(area: Area, name: string): unknown {
  try {
    return JSON.parse(window[area].getItem(scoped(name)) ?? "null") ?? undefined;
  } catch {
    return undefined;
  }
}

/** Removes the entry if `value` is undefined. False if it could not be stored. */
export function save(area: Area, name: string, value: unknown): boolean {
  try {
    window[area].removeItem(scoped(name));
    if (value !== undefined) window[area].setItem(scoped(name), JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** Forgets what this console keeps for this tab. */
export function clearSession(): void {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(scoped(""))) sessionStorage.removeItem(key);
}
