//! The route table: every route of every port, with its access level and parameters. A request that matches no row is
//! denied.
//!
//! The node maps each row to a handler, tests request every row without credentials, and the `OpenAPI` document is
//! generated from the table.

pub(crate) mod operation;
mod parameters;

use self::operation::{
    AUDIT_HEADERS, BodyKind, IDEMPOTENCY_HEADERS, LISTING_HEADERS, Operation, PENDING_GOVERNANCE_RESPONSE,
    PENDING_REQUEST_RESPONSE, Success, VALUE_HEADERS, VIEW_HEADERS, WATCH_HEADERS,
};
pub use self::parameters::Parameter;
use self::parameters::{
    ACTION_PARAMS, AZURE_KEY_PARAMS, AZURE_LIST_PARAMS, CONSUL_PARAMS, CONSUL_STATUS_PARAMS, DELETE_NAMESPACE_PARAMS,
    ENCRYPTION_KEYS_PARAMS, ERASE_PARAMS, LIST_REQUESTS_PARAMS, NAMESPACE_STATUS_PARAMS, NAMESPACES_BY_OBJECT_PARAMS,
    NONE, PAGED_READ_PARAMS, PARSE_PARAMS, PROJECTION_PARAMS, PUBLICATIONS_PARAMS, READ_AUDIT_PARAMS,
    READ_CONFIG_PARAMS, READ_DRAFTS_PARAMS, READ_HISTORY_PARAMS, READ_SCHEMA_PARAMS, READ_VIEW_PARAMS, READERS_PARAMS,
    READINESS_PARAMS, REQUESTS_BY_STATE_PARAMS, SINGLE_READ_PARAMS, SPRING_FILE_PARAMS, SUBMIT_PARAMS,
    VERIFY_AUDIT_PARAMS, WATCH_PARAMS, WRITE_DRAFT_PARAMS, WRITE_NAMESPACE_PARAMS, WRITE_VALUE_PARAMS,
};
use crate::readers::Protocol;

/// The port that serves a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Port {
    /// The public API, for applications and people.
    Public,
    /// The operator's API, which requires TLS and the operator's client certificate.
    Internal,
    /// The Prometheus metrics endpoint.
    Metrics,
}

/// The HTTP method of a route. A `Get` route also serves HEAD.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Method {
    /// GET and HEAD.
    Get,
    /// PUT.
    Put,
    /// POST.
    Post,
    /// PATCH.
    Patch,
    /// DELETE.
    Delete,
}

impl Method {
    /// Returns the method's name in upper case, as on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Put => "PUT",
            Self::Post => "POST",
            Self::Patch => "PATCH",
            Self::Delete => "DELETE",
        }
    }
}

/// The authentication that a route requires. Roles then decide what the caller may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Access {
    /// No authentication.
    Open,
    /// Any credential that the cluster accepts, or none if it allows anonymous reads.
    Known,
    /// Only the operator, identified by its client certificate.
    Operator,
}

/// One row of the route table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// Identifies the route, and selects its handler.
    pub id: RouteId,
    /// The port that serves the route.
    pub port: Port,
    /// The HTTP method.
    pub method: Method,
    /// Path pattern; `{*name}` spans several segments.
    pub pattern: &'static str,
    /// The authentication that the route requires.
    pub access: Access,
    /// The one-line summary shown in the `OpenAPI` document.
    pub summary: &'static str,
    /// The accepted query parameters; any other is rejected.
    pub query: &'static [Parameter],
}

impl Route {
    /// Returns `true` if the route honours `If-Match`. Other routes reject the header instead of silently ignoring it.
    pub fn is_conditional(&self) -> bool {
        use RouteId as Id;
        [
            Id::WriteConfig,
            Id::DeleteConfig,
            Id::WriteDraft,
            Id::DeleteDraft,
            Id::WriteNamespace,
            Id::DeleteNamespace,
            Id::WriteSchema,
            Id::DeleteSchema,
        ]
        .contains(&self.id)
    }

    /// Returns `true` for the Spring Cloud Config routes. Only these accept an API key as the password of Basic
    /// authentication.
    pub fn is_spring(&self) -> bool {
        self.protocol() == Protocol::Spring
    }

    /// Returns the protocol that the route belongs to.
    pub const fn protocol(&self) -> Protocol {
        self.id.operation().protocol
    }

    /// Returns the pattern up to its first placeholder, without a trailing slash.
    pub fn prefix(&self) -> &'static str {
        self.pattern.split_once("/{").map_or(self.pattern, |(prefix, _)| prefix)
    }
}

macro_rules! routes {
    ($($id:ident: $port:ident $method:ident $pattern:literal, $access:ident, $summary:literal, $query:expr
       $(, $field:ident: $value:expr)*;)+) => {
        /// Identifies a route. The node has one handler for each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum RouteId {
            $(#[doc = $summary] $id,)+
        }

        impl RouteId {
            /// Returns the route's `OpenAPI` details that are not fields of [`Route`].
            pub(crate) const fn operation(self) -> Operation {
                let mut operation = Operation::DEFAULT;
                match self {
                    $(Self::$id => { $(operation.$field = $value;)* })+
                }
                operation
            }
        }

        /// All routes of all ports.
        pub const ROUTES: &[Route] = &[$(Route {
            id: RouteId::$id,
            port: Port::$port,
            method: Method::$method,
            pattern: $pattern,
            access: Access::$access,
            summary: $summary,
            query: $query,
        },)+];
    };
}

routes! {
    ListRoot: Public Get "/api/v1/config", Known, "Lists the keys of the root namespace", READ_CONFIG_PARAMS,
        headers: VALUE_HEADERS, success: Success::Listing("a page of keys", &["KeyPage"]);
    ReadConfig: Public Get "/api/v1/config/{*path}", Known,
        "Reads the value of a key, or lists the keys of a namespace, depending on the path; `KEY:meta` reads the \
         key's metadata", READ_CONFIG_PARAMS,
        headers: VALUE_HEADERS, success: Success::ValueOrPage;
    WriteConfig: Public Put "/api/v1/config/{*path}", Known,
        "Writes a key directly, if the namespace does not require approval", WRITE_VALUE_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Value, success: Success::Json("the new version", &["WrittenView"]);
    DeleteConfig: Public Delete "/api/v1/config/{*path}", Known,
        "Deletes a key directly, if the namespace does not require approval", NONE,
        headers: IDEMPOTENCY_HEADERS, success: Success::Json("the new version", &["WrittenView"]);
    DescribeConfig: Public Patch "/api/v1/config/{*path}", Known,
        "Updates a key's description, tags, `final` flag or pins; the path must end with `:meta`", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["MetaPatch"]), accepted: PENDING_GOVERNANCE_RESPONSE;
    EffectiveRoot: Public Get "/api/v1/effective", Known, "Reads all values of the root namespace", READ_VIEW_PARAMS,
        headers: VIEW_HEADERS, success: Success::ViewOrValue;
    Effective: Public Get "/api/v1/effective/{*path}", Known,
        "Reads the effective view of a namespace, its own and inherited values: all keys, or one", READ_VIEW_PARAMS,
        headers: VIEW_HEADERS, success: Success::ViewOrValue;
    History: Public Get "/api/v1/history/{*path}", Known,
        "Lists the versions of a key, newest first; `KEY:diff` compares two versions", READ_HISTORY_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of versions, or the diff for KEY:diff",
            &["VersionPage", "VersionDiffView"]);
    DraftsRoot: Public Get "/api/v1/drafts", Known, "Lists the drafts of the root namespace", READ_DRAFTS_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of drafts", &["DraftPage"]);
    ReadDraft: Public Get "/api/v1/drafts/{*path}", Known,
        "Reads the draft of a key, or lists the drafts of a namespace, depending on the path", READ_DRAFTS_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a draft, or a page of drafts", &["DraftPage", "DraftView"]);
    WriteDraft: Public Put "/api/v1/drafts/{*path}", Known, "Writes the draft of a key", WRITE_DRAFT_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Value, success: Success::Json("the draft's digest", &["DraftWrittenView"]);
    DeleteDraft: Public Delete "/api/v1/drafts/{*path}", Known, "Deletes the draft of a key", NONE,
        headers: IDEMPOTENCY_HEADERS, success: Success::NoContent;
    ListPublishRequests: Public Get "/api/v1/publish-requests", Known,
        "Lists publish requests, newest first; a short page is not necessarily the last", LIST_REQUESTS_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of publish requests", &["PublishRequestPage"]);
    OpenPublishRequest: Public Post "/api/v1/publish-requests", Known,
        "Submits a change of one key, or a change set", SUBMIT_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["OpenRequestBody", "ChangeSetBody"]),
        success: Success::Created("the request", "PublishRequestView");
    DecidePublishRequest: Public Post "/api/v1/publish-requests/{id}/{action}", Known,
        "Decides a publish request; the action is `approve`, `reject`, `withdraw`, `publish` or `undo`",
        ACTION_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Optional("DecisionBody"),
        success: Success::Json("the request", &["PublishRequestView"]);
    Parse: Public Post "/api/v1/parse", Known,
        "Parses a configuration file into the changes of a change set, and stores nothing", PARSE_PARAMS,
        body: BodyKind::File, success: Success::Json("the file's keys, or the errors that it has", &["ParsedView"]);
    RollBack: Public Post "/api/v1/rollback/{*path}", Known,
        "Rolls back to an earlier version: immediately, or by a publish request if the namespace requires it",
        ACTION_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["RollbackBody"]),
        success: Success::Json("the new version", &["WrittenView"]), accepted: PENDING_REQUEST_RESPONSE;
    AdminRollBack: Public Post "/api/v1/admin/rollback", Known,
        "Rolls back to an earlier version, with the namespace and key in the body", ACTION_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["NamedRollbackBody"]),
        success: Success::Json("the new version", &["WrittenView"]), accepted: PENDING_REQUEST_RESPONSE;
    ListNamespaces: Public Get "/api/v1/namespaces", Known, "Lists the namespaces that the caller may read",
        parameters::LIST_NAMESPACES_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of namespaces", &["NamespacePage"]);
    CreateNamespace: Public Post "/api/v1/namespaces", Known, "Creates a namespace", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["CreateNamespaceBody"]),
        success: Success::Created("the created namespace", "NamespaceWrittenView");
    ReadNamespace: Public Get "/api/v1/namespaces/{*path}", Known,
        "Reads a namespace, or one part with the suffix `:roles`, `:schema`, `:workflow`, `:freeze` or `:webhooks`; \
         `:settings` reads all of `/`. For admins, webhooks include their delivery status", SINGLE_READ_PARAMS,
        success: Success::Json("the namespace, or the requested part",
            &["NamespaceView", "RolesView", "SchemaBindingView", "WorkflowView", "FreezeSettingView", "Webhooks"]);
    WriteNamespace: Public Put "/api/v1/namespaces/{*path}", Known,
        "Creates or replaces a namespace, or one part of it; a loosening change becomes a publish request", WRITE_NAMESPACE_PARAMS,
        headers: IDEMPOTENCY_HEADERS,
        body: BodyKind::Json(&["NamespaceSettings", "RolesView", "SchemaBindingView", "WorkflowView", "FreezeSettingView", "Webhooks"]),
        success: Success::Json("the updated namespace, or with `dryRun` what the write would do",
            &["NamespaceWrittenView", "SchemaReport"]), accepted: PENDING_GOVERNANCE_RESPONSE;
    DeleteNamespace: Public Delete "/api/v1/namespaces/{*path}", Known, "Deletes an empty namespace, or requests the deletion of a subtree", DELETE_NAMESPACE_PARAMS,
        headers: IDEMPOTENCY_HEADERS, success: Success::NoContent, accepted: PENDING_GOVERNANCE_RESPONSE;
    ListSchemas: Public Get "/api/v1/schemas", Known, "Lists the stored schemas that the caller may read", PAGED_READ_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of schemas", &["SchemaPage"]);
    ReadSchema: Public Get "/api/v1/schemas/{*path}", Known, "Reads a schema", READ_SCHEMA_PARAMS,
        success: Success::Json("the schema", &["SchemaView"]);
    WriteSchema: Public Put "/api/v1/schemas/{*path}", Known, "Stores the next revision of a schema", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&[]),
        success: Success::Json("the stored revision", &["SchemaWrittenView"]);
    DeleteSchema: Public Delete "/api/v1/schemas/{*path}", Known,
        "Deletes all revisions of a schema that nothing binds or refers to", NONE,
        headers: IDEMPOTENCY_HEADERS, success: Success::NoContent;
    ReadPublishRequest: Public Get "/api/v1/publish-requests/{id}", Known, "Reads one publish request", SINGLE_READ_PARAMS,
        success: Success::Json("the request", &["PublishRequestView"]);
    AuditRoot: Public Get "/api/v1/audit", Known, "Reads the audit trail of the whole cluster", READ_AUDIT_PARAMS,
        headers: AUDIT_HEADERS, success: Success::Audit;
    Audit: Public Get "/api/v1/audit/{*path}", Known,
        "Reads the audit trail of a namespace and its descendants", READ_AUDIT_PARAMS,
        headers: AUDIT_HEADERS, success: Success::Audit;
    AdminAuditRoot: Public Get "/api/v1/admin/audit", Known, "Alias of `/audit`", READ_AUDIT_PARAMS,
        headers: AUDIT_HEADERS, success: Success::Audit;
    AdminAudit: Public Get "/api/v1/admin/audit/{*path}", Known, "Alias of `/audit/{path}`", READ_AUDIT_PARAMS,
        headers: AUDIT_HEADERS, success: Success::Audit;
    WatchRoot: Public Get "/api/v1/watch", Known, "Streams the changes of the root namespace", WATCH_PARAMS,
        headers: WATCH_HEADERS, success: Success::Events;
    Watch: Public Get "/api/v1/watch/{*path}", Known, "Streams the changes of a namespace, in log order", WATCH_PARAMS,
        headers: WATCH_HEADERS, success: Success::Events;
    VerifyAudit: Public Get "/api/v1/audit:verify", Known,
        "Verifies the hash chain of the audit trail on this node; for admins of the root namespace", VERIFY_AUDIT_PARAMS,
        success: Success::Json("the verification result", &["AuditVerifyView"]);
    IssueKey: Public Post "/api/v1/keys", Known, "Issues an API key and returns its secret once", NONE,
        body: BodyKind::Json(&["IssueKeyBody"]),
        success: Success::Created("the key; its secret is never shown again", "KeyIssuedView");
    ListKeys: Public Get "/api/v1/keys", Known,
        "Lists the API keys that the caller administers; their hashes are never shown", PAGED_READ_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of API keys", &["ApiKeyPage"]);
    RevokeKey: Public Delete "/api/v1/keys/{*name}", Known, "Revokes an API key immediately", NONE,
        headers: IDEMPOTENCY_HEADERS, success: Success::NoContent;
    ClusterStatus: Public Get "/api/v1/admin/status", Known,
        "Reports the status of every cluster member; for admins of the root namespace", NONE,
        success: Success::Json("the members", &["ClusterStatusView"]);
    ReadIdentity: Public Get "/api/v1/admin/identity", Known, "Reads the authentication settings", SINGLE_READ_PARAMS;
    WriteIdentity: Public Put "/api/v1/admin/identity", Known,
        "Changes the authentication settings through a publish request", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&[]), accepted: PENDING_GOVERNANCE_RESPONSE;
    ReadStampKeys: Public Get "/api/v1/admin/stamp-keys", Known, "Lists the keys that verify stamps", SINGLE_READ_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("the keys", &["StampKeysView"]);
    AddStampKey: Public Post "/api/v1/admin/stamp-keys", Known, "Adds a stamp key once another admin approves", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["StampKey"]),
        success: Success::Json("the key was already registered", &["StampKey"]), accepted: PENDING_GOVERNANCE_RESPONSE;
    Erase: Public Post "/api/v1/erasures", Known, "Erases every copy of a value or text once another admin approves",
        ERASE_PARAMS, headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["ErasureBody"]),
        success: Success::Json("the copies that a dry run has found", &["ErasureView"]),
        accepted: Some(("the erasure awaits approval", "ErasureView"));
    SearchErasable: Public Post "/api/v1/erasures:search", Known, "Finds the places that contain a text, to erase them", NONE,
        body: BodyKind::Json(&["ErasureSearchBody"]), success: Success::Json("the places", &["ErasureSearchView"]);
    EncryptionKeys: Public Get "/api/v1/admin/encryption-keys", Known, "Counts the stored values by encryption key",
        ENCRYPTION_KEYS_PARAMS, success: Success::Json("the keys", &["EncryptionKeysView"]);
    Reencrypt: Public Post "/api/v1/admin/encryption-keys:reencrypt", Known,
        "Starts encrypting the secrets of a subtree with the current key", NONE, headers: IDEMPOTENCY_HEADERS,
        body: BodyKind::Json(&["ReencryptionBody"]), success: Success::Json("it has started", &["ReencryptionBody"]);
    ResetTime: Public Post "/api/v1/admin/reset-time", Known,
        "Sets the log's time back to the leader's clock once two root admins have asked", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["TimeResetBody"]),
        success: Success::Json("whether it is done", &["TimeResetView"]);
    ChangeMembership: Public Post "/api/v1/admin/membership", Known, "Adds or removes a member of the cluster", NONE,
        body: BodyKind::Json(&["MembershipBody"]),
        success: Success::Json("the node's membership", &["MembershipView"]);
    TransferLeader: Public Post "/api/v1/admin/transfer-leader", Known, "Transfers leadership to another node", NONE,
        body: BodyKind::Optional("TransferBody"), success: Success::Json("the new leader", &["LeaderView"]);
    TakeSnapshot: Public Post "/api/v1/admin/snapshot", Known, "Takes a snapshot on the responding node", NONE,
        success: Success::Json("the snapshot", &["SnapshotView"]);
    TakeBackup: Public Post "/api/v1/admin/backup", Known, "Takes a backup from the responding node", NONE,
        success: Success::Json("the backup", &["BackupView"]);
    ListBackups: Public Get "/api/v1/admin/backups", Known, "Lists the complete backups of the cluster", NONE,
        headers: LISTING_HEADERS, success: Success::Listing("the backups", &["BackupsView"]);
    Whoami: Public Get "/api/v1/whoami", Known, "Returns the caller's identity and roles", NONE,
        success: Success::Json("the caller", &["WhoamiView"]);
    Spring: Public Get "/spring/{root}/{application}/{profiles}", Known,
        "Reads the property sources of a Spring application; in `root`, `-` is a slash and `--` a hyphen", SPRING_FILE_PARAMS,
        protocol: Protocol::Spring,
        success: Success::Json("the environment", &["SpringEnvironment"]);
    SpringLabelled: Public Get "/spring/{root}/{application}/{profiles}/{label}", Known,
        "Reads the property sources of a Spring application, with the label `main` or `master`", NONE,
        protocol: Protocol::Spring,
        success: Success::Json("the environment", &["SpringEnvironment"]);
    OpenApi: Public Get "/api/v1/openapi.json", Open, "Returns this `OpenAPI` document", NONE;
    Health: Public Get "/health", Open, "Liveness probe; never depends on a quorum", NONE,
        success: Success::Json("the node is alive", &["HealthView"]);
    Ready: Public Get "/health/ready", Open, "Readiness probe", READINESS_PARAMS,
        success: Success::Json("the node is ready", &["HealthView"]);
    Metrics: Metrics Get "/metrics", Open, "Metrics in the text format of Prometheus", NONE;
    InternalStatus: Internal Get "/internal/v1/status", Operator, "Reports this node's view of the cluster", NONE;
    Initialise: Internal Post "/internal/v1/initialise", Operator, "Bootstraps the cluster, once", NONE;
    ChangeMembers: Internal Post "/internal/v1/membership", Operator, "Adds or removes a member of the cluster", NONE;
    MoveLeader: Internal Post "/internal/v1/transfer-leader", Operator, "Transfers leadership to another node", NONE;
    BeginBackup: Internal Post "/internal/v1/backup", Operator, "Starts a backup on this node", NONE;
    RegisterStampKey: Internal Post "/internal/v1/stamp-keys", Operator, "Adds a stamp key", NONE;
    RetireStampKey: Internal Post "/internal/v1/stamp-keys:retire", Operator, "Retires a stamp key", NONE;
    StampKeys: Internal Get "/internal/v1/stamp-keys", Operator, "Lists the stamp keys", NONE;
    GovernCluster: Internal Put "/internal/v1/governance", Operator, "Changes the cluster-wide governance", NONE;
    ClusterStanding: Internal Get "/internal/v1/governance", Operator, "Reads the cluster-wide governance", NONE;
    DeclareNamespace: Internal Put "/internal/v1/namespaces", Operator, "Creates or updates a namespace", NONE;
    Namespaces: Internal Get "/internal/v1/namespaces", Operator, "Lists all namespaces, or those of one object",
        NAMESPACES_BY_OBJECT_PARAMS;
    NamespaceStanding: Internal Get "/internal/v1/namespace-standing", Operator, "Reads a namespace's status", NAMESPACE_STATUS_PARAMS;
    CompareValues: Internal Post "/internal/v1/compare", Operator, "Lists the live values whose digests differ", NONE;
    ManagedKeys: Internal Get "/internal/v1/managed-keys", Operator,
        "Lists the keys that each `ConfigSet` of a namespace manages", NAMESPACE_STATUS_PARAMS;
    RecordManagedKeys: Internal Put "/internal/v1/managed-keys", Operator, "Records the keys that a `ConfigSet` manages", NONE;
    RecordManualChange: Internal Post "/internal/v1/manual-changes", Operator,
        "Audits a pause or hand edit of a `ConfigMap`", NONE;
    Projection: Internal Get "/internal/v1/projection", Operator,
        "Reads the published values of a projected namespace, as files", PROJECTION_PARAMS;
    Publications: Internal Get "/internal/v1/publications", Operator,
        "Lists the log entries that changed a projection's content", PUBLICATIONS_PARAMS;
    Follow: Internal Get "/internal/v1/watch", Operator, "Streams every change of the cluster, without values", NONE;
    ReleaseNamespace: Internal Post "/internal/v1/namespaces:release", Operator, "Releases a namespace's claim", NONE;
    SubmitRequest: Internal Post "/internal/v1/publish-requests", Operator, "Submits a publish request", NONE;
    PublishRequests: Internal Get "/internal/v1/publish-requests", Operator, "Lists publish requests by state", REQUESTS_BY_STATE_PARAMS;
    PublishRequest: Internal Get "/internal/v1/publish-requests/{id}", Operator, "Reads one publish request", NONE;
    ActOnRequest: Internal Post "/internal/v1/publish-requests/{id}", Operator,
        "Relays a review (`{id}:review`) or a withdrawal (`{id}:withdraw`), or reports a failed rollout (`{id}:undo`)", NONE;
    AddComment: Public Post "/api/v1/publish-requests/{id}/comments", Known, "Comments on a publish request", NONE,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["CommentBody"]),
        success: Success::Created("the comment", "CommentView");
    DismissApproval: Public Post "/api/v1/publish-requests/{id}/dismiss", Known,
        "Stops one person's approval from counting", NONE, headers: IDEMPOTENCY_HEADERS,
        body: BodyKind::Json(&["DismissalBody"]), success: Success::Json("the request", &["PublishRequestView"]);
    ActivateStandby: Public Post "/api/v1/publish-requests/{id}/activate", Known,
        "Activates a standby change, or ends its activation", ACTION_PARAMS, headers: IDEMPOTENCY_HEADERS,
        body: BodyKind::Json(&["ActivationBody"]), success: Success::Json("the activation", &["PublishRequestView"]);
    ListComments: Public Get "/api/v1/publish-requests/{id}/comments", Known,
        "Lists the comments on a publish request, oldest first", parameters::COMMENTS_PARAMS,
        headers: LISTING_HEADERS, success: Success::Listing("a page of comments", &["CommentPage"]);
    ListRevisions: Public Get "/api/v1/publish-requests/{id}/revisions", Known,
        "Lists the revisions of a publish request, and compares it with an earlier one", parameters::REVISIONS_PARAMS,
        success: Success::Json("the revisions", &["RevisionsView"]);
    Merge: Public Post "/api/v1/merge", Known, "Merges an edit of an earlier version with the live one, and stores nothing",
        NONE, body: BodyKind::Json(&["MergeBody"]), success: Success::Json("the result, or the conflicts", &["MergeView"]);
    PromotionSource: Public Post "/api/v1/promotion/source", Known,
        "Reads how far values or a request got, and what the request changed", NONE,
        body: BodyKind::Json(&["PromotionSourceBody"]), success: Success::Json("what there is to promote", &["PromotionSourceView"]);
    PromotionPlan: Public Post "/api/v1/promotion/plan", Known,
        "Merges a request's edits with another namespace's values, and stores nothing", NONE,
        body: BodyKind::Json(&["PromotionPlanBody"]), success: Success::Json("the changes and conflicts", &["PromotionPlanView"]);
    ActivityRoot: Public Get "/api/v1/activity", Known, "Lists the published changes of all namespaces, newest first",
        parameters::ACTIVITY_PARAMS, headers: LISTING_HEADERS, success: Success::Listing("a page of changes", &["ActivityPage"]);
    Activity: Public Get "/api/v1/activity/{*path}", Known, "Lists the published changes of a subtree, newest first",
        parameters::ACTIVITY_PARAMS, headers: LISTING_HEADERS, success: Success::Listing("a page of changes", &["ActivityPage"]);
    Now: Public Get "/api/v1/now", Known, "Lists rollouts, failures, freezes, temporary values and what waits for the caller",
        SINGLE_READ_PARAMS, success: Success::Json("the items, worst first", &["NowView"]);
    SearchRoot: Public Get "/api/v1/search", Known, "Searches the keys and values of all namespaces",
        parameters::SEARCH_PARAMS, headers: LISTING_HEADERS, success: Success::Listing("a page of matches", &["SearchPage"]);
    Search: Public Get "/api/v1/search/{*path}", Known, "Searches the keys and values of a subtree",
        parameters::SEARCH_PARAMS, headers: LISTING_HEADERS, success: Success::Listing("a page of matches", &["SearchPage"]);
    ReadersRoot: Public Get "/api/v1/readers", Known, "Lists the recent readers of the root namespace", READERS_PARAMS,
        success: Success::Json("the readers", &["ReadersView"]);
    Readers: Public Get "/api/v1/readers/{*path}", Known, "Lists the recent readers of a namespace", READERS_PARAMS,
        success: Success::Json("the readers", &["ReadersView"]);
    SpringFile: Public Get "/spring/{root}/{file}", Known,
        "Reads a Spring application's merged properties; `file` is `APPLICATION-PROFILES` with `.yml`, `.properties` \
         or `.json`", SPRING_FILE_PARAMS, protocol: Protocol::Spring, success: Success::File;
    ConsulRoot: Public Get "/v1/kv/", Known, "Lists the root namespace for Consul clients", CONSUL_PARAMS,
        protocol: Protocol::Consul;
    ConsulKv: Public Get "/v1/kv/{*path}", Known, "Reads effective values for Consul clients", CONSUL_PARAMS,
        protocol: Protocol::Consul;
    ConsulLeader: Public Get "/v1/status/leader", Open, "Tells Consul clients whether there is a leader",
        CONSUL_STATUS_PARAMS, protocol: Protocol::Consul;
    ConsulPeers: Public Get "/v1/status/peers", Open, "Health check for Consul clients", CONSUL_STATUS_PARAMS,
        protocol: Protocol::Consul;
    ConsulServices: Public Get "/v1/catalog/services", Open, "Health check for Consul clients; lists no services",
        CONSUL_STATUS_PARAMS, protocol: Protocol::Consul;
    ConsulAgent: Public Get "/v1/agent/self", Open, "Connection check for Consul clients; gives only a node name",
        CONSUL_STATUS_PARAMS, protocol: Protocol::Consul;
    AzureList: Public Get "/azure/{root}/kv", Known, "Lists effective values for Azure App Configuration clients",
        AZURE_LIST_PARAMS, protocol: Protocol::Azure;
    AzureKey: Public Get "/azure/{root}/kv/{*key}", Known, "Reads an effective value for Azure App Configuration clients",
        AZURE_KEY_PARAMS, protocol: Protocol::Azure;
    RolloutRoot: Public Get "/api/v1/rollouts", Known, "Reads the rollout of the root namespace", NONE,
        success: Success::Json("the rollout", &["RolloutView"]);
    Rollout: Public Get "/api/v1/rollouts/{*path}", Known, "Reads which published changes a namespace's applications get",
        NONE, success: Success::Json("the rollout", &["RolloutView"]);
    DecideRolloutRoot: Public Post "/api/v1/rollouts", Known, "Promotes or aborts the rollout of the root namespace",
        ACTION_PARAMS, headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["RolloutDecisionBody"]),
        success: Success::Json("the rollout", &["RolloutView"]);
    DecideRollout: Public Post "/api/v1/rollouts/{*path}", Known, "Promotes or aborts a rollout", ACTION_PARAMS,
        headers: IDEMPOTENCY_HEADERS, body: BodyKind::Json(&["RolloutDecisionBody"]),
        success: Success::Json("the rollout", &["RolloutView"]);
    RolloutState: Internal Get "/internal/v1/rollout", Operator, "Reads a namespace's rollout",
        NAMESPACE_STATUS_PARAMS;
    MoveRollout: Internal Post "/internal/v1/rollout", Operator, "Takes the next step of a rollout", NONE;
    LeaveService: Internal Post "/internal/v1/leave-service", Operator, "Makes a cut-off node unready for a while", NONE;
    ReportFailedDeploys: Internal Put "/internal/v1/failed-deploys", Operator, "Reports the failed deploys", NONE;
    ObserveRollout: Internal Put "/internal/v1/rollout-observation", Operator, "Reports a rollout's pods and checks",
        NAMESPACE_STATUS_PARAMS;
    PublishDeploy: Internal Post "/internal/v1/deploys", Operator, "Publishes a deploy without review", NONE;
    ReadDeploy: Internal Get "/internal/v1/deploys", Operator, "Reads how far a deploy has come", parameters::DEPLOY_PARAMS;
    WithdrawDeploy: Internal Post "/internal/v1/deploys:withdraw", Operator, "Takes back a deploy that is rolling out", NONE;
    AdmitDeploy: Public Post "/api/v1/admission/deploys", Open,
        "Tells admission whether the rules allow a deploy; answers 401 without its stamp, and stores nothing", NONE,
        body: BodyKind::Json(&[]);
    AdmitSecrets: Public Post "/api/v1/admission/secrets", Open,
        "Tells admission which of some keys are secrets; answers 401 without its stamp, and stores nothing", NONE,
        body: BodyKind::Json(&[]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes_are_unique_by_port_method_and_pattern() {
        for (index, first) in ROUTES.iter().enumerate() {
            for second in &ROUTES[index + 1..] {
                let same = (first.port, first.method, first.pattern) == (second.port, second.method, second.pattern);
                assert!(!same, "{:?} and {:?}", first.id, second.id);
            }
        }
    }

    #[test]
    fn operator_routes_are_exactly_internal_port_routes() {
        for row in ROUTES {
            let is_internal = row.port == Port::Internal;
            assert_eq!(is_internal, row.access == Access::Operator, "{:?}", row.id);
        }
    }
}
