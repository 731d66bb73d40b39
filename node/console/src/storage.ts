// Web storage can be full or forbidden. The console then works without remembering.
export type Area = "localStorage" | "sessionStorage";

export function load(area: Area, name: string): unknown {
  try {
    return JSON.parse(window[area].getItem(`confman.${name}`) ?? "null") ?? undefined;
  } catch {
    return undefined;
  }
}

/** Removes the entry if `value` is undefined. False if it could not be stored. */
export function save(area: Area, name: string, value: unknown): boolean {
  try {
    window[area].removeItem(`confman.${name}`);
    if (value !== undefined) window[area].setItem(`confman.${name}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}
