//! Config namespaces: settings and claims.

mod freeze;
mod lineage;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::cluster_version::EFFECTIVE_VIEWS;
use crate::digest::Digest;
use crate::ids::{NamespacePath, Period, RequestId, Timestamp};
use crate::principal::{Actor, Principal};
use crate::safeguards::{SAFEGUARDS_LABEL, Safeguards};
use crate::webhook::WebhookTarget;

pub use self::freeze::Freeze;
pub(crate) use self::lineage::is_new_right;
pub use self::lineage::{
    effective_channels, effective_retention, effective_workflow, grants_new_right, inheritance_chain, is_authorized,
    iter_lineage, schema_lineage, strongest_role,
};
pub use crate::compat::namespace::*;

/// The label with the total soak time of a namespace's longest rollout. The operator sets it, and nodes refuse an automatic
/// undo whose window would end first.
pub const SOAK_LABEL: &str = "confman.io/soak";

/// Who holds which role here.
pub type RoleAssignments = BTreeMap<Role, BTreeSet<Principal>>;

/// What must happen before a change is published. What is left out is as in [`Workflow::REVIEWED`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Workflow {
    /// False lets publishers write directly; such writes are audited as unreviewed.
    pub require_approval: bool,
    /// Distinct eligible approvers needed, 1 to 16.
    pub min_approvers: u8,
    /// Who publishes what is approved; none: at once, in the name of the last approver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish: Option<PublishMode>,
    /// How a rollback is done; none: like any other change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollback: Option<RollbackMode>,
    /// Where people may ask and review; none: where the namespace is managed from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channels: Option<Channels>,
    /// Most keys that one request may change; none: as many as a request holds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_keys_per_request: Option<u16>,
    /// What a warning about a change does; none: it is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warnings: Option<WarningMode>,
    /// The undo window of a request that names none; none: that of the nearest ancestor that has one, else no undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_undo_window: Option<Period>,
    /// The longest undo window, zero for no undo; none: [`Self::MAX_UNDO_WINDOW`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_undo_window: Option<Period>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits; none: as in its
    /// ancestors, else the cluster's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protect_inherited: Option<bool>,
}

/// What a warning about a change does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WarningMode {
    /// It is shown to the submitter and the reviewers.
    Warn,
    /// The change is refused.
    Deny,
}

/// Who publishes what is approved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PublishMode {
    /// The last approval publishes.
    Automatic,
    /// A publisher publishes once enough people have approved.
    Manual,
}

/// How a rollback is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RollbackMode {
    /// A publisher rolls back at once; audited as such.
    Instant,
    /// By a publish request of operation `Rollback`.
    Reviewed,
}

/// Where people ask and review. At least one is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Channels {
    /// By objects, with the stamps of admission.
    pub kubernetes: bool,
    /// By the interface of the nodes, with a login of its own.
    pub http: bool,
}

/// One of the [`Channels`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Channel {
    /// Objects and stamps.
    Kubernetes,
    /// The interface of the nodes.
    Http,
}

impl Channels {
    /// Every one of them.
    pub const BOTH: Self = Self {
        kubernetes: true,
        http: true,
    };

    /// True if `channel` is open.
    pub const fn are_open_to(self, channel: Channel) -> bool {
        match channel {
            Channel::Kubernetes => self.kubernetes,
            Channel::Http => self.http,
        }
    }
}

/// How long superseded versions stay. Both limits must be exceeded before one is dropped; the live version, the one
/// before it and pinned ones always stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HistoryRetention {
    /// Versions of a key that stay at least, 2 or more.
    pub versions: u32,
    /// Days that a version stays at least.
    pub days: u32,
}

impl HistoryRetention {
    /// Fewest versions that it may keep: the live one and the one before it.
    pub const MIN_VERSIONS: u32 = 2;
}

/// The schema that a namespace's object must hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum SchemaBinding {
    /// JSON text of the schema itself, at most [`crate::schema::max_schema_bytes`].
    Inline(String),
    /// One revision of a stored schema.
    Stored(SchemaReference),
}

/// One revision of a stored schema; immutable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SchemaReference {
    /// Path behind `/schemas`; its nearest namespace's admins own it.
    pub path: NamespacePath,
    /// 1, 2, 3 … per path.
    pub revision: u64,
}

impl Workflow {
    /// Most approvers a namespace may ask for.
    pub const MAX_APPROVERS: u8 = 16;
    /// The longest undo window that a namespace may allow.
    pub const MAX_UNDO_WINDOW: Period = Period::from_secs(7 * 24 * 3600);

    /// Approval by one other person: the default.
    pub const REVIEWED: Self = Self {
        require_approval: true,
        min_approvers: 1,
        publish: None,
        rollback: None,
        channels: None,
        max_keys_per_request: None,
        warnings: None,
        default_undo_window: None,
        max_undo_window: None,
        protect_inherited: None,
    };

    /// Both rules at once: the stricter of each. A default is no rule, so that of `self` comes first.
    #[must_use]
    pub fn stricter(self, other: Self) -> Self {
        Self {
            require_approval: self.require_approval || other.require_approval,
            min_approvers: self.min_approvers.max(other.min_approvers),
            publish: self.publish.max(other.publish),
            rollback: self.rollback.max(other.rollback),
            channels: match (self.channels, other.channels) {
                (Some(one), Some(two)) => Some(Channels {
                    kubernetes: one.kubernetes && two.kubernetes,
                    http: one.http && two.http,
                }),
                (one, two) => one.or(two),
            },
            max_keys_per_request: self
                .max_keys_per_request
                .into_iter()
                .chain(other.max_keys_per_request)
                .min(),
            warnings: self.warnings.max(other.warnings),
            default_undo_window: self.default_undo_window.or(other.default_undo_window),
            max_undo_window: self.max_undo_window.into_iter().chain(other.max_undo_window).min(),
            protect_inherited: self.protect_inherited.max(other.protect_inherited),
        }
    }

    /// The cluster version that it needs.
    pub const fn cluster_version(self) -> u16 {
        let has_undo = self.default_undo_window.is_some() || self.max_undo_window.is_some();
        if self.protect_inherited.is_some() {
            EFFECTIVE_VIEWS
        } else if self.max_keys_per_request.is_some() || self.warnings.is_some() || has_undo {
            2
        } else {
            1
        }
    }

    /// The longest undo window that it allows.
    pub fn longest_undo_window(self) -> Period {
        self.max_undo_window.unwrap_or(Self::MAX_UNDO_WINDOW)
    }

    /// True if a change with a warning is refused.
    pub fn denies_warnings(self) -> bool {
        self.warnings == Some(WarningMode::Deny)
    }

    /// True if a publisher may roll back at once.
    pub fn allows_instant_rollback(self) -> bool {
        self.rollback == Some(RollbackMode::Instant)
    }

    /// True if what is approved waits for a publisher.
    pub fn waits_for_publisher(self) -> bool {
        self.publish == Some(PublishMode::Manual)
    }
}

impl Default for Workflow {
    fn default() -> Self {
        Self::REVIEWED
    }
}

/// The `ConfigNamespace` object that manages a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Claim {
    /// Kubernetes namespace of the object.
    pub kubernetes_namespace: String,
    /// Name of the object.
    pub name: String,
    /// UID of the object; an object recreated under the same name has another.
    pub uid: String,
}

/// What a declaration sets. The governance fields are covered by the governance stamp; the descriptive ones are not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NamespaceSettings {
    /// Descriptive: at most 128 bytes.
    #[serde(default)]
    pub display_name: Option<String>,
    /// Descriptive: at most 2 KiB.
    #[serde(default)]
    pub description: Option<String>,
    /// Descriptive: at most 64, of 63 and 256 bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// Who is told what happens here, at most 16. A stamp binds them too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<WebhookTarget>,
    /// Governance: the part that a stamp binds.
    pub governance: Governance,
}

/// The governance fields of a namespace. What is left out is as in [`Governance::inherited`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default = "Governance::inherited")]
pub struct Governance {
    /// Contact of the owning team, at most 256 bytes.
    pub owner: Option<String>,
    /// Whether role assignments of the parent also hold here. The workflow floor is inherited either way.
    pub inherit: bool,
    /// Role assignments, at most 256 subjects in all.
    pub roles: RoleAssignments,
    /// None: the floor of the ancestors.
    pub workflow: Option<Workflow>,
    /// What values must look like; none: whatever the ancestors ask for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<SchemaBinding>,
    /// How long superseded versions stay; none: as in the nearest ancestor that says, else for ever.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history_retention: Option<HistoryRetention>,
    /// Whether the namespace is deleted with its object, once nothing is in it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub goes_with_object: bool,
    /// When nothing is published here or below.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub freeze: Option<Freeze>,
}

impl Governance {
    /// Nothing of its own: everything as in the ancestors.
    pub fn inherited() -> Self {
        Self {
            owner: None,
            inherit: true,
            roles: RoleAssignments::new(),
            workflow: None,
            schema: None,
            history_retention: None,
            goes_with_object: false,
            freeze: None,
        }
    }

    /// The cluster version that it needs.
    pub fn cluster_version(&self) -> u16 {
        let of_freeze = 1 + u16::from(self.freeze.is_some());
        self.workflow.map_or(1, Workflow::cluster_version).max(of_freeze)
    }

    /// The stored schema that this binds and what held `before` did not. Who binds it must be allowed to read it, since what a schema
    /// would break quotes it; what was bound stays.
    pub fn newly_bound(&self, before: Option<&Self>) -> Option<&SchemaReference> {
        match &self.schema {
            Some(SchemaBinding::Stored(reference)) => {
                let was_bound = before.is_some_and(|before| before.schema == self.schema);
                (!was_bound).then_some(reference)
            }
            Some(SchemaBinding::Inline(_)) | None => None,
        }
    }

    /// The inline schema that this binds and what held `before` did not. The same goes for the stored schemas that it refers to.
    pub fn newly_inlined(&self, before: Option<&Self>) -> Option<&str> {
        match &self.schema {
            Some(SchemaBinding::Inline(text)) if before.is_none_or(|before| before.schema != self.schema) => Some(text),
            Some(_) | None => None,
        }
    }
}

impl NamespaceSettings {
    /// Longest display name in bytes.
    pub const MAX_DISPLAY_NAME_BYTES: usize = 128;
    /// Longest description in bytes.
    pub const MAX_DESCRIPTION_BYTES: usize = 2048;
    /// Most labels.
    pub const MAX_LABELS: usize = 64;
    /// Longest name of a label in bytes.
    pub const MAX_LABEL_NAME_BYTES: usize = 63;
    /// Longest value of a label in bytes.
    pub const MAX_LABEL_VALUE_BYTES: usize = 256;

    /// The cluster version that they need.
    pub fn cluster_version(&self) -> u16 {
        if self.webhooks.iter().any(|target| target.values.is_some()) {
            return EFFECTIVE_VIEWS;
        }
        self.governance.cluster_version()
    }

    /// The rollouts and the watch in their label; empty without one.
    pub fn safeguards(&self) -> Safeguards {
        let label = self.labels.get(SAFEGUARDS_LABEL);
        label.and_then(|text| Safeguards::parse(text).ok()).unwrap_or_default()
    }

    /// Settings of these governance fields and nothing else.
    pub fn from_governance(governance: Governance) -> Self {
        Self {
            display_name: None,
            description: None,
            labels: BTreeMap::new(),
            webhooks: Vec::new(),
            governance,
        }
    }
}

impl Governance {
    /// Longest owner in bytes.
    pub const MAX_OWNER_BYTES: usize = 256;
    /// Most subjects in all role assignments together.
    pub const MAX_SUBJECTS: usize = 256;
}

impl fmt::Display for Claim {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.kubernetes_namespace, self.name)
    }
}

/// A config namespace as replicated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConfigNamespace {
    /// Its path.
    pub path: NamespacePath,
    /// The object that manages it; none for `/` until one adopts it, and after its object is deleted.
    pub claim: Option<Claim>,
    /// Its settings.
    pub settings: NamespaceSettings,
    /// Digest of the governance stamp in force; none where no stamp made it.
    pub governance_stamp: Option<Digest>,
    /// Proposal time of creation.
    pub created_at: Timestamp,
    /// Who created it.
    pub created_by: Principal,
    /// Proposal time of the last change.
    pub updated_at: Timestamp,
    /// Who changed it last.
    pub updated_by: Principal,
    /// Log index of the last change.
    pub revision: u64,
    /// The last request for looser settings, open or refused; none once the settings have changed since.
    #[serde(default)]
    pub governance_request: Option<RequestId>,
}

impl ConfigNamespace {
    /// What this namespace itself asks for; `/` always asks for something, so that saying nothing there lifts no floor.
    pub fn own_workflow(&self) -> Option<Workflow> {
        let root_default = self.path.is_root().then_some(Workflow::REVIEWED);
        self.settings.governance.workflow.or(root_default)
    }

    /// The strongest role that this namespace itself assigns to `actor`.
    fn own_role(&self, actor: &Actor) -> Option<Role> {
        let strongest_first = self.settings.governance.roles.iter().rev();
        let mut held = strongest_first.filter(|(_, subjects)| actor.is_among(subjects));
        held.next().map(|(role, _)| *role)
    }
}

/// Digest of what the governance stamp binds: the governance fields of a namespace, and who is told what happens there.
pub fn governance_digest(settings: &NamespaceSettings) -> Digest {
    let inline_schema = match &settings.governance.schema {
        Some(SchemaBinding::Inline(text)) => Some(Digest::of(text.as_bytes())),
        Some(SchemaBinding::Stored(_)) | None => None,
    };
    governance_digest_with(settings, inline_schema)
}

/// The same for whoever knows of the inline schema only its digest, SHA-256 of its text.
pub fn governance_digest_with(settings: &NamespaceSettings, inline_schema: Option<Digest>) -> Digest {
    let mut governance = settings.governance.clone();
    if inline_schema.is_some() {
        governance.schema = None;
    }
    Digest::of_canonical(&GovernanceDigestInput {
        safeguards: Some(settings.safeguards()).filter(Safeguards::is_bound_by_stamp),
        governance,
        inline_schema,
        webhooks: &settings.webhooks,
    })
}

/// What a governance stamp binds.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct GovernanceDigestInput<'a> {
    #[serde(flatten)]
    governance: Governance,
    #[serde(skip_serializing_if = "Option::is_none")]
    inline_schema: Option<Digest>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    webhooks: &'a [WebhookTarget],
    #[serde(skip_serializing_if = "Option::is_none")]
    safeguards: Option<Safeguards>,
}
