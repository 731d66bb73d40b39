// What an erasure names, and how to tell its requests and traces from others.
import type { ErasureRow, ErasureTarget, Namespace, PublishRequest, Schemas } from "./api/types";
import { shownKey, shownPath } from "./keys";
import { ancestorsOf, isWithin } from "./paths";
import { formatBytes } from "./text";

const NODES = "user:system:confman-node";

/** For titles only. Lists have no targets, but the nodes write the reason of every governance request. */
export function isErasure({ operation, reason }: { operation: string; reason?: string | null }): boolean {
  return operation === "Govern" && reason?.startsWith("erase every copy of ") === true;
}

/** False for what the nodes wrote, and for what an erasure has left. */
export function isErasableText(text: string, author: string): boolean {
  return author !== NODES && !/^\[erased by pr-\d+\]$/.test(text);
}

function describeRow(row: ErasureRow): string {
  if (row.version) return `version ${row.version[2]} of ${shownPath(row.version[0], row.version[1])}`;
  if (row.request) return `request ${row.request}`;
  if (row.draft) return `the draft of ${shownPath(...row.draft)}`;
  if (row.comment) return `comment ${row.comment[1]} on request ${row.comment[0]}`;
  if (row.event) return `the comment of audit event evt_${row.event.join("_")}`;
  if (row.settings) return `audit event evt_${row.settings.join("_")}`;
  if (row.namespace) return `the cause of a failure in the rollout of ${row.namespace}`;
  return row.idempotency ? "a response kept for retries" : JSON.stringify(row);
}

function describePlace({ row, part }: Extract<ErasureTarget, { kind: "place" }>): string {
  const name = describeRow(row);
  if (typeof part !== "string" && part.old) return `the old ${part.old} in ${name}`;
  if (typeof part !== "string" && part.new) return `the new ${part.new} in ${name}`;
  if (!row.request) return name;
  if (part === "undo") return `the comment on the undo of ${name}`;
  if (typeof part === "string") return `the ${part} of ${name}`;
  if (part.step !== undefined) return `the comment on step ${part.step} of ${name}`;
  return part.value ? `the value of ${shownKey(part.value)} in ${name}` : `${JSON.stringify(part)} of ${name}`;
}

export function describeTarget(target: ErasureTarget): string {
  switch (target.kind) {
    case "version":
      return `version ${target.version} of ${shownPath(target.namespace, target.key)}`;
    case "values":
      return `${target.key ? `the value of ${shownKey(target.key)} in` : "the values of"} request ${target.requestId}`;
    case "reason":
      return `the reason of request ${target.requestId}`;
    case "comment":
      return `comment ${target.number} on request ${target.requestId}`;
    case "step":
      return `the comment on step ${target.index} of request ${target.requestId}`;
    case "event":
      return `the comment of audit event ${target.id}`;
    case "place":
      return describePlace(target);
    default:
      // A newer node may know other kinds.
      return JSON.stringify(target);
  }
}

/** The keys for which a request stores a value, even one that changed nothing. */
export function keysWithValues(request: PublishRequest): string[] {
  const changes = request.key ? [{ key: request.key, operation: request.operation }] : (request.changes ?? []);
  return changes.filter(({ operation }) => operation === "Put" || operation === "Rollback").map(({ key }) => key);
}

/** The nearest namespace above `scope` whose erasure would reach all `paths`; undefined if that of `scope` does. */
export function widerScope(scope: string, paths: string[], namespaces: Namespace[]): string | undefined {
  const lineages = new Map(namespaces.map(({ path, effective }) => [path, effective?.inheritsFrom]));
  // Like a role, an erasure ends at `inherit: false`, unless it is the root's.
  const reachesAll = (from: string): boolean =>
    from === "/" ||
    paths.every((path) => path === from || (lineages.get(path)?.includes(from) ?? isWithin(path, from)));
  if (reachesAll(scope)) return undefined;
  const above = lineages.get(scope) ?? ancestorsOf(scope);
  return above.find((path) => lineages.has(path) && reachesAll(path)) ?? "/";
}

/** A sentence for each member that may not have purged the erasure which ended with `endId`, as in `evt_INDEX_0`. */
export function purgeObstacles(members: Schemas["ClusterMemberView"][], endId: string | undefined): string[] {
  const endIndex = Number(endId?.split("_")[1] ?? 0);
  return members.flatMap(({ address, report }) => {
    if (!report) return `${address} does not answer.`;
    if (report.lastAppliedIndex < endIndex) return `${address} has not caught up.`;
    const missing = report.purgeMissingBytes ?? 0;
    if (missing > 0) return `${address} lacks ${formatBytes(missing)} of free space: expand its volume.`;
    return report.isPurgePending ? `${address} has not purged its files yet.` : [];
  });
}
