/** Characters that show as nothing or as a plain space, or that reorder their neighbours. Not tab or line feed. */
export const INVISIBLE = /(?![\t\n ])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800\ufffc]/gu;

export function hexOf(character: string, digits = 4): string {
  return (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(digits, "0");
}

export function count(amount: number, noun: string): string {
  return `${amount.toLocaleString("en")} ${noun}${amount === 1 ? "" : "s"}`;
}

export function formatBytes(bytes: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power] ?? ""}`;
}

/** The first 12 digits, as for a commit. */
export function shortDigest(digest: string): string {
  return digest.replace(/^sha256:/, "").slice(0, 12);
}

export function includesIgnoringCase(text: string, search: string): boolean {
  return text.toLowerCase().includes(search.toLowerCase());
}

/** The value of a `datetime-local` field. */
export function localTime(utc: string): string {
  const time = new Date(utc);
  if (Number.isNaN(time.getTime())) return "";
  return new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

export function capitalized(text: string): string {
  return text.replace(/^./, (letter) => letter.toUpperCase());
}

export const OPERATOR = "user:system:confman-courier";

/** A user keeps the prefix `user:` if the name alone would pass for someone else. */
export function shownPrincipal(principal: string): string {
  if (principal === OPERATOR) return "the operator";
  return principal.replace(/^user:(?!group:|key:|serviceaccount:|\s*the\s+operator)/i, "");
}

/** Alternates text and what stood between backticks, starting with text. */
export function splitCode(text: string): string[] {
  return text.split(/`([^`\n]+)`/);
}

/** Leaves out the end of `message` if that repeats `cause`, even if it was cut short. */
export function withoutCause(message: string, cause: string | null | undefined): string {
  const repeats = (rest: string): boolean => cause?.startsWith(rest.replace(/(…|\.{3})$/, "")) === true;
  const colon = [...message.matchAll(/: /g)].find(({ index }) => repeats(message.slice(index + 2)));
  return message.slice(0, colon?.index);
}

/** Hosts are ASCII and have no user name, so that a link goes where it appears to. */
const LINK =
  /(\bhttps?:\/\/[\w-]+(?:\.[\w-]+)*(?::\d+)?(?![\w.:%-]*[@\p{L}\p{N}])(?:[/?#](?:[\p{L}\w.~:/?#@!$&'*+,;=%|-]|\([\w.:,'%-]*\))*(?<![.,:;!?'*]))?)/u;

/** Alternates text and http(s) URLs, starting with text. */
export function splitLinks(text: string): string[] {
  return text.split(LINK);
}

/** In its two largest units, as in "4m 10s left". */
export function timeLeft(milliseconds: number): string {
  const seconds = Math.ceil(milliseconds / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (hours >= 24) return `${Math.floor(hours / 24)}d ${hours % 24}h left`;
  if (hours > 0) return `${hours}h ${minutes % 60}m left`;
  if (minutes > 0) return `${minutes}m ${seconds % 60}s left`;
  return seconds > 0 ? `${seconds}s left` : "time is up";
}
