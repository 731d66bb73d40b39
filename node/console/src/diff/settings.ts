// What a change does to settings: one row for each difference in meaning, named as in the forms.
import type { Schemas } from "../api/types";
import { shownKeys } from "../keys";
import { capitalized, count } from "../text";
import { formatJson, isObject } from "../values";

export interface SettingRow {
  name: string;
  /** Undefined if the setting was not set. */
  before?: string;
  after?: string;
  /** The sides are then the members that were removed and added, one on each line. */
  isSet?: boolean;
}

const NAMES = new Map(
  Object.entries({
    displayName: "Display name",
    description: "Description",
    labels: "Label",
    "labels.confman.io/safeguards": "Rollout settings",
    webhooks: "Webhook",
    owner: "Owner",
    inherit: "Inherit values, roles and schemas",
    inheritRoles: "Inherit roles",
    temporaryRoles: "Temporary roles",
    "roles.viewer": "Viewers",
    "roles.secretReader": "Secret readers",
    "roles.editor": "Editors",
    "roles.publisher": "Publishers",
    "roles.admin": "Admins",
    workflow: "Own workflow",
    "workflow.requireApproval": "Approval required",
    "workflow.minApprovers": "Approvals for each request",
    "workflow.publish": "Publishing",
    "workflow.rollback": "Rollback",
    "workflow.channels.kubernetes": "Submit and review through Kubernetes",
    "workflow.channels.http": "Submit and review through HTTP",
    "workflow.maxKeysPerRequest": "Keys per request",
    "workflow.warnings": "Warnings",
    "workflow.defaultUndoWindow": "Default undo window",
    "workflow.maxUndoWindow": "Longest undo window",
    "workflow.protectInherited": "Changes to inherited values need approval",
    "workflow.autoUndo": "Automatic undo",
    "workflow.approvers": "Approver rules",
    "workflow.pullRequests": "Pull requests",
    "schema.inline": "Schema",
    "schema.stored": "Stored schema",
    "historyRetention.versions": "Versions to keep",
    "historyRetention.days": "Days to keep",
    "historyRetention.allCopies": "Apply retention to all copies",
    goesWithObject: "Deleted with its ConfigNamespace",
    freeze: "Freeze",
    final: "Final",
    pins: "Pinned versions",
    rootAdmins: "Root admins",
  }),
);
/** Lists whose order means nothing. */
const SETS =
  /^(roles\.\w+|temporaryRoles|workflow\.approvers|tags|pins|rootAdmins|webhooks\..+\.events|schema\.inline.*\.(enum|required))$/;
/** The label that holds settings as JSON. */
const JSON_LABEL = "labels.confman.io/safeguards";
/** The settings for which an empty object means something other than a missing one. */
const SWITCHES = new Set(["freeze", "workflow"]);

function nameOf(path: string[]): string {
  for (let length = path.length; length > 0; length--) {
    const name = NAMES.get(path.slice(0, length).join("."));
    if (name) return [name, ...path.slice(length)].join(" › ");
  }
  return capitalized(path.join(" › "));
}

function textOf(value: unknown, path: string[]): string | undefined {
  if (value === undefined) return undefined;
  if (path.length > 2 && path[0] === "schema" && path[1] === "inline") return formatJson(value);
  if (typeof value === "boolean" && path[0] !== "schema") return value ? "Yes" : "No";
  if (path.join(".") === "temporaryRoles") {
    const { subject, role, until, ...others } = value as Schemas["TemporaryRole"];
    if (Object.keys(others).length === 0) return `${subject} as ${role} until ${until}`;
  }
  if (path.join(".") === "workflow.approvers") {
    const { keys, subjects, count: needed = 1, machines, ...others } = value as Schemas["ApproverRule"];
    const rule = `${count(needed, machines ? "machine approval" : "approval")} from ${subjects.join(" or ")} for ${shownKeys(keys)}`;
    return Object.keys(others).length > 0 ? `${rule} ${JSON.stringify(others)}` : rule;
  }
  if (path.join(".") === "temporaryRoles") {
    const { subject, role, until, ...others } = value as Schemas["TemporaryRole"];
    const grant = `${subject} as ${role} until ${until}`;
    return Object.keys(others).length > 0 ? `${grant} ${JSON.stringify(others)}` : grant;
  }
  return typeof value === "string" && value !== "" ? value : formatJson(value);
}

/** Brings one side into the shape in which it is compared. */
function normalized(value: unknown, id: string): unknown {
  // Only in a schema does null differ from a missing member.
  if (value === null && !id.startsWith("schema.inline.")) return undefined;
  // The nodes leave this default out.
  if (id === "inheritRoles") return value ?? true;
  if (id === "webhooks" && Array.isArray(value)) {
    return Object.fromEntries((value as { name: string }[]).map(({ name, ...target }) => [name, target]));
  }
  if (id !== JSON_LABEL || typeof value !== "string") return value;
  try {
    return JSON.parse(value) as unknown;
  } catch {
    return value;
  }
}

function memberText(item: unknown, path: string[]): string {
  const text = textOf(item, path) ?? "";
  return text.includes("\n") ? JSON.stringify(item) : text;
}

/** Undefined if added and removed items do not tell the whole difference. */
function listRows(path: string[], before: unknown[], after: unknown[]): SettingRow[] | undefined {
  const split = (own: unknown[], other: unknown[]): [only: string | undefined, common: string] => {
    const others = new Set(other.map(formatJson));
    const only = own.filter((item) => !others.has(formatJson(item))).map((item) => memberText(item, path));
    return [only.length > 0 ? only.join("\n") : undefined, formatJson(own.filter((it) => others.has(formatJson(it))))];
  };
  const [[removed, oldOrder], [added, newOrder]] = [split(before, after), split(after, before)];
  if (!SETS.test(path.join("."))) {
    if (before.length === after.length) {
      return before.flatMap((item, index) => rowsOf([...path, String(index + 1)], item, after[index]));
    }
    if (oldOrder !== newOrder) return undefined;
  }
  return (removed ?? added) === undefined ? [] : [{ name: nameOf(path), before: removed, after: added, isSet: true }];
}

function rowsOf(path: string[], oldValue: unknown, newValue: unknown): SettingRow[] {
  const id = path.join(".");
  const sides = [normalized(oldValue, id), normalized(newValue, id)];
  const [before, after] = sides;
  if (formatJson(before) === formatJson(after)) return [];
  const isSchema = id.startsWith("schema.inline");
  // A missing `enum` allows everything, and an empty one nothing.
  const allAre = (is: (side: unknown) => boolean): boolean =>
    sides.every((side) => is(side) || (side === undefined && !isSchema));
  const items = allAre(Array.isArray) && listRows(path, (before ?? []) as unknown[], (after ?? []) as unknown[]);
  if (items) return items;
  if (!allAre(isObject)) return [{ name: nameOf(path), before: textOf(before, path), after: textOf(after, path) }];
  const [olds, news] = [before, after].map((side) => new Map(Object.entries(side ?? {})));
  const members = [...new Set([...(olds?.keys() ?? []), ...(news?.keys() ?? [])])].flatMap((name) =>
    rowsOf(id === "" && name === "governance" ? path : [...path, name], olds?.get(name), news?.get(name)),
  );
  const isBare = members.length === 0 && path.length > 1;
  const isSwitched = (SWITCHES.has(id) || isBare) && (before === undefined || after === undefined);
  const own = { name: nameOf(path), before: before ? "Yes" : "No", after: after ? "Yes" : "No" };
  return isSwitched ? [own, ...members] : members;
}

export function settingRows({ before, after }: Schemas["SettingsDiffView"]): SettingRow[] {
  return rowsOf([], before, after);
}

/** On one line, for CSV. */
export function settingsSummary(settings: Schemas["SettingsDiffView"] | null | undefined): string {
  const rows = settings ? settingRows(settings) : [];
  const describe = ({ before, after, isSet }: SettingRow): string =>
    isSet
      ? [before && `removed ${before}`, after && `added ${after}`].filter(Boolean).join(", ")
      : `${before ?? "not set"} → ${after ?? "not set"}`;
  return rows.map((row) => `${row.name}: ${describe(row).replaceAll("\n", " ")}`).join("; ");
}
