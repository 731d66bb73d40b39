// What a request changes, as a pair of whole values for each key.
import type { VersionReference } from "../api/queries";
import type {
  DiffEntry,
  EffectiveChange,
  EffectiveValue,
  GovernanceChange,
  PublishRequest,
  Schemas,
} from "../api/types";
import { shownKey } from "../keys";
import { pointerTokens } from "../paths";
import { ABSENT, type Content, contentOf, ERASED, isObject, sidesOfEntry, textOf, typeName } from "../values";

export interface Change {
  key: string;
  /** Undefined if the request does not tell; `base` is then where to read it, if anywhere. */
  before?: Content;
  base?: VersionReference;
  after: Content;
  /** Set instead of `after` if the request tells only how the inherited value that it reveals differs from `base`. */
  patch?: { entries: DiffEntry[]; truncated: boolean };
  /** Set if either value is inherited. */
  effective?: EffectiveChange;
  note?: string;
  /** Shown instead of Added or Deleted. */
  status?: string;
}

type RequestedChange = Omit<Schemas["KeyChangeView"], "sensitive" | "unchanged"> & { sensitive?: boolean };

/** The value that `entries`, a JSON Patch that also says what it replaced, turned into `after`. */
export function undoPatch(after: unknown, entries: DiffEntry[]): unknown {
  const holder = { value: structuredClone(after) };
  for (const { op, path, before } of entries.toReversed()) {
    const tokens = ["value", ...pointerTokens(path)];
    const name = tokens.pop() ?? "";
    const parent = tokens.reduce<unknown>((node, token) => (node as Record<string, unknown>)[token], holder);
    if (Array.isArray(parent)) {
      parent.splice(Number(name), op === "remove" ? 0 : 1, ...(op === "add" ? [] : [before]));
    } else if (isObject(parent) && op === "add") {
      Reflect.deleteProperty(parent, name);
    } else {
      // Assigning would treat a member named __proto__ as the prototype.
      Object.defineProperty(parent, name, { value: before, enumerable: true, configurable: true, writable: true });
    }
  }
  return holder.value;
}

/** The value that `entries` turn `before` into. */
export function applyPatch(before: unknown, entries: DiffEntry[]): unknown {
  const inverse = entries.toReversed().map((entry) => ({
    ...entry,
    op: entry.op === "add" ? "remove" : entry.op === "remove" ? "add" : entry.op,
    before: structuredClone(entry.value),
  }));
  return undoPatch(before, inverse);
}

/** The diff of a change set is that of the namespace as one object. */
function entriesByKey(entries: DiffEntry[]): Map<string, DiffEntry[]> {
  const byKey = new Map<string, DiffEntry[]>();
  for (const entry of entries) {
    const key = pointerTokens(entry.path)[0] ?? "";
    const ofKey = byKey.get(key) ?? [];
    ofKey.push({ ...entry, path: entry.path.replace(/^\/[^/]*/, "") });
    byKey.set(key, ofKey);
  }
  return byKey;
}

type Sides = Pick<Change, "before" | "base" | "after" | "patch">;

/** Undefined for a value that `review.effective` leaves out. */
function includedContent(side: EffectiveChange["before"]): Content | undefined {
  return side && (side.sensitive || side.value !== undefined) ? contentOf(side) : undefined;
}

/** The effective values of a key before and after. The diff compares those, so either may be an ancestor's. */
function sidesOf(
  request: PublishRequest,
  change: RequestedChange,
  entries: DiffEntry[],
  effective: EffectiveChange | undefined,
): Sides {
  const whole = entries.find((entry) => entry.path === "");
  if (whole) return sidesOfEntry(whole);
  const diff = request.review?.diff;
  const known = includedContent(effective?.before);
  const base = {
    namespace: effective?.before?.namespace ?? request.namespace,
    key: change.key,
    version: effective?.before?.version ?? change.baseVersion,
  };
  const requested = change.operation === "Delete" ? ABSENT : contentOf({ ...change, digest: undefined });
  const isRevealed = effective?.after != null && effective.after.namespace !== request.namespace;
  const after = isRevealed ? includedContent(effective.after) : requested;
  if (!diff) return { before: known ?? (base.version === 0 ? ABSENT : undefined), after: after ?? ABSENT };
  // Reviewers may be unable to read the ancestor, but they can read the deleted value.
  if (!after) return { base, after: ABSENT, patch: { entries, truncated: diff.truncated } };
  if (diff.truncated) return known || base.version === 0 ? { before: known ?? ABSENT, after } : { base, after };
  if (after.kind !== "value") return { before: after, after };
  return { before: { ...after, value: undoPatch(after.value, entries) }, after };
}

/** Within the settings, a schema would be one long line of escaped JSON. */
function takeInlineSchema(settings: unknown): unknown {
  const binding = isObject(settings) && isObject(settings.governance) ? settings.governance.schema : undefined;
  if (!isObject(binding) || !binding.inline) return undefined;
  const text = binding.inline;
  binding.inline = "…";
  return text;
}

/** Whether `entry` can have led to `after`. */
function leadsTo(after: unknown, { op, path, value }: DiffEntry): boolean {
  const child = (node: unknown, token: string): unknown => (node as Record<string, unknown> | undefined)?.[token];
  const sorted = (_: string, node: unknown): unknown =>
    isObject(node) ? Object.fromEntries(Object.entries(node).sort(([a], [b]) => (a < b ? -1 : 1))) : node;
  const tokens = pointerTokens(path);
  if (op === "remove") return tokens.slice(0, -1).reduce(child, after) != null;
  return JSON.stringify(tokens.reduce(child, after), sorted) === JSON.stringify(value, sorted);
}

function governanceChanges(change: GovernanceChange, diff: Schemas["DiffView"] | null | undefined): Change[] {
  const { settings, cluster, entry, identity, stampKey } = change;
  const [key, value] = settings
    ? ["Namespace settings", settings.settings]
    : cluster
      ? ["Cluster governance", cluster.governance]
      : entry
        ? [`Metadata of ${shownKey(entry.key)}`, entry.meta]
        : identity
          ? ["Identity", identity]
          : ["Stamp key", stampKey ?? change];
  const isKnown = diff && !diff.truncated;
  // The diff starts from the settings in force, which may have changed since these were requested.
  if (settings && isKnown && !diff.entries.every((each) => leadsTo(value, each))) {
    return diff.entries.map((each) => ({ key: pointerTokens(each.path).join("."), ...sidesOfEntry(each) }));
  }
  const [before, after] = [isKnown ? undoPatch(value, diff.entries) : undefined, structuredClone(value)];
  const [schemaBefore, schemaAfter] = [takeInlineSchema(before), takeInlineSchema(after)];
  const pair = (name: string, earlier: unknown, later: unknown): Change => ({
    key: name,
    before: isKnown ? contentOf({ value: earlier }) : undefined,
    after: contentOf({ value: later }),
  });
  const schema = schemaBefore === schemaAfter ? [] : [pair("Inline schema", schemaBefore, schemaAfter)];
  return [pair(key, before, after), ...schema];
}

/** The keys that a request changes, in either of its forms. */
export function requestedChanges(request: PublishRequest): RequestedChange[] {
  if (request.key) return [{ ...request, key: request.key }];
  return (request.changes ?? []).filter((change) => !change.unchanged);
}

export function changesOf(request: PublishRequest): Change[] {
  const diff = request.review?.diff;
  // `review.settings` is shown instead. A request that an early release has closed was stored without it.
  if (request.review?.settings) return [];
  if (request.governance) return governanceChanges(request.governance, diff);
  const entries = diff?.entries ?? [];
  const byKey = request.key ? new Map([[request.key, entries]]) : entriesByKey(entries);
  const effectiveByKey = new Map(request.review?.effective?.map((each) => [each.key, each]));
  const erased = new Set(request.erasure?.erasedKeys);
  return requestedChanges(request).map((change) => {
    const { key, toVersion } = change;
    const effective = effectiveByKey.get(key);
    const note = toVersion ? `Rollback to version ${toVersion}` : undefined;
    const sides = sidesOf(request, change, byKey.get(key) ?? [], effective);
    return { key, note, effective, ...sides, after: erased.has(key) ? ERASED : sides.after };
  });
}

/** Takes the old values that a truncated diff leaves out from `live`, which saves a read for each key. */
export function withLiveBases(changes: Change[], live: EffectiveValue[]): Change[] {
  const byKey = new Map(live.map((value) => [value.key, value]));
  return changes.map((change) => {
    const value = byKey.get(change.key);
    const isBase = value && value.origin === change.base?.namespace && value.version === change.base.version;
    return isBase && !change.patch ? { ...change, before: contentOf(value), base: undefined } : change;
  });
}

export function isOverride({ effective }: Change): boolean {
  return effective !== undefined && effective.after?.namespace === effective.namespace;
}

/** As in "number → string". */
export function typeChange({ before, after }: Change): string | undefined {
  const [from, to] = [before && typeName(before), typeName(after)];
  return from && to && from !== to ? `${from} → ${to}` : undefined;
}

/** Quotes tell "1" from 1, and show an empty string and outer spaces. A bare side could pass for a quoted one. */
export function textsOf(change: Change): (string | undefined)[] {
  const sides = [change.before, change.after];
  const strings = sides.map((side) => (side?.kind === "value" && typeof side.value === "string" ? side.value : null));
  const isBlank = (text?: string | null): boolean => text?.trim() === "";
  const isLine = (text?: string | null): boolean => text?.includes("\n") === false;
  const quotesLines =
    typeChange(change) !== undefined ||
    strings.some((text) => isBlank(text) || (isLine(text) && text !== text?.trim()));
  const texts = sides.map(
    (side, at) => side && textOf(side, isBlank(strings[at]) || (quotesLines && isLine(strings[at]))),
  );
  if (texts[0] !== texts[1] || !typeChange(change)) return texts;
  // A secret reference reads like text, and so can an object.
  return sides.map((side, at) => side && `${texts[at] ?? ""} (${typeName(side) ?? ""})`);
}

/** Names a difference between two texts that is hard to see. */
export function subtleDifference([before, after]: (string | undefined)[]): string | undefined {
  if (after === undefined || before === after) return undefined;
  if (before === undefined) return /^.+\r?\n$/.test(after) ? "Ends with a newline" : undefined;
  if (before.endsWith("\n") !== after.endsWith("\n")) {
    return after.endsWith("\n") ? "Final newline added" : "Final newline removed";
  }
  const areEqualAs = (form: (text: string) => string): boolean => form(before) === form(after);
  if (areEqualAs((text) => text.replaceAll("\r\n", "\n"))) return "Only line endings differ";
  if (areEqualAs((text) => text.replace(/\s/g, ""))) return "Only whitespace differs";
  return areEqualAs((text) => text.normalize()) ? "Only Unicode normalization differs" : undefined;
}
