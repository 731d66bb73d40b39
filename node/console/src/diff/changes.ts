// What a request changes, as a pair of whole values for each key.
import type { VersionReference } from "../api/queries";
import type { DiffEntry, GovernanceChange, PublishRequest, Schemas } from "../api/types";
import { pointerTokens } from "../paths";
import { ABSENT, type Content, contentOf, isObject, MASKED } from "../values";

export interface Change {
  key: string;
  /** Undefined if the request does not tell; `base` is then where to read it, if anywhere. */
  before?: Content;
  base?: VersionReference;
  after: Content;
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

function keyChange(request: PublishRequest, change: RequestedChange, entries: DiffEntry[]): Change {
  const { key, baseVersion, toVersion, operation } = change;
  const diff = request.review?.diff;
  const note = toVersion ? `Rollback to version ${toVersion}` : undefined;
  const after = operation === "Delete" ? ABSENT : contentOf({ ...change, digest: undefined });
  if (!diff) return { key, note, after, before: baseVersion === 0 ? ABSENT : undefined };
  const whole = entries.find((entry) => entry.path === "");
  if (!whole) {
    if (diff.truncated && after.kind === "value") {
      return { key, note, after, base: { namespace: request.namespace, key, version: baseVersion } };
    }
    const before = after.kind === "value" ? { ...after, value: undoPatch(after.value, entries) } : after;
    return { key, note, after, before };
  }
  const side = (value: unknown, binary: DiffEntry["beforeBinary"], type?: string | null): Content => {
    if (binary) return { kind: "binary", ...binary };
    return value === undefined ? MASKED : contentOf({ value, type });
  };
  // A diff does not say whether an earlier string was a secret reference. Most keys keep their type.
  const typeBefore = typeof whole.before === "string" && change.type === "secret-ref" ? change.type : undefined;
  return {
    key,
    note,
    before: whole.op === "add" ? ABSENT : side(whole.before, whole.beforeBinary, typeBefore),
    after: whole.op === "remove" ? ABSENT : side(whole.value, whole.afterBinary, change.type),
  };
}

/** Within the settings, a schema would be one long line of escaped JSON. */
function takeInlineSchema(settings: unknown): unknown {
  const binding = isObject(settings) && isObject(settings.governance) ? settings.governance.schema : undefined;
  if (!isObject(binding) || !binding.inline) return undefined;
  const text = binding.inline;
  binding.inline = "…";
  return text;
}

function governanceChanges(change: GovernanceChange, diff: Schemas["DiffView"] | null | undefined): Change[] {
  const { settings, cluster, entry, identity, stampKey } = change;
  const [key, value] = settings
    ? ["Namespace settings", settings.settings]
    : cluster
      ? ["Cluster governance", cluster.governance]
      : entry
        ? [`Metadata of ${entry.key}`, entry.meta]
        : identity
          ? ["Identity", identity]
          : ["Stamp key", stampKey ?? change];
  const isKnown = diff && !diff.truncated;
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
  if (request.governance) return governanceChanges(request.governance, diff);
  const entries = diff?.entries ?? [];
  const byKey = request.key ? new Map([[request.key, entries]]) : entriesByKey(entries);
  return requestedChanges(request).map((change) => keyChange(request, change, byKey.get(change.key) ?? []));
}
