//! Shapes of what is set at a namespace, for the description of the interface: the types themselves are those of the rules.

use std::collections::BTreeMap;

use utoipa::ToSchema;

/// What an admin sets at a namespace.
#[derive(ToSchema)]
#[schema(as = NamespaceSettings, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct NamespaceSettingsSchema {
    /// At most 128 bytes.
    display_name: Option<String>,
    /// At most 2 KiB.
    description: Option<String>,
    /// At most 64, of 63 and 256 bytes.
    #[schema(required = false)]
    labels: BTreeMap<String, String>,
    /// Who is told what happens here, at most 16.
    #[schema(required = false)]
    webhooks: Vec<WebhookTargetSchema>,
    /// What holds here.
    governance: GovernanceSchema,
}

/// What holds at a namespace. What loosens it waits until other admins agree.
#[derive(ToSchema)]
#[schema(as = Governance, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct GovernanceSchema {
    /// Contact of the owning team, at most 256 bytes.
    owner: Option<String>,
    /// Whether roles, schemas and values of the ancestors hold here too. Their workflow always does.
    #[schema(required = false, default = true)]
    inherit: bool,
    /// Who holds which role.
    #[schema(required = false)]
    roles: RolesSchema,
    /// What a change needs; without it as much as the ancestors ask for.
    workflow: Option<WorkflowSchema>,
    /// What values must look like, beside what the ancestors ask for.
    schema: Option<SchemaBindingSchema>,
    /// How long superseded versions stay; without it as in the nearest ancestor that says, else for ever.
    history_retention: Option<HistoryRetentionSchema>,
    /// Of a namespace that an object declares: whether it is deleted with the object, once nothing is in it.
    #[schema(required = false)]
    goes_with_object: bool,
    /// When nothing is published here or below.
    freeze: Option<FreezeSchema>,
}

/// A change freeze: approved requests wait, direct writes are refused, and undo still works. Lifting it early needs approval.
#[derive(ToSchema)]
#[schema(as = Freeze)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct FreezeSchema {
    /// When it starts. Default: now.
    #[schema(format = DateTime)]
    from: Option<String>,
    /// When it ends. Default: when it is lifted.
    #[schema(format = DateTime)]
    until: Option<String>,
    /// Why, at most 256 bytes.
    reason: Option<String>,
}

/// Subjects by role, such as `user:ada`, `group:payments`, `serviceaccount:apps/web` and `key:reader`; at most 256.
#[derive(ToSchema)]
#[schema(as = Roles)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct RolesSchema {
    /// Read published values.
    #[schema(required = false)]
    viewer: Vec<String>,
    /// Also draft and ask for changes.
    #[schema(required = false)]
    editor: Vec<String>,
    /// Also approve, reject, publish and roll back.
    #[schema(required = false)]
    publisher: Vec<String>,
    /// Also change what holds here, and delete the namespace.
    #[schema(required = false)]
    admin: Vec<String>,
}

/// What must happen before a change is published.
#[derive(ToSchema)]
#[schema(as = Workflow, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WorkflowSchema {
    /// False lets publishers write directly.
    #[schema(required = false, default = true)]
    require_approval: bool,
    /// How many other people must approve, 1 to 16.
    #[schema(required = false, default = 1, minimum = 1, maximum = 16)]
    min_approvers: u8,
    /// Who publishes what is approved: `automatic` (the last approval does) or `manual` (a publisher does).
    #[schema(example = "manual")]
    publish: Option<String>,
    /// How a rollback is done: `instant` (a publisher does it at once) or `reviewed` (by a publish request).
    #[schema(example = "reviewed")]
    rollback: Option<String>,
    /// Where people may ask and review; without it where the namespace is managed from.
    channels: Option<ChannelsSchema>,
    /// Most keys that one request may change; 1 forbids change sets.
    #[schema(minimum = 1)]
    max_keys_per_request: Option<u16>,
    /// What a warning about a change does: `warn` (default; it is shown) or `deny` (the change is refused).
    #[schema(example = "deny")]
    warnings: Option<String>,
    /// The undo window of a request that names none. Default: inherited, else no undo.
    #[schema(pattern = "^([0-9]+[dhms])+$", example = "1h")]
    default_undo_window: Option<String>,
    /// The longest undo window; `0s` forbids undo. Default: inherited, else `7d`, which is also the limit.
    #[schema(pattern = "^([0-9]+[dhms])+$", example = "1d")]
    max_undo_window: Option<String>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. Default: inherited,
    /// else true in a cluster created at cluster version 3 and false in an upgraded one.
    protect_inherited: Option<bool>,
}

/// Where people may ask and review; at least one is open.
#[derive(ToSchema)]
#[schema(as = Channels)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct ChannelsSchema {
    /// By objects in Kubernetes.
    kubernetes: bool,
    /// By this interface.
    http: bool,
}

/// A schema, in one of two ways.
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
    /// Its path behind `/api/v1/schemas`.
    path: String,
    /// 1, 2, 3 …
    revision: u64,
}

/// A superseded version is dropped when it is over both limits.
#[derive(ToSchema)]
#[schema(as = HistoryRetention)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct HistoryRetentionSchema {
    /// Versions of a key that stay at least, 2 or more.
    #[schema(minimum = 2)]
    versions: u32,
    /// Days that a version stays at least.
    days: u32,
}

/// Where events of a namespace are sent.
#[derive(ToSchema)]
#[schema(as = WebhookTarget)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WebhookTargetSchema {
    /// Unique in its namespace.
    name: String,
    /// `https` only; `{secret}` in it stands for the token in the secret.
    url: String,
    /// `generic` (default), `slack` or `teams`.
    #[schema(required = false, example = "generic")]
    format: String,
    /// `submitted`, `approved`, `rejected`, `published`, `rolledBack` and `rotationDue`; none for all.
    #[schema(required = false)]
    events: Vec<String>,
    /// Name of the file with the secret.
    secret: String,
    /// Whether events of the namespaces below are sent too.
    #[schema(required = false)]
    recursive: bool,
    /// Further headers of the messages, at most 16.
    #[schema(required = false)]
    headers: BTreeMap<String, String>,
    /// Whether messages about requests show old and new values; secrets never show. Default: true in a cluster created at cluster
    /// version 3, false in an upgraded one.
    values: Option<bool>,
}
