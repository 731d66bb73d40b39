// Finds what a newer node has put into a request, and this console cannot show. Nobody should approve that unseen.
import type { ErasureTarget, GovernanceChange, PublishRequest, Schemas, SubtreeNamespace } from "./api/types";

/** The compiler requires every name, so a member that is added to the API cannot be forgotten here. */
type Known<Name extends string> = Record<Name, true>;

/** Terms are top-level members of a request, so any other member counts as a term. */
const REQUEST_MEMBERS: Known<keyof PublishRequest> = {
  actions: true,
  approvers: true,
  autoUndo: true,
  availableFor: true,
  baseVersion: true,
  changes: true,
  contributors: true,
  deletesNamespace: true,
  deletesSubtree: true,
  delivery: true,
  digest: true,
  erasure: true,
  expectedRevision: true,
  expectedVersion: true,
  expiresAfter: true,
  governance: true,
  id: true,
  key: true,
  namespace: true,
  object: true,
  operation: true,
  publishAt: true,
  publishedVersion: true,
  pullRequests: true,
  reason: true,
  recoversAdmins: true,
  requestedBy: true,
  requiredApprovals: true,
  resubmits: true,
  review: true,
  revisedBy: true,
  sensitive: true,
  standby: true,
  state: true,
  steps: true,
  temporary: true,
  toVersion: true,
  type: true,
  undoUntil: true,
  undoWindow: true,
  undone: true,
  unreached: true,
  urgent: true,
  value: true,
  warnings: true,
};

const CHANGE_MEMBERS: Known<keyof Schemas["KeyChangeView"]> = {
  baseVersion: true,
  expectedVersion: true,
  key: true,
  operation: true,
  publishedVersion: true,
  sensitive: true,
  toVersion: true,
  type: true,
  unchanged: true,
  value: true,
};

const ERASURE_MEMBERS: Known<keyof Schemas["RequestErasureView"]> = { targets: true, erasedKeys: true, expired: true };
const OPERATIONS = { Put: true, Delete: true, Rollback: true, Govern: true };

/** Unknown members within these need no check, because the diff of settings shows every member. */
const GOVERNANCE_KINDS: Known<keyof GovernanceChange> = {
  settings: true,
  cluster: true,
  entry: true,
  identity: true,
  stampKey: true,
};

const ERASURE_KINDS: Known<ErasureTarget["kind"]> = {
  version: true,
  values: true,
  reason: true,
  comment: true,
  step: true,
  event: true,
  place: true,
};

const SUBTREE_MEMBERS: Known<keyof Schemas["SubtreeView"]> = {
  apiKeys: true,
  digest: true,
  hiddenNamespaces: true,
  namespaces: true,
};

const SUBTREE_NAMESPACE_MEMBERS: Known<keyof SubtreeNamespace> = {
  contentRevision: true,
  drafts: true,
  hasSchema: true,
  hasUnfinishedRollout: true,
  keys: true,
  managedBy: true,
  path: true,
  requests: true,
  roles: true,
  rulesDigest: true,
  temporaryRoles: true,
  webhooks: true,
};

function missingFrom(known: object, names: string[]): string[] {
  return names.filter((name) => !Object.hasOwn(known, name));
}

/** Why this console must not approve, publish or amend the request. Undefined if it can show all of it. */
export function unknownContentRefusal(request: PublishRequest): string | undefined {
  const subtree = request.review?.subtree;
  const changes = request.changes ?? [];
  const operations = [request, ...changes].map(({ operation }) => operation);
  const erasureKinds = (request.erasure?.targets ?? []).map(({ kind }) => kind);
  const names = new Set([
    ...missingFrom(REQUEST_MEMBERS, Object.keys(request)),
    ...missingFrom(CHANGE_MEMBERS, changes.flatMap(Object.keys)),
    ...missingFrom(OPERATIONS, operations),
    ...missingFrom(GOVERNANCE_KINDS, Object.keys(request.governance ?? {})),
    ...missingFrom(ERASURE_MEMBERS, Object.keys(request.erasure ?? {})),
    ...missingFrom(ERASURE_KINDS, erasureKinds),
    ...missingFrom(SUBTREE_MEMBERS, Object.keys(subtree ?? {})),
    ...missingFrom(SUBTREE_NAMESPACE_MEMBERS, subtree?.namespaces.flatMap(Object.keys) ?? []),
  ]);
  if (names.size === 0) return undefined;
  return (
    `This request has publishing options or changes that this console cannot show: ${[...names].join(", ")}. ` +
    "Reload the page to get the nodes' current console. With kubectl confman ui, upgrade the plugin first."
  );
}
