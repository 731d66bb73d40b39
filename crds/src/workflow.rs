//! Governance settings of a namespace: approval workflow, freeze, value schema and history retention.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use crate::review_rules::{ApproverRule, PullRequestSource};
use crate::validation::byte_limit;

/// The approval rules that a change must satisfy before it is published; see `docs/concepts/approvals.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(remote = "Self", rename_all = "camelCase")]
#[schemars(rename = "Workflow")]
#[garde(allow_unvalidated)]
pub struct Workflow {
    /// Whether changes need approval. If false, the role `publisher` can write directly over HTTP, which is audited as
    /// unreviewed. Default: true on `/` or with `minApprovers`, else inherited.
    #[serde(default = "default_require_approval")]
    #[schemars(skip_serializing_if = "is_inherited")]
    pub require_approval: bool,
    /// Number of distinct people, other than the requester, who must approve: 0 to 16. 0 needs `requireApproval: false`,
    /// and publishes the requests of the role `publisher` unreviewed. Default: inherited, else 1.
    #[serde(default = "default_min_approvers")]
    #[schemars(skip_serializing_if = "is_inherited")]
    #[garde(range(min = 0, max = 16))]
    pub min_approvers: i32,
    /// How an approved change is published. The generated CRD replaces this text with that of [`PublishMode`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub publish: Option<PublishMode>,
    /// Whether a rollback needs approval. The generated CRD replaces this text with that of [`RollbackMode`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback: Option<RollbackMode>,
    /// Where people can submit and review: `kubernetes`, `http` or both. Default: inherited, else the channel through
    /// which the namespace is managed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 2))]
    pub channels: Vec<Channel>,
    /// Maximum number of keys that one request can change; 1 forbids change sets. Default: inherited, else 2000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 2000))]
    pub max_keys_per_request: Option<i32>,
    /// Whether warnings block a change. The generated CRD replaces this text with that of [`WarningMode`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warnings: Option<WarningMode>,
    /// The undo window of requests that set no `undoWindow`, such as `1h`. Default: inherited, else none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"), length(max = 32))]
    pub default_undo_window: Option<String>,
    /// The longest undo window, at most `7d`; `0s` forbids undo. Raising it needs approval. Default: inherited, else
    /// `7d`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"), length(max = 32))]
    pub max_undo_window: Option<String>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. `true` also
    /// binds its descendants, and turning it off needs approval. Default: inherited, else true, except below the
    /// accepted deploys of a cluster from before 0.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect_inherited: Option<bool>,
    /// Whether every change here and below, except of a secret, is undone automatically if its rollout or watch fails,
    /// until `maxUndoWindow` has passed. A request opts out with `undoWindow: 0s`. Turning it off needs
    /// approval. Default: inherited, else false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auto_undo: Option<bool>,
    /// Up to 32 rules that require approvals from given users or groups for given keys. Every matching rule applies,
    /// including those of ancestors. Removing or weakening one needs approval.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub approvers: Vec<ApproverRule>,
    /// Counts the approvals of the merged pull requests behind a change, which the nodes verify with the forge. Not
    /// inherited. Setting or changing it needs approval. Default: only approvals in Confman count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub pull_requests: Option<PullRequestSource>,
    /// True if the manifest leaves out `requireApproval`. It stays left out while `require_approval` is true.
    #[serde(skip)]
    pub omits_require_approval: bool,
    /// True if the manifest leaves out `minApprovers`. It stays left out while `min_approvers` is 1.
    #[serde(skip)]
    pub omits_min_approvers: bool,
}

const REQUIRE_APPROVAL: &str = "requireApproval";
const MIN_APPROVERS: &str = "minApprovers";

/// The workflow `{}`, which sets nothing itself.
impl Default for Workflow {
    fn default() -> Self {
        Self {
            require_approval: default_require_approval(),
            min_approvers: default_min_approvers(),
            publish: None,
            rollback: None,
            channels: Vec::new(),
            max_keys_per_request: None,
            warnings: None,
            default_undo_window: None,
            max_undo_window: None,
            protect_inherited: None,
            auto_undo: None,
            approvers: Vec::new(),
            pull_requests: None,
            omits_require_approval: true,
            omits_min_approvers: true,
        }
    }
}

impl Workflow {
    /// Returns `false` if `requireApproval` is left out.
    pub fn sets_require_approval(&self) -> bool {
        !self.omits_require_approval || self.require_approval != default_require_approval()
    }

    /// Returns `false` if `minApprovers` is left out.
    pub fn sets_min_approvers(&self) -> bool {
        !self.omits_min_approvers || self.min_approvers != default_min_approvers()
    }
}

impl<'de> Deserialize<'de> for Workflow {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(WorkflowVisitor)
    }
}

struct WorkflowVisitor;

impl<'de> de::Visitor<'de> for WorkflowVisitor {
    type Value = Workflow;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("struct Workflow")
    }

    fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Workflow, A::Error> {
        let mut members = RecordedMembers { map, names: Vec::new() };
        let workflow = Workflow::deserialize(de::value::MapAccessDeserializer::new(&mut members))?;
        let omits = |name| !members.names.iter().any(|member| member == name);
        Ok(Workflow {
            omits_require_approval: omits(REQUIRE_APPROVAL),
            omits_min_approvers: omits(MIN_APPROVERS),
            ..workflow
        })
    }
}

/// Records the names of an object's members. It does not buffer their values, so an error keeps its field path.
struct RecordedMembers<A> {
    map: A,
    names: Vec<String>,
}

impl<'de, A: de::MapAccess<'de>> de::MapAccess<'de> for RecordedMembers<A> {
    type Error = A::Error;

    fn next_key_seed<K: de::DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        let Some(name) = self.map.next_key::<String>()? else {
            return Ok(None);
        };
        let key = seed.deserialize(de::value::StrDeserializer::new(&name))?;
        self.names.push(name);
        Ok(Some(key))
    }

    fn next_value_seed<V: de::DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

impl Serialize for Workflow {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut json = Self::serialize(self, serde_json::value::Serializer).map_err(ser::Error::custom)?;
        if let Some(members) = json.as_object_mut() {
            members.retain(|name, _| match name.as_str() {
                REQUIRE_APPROVAL => self.sets_require_approval(),
                MIN_APPROVERS => self.sets_min_approvers(),
                _ => true,
            });
        }
        json.serialize(serializer)
    }
}

/// Keeps a default out of the CRD, since the API server would write it into the object.
const fn is_inherited<T>(_: &T) -> bool {
    true
}

/// A period during which publishing in the namespace is blocked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[garde(allow_unvalidated)]
pub struct Freeze {
    /// When the freeze starts, as an RFC 3339 time. Default: now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub from: Option<String>,
    /// When the freeze ends, as an RFC 3339 time. Default: it lasts until it is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub until: Option<String>,
    /// Why publishing is frozen; shown on the requests that wait for the freeze to end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(adapt(byte_limit), length(bytes, max = 256))]
    pub reason: Option<String>,
}

fn default_require_approval() -> bool {
    true
}

fn default_min_approvers() -> i32 {
    1
}

/// How an approved change is published. `automatic`: by the last approval. `manual`: by a reviewer. Default:
/// inherited, else `automatic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PublishMode {
    /// The last approval publishes the change.
    Automatic,
    /// A reviewer publishes the change once it is approved.
    Manual,
}

/// Whether a rollback needs approval. `instant`: a publisher or admin rolls one key back without approval. `reviewed`:
/// it needs approval. Default: inherited, else `reviewed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RollbackMode {
    /// A publisher or admin rolls one key back without approval.
    Instant,
    /// A rollback needs an approved publish request.
    Reviewed,
}

/// Which warnings block a change. `warn`: none. `deny`: invalid files, changed types and unrenderable keys.
/// Default: inherited, else those that break a file that parses, or a format that is in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WarningMode {
    /// Warnings are only shown to submitters and reviewers.
    Warn,
    /// A change that has a warning is rejected.
    Deny,
}

/// How requests and reviews are submitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Channel {
    /// Through Kubernetes objects.
    Kubernetes,
    /// Through the nodes' HTTP API.
    Http,
}

/// The JSON Schema for a namespace's values: exactly one of `inline`, `ref` and `configMapRef`; see
/// `docs/guides/schemas.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "[has(self.inline), has(self.ref), has(self.configMapRef)].filter(given, given).size() == 1",
     "message": "give exactly one of inline, ref and configMapRef"}
]))]
pub struct Schema {
    /// The schema as JSON text: at most 262144 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 2, max = 262_144))]
    pub inline: Option<String>,
    /// One revision of a schema that is stored in the cluster.
    #[serde(default, rename = "ref", skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub reference: Option<SchemaReference>,
    /// A schema in a `ConfigMap` in the same Kubernetes namespace, pinned by its digest: an edit takes effect only with
    /// a new digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub config_map_ref: Option<SchemaConfigMapRef>,
}

/// A `ConfigMap` entry, pinned by its digest: an edit of the entry takes effect only with a new digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct SchemaConfigMapRef {
    /// Name of the `ConfigMap`, in the same Kubernetes namespace.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub name: String,
    /// Key of the `ConfigMap` entry, such as `schema.json`. The entry holds JSON text of at most 1 MiB.
    #[schemars(regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub key: String,
    /// SHA-256 of the entry: `sha256:` followed by the 64 hex digits that `sha256sum` prints.
    #[schemars(regex(pattern = r"^sha256:[0-9a-f]{64}$"))]
    #[garde(length(chars, max = 71))]
    pub digest: String,
}

/// One revision of a stored schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct SchemaReference {
    /// Path of the schema under `/api/v1/schemas`, such as `/teams/payments`.
    #[garde(length(chars, min = 1, max = 512))]
    pub path: String,
    /// Revision number of the schema, starting at 1.
    #[garde(range(min = 1))]
    pub revision: i64,
}

/// How long superseded versions are retained; a version is dropped only when it exceeds both limits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct HistoryRetention {
    /// Minimum number of versions to retain per key: 2 or more.
    #[garde(range(min = 2, max = 1_000_000))]
    pub versions: i32,
    /// Minimum number of days to retain a version.
    #[garde(range(min = 0, max = 36_500))]
    pub days: i32,
    /// Whether the limits also apply every hour, and to deleted keys, deleted namespaces and closed requests. The nodes
    /// set it whenever the limits are set or edited, so send it only to extend older retention, which needs approval.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[garde(skip)]
    pub all_copies: bool,
}
