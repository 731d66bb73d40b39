// What schemas say about a key, to describe it and to offer the right input. Only the node validates.
import { jsonError } from "../../api/writes";
import { storedKey } from "../../keys";
import { pointerTokens } from "../../paths";
import { capitalized } from "../../text";
import { isObject, summaryOf } from "../../values";

export interface Choice {
  /** The value as JSON text. */
  json: string;
  label: string;
}

export interface Hint {
  description?: string;
  /** The allowed values and the default, in words. */
  rules?: string;
  /** True if the value is not a string. */
  isJson?: boolean;
  isSecret?: boolean;
  isSecretRef?: boolean;
  choices?: Choice[];
  /** The choices for a key that is not text, where the schema allows both `2` and `"2"`. */
  jsonChoices?: Choice[];
}

type Schema = Record<string, unknown>;

/** A schema, and those that it includes with allOf or a local $ref. */
function included(schema: unknown, root: unknown, found = new Set<Schema>()): Schema[] {
  if (isObject(schema) && !found.has(schema)) {
    found.add(schema);
    const { $ref, allOf } = schema;
    if (typeof $ref === "string" && $ref.startsWith("#/")) {
      const target = pointerTokens($ref).reduce((node, token) => (isObject(node) ? node[token] : undefined), root);
      included(target, root, found);
    }
    if (Array.isArray(allOf)) for (const each of allOf) included(each, root, found);
  }
  return [...found];
}

/** Whether `text` is the JSON of a number, a boolean or null. */
export function isLiteral(text: string): boolean {
  return !jsonError(text) && !/^\s*["[{]/.test(text);
}

/** The keys of `x-confman-allowed-values` are strings, or the JSON text of other values. */
export function allowedChoices(allowed: Record<string, unknown>, isJson: boolean): Choice[] {
  return Object.entries(allowed).map(([name, meaning]) => ({
    json: isJson && isLiteral(name) ? name : JSON.stringify(name),
    label: typeof meaning === "string" && meaning ? `${name}: ${meaning}` : name,
  }));
}

function choicesOf(schema: Schema, isJson: boolean): Choice[] | undefined {
  const allowed = schema["x-confman-allowed-values"];
  if (isObject(allowed)) return allowedChoices(allowed, isJson);
  const listed = schema.enum ?? (schema.type === "boolean" ? [true, false] : undefined);
  if (!Array.isArray(listed)) return undefined;
  return listed.map((value) => {
    const json = JSON.stringify(value);
    return { json, label: typeof value === "string" ? value : json };
  });
}

/** Every schema applies, so the tightest bound counts. */
function rangeOf(schemas: Schema[], minimum: string, maximum: string, unit = ""): string | undefined {
  // A larger bound was rounded when the schema was parsed.
  const isExact = (value: unknown): value is number =>
    typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  const numbers = (keyword: string): number[] => schemas.map((each) => each[keyword]).filter(isExact);
  const exclusive = (keyword: string, bound: string): number[] =>
    // In JSON Schema draft 4, `exclusiveMinimum` and `exclusiveMaximum` are booleans that modify the ordinary bound.
    unit ? [] : schemas.map((each) => (each[keyword] === true ? each[bound] : each[keyword])).filter(isExact);
  const [above, below] = [exclusive("exclusiveMinimum", minimum), exclusive("exclusiveMaximum", maximum)];
  const [low, high] = [Math.max(...numbers(minimum), ...above), Math.min(...numbers(maximum), ...below)];
  const parts = [
    isFinite(low) && `${above.includes(low) ? "more than" : "at least"} ${low}`,
    isFinite(high) && `${below.includes(high) ? "less than" : "at most"} ${high}`,
  ].filter(Boolean);
  const isClosed = parts.length === 2 && !above.includes(low) && !below.includes(high);
  const range = isClosed ? `${low} to ${high}` : parts.join(" and ");
  return range ? capitalized(unit ? `${unit}: ${range}` : range) : undefined;
}

const MAX_NAMED_CHOICES = 12;
const MAX_DEFAULT = 100;

function rulesOf(schemas: Schema[], merged: Schema, choices: Choice[] | undefined): string {
  const names = merged.type === "boolean" ? [] : (choices ?? []).map(({ json }) => json.replace(/^"(.+)"$/s, "$1"));
  const more = names.length > MAX_NAMED_CHOICES ? ` and ${names.length - MAX_NAMED_CHOICES} more` : "";
  const preset = "default" in merged ? summaryOf({ value: merged.default }) : undefined;
  const rules = [
    names.length > 0 && `One of: ${names.slice(0, MAX_NAMED_CHOICES).join(", ")}${more}`,
    rangeOf(schemas, "minimum", "maximum"),
    rangeOf(schemas, "minLength", "maxLength", "length"),
    rangeOf(schemas, "minItems", "maxItems", "items"),
    ...schemas.map(({ pattern }) => typeof pattern === "string" && `Matches ${pattern}`),
    preset && `Default: ${preset.slice(0, MAX_DEFAULT)}${preset.length > MAX_DEFAULT ? "…" : ""}`,
  ];
  return [...new Set(rules.filter(Boolean))].join(" · ");
}

/** Returns a hint for each key in the schemas `roots`. All their limits apply; for the rest, the first schema wins. */
export function hintsOf(roots: unknown[]): Map<string, Hint> {
  const byKey = new Map<string, Schema[]>();
  for (const root of roots) {
    for (const { properties } of included(root, root)) {
      for (const [name, schema] of Object.entries(isObject(properties) ? properties : {})) {
        const key = storedKey(name);
        byKey.set(key, [...(byKey.get(key) ?? []), ...included(schema, root)]);
      }
    }
  }
  const hint = (schemas: Schema[]): Hint => {
    const schema = schemas.reduce((merged, each) => ({ ...each, ...merged }), {});
    const isJson = schema.type !== undefined && ![schema.type].flat().includes("string");
    const lists = schemas.flatMap(({ enum: listed }) =>
      Array.isArray(listed) ? [listed.map((it) => JSON.stringify(it))] : [],
    );
    const allowed = (asJson: boolean): Choice[] | undefined =>
      choicesOf(schema, asJson)?.filter(({ json }) => lists.every((list) => list.includes(json)));
    const choices = allowed(isJson);
    return {
      description: typeof schema.description === "string" ? schema.description : undefined,
      rules: rulesOf(schemas, schema, choices),
      isJson,
      isSecret: schema["x-confman-encrypted"] === true || schema["x-confman-sensitive"] === true,
      isSecretRef: schema["x-confman-secret-ref"] === true,
      choices,
      jsonChoices: schema.type === "string" ? choices : allowed(true),
    };
  };
  return new Map([...byKey].map(([key, schemas]) => [key, hint(schemas)]));
}
