// Short names for the generated types, and the shapes that the OpenAPI description leaves open.
import type { components } from "./openapi";

export type Schemas = components["schemas"];

export type ReviewAction = "approve" | "reject" | "publish" | "withdraw" | "undo";

export interface KubernetesObject {
  kubernetesNamespace: string;
  name: string;
}

export interface ConfigSet extends KubernetesObject {
  keys: string[];
}

export interface Violation {
  pointer: string;
  keyword: string;
  message: string;
  choices?: Record<string, string>;
}

export interface KeyMeta {
  description?: string;
  tags?: string[];
  final?: boolean;
}

interface Loosens {
  loosens: string;
  loosened?: { what: string }[];
}

/** Exactly one member is present. */
export interface GovernanceChange {
  settings?: Loosens & { settings: unknown; claim: KubernetesObject | null };
  cluster?: Loosens & { governance: unknown };
  entry?: { key: string; meta: unknown };
  identity?: unknown;
  stampKey?: unknown;
}

export interface SubtreeNamespace {
  path: string;
  keys: string[];
  drafts: string[];
  requests: string[];
  roles: Record<string, string[]>;
  temporaryRoles: Schemas["TemporaryRole"][];
  webhooks: string[];
  hasSchema: boolean;
  hasUnfinishedRollout: boolean;
  managedBy?: KubernetesObject | null;
  contentRevision: number;
  rulesDigest: string;
}

export type Refusal = Schemas["RefusalView"];

export type Delivery = Schemas["DeliveryView"];
export type Action = Schemas["ActionView"];

/** Has exactly one member. */
export interface ErasureRow {
  version?: [namespace: string, key: string, version: number];
  request?: string;
  draft?: [namespace: string, key: string];
  comment?: [requestId: string, number: number];
  event?: [index: number, seq: number];
  settings?: [index: number, seq: number];
  idempotency?: string;
  namespace?: string;
}

export type ErasureTarget =
  | { kind: "version"; namespace: string; key: string; version: number }
  | { kind: "values"; requestId: string; key?: string }
  | { kind: "reason"; requestId: string }
  | { kind: "comment"; requestId: string; number: number }
  | { kind: "step"; requestId: string; index: number }
  | { kind: "event"; id: string }
  | { kind: "place"; row: ErasureRow; part: string | { value?: string; step?: number; old?: string; new?: string } };

export type PublishRequest = Omit<Schemas["PublishRequestView"], "governance" | "erasure"> & {
  /** Absent for an erasure, although its operation is Govern. */
  governance?: GovernanceChange;
  erasure?: { targets?: ErasureTarget[]; erasedKeys?: string[] } | null;
};

export type Namespace = Omit<Schemas["NamespaceView"], "managedBy"> & {
  managedBy?: KubernetesObject | null;
};

export type Problem = Omit<Schemas["Problem"], "violations"> & { violations?: Violation[] };
export type EffectiveValue = Schemas["EffectiveValueView"];
export type EffectiveChange = Schemas["EffectiveChangeView"];
export type RequestItem = Schemas["PublishRequestItem"];
export type Comment = Schemas["CommentView"];
export type Warning = Schemas["Warning"];
export type Rollout = Schemas["RolloutView"];
export type ConflictedFile = Schemas["ConflictedFile"];
export type Draft = Schemas["DraftView"];
export type DiffEntry = Schemas["DiffEntryView"];

/** `json` is the text as typed, so that the node refuses a number that the browser would round. */
export type KeyChange = Omit<Schemas["KeyChangeBody"], "value"> & { json?: string };
export type Submission = Omit<Schemas["ChangeSetBody"], "changes"> & { changes?: KeyChange[] };
