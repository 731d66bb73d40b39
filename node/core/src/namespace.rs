//! Config namespaces and their settings: roles, workflow, schema binding, retention, and the claim of the managing
//! object. `lineage` resolves the settings that a namespace inherits.

mod document;
mod fields;
mod freeze;
mod json;
mod lineage;
pub(crate) mod rollout_record;
mod temporary_role;
mod used_pull_requests;
mod workflow;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::rollout_record::Rollout;
use crate::access::Role;
use crate::canonical_json::canonical_json;
use crate::cluster_version::{BindingVersion, Feature};
use crate::deploy_scope::DEPLOYS_LABEL;
use crate::digest::Digest;
use crate::identity::{Forge, Identity};
use crate::ids::{NamespacePath, RequestId, Timestamp};
use crate::principal::{Actor, Principal};
use crate::review_rules::{PullRequestSource, ReviewRules};
use crate::rollout_settings::{RolloutSettings, RolloutSettingsCache, SAFEGUARDS_LABEL};
use crate::webhook::WebhookTarget;

pub use self::document::SettingsDocument;
pub use self::fields::SettingsField;
pub use self::freeze::Freeze;
use self::json::GovernanceJson;
pub use self::json::WorkflowSettings;
pub(crate) use self::lineage::effective_retention;
pub(crate) use self::lineage::{admin_end, is_authorized_permanently, is_new_right, overseeing_lineage};
pub use self::lineage::{
    approver_rules, effective_channels, effective_workflow, grants_new_right, inheritance_chain, is_authorized,
    iter_lineage, role_chain, role_end, schema_lineage, strongest_role,
};
pub use self::temporary_role::{RoleClock, TemporaryRole};
pub use self::workflow::{Channel, Channels, OmittedFields, PublishMode, RollbackMode, WarningMode, Workflow};
pub(crate) use used_pull_requests::RejectedValue;
pub use used_pull_requests::UsedPullRequests;

/// The label that holds the total soak time of a namespace's longest rollout. The operator sets it, and nodes reject a
/// request with `autoUndo` whose undo window is not longer than that.
pub const SOAK_LABEL: &str = "confman.io/soak";

pub type RoleAssignments = BTreeMap<Role, BTreeSet<Principal>>;

/// Retention of old versions. A version is deleted only when it exceeds both the `versions` and the `days` limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HistoryRetention {
    /// Minimum number of versions to keep per key: 2 or more.
    // The live version, the one before it and pinned versions are always kept.
    #[cfg_attr(feature = "openapi", schema(minimum = 2))]
    pub versions: u32,
    /// Minimum number of days to keep a version.
    pub days: u32,
    /// Whether the limits also apply every hour, and to deleted keys, deleted namespaces and closed requests. The nodes
    /// set it whenever the limits are set or edited, so send it only to extend older retention, which needs approval.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_copies: bool,
}

impl HistoryRetention {
    /// The lowest allowed value of `versions`: the live version and the one before it are always kept.
    pub(crate) const MIN_VERSIONS: u32 = 2;

    pub(crate) const fn for_all_copies(self) -> Self {
        Self {
            all_copies: true,
            ..self
        }
    }

    /// The minimum cluster version that supports the fields in use.
    pub(crate) const fn min_cluster_version(self) -> u16 {
        let Self {
            all_copies,
            // Every cluster version has these.
            versions: _,
            days: _,
        } = self;
        if all_copies { Feature::Sweeps.version() } else { 1 }
    }
}

/// A namespace's JSON Schema: either `inline`, or a reference to a `stored` one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum SchemaBinding {
    /// JSON text of the schema itself.
    Inline(String),
    /// One revision of a schema that is stored under `/api/v1/schemas`.
    Stored(SchemaReference),
}

/// One revision of a stored schema.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SchemaReference {
    /// Path of the schema under `/api/v1/schemas`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub path: NamespacePath,
    /// Revision of the schema, counted from 1.
    pub revision: u64,
}

/// A namespace's *claim*: the `ConfigNamespace` object that manages it, which keeps others from declaring its path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Claim {
    pub kubernetes_namespace: String,
    pub name: String,
    /// The object's UID, which distinguishes it from an object recreated under the same name.
    pub uid: String,
}

/// What a namespace remembers of its deleted `ConfigNamespace` object, until another one claims it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReleasedClaim {
    pub claim: Claim,
    /// From when the object's roles and webhooks can be ended. `None` once they have been, or if they stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grants_end_at: Option<Timestamp>,
}

/// The settings of a namespace. The governance stamp covers `governance`, `webhooks` and the checks and watch in the
/// safeguards label, and the label that accepts deploys, but not the descriptive fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NamespaceSettings {
    /// A name for display, at most 128 bytes.
    #[serde(default)]
    pub display_name: Option<String>,
    /// A free-text description, at most 2 KiB.
    #[serde(default)]
    pub description: Option<String>,
    /// At most 64 labels, with names of up to 63 bytes and values of up to 256.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The targets notified of events in this namespace; at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<WebhookTarget>,
    pub governance: Governance,
    /// Caches the result of [`Self::rollout_settings`]. Leave it at its default.
    #[serde(skip)]
    pub rollout_settings_cache: RolloutSettingsCache,
}

/// The rules of a namespace: roles, workflow, schema, inheritance, retention and freeze. Loosening them needs the
/// approval of other admins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "GovernanceJson", into = "GovernanceJson")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(rename_all = "camelCase"))]
pub struct Governance {
    /// Contact details of the team that owns the namespace: at most 256 bytes.
    pub owner: Option<String>,
    /// Whether the namespace inherits roles, schemas and values from its ancestors. The ancestors' workflow applies
    /// even if this is false.
    #[cfg_attr(feature = "openapi", schema(required = false, default = true))]
    pub inherit: bool,
    /// Whether the namespace inherits roles. If false, it still inherits values, schemas and workflow, and root admins
    /// keep their role.
    #[cfg_attr(feature = "openapi", schema(required = false, default = true))]
    pub inherit_roles: bool,
    /// Role assignments.
    #[cfg_attr(feature = "openapi", schema(value_type = crate::openapi::RolesSchema, required = false))]
    pub roles: RoleAssignments,
    /// Roles that end by themselves: at most 64.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<TemporaryRole>, required = false))]
    pub temporary_roles: BTreeSet<TemporaryRole>,
    /// Approval rules for changes. Default: inherited from the ancestors.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<WorkflowSettings>))]
    pub workflow: Option<Workflow>,
    /// The rest of the workflow. Must be empty if `workflow` is `None`.
    #[cfg_attr(feature = "openapi", schema(ignore = true))]
    pub review_rules: ReviewRules,
    /// JSON Schema that validates the values, in addition to the ancestors' schemas.
    pub schema: Option<SchemaBinding>,
    /// Retention of old versions. Default: that of the nearest ancestor that sets one, else keep all.
    pub history_retention: Option<HistoryRetention>,
    /// For a namespace that a `ConfigNamespace` object manages: whether it is deleted with the object, provided that it
    /// is empty.
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub goes_with_object: bool,
    /// A period during which nothing is published in the namespace or its descendants.
    pub freeze: Option<Freeze>,
}

impl Governance {
    /// Governance that sets nothing itself and inherits everything.
    pub fn inherited() -> Self {
        Self {
            owner: None,
            inherit: true,
            inherit_roles: true,
            roles: RoleAssignments::new(),
            temporary_roles: BTreeSet::new(),
            workflow: None,
            review_rules: ReviewRules::default(),
            schema: None,
            history_retention: None,
            goes_with_object: false,
            freeze: None,
        }
    }

    /// Returns whether the roles of the ancestors apply here, which either of two settings can prevent.
    pub const fn gets_roles_from_above(&self) -> bool {
        self.inherit && self.inherit_roles
    }

    /// Everyone whom a role names, even one that has ended. A subject can appear more than once.
    pub fn subjects(&self) -> impl Iterator<Item = &Principal> {
        let temporary = self.temporary_roles.iter().map(|grant| &grant.subject);
        self.roles.values().flatten().chain(temporary)
    }

    /// The permanent roles, and the temporary ones that have not ended at `time`.
    pub fn roles_at(&self, time: Timestamp) -> RoleAssignments {
        let lasting = self.temporary_roles.iter().filter(|grant| !grant.has_ended(time));
        join_roles(&self.roles, lasting)
    }

    /// The stored schema that `self` binds and `before` did not. The user who binds it must be allowed to read it,
    /// because violation messages quote it. An existing binding is not checked again.
    pub fn newly_bound_schema(&self, before: Option<&Self>) -> Option<&SchemaReference> {
        match &self.schema {
            Some(SchemaBinding::Stored(reference)) => {
                let was_bound = before.is_some_and(|before| before.schema == self.schema);
                (!was_bound).then_some(reference)
            }
            Some(SchemaBinding::Inline(_)) | None => None,
        }
    }

    /// The inline schema that `self` binds and `before` did not. The user who binds it must be allowed to read the
    /// stored schemas that it refers to.
    pub fn new_inline_schema(&self, before: Option<&Self>) -> Option<&str> {
        match &self.schema {
            Some(SchemaBinding::Inline(text)) if before.is_none_or(|before| before.schema != self.schema) => Some(text),
            Some(_) | None => None,
        }
    }
}

/// The `permanent` roles together with the `temporary` ones.
pub(crate) fn join_roles<'a>(
    permanent: &RoleAssignments,
    temporary: impl IntoIterator<Item = &'a TemporaryRole>,
) -> RoleAssignments {
    let mut roles = permanent.clone();
    for grant in temporary {
        roles.entry(grant.role).or_default().insert(grant.subject.clone());
    }
    roles
}

impl NamespaceSettings {
    pub(crate) const MAX_DISPLAY_NAME_BYTES: usize = 128;
    pub(crate) const MAX_DESCRIPTION_BYTES: usize = 2048;
    pub(crate) const MAX_LABELS: usize = 64;
    pub(crate) const MAX_LABEL_NAME_BYTES: usize = 63;
    pub(crate) const MAX_LABEL_VALUE_BYTES: usize = 256;

    /// These settings as they are understood before cluster version 4, where an omitted `requireApproval` is true and an
    /// omitted `minApprovers` is 1.
    #[must_use]
    pub const fn with_explicit_defaults(mut self) -> Self {
        if let Some(workflow) = &mut self.governance.workflow {
            workflow.omitted = OmittedFields::None;
        }
        self
    }

    /// These settings with their retention applied to all copies, or `None` if that changes nothing.
    pub(crate) fn with_all_copies(&self) -> Option<Self> {
        let retention = self.governance.history_retention.filter(|it| !it.all_copies)?;
        let mut settings = self.clone();
        settings.governance.history_retention = Some(retention.for_all_copies());
        Some(settings)
    }

    /// Whether the nodes store these settings for `declared`, to which they may add `historyRetention.allCopies`.
    pub fn is_stored_form_of(&self, declared: &Self) -> bool {
        self == declared || declared.with_all_copies().as_ref() == Some(self)
    }

    /// The rules of the namespace's rollouts and watch.
    pub fn rollout_settings(&self) -> RolloutSettings {
        let label = self.labels.get(SAFEGUARDS_LABEL);
        label.map_or_default(|text| self.rollout_settings_cache.get(text))
    }

    /// Takes over the text in which `stored` holds the same rollout rules. Another text would count as a change, and
    /// be validated again.
    pub fn keep_rollout_text(&mut self, stored: &Self) {
        let rules = self.rollout_settings();
        if let Some(text) = stored.labels.get(SAFEGUARDS_LABEL)
            && !rules.is_empty()
            && rules == stored.rollout_settings()
        {
            self.labels.insert(SAFEGUARDS_LABEL.to_owned(), text.clone());
        }
    }

    /// Replaces the rules of the namespace's rollouts and watch.
    pub(crate) fn set_rollout_settings(&mut self, rollout_settings: &RolloutSettings) {
        if rollout_settings.is_empty() {
            self.labels.remove(SAFEGUARDS_LABEL);
        } else {
            self.labels
                .insert(SAFEGUARDS_LABEL.to_owned(), canonical_json(rollout_settings));
        }
        self.rollout_settings_cache = RolloutSettingsCache::default();
    }

    pub fn from_governance(governance: Governance) -> Self {
        Self {
            display_name: None,
            description: None,
            labels: BTreeMap::new(),
            webhooks: Vec::new(),
            governance,
            rollout_settings_cache: RolloutSettingsCache::default(),
        }
    }
}

impl Governance {
    pub(crate) const MAX_OWNER_BYTES: usize = 256;
    /// Maximum subjects in a namespace's role assignments, summed over all roles.
    pub(crate) const MAX_SUBJECTS: usize = 256;
    pub(crate) const MAX_TEMPORARY_ROLES: usize = 64;
}

impl fmt::Display for Claim {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.kubernetes_namespace, self.name)
    }
}

/// The replicated record of a config namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConfigNamespace {
    pub path: NamespacePath,
    /// The managing object. `None` if no object has adopted the namespace, or the object was deleted.
    pub claim: Option<Claim>,
    pub settings: NamespaceSettings,
    /// Digest of the governance stamp in force; `None` if the settings did not come from a stamp.
    pub governance_stamp: Option<Digest>,
    /// Proposal time of creation.
    pub created_at: Timestamp,
    pub created_by: Principal,
    /// Proposal time of the last change.
    pub updated_at: Timestamp,
    pub updated_by: Principal,
    /// Log index of the last change.
    pub revision: u64,
    /// The last governance request for looser settings, unless it was published. Cleared when the governance settings
    /// change.
    #[serde(default)]
    pub governance_request: Option<RequestId>,
    /// Only pull requests that were merged later can approve a request. Advances when `workflow.pullRequests` is set,
    /// when a rejection does not fit into [`UsedPullRequests`], and past the pull requests of each published request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pull_requests_merged_after: Option<Timestamp>,
    /// This is not a setting. Volumes store it in a field of its own.
    #[serde(skip)]
    pub pull_request_ledger: Option<Arc<UsedPullRequests>>,
    /// The progress of the namespace's rollout. It is not a setting, and volumes store it in a field of its own.
    #[serde(skip)]
    pub rollout: Option<Arc<Rollout>>,
    /// When the schema was bound. It is not a setting, so no client can set or lose it.
    #[serde(skip)]
    pub schema_bound_at: BindingVersion,
    /// True if an ancestor had nested keys at this path when the namespace was created, from cluster version 5 on. The
    /// ancestor then answers Consul's readers for as long as it has any.
    #[serde(skip)]
    pub created_over_keys: bool,
    /// Set while the namespace has lost its object, from cluster version 10 on. It is not a setting.
    #[serde(skip)]
    pub released: Option<Arc<ReleasedClaim>>,
    /// See [`Self::judged_by`].
    #[serde(skip)]
    pub role_clock: RoleClock,
}

impl ConfigNamespace {
    /// Returns what `schema_bound_at` becomes if settings with `schema` take effect at `cluster_version`. Settings that
    /// repeat the present schema do not bind it again.
    pub fn binding_version(&self, schema: Option<&SchemaBinding>, cluster_version: u16) -> BindingVersion {
        match schema {
            None => BindingVersion::default(),
            Some(_) if schema == self.settings.governance.schema.as_ref() => self.schema_bound_at,
            Some(_) => BindingVersion::at(cluster_version),
        }
    }

    /// What this namespace's own workflow requires. `/` always has one, so that leaving it unset there does not remove
    /// the floor.
    pub(crate) fn own_workflow(&self) -> Option<Workflow> {
        let is_root = self.path.is_root();
        let own = self.settings.governance.workflow;
        let own = own.or(is_root.then_some(Workflow::REVIEWED))?;
        Some(Workflow {
            require_approval: own.require_approval && (is_root || own.omitted != OmittedFields::Both),
            omitted: OmittedFields::None,
            ..own
        })
    }

    /// This namespace's `workflow.pullRequests` and its forge; `None` if either is missing.
    pub fn pull_request_source<'a>(&'a self, identity: &'a Identity) -> Option<(&'a PullRequestSource, &'a Forge)> {
        let source = self.settings.governance.review_rules.pull_requests.as_ref()?;
        Some((source, identity.forges.iter().find(|forge| forge.name == source.forge)?))
    }

    /// This namespace without the pull requests that were merged until `time`; `None` if it does not use them.
    pub(crate) fn expire_pull_requests(&self, time: Timestamp) -> Option<Self> {
        self.settings.governance.review_rules.pull_requests.as_ref()?;
        Some(Self {
            pull_requests_merged_after: self.pull_requests_merged_after.max(Some(time)),
            ..self.clone()
        })
    }

    /// The ID that the repository in `workflow.pullRequests` must have; `None` until it is set or has been seen.
    pub fn pinned_repository_id(&self) -> Option<u64> {
        let given = self
            .settings
            .governance
            .review_rules
            .pull_requests
            .as_ref()?
            .repository_id;
        (given > 0)
            .then_some(given)
            .or(self.pull_request_ledger.as_ref().and_then(|it| it.repository_id))
    }

    /// Returns whether the operator writes this namespace's values to `ConfigMap`s, for which it is made a viewer.
    pub fn is_projected(&self) -> bool {
        let viewers = self.settings.governance.roles.get(&Role::Viewer);
        viewers.is_some_and(|viewers| viewers.contains(&Principal::operator()))
    }

    /// Returns whether requests and reviews come through Kubernetes unless a workflow sets `channels`. Deleting the
    /// object does not change that, since opening another channel needs approval.
    pub(crate) const fn defaults_to_kubernetes(&self) -> bool {
        self.claim.is_some() || self.released.is_some()
    }

    /// The claim of the deleted object whose roles and webhooks are about to end, and from when they can.
    pub fn ending_grants(&self) -> Option<(&Claim, Timestamp)> {
        let released = self.released.as_deref()?;
        Some((&released.claim, released.grants_end_at?))
    }

    pub(crate) fn used_pull_requests(&self) -> UsedPullRequests {
        self.pull_request_ledger.as_deref().cloned().unwrap_or_default()
    }

    pub(crate) fn with_used_pull_requests(&self, used: UsedPullRequests) -> Self {
        Self {
            pull_request_ledger: Some(Arc::new(used)),
            ..self.clone()
        }
    }

    /// This namespace with its temporary roles judged by `clock`. It is copied only if it has any.
    #[must_use]
    pub fn judged_by(mut self: Arc<Self>, clock: RoleClock) -> Arc<Self> {
        if !self.settings.governance.temporary_roles.is_empty() {
            Arc::make_mut(&mut self).role_clock = clock;
        }
        self
    }

    /// The temporary roles that this namespace itself assigns to `actor`, and that have not ended.
    pub(crate) fn temporary_roles_of<'a>(&'a self, actor: &'a Actor) -> impl Iterator<Item = &'a TemporaryRole> {
        let is_in_force = move |grant: &TemporaryRole| match self.role_clock {
            RoleClock::Unset => false,
            RoleClock::Log(time) => !grant.has_ended(time),
            // A role that had ended when it was stored needed no approval, so a slow clock must not revive it.
            RoleClock::Node(now) => !grant.has_ended(now().max(self.updated_at)),
        };
        self.settings.governance.temporary_roles.iter().filter(move |grant| {
            (grant.subject == actor.principal || actor.groups.contains(&grant.subject)) && is_in_force(grant)
        })
    }

    /// Returns whether this namespace itself assigns exactly `role` to `actor`, without an end.
    pub(crate) fn assigns_permanently(&self, role: Role, actor: &Actor) -> bool {
        let subjects = self.settings.governance.roles.get(&role);
        subjects.is_some_and(|subjects| actor.is_among(subjects))
    }

    /// The strongest role that this namespace itself assigns to `actor`.
    fn own_role(&self, actor: &Actor) -> Option<Role> {
        let temporary = self.temporary_roles_of(actor).map(|grant| grant.role).max();
        self.own_permanent_role(actor).max(temporary)
    }

    fn own_permanent_role(&self, actor: &Actor) -> Option<Role> {
        let strongest_first = self.settings.governance.roles.iter().rev();
        let mut assigned = strongest_first.filter(|(_, subjects)| actor.is_among(subjects));
        assigned.next().map(|(role, _)| *role)
    }
}

/// The digest that a governance stamp binds: the namespace's governance fields, webhooks and rollout settings.
pub fn governance_digest(settings: &NamespaceSettings) -> Digest {
    let inline_schema = match &settings.governance.schema {
        Some(SchemaBinding::Inline(text)) => Some(Digest::of(text.as_bytes())),
        Some(SchemaBinding::Stored(_)) | None => None,
    };
    governance_digest_with(settings, inline_schema)
}

/// Like `governance_digest`, for callers that have only the SHA-256 digest of the inline schema's text.
pub fn governance_digest_with(settings: &NamespaceSettings, inline_schema: Option<Digest>) -> Digest {
    let mut governance = settings.governance.clone();
    if inline_schema.is_some() {
        governance.schema = None;
    }
    Digest::of_canonical(&GovernanceDigestInput {
        rollout_settings: Some(settings.rollout_settings()).filter(RolloutSettings::is_bound_by_stamp),
        governance,
        inline_schema,
        webhooks: &settings.webhooks,
        deploys: settings.labels.get(DEPLOYS_LABEL).map(String::as_str),
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct GovernanceDigestInput<'a> {
    #[serde(flatten)]
    governance: Governance,
    #[serde(skip_serializing_if = "Option::is_none")]
    inline_schema: Option<Digest>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    webhooks: &'a [WebhookTarget],
    #[serde(rename = "safeguards", skip_serializing_if = "Option::is_none")]
    rollout_settings: Option<RolloutSettings>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deploys: Option<&'a str>,
}
