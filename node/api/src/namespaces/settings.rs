//! `OpenAPI` schemas of the namespace settings. They mirror the real types, which are in `confman-core`.

use std::collections::BTreeMap;

use utoipa::ToSchema;

use super::safeguards::{ProjectionRolloutSchema, ReaderRolloutSchema, WatchSchema};

/// The settings of a namespace, which its admins control.
#[derive(ToSchema)]
#[schema(as = NamespaceSettings, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct NamespaceSettingsSchema {
    /// Human-readable name: at most 128 bytes.
    display_name: Option<String>,
    /// Free-form description: at most 2 KiB.
    description: Option<String>,
    /// Labels: at most 64, with names of up to 63 bytes and values of up to 256 bytes.
    #[schema(required = false)]
    labels: BTreeMap<String, String>,
    /// Webhooks that receive the namespace's events: at most 16.
    #[schema(required = false)]
    webhooks: Vec<WebhookTargetSchema>,
    /// The namespace's roles, workflow, schema, inheritance, retention and freeze.
    governance: GovernanceSchema,
    /// Staged delivery to HTTP readers. Weakening it needs approval.
    #[schema(inline)]
    rollout: Option<ReaderRolloutSchema>,
    /// The rollouts of projections, by `configMapName`. The operator sets them.
    #[schema(inline, required = false)]
    rollouts: BTreeMap<String, ProjectionRolloutSchema>,
    /// The health watch after a publish. The operator sets it.
    #[schema(inline)]
    watch: Option<WatchSchema>,
    /// Digest of `rollout`, `rollouts` and `watch` as they were read. The label `confman.io/safeguards` repeats those
    /// fields as JSON text; send the digest back unchanged, and the form that you edited or removed takes effect.
    safeguards_digest: Option<String>,
}

/// The rules of a namespace: roles, workflow, schema, inheritance, retention and freeze. Loosening them needs the
/// approval of other admins.
#[derive(ToSchema)]
#[schema(as = Governance, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct GovernanceSchema {
    /// Contact details of the team that owns the namespace: at most 256 bytes.
    owner: Option<String>,
    /// Whether the namespace inherits roles, schemas and values from its ancestors. The ancestors' workflow applies
    /// even if this is false.
    #[schema(required = false, default = true)]
    inherit: bool,
    /// Role assignments.
    #[schema(required = false)]
    roles: RolesSchema,
    /// Approval rules for changes. Default: inherited from the ancestors.
    workflow: Option<WorkflowSchema>,
    /// JSON Schema that validates the values, in addition to the ancestors' schemas.
    schema: Option<SchemaBindingSchema>,
    /// Retention of old versions. Default: that of the nearest ancestor that sets one, else keep all.
    history_retention: Option<HistoryRetentionSchema>,
    /// For a namespace that a `ConfigNamespace` object manages: whether it is deleted with the object, provided that it
    /// is empty.
    #[schema(required = false)]
    goes_with_object: bool,
    /// A period during which nothing is published in the namespace or its descendants.
    freeze: Option<FreezeSchema>,
}

/// A change freeze: approved requests wait, direct writes are rejected, and undo still works. Lifting it early needs
/// approval.
#[derive(ToSchema)]
#[schema(as = Freeze)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct FreezeSchema {
    /// Start of the freeze. Default: now.
    #[schema(format = DateTime)]
    from: Option<String>,
    /// End of the freeze. Default: when it is lifted.
    #[schema(format = DateTime)]
    until: Option<String>,
    /// Reason for the freeze: at most 256 bytes.
    reason: Option<String>,
}

/// Subjects by role, such as `user:ada`, `group:payments`, `serviceaccount:apps/web` and `key:reader`; at most 256.
#[derive(ToSchema)]
#[schema(as = Roles)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct RolesSchema {
    /// Subjects that can read published values.
    #[schema(required = false)]
    viewer: Vec<String>,
    /// Subjects that can read, write drafts and submit changes.
    #[schema(required = false)]
    editor: Vec<String>,
    /// Subjects that can do what editors can, and also approve, reject, publish and roll back.
    #[schema(required = false)]
    publisher: Vec<String>,
    /// Subjects that can do what publishers can, and also change the namespace's governance and delete the namespace.
    #[schema(required = false)]
    admin: Vec<String>,
}

/// The approval rules that a change must satisfy before it is published.
#[derive(ToSchema)]
#[schema(as = Workflow, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WorkflowSchema {
    /// Whether changes need approval. If false, the role `publisher` can write directly. Default: true on `/` or with
    /// `minApprovers`, else inherited.
    #[schema(required = false)]
    require_approval: bool,
    /// How many other people must approve, 1 to 16. Default: inherited, else 1.
    #[schema(required = false, minimum = 1, maximum = 16)]
    min_approvers: u8,
    /// How an approved request is published: `automatic` (by the last approval) or `manual` (by a reviewer).
    #[schema(example = "manual")]
    publish: Option<String>,
    /// How a rollback works: `instant` (a reviewer does it directly) or `reviewed` (through a publish request).
    #[schema(example = "reviewed")]
    rollback: Option<String>,
    /// The channels through which requests can be submitted and reviewed. Default: the channel that manages the
    /// namespace.
    channels: Option<ChannelsSchema>,
    /// Maximum number of keys that one request may change; 1 forbids change sets.
    #[schema(minimum = 1)]
    max_keys_per_request: Option<u16>,
    /// The effect of a warning about a change: `warn` (the default) shows it, and `deny` rejects the change.
    #[schema(example = "deny")]
    warnings: Option<String>,
    /// The undo window of a request that does not set one. Default: inherited, else no undo.
    #[schema(pattern = "^([0-9]+[dhms])+$", example = "1h")]
    default_undo_window: Option<String>,
    /// The longest undo window; `0s` forbids undo. Default: inherited, else `7d`, which is also the limit.
    #[schema(pattern = "^([0-9]+[dhms])+$", example = "1d")]
    max_undo_window: Option<String>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. Default: inherited,
    /// else true in a cluster created at cluster version 3 or later, and false in an upgraded one.
    protect_inherited: Option<bool>,
    /// Whether the operator may undo any change but a secret's if its rollout or watch fails, within `defaultUndoWindow` or
    /// else an hour. Turning it off needs approval. Default: inherited, else false.
    auto_undo: Option<bool>,
    /// Approver rules: at most 32. Every rule that matches a changed key applies, as do those of the ancestors.
    #[schema(required = false)]
    approvers: Vec<ApproverRuleSchema>,
    /// Counts the approvals of the merged pull requests behind a request. Not inherited. Default: off.
    pull_requests: Option<PullRequestSourceSchema>,
}

/// Requires approvals from certain people or machines for certain keys.
#[derive(ToSchema)]
#[schema(as = ApproverRule)]
#[expect(dead_code, reason = "only its schema is used")]
pub(crate) struct ApproverRuleSchema {
    /// 1 to 16 key patterns, such as `db.*`; `*` matches any text. They also match other spellings, and
    /// the settings inside objects and Spring files.
    keys: Vec<String>,
    /// 1 to 32 subjects, such as `group:dba`. People also need the role `publisher`.
    subjects: Vec<String>,
    /// How many of the approvers must be among `subjects`.
    #[schema(required = false, default = 1, minimum = 1, maximum = 16)]
    count: u8,
    /// Whether machines meet the rule instead of people, such as `serviceaccount:ci/lint` or `key:lint`. They need only the
    /// role `viewer`, and never count towards `minApprovers`. Needs cluster version 5.
    #[schema(required = false, default = false)]
    machines: bool,
}

/// The files in Git that define the namespace's values.
#[derive(ToSchema)]
#[schema(as = PullRequestSource, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub(crate) struct PullRequestSourceSchema {
    /// Name of a forge in the cluster's identity settings.
    forge: String,
    /// The repository, as `OWNER/NAME`.
    repository: String,
    /// The repository's numeric ID, which pins it. If absent or 0, the ID that the first verification finds is pinned.
    #[schema(required = false)]
    repository_id: u64,
    /// The branch that pull requests are merged into.
    branch: String,
    /// 1 to 16 paths: a `ConfigSet` manifest, followed by its patches, or Helm values files. Later files take
    /// precedence.
    files: Vec<String>,
    /// Name of the `ConfigSet` in the first file, if that has several.
    config_set: Option<String>,
    /// Makes `files` Helm values files, and names the mapping in them that holds the values, such as `confman.values`.
    /// Needs cluster version 4.
    values_path: Option<String>,
    /// How many approvals must be given in Confman, whatever the pull requests got.
    #[schema(required = false, default = 0, maximum = 16)]
    min_native_approvals: u8,
}

/// The channels through which requests can be submitted and reviewed. At least one must be enabled.
#[derive(ToSchema)]
#[schema(as = Channels)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct ChannelsSchema {
    /// Allows submitting and reviewing through Kubernetes objects.
    kubernetes: bool,
    /// Allows submitting and reviewing through this HTTP API.
    http: bool,
}

/// A namespace's JSON Schema: either `inline`, or a reference to a `stored` one.
#[derive(ToSchema)]
#[schema(as = SchemaBinding, rename_all = "camelCase")]
pub enum SchemaBindingSchema {
    /// JSON text of the schema itself.
    Inline(String),
    /// One revision of a schema that is stored under `/api/v1/schemas`.
    Stored(SchemaReferenceSchema),
}

/// One revision of a stored schema.
#[derive(ToSchema)]
#[schema(as = SchemaReference)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct SchemaReferenceSchema {
    /// Path of the schema under `/api/v1/schemas`.
    path: String,
    /// Revision of the schema, counted from 1.
    revision: u64,
}

/// Retention of old versions. A version is deleted only when it exceeds both the `versions` and the `days` limit.
#[derive(ToSchema)]
#[schema(as = HistoryRetention, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct HistoryRetentionSchema {
    /// Minimum number of versions to keep per key: 2 or more.
    #[schema(minimum = 2)]
    versions: u32,
    /// Minimum number of days to keep a version.
    days: u32,
    /// Whether the leader applies the limits every hour, also to deleted keys and namespaces, and removes the values of
    /// requests that closed more than `days` ago, unless a retained version has them. Turning it on needs approval.
    /// Needs cluster version 4. Default: false, which applies the limits only when a key is published.
    #[schema(required = false)]
    all_copies: bool,
}

/// A webhook that receives the events of a namespace.
#[derive(ToSchema)]
#[schema(as = WebhookTarget)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WebhookTargetSchema {
    /// Name of the webhook, unique in the namespace.
    name: String,
    /// An `https` URL. `{secret}` in it is replaced by the token from the secret file.
    url: String,
    /// Payload format: `generic` (default), `slack` or `teams`.
    #[schema(required = false, example = "generic")]
    format: String,
    /// Event types to send: `submitted`, `approved`, `rejected`, `commented`, `published`, `rolledBack` and
    /// `rotationDue`. Default: all.
    #[schema(required = false)]
    events: Vec<String>,
    /// Name of the secret file in each node's `--webhook-secrets-dir`.
    secret: String,
    /// Whether to also send the events of descendant namespaces.
    #[schema(required = false)]
    recursive: bool,
    /// Extra HTTP headers: at most 16.
    #[schema(required = false)]
    headers: BTreeMap<String, String>,
    /// Whether messages about requests include old and new values; secrets are never included. Default: true in a
    /// cluster created at cluster version 3 or later, false in an upgraded one.
    values: Option<bool>,
}
