// Converts between the fields of the settings forms and the settings. A save replaces whole objects, so each conversion
// starts from the stored object: it may have members that only a newer node knows.
import type { Namespace, Schemas } from "../../api/types";
import { shownKey, storedPattern } from "../../keys";
import { initialUndoWindow, MAX_UNDO_WINDOW } from "../../terms";
import { localTime } from "../../text";

export const MAX_KEYS_PER_REQUEST = 2000;

function linesOf(text: string): string[] {
  return text.split("\n").flatMap((line) => line.trim() || []);
}

/** The console shows users without `user:`, so it accepts them that way too. */
export function subjectOf(text: string): string {
  return text.includes(":") ? text.trim() : `user:${text.trim()}`;
}

type Choice = "requireApproval" | "publish" | "rollback" | "warnings" | "protectInherited" | "channels" | "autoUndo";

/** An empty field is inherited. */
export interface WorkflowInput extends Record<Choice, string> {
  isOwn: boolean;
  minApprovers: string;
  maxKeysPerRequest: string;
  defaultUndoWindow: string;
  maxUndoWindow: string;
  approvers: { keys: string; subjects: string; count: string; machines: boolean }[];
}

/** Returns the names of the open channels, in the order of the form's choices. */
export function openChannels(channels?: Schemas["Channels"] | null): string[] {
  const all = Object.entries({ kubernetes: false, http: false, ...channels });
  return all.filter(([, isOpen]) => isOpen).map(([name]) => name);
}

export function workflowInputOf({ settings }: Namespace): WorkflowInput {
  const own = settings.governance.workflow;
  return {
    isOwn: Boolean(own),
    requireApproval: String(own?.requireApproval ?? ""),
    minApprovers: String(own?.minApprovers ?? ""),
    publish: own?.publish ?? "",
    rollback: own?.rollback ?? "",
    warnings: own?.warnings ?? "",
    protectInherited: String(own?.protectInherited ?? ""),
    channels: openChannels(own?.channels).join(" "),
    maxKeysPerRequest: String(own?.maxKeysPerRequest ?? ""),
    defaultUndoWindow: own?.defaultUndoWindow ?? "",
    autoUndo: String(own?.autoUndo ?? ""),
    maxUndoWindow: own?.maxUndoWindow ?? "",
    approvers: (own?.approvers ?? []).map(({ keys, subjects, count = 1, machines = false, ...others }) => ({
      ...others,
      keys: keys.map(shownKey).join("\n"),
      subjects: subjects.join("\n"),
      count: String(count),
      machines,
    })),
  };
}

export type WorkflowField = Exclude<keyof WorkflowInput, "isOwn" | "approvers">;

/** What applies if `field` is left empty, as the form would hold it. Undefined if this login cannot tell. */
export function inheritedValue(field: WorkflowField, namespace: Namespace, parent?: Namespace): string | undefined {
  const isOwn = workflowInputOf(namespace)[field] !== "";
  // The default channels depend on who manages a namespace, so those of the parent may not be inherited.
  if (isOwn && field === "channels") return undefined;
  const effective = (isOwn ? parent : namespace)?.effective;
  if (!effective) return undefined;
  const { workflow } = effective;
  const values = {
    requireApproval: workflow.requireApproval,
    minApprovers: workflow.minApprovers ?? 1,
    publish: workflow.publish ?? "automatic",
    rollback: workflow.rollback ?? "reviewed",
    warnings: workflow.warnings ?? "Refuse what breaks readers",
    protectInherited: effective.protectInherited,
    channels: openChannels(workflow.channels).join(" "),
    maxKeysPerRequest: workflow.maxKeysPerRequest ?? MAX_KEYS_PER_REQUEST,
    defaultUndoWindow: workflow.defaultUndoWindow ?? (workflow.autoUndo ? initialUndoWindow(workflow) : null) ?? "none",
    autoUndo: workflow.autoUndo ?? false,
    maxUndoWindow: workflow.maxUndoWindow ?? MAX_UNDO_WINDOW,
  };
  return values[field]?.toString();
}

/** Keeps what the form has no field for, such as `pullRequests`. */
export function workflowOf(input: WorkflowInput, { settings }: Namespace): Schemas["Workflow"] | null {
  if (!input.isOwn) return null;
  const { autoUndo, channels, protectInherited, requireApproval } = input;
  const stored = settings.governance.workflow;
  const chosen = channels.split(" ");
  const patterns = stored?.approvers?.flatMap(({ keys }) => keys) ?? [];
  const approvers = input.approvers.map(({ keys, subjects, count, machines, ...others }) => ({
    ...others,
    keys: linesOf(keys).map((typed) => storedPattern(typed, patterns)),
    subjects: linesOf(subjects).map(subjectOf),
    count: Number(count),
    // The stored rule omits `false`, so an unchanged one must too.
    ...(machines && { machines }),
  }));
  return {
    ...stored,
    requireApproval: requireApproval ? requireApproval === "true" : undefined,
    minApprovers: input.minApprovers ? Number(input.minApprovers) : undefined,
    publish: input.publish || undefined,
    rollback: input.rollback || undefined,
    warnings: input.warnings || undefined,
    protectInherited: protectInherited ? protectInherited === "true" : undefined,
    channels: channels
      ? { ...stored?.channels, kubernetes: chosen.includes("kubernetes"), http: chosen.includes("http") }
      : undefined,
    maxKeysPerRequest: Number(input.maxKeysPerRequest) || undefined,
    defaultUndoWindow: input.defaultUndoWindow || undefined,
    autoUndo: autoUndo ? autoUndo === "true" : undefined,
    maxUndoWindow: input.maxUndoWindow || undefined,
    approvers: approvers.length > 0 ? approvers : undefined,
  };
}

/** The field has no seconds. Dropping those of an untouched time would shorten a freeze or a role. */
function timeOf(typed: string, stored?: string | null): string | undefined {
  if (stored && typed === localTime(stored)) return stored;
  return typed ? new Date(typed).toISOString() : undefined;
}

/** A role with an end is temporary. */
export interface Grant {
  subject: string;
  role: string;
  until?: string;
  stored?: Schemas["TemporaryRole"];
}

export function grantsOf({ roles, temporaryRoles = [] }: Schemas["Governance"]): Grant[] {
  return [
    ...Object.entries(roles ?? {}).flatMap(([role, subjects]) => subjects.map((subject) => ({ subject, role }))),
    ...temporaryRoles.map((stored) => ({
      subject: stored.subject,
      role: stored.role,
      until: localTime(stored.until),
      stored,
    })),
  ];
}

export function rolesOf(grants: Grant[]): {
  roles: Record<string, string[]>;
  temporaryRoles: Schemas["TemporaryRole"][];
} {
  const roles: Record<string, string[]> = {};
  const temporaryRoles: Schemas["TemporaryRole"][] = [];
  for (const { role, stored, ...typed } of grants) {
    const [subject, until] = [subjectOf(typed.subject), timeOf(typed.until ?? "", stored?.until)];
    if (until) temporaryRoles.push({ ...stored, role, subject, until });
    else roles[role] = [...new Set([...(roles[role] ?? []), subject])];
  }
  return { roles, temporaryRoles };
}

export function freezeOf(
  { from, until, reason }: Record<"from" | "until" | "reason", string>,
  stored?: Schemas["Freeze"] | null,
): Schemas["Freeze"] {
  return {
    ...stored,
    from: timeOf(from, stored?.from),
    until: timeOf(until, stored?.until),
    reason: reason || undefined,
  };
}

/** Empty limits are inherited. */
export function retentionOf(
  { versions, days }: { versions: string; days: string },
  stored?: Schemas["HistoryRetention"] | null,
): Schemas["HistoryRetention"] | null {
  if (!versions && !days) return null;
  return { ...stored, versions: Number(versions), days: Number(days) };
}

/** A copy of the stored webhook, with what the form needs. */
export interface WebhookInput extends Omit<Schemas["WebhookTarget"], "values"> {
  format: string;
  recursive: boolean;
  values: string;
  isNew?: boolean;
}

export function webhookOf(input: WebhookInput): Schemas["WebhookTarget"] {
  const target = { ...input, values: input.values ? input.values === "true" : undefined };
  delete target.isNew;
  return target;
}
