//! Request and response types of `/api/v1/publish-requests` and of rollbacks.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::hold::Hold;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Period, RequestId, Timestamp};
use confman_core::namespace::Workflow;
use confman_core::outcome::Rejection;
use confman_core::principal::Principal;
use confman_core::publish_request::{
    Operation, PublishRequest, RequestState, SettingsScope, Step, StepKind, Subject, UndoRecord,
};
use confman_core::setting_name::show_keys;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::approval_status::{ApprovalCountView, OwnApprovalView, PullRequestsView, UnmetRuleView};
use crate::attention::AttentionView;
use crate::change_set::{KeyChangeView, put};
use crate::config::PositionView;
use crate::delivery::{ActionView, DeliveryView, UnreachedView};
use crate::diff::{DiffView, SettingsDiffView, present};
use crate::effective_change::{ChangedValueView, EffectiveChangeView};
use crate::erasure::RequestErasureView;
use crate::names::{object_name, request_name};
use crate::publishing::with_options;
pub use crate::request_object::ObjectView;
use crate::subtree::SubtreeView;
use crate::temporary::TemporaryView;

// Re-exported for admission and clients: the content that stamps and approvals are bound to.
pub use confman_core::publish_request::{
    GovernanceChange, KeyChange, KeyChangeContent, PublishingOptions, Requirements, change_set_digest, content_digest,
    spec_digest,
};

with_options! {
    view:
    /// A publish request: a proposed change with its state and history.
    #[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
    #[serde(rename_all = "camelCase")]
    pub struct PublishRequestView {
        /// ID of the request: the UID of its Kubernetes object or, without one, `pr-` and the log index of its submission.
        #[schema(value_type = String)]
        pub id: RequestId,
        /// The request's Kubernetes object; absent if it was submitted over HTTP.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub object: Option<ObjectView>,
        /// Config namespace of the change.
        #[schema(value_type = String)]
        pub namespace: NamespacePath,
        /// The key to change; absent for a change set and for a governance change.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub key: Option<ConfigKey>,
        /// The operation: `Put`, `Delete`, `Rollback` or `Govern` (a governance change).
        #[schema(value_type = String, example = "Put")]
        pub operation: Operation,
        /// The proposed value, any JSON; binary as a base64 string. Absent for a deletion and for secrets.
        #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
        #[schema(value_type = Option<Value>)]
        pub value: Option<Box<RawValue>>,
        /// Type of the proposed value.
        #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub value_type: Option<ValueType>,
        /// The version that a rollback restores.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub to_version: Option<u64>,
        /// The live version that the requester expected; 0 if the key must not exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub expected_version: Option<u64>,
        /// The content revision that the namespace must still have when the request is published. Set for a restore.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub expected_revision: Option<u64>,
        /// The key changes of a change set. For a change set, the request's top-level `operation` is the one that all
        /// keys share (`Put` if they differ), and its `baseVersion` is 0.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub changes: Vec<KeyChangeView>,
        /// The governance change, for the operation `Govern`. A change of settings made over HTTP replaces only the
        /// settings in `review.diff`; while it is open, the others are shown as they are now.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<Object>)]
        pub governance: Option<GovernanceChange>,
        /// True if the governance change deletes the namespace.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub deletes_namespace: bool,
        /// True if it also deletes everything in and below the namespace, which `review.subtree` lists.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub deletes_subtree: bool,
        /// True if the governance change adds root admins at `publishAt` without approval, unless a root admin rejects
        /// it. Someone with access to a node has asked for that.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub recovers_admins: bool,
        /// Digest of the request's content, which reviewers approve.
        #[schema(value_type = String)]
        pub digest: Digest,
        /// The live version that the request is based on; 0 if there was none. For a governance change, the revision of the
        /// namespace.
        pub base_version: u64,
        /// `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`.
        #[schema(value_type = String, example = "PendingReview")]
        pub state: RequestState,
        /// The principal that submitted the request.
        #[schema(value_type = String)]
        pub requested_by: Principal,
        /// Everyone who contributed to the change. None of them can approve it.
        #[schema(value_type = Vec<String>)]
        pub contributors: BTreeSet<Principal>,
        /// The requester's reason for the change.
        pub reason: Option<String>,
        /// Number of approvals that the workflow required at submission.
        pub required_approvals: u8,
        /// The principals whose approvals are counted, in order.
        #[schema(value_type = Vec<String>)]
        pub approvers: Vec<Principal>,
        /// The version of the key that the request published.
        pub published_version: Option<u64>,
        /// ID of the previous revision: the request that this one amends or resubmits.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub resubmits: Option<RequestId>,
        /// ID of the next revision: the request that amends or resubmits this one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub revised_by: Option<RequestId>,
        /// True if the value is a secret and so is not shown.
        #[serde(default)]
        pub sensitive: bool,
    }
    after_options {
        /// End of the undo window, once the request is published.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>, format = DateTime)]
        pub undo_until: Option<Timestamp>,
        /// The state of an expiring request, a standby change or an activation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub temporary: Option<TemporaryView>,
        /// Set if the request is an erasure, or has values that were erased.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub erasure: Option<RequestErasureView>,
        /// Details of the undo, once the change is undone. `state` stays `Published`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub undone: Option<UndoneView>,
        /// The pull requests behind the change, in a namespace with `workflow.pullRequests`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pull_requests: Option<PullRequestsView>,
        /// The request's state transitions, oldest first.
        pub steps: Vec<StepView>,
        /// Where the change is on its way to applications. Present when a single request is read.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub delivery: Option<DeliveryView>,
        /// What the caller can do now, best first. Present when a single request is read.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub actions: Vec<ActionView>,
        /// For a standby change that is read alone: the first 100 readable descendants that an activation does not reach.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub unreached: Vec<UnreachedView>,
        /// Details for reviewers. Present when a single request is read, in a dry run, and after a write that leaves a
        /// request open if approver rules or `workflow.pullRequests` apply to it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub review: Option<ReviewView>,
        /// Likely mistakes, checked against the current values while the request is open: at most 50.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub warnings: Vec<Warning>,
        /// The paths of options and changes that come from a newer release, as [`Self::decode`] found them. A tool that
        /// shows requests to reviewers must not approve one that has any.
        #[serde(skip)]
        pub unknown_content: BTreeSet<String>,
    }
}

/// The undo of a published request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoneView {
    /// Who undid the change: the requester, a reviewer or the operator.
    #[schema(value_type = String)]
    pub by: Principal,
    /// Time of the undo.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Position of the undo in the Raft log.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// Reason given for the undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl UndoneView {
    fn from_record(
        UndoRecord {
            by,
            at,
            position,
            comment,
        }: UndoRecord,
    ) -> Self {
        Self {
            by,
            at,
            position,
            comment,
        }
    }
}

/// A schedule or freeze that an open request waits for, regardless of approvals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WaitingView {
    /// Why the request waits: `Scheduled` or `Frozen`.
    #[schema(example = "Scheduled")]
    pub reason: String,
    /// Human-readable explanation.
    pub message: String,
    /// End of the wait; absent for a freeze that lasts until it is lifted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
}

impl WaitingView {
    /// Builds the view of a schedule or freeze.
    pub fn from_hold(hold: Hold<'_>) -> Self {
        let reason = match hold {
            Hold::Scheduled(_) => "Scheduled",
            Hold::Frozen(..) => "Frozen",
        };
        Self {
            reason: reason.to_owned(),
            message: hold.to_string(),
            until: hold.until(),
        }
    }
}

/// Details for reviewing a request, computed from the current state, workflow and roles.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReviewView {
    /// ID of the request that this one takes back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub reverts: Option<RequestId>,
    /// The diff against the permanent value (own or inherited), or against the governance in effect. Absent once that
    /// version is no longer retained, and for a decided governance change. For a change set, each path begins with the
    /// key, and the entry of a secret has no content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diff: Option<DiffView>,
    /// For a change of settings: those that it changes or, if it was closed unpublished, asked to change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<SettingsDiffView>,
    /// The key's latest version, counting deletions; 0 if it has none. If this differs from `baseVersion`, approving
    /// the request publishes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_version: Option<u64>,
    /// Only for the operator, on a closed request: whether its reason was erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason_erased: Option<bool>,
    /// Like `reasonErased`, for the comment on a decision or on the undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment_erased: Option<bool>,
    /// Number of approvals needed: the stricter of the workflow at submission and the current one.
    pub approvals_needed: u8,
    /// The principals whose approvals currently count, in order.
    #[schema(value_type = Vec<String>)]
    pub approvals_counted: Vec<Principal>,
    /// The fewest further people who must approve an open request, counting every rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvals_missing: Option<usize>,
    /// What the caller's approval of an open request would do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_approval: Option<OwnApprovalView>,
    /// What an open request needs besides its number of approvals: the unmet approver rules, then the admins whom no
    /// other missing approval implies. It also says if too few people are left to approve.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmet_rules: Vec<UnmetRuleView>,
    /// How many more approvals `minNativeApprovals` needs in Confman, besides those of the pull requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native_approvals_missing: Option<usize>,
    /// Subjects whose role lets them approve, excluding contributors to the change. Groups are not expanded, because
    /// nodes do not know their members. Empty once the request is decided.
    #[schema(value_type = Vec<String>)]
    pub eligible_approvers: BTreeSet<Principal>,
    /// For an open request whose requester needs no review: the other authors, if they do.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub authors_needing_review: BTreeSet<Principal>,
    /// Keys that have changed since submission, so that approving the request would publish nothing. These are: keys of
    /// an open change set that have a newer version, deleted keys of any open request that would now reveal a different
    /// inherited value, and keys that have changed since `expectedRevision`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub outdated_keys: Vec<ConfigKey>,
    /// Why an open request can no longer be published. Approving it would close it as `Superseded`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated: Option<String>,
    /// For an outdated or superseded request: the current state of each key that has changed since submission.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<ConflictView>,
    /// Changes of effective values, for the keys whose old or new value is inherited. While the request is open, also
    /// the first 200 values that it changes through `final` or `inherit`; a descendant is listed only if its change
    /// differs from that of the request's namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effective: Vec<EffectiveChangeView>,
    /// For an open request: the first 50 changes through which readers can have another value than the diff's old side.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsettled: Vec<UnsettledView>,
    /// True if the approvers must include an admin of both the namespace and its parent; reviewers can give the other
    /// approvals. This applies if a `final` value would override a descendant's own, or if a change of `final` or
    /// `inherit` needs several approvals.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_admin: bool,
    /// What a recursive deletion ends, as of its submission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtree: Option<SubtreeView>,
    /// The descendant namespaces that the change affects, while the request is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<ImpactView>,
    /// For an open request: the namespaces whose rollouts would take its values to applications in stages, of those that
    /// the caller may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub rollouts: Vec<NamespacePath>,
    /// The schedule or freeze that would keep an open request from being published on approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<WaitingView>,
    /// The decisions that the caller may not make. Present while the request is open, and once it is published with an
    /// undo window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusals: Option<RefusalsView>,
}

/// A change of one of a request's keys that is temporary, or that a rollout has not finished with.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnsettledView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// ID of the request that made the change, or `write-INDEX` for a direct write.
    pub request_id: String,
    /// The change, its state, and the command that settles it. Never contains a secret.
    pub message: String,
    /// The first 1,000 lines of the requested text that come from the change, if it is still in its rollout. Numbered from 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<usize>,
}

/// A key that changed after a request was submitted.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ConflictView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The key's current effective value; absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<ChangedValueView>,
    /// ID of the request that last changed the key; absent for a direct write, and if only an inherited value changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// The principal that published that change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub by: Option<Principal>,
    /// Time of that change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub at: Option<Timestamp>,
}

/// For each decision (approve, reject and so on), why the caller may not make it now; absent if it is allowed. This
/// does not cover validation of the request's content, which runs only when the decision is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RefusalsView {
    /// Why the caller may not approve the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve: Option<RefusalView>,
    /// Why the caller may not reject the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reject: Option<RefusalView>,
    /// Why the caller may not publish the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish: Option<RefusalView>,
    /// Why the caller may not withdraw the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withdraw: Option<RefusalView>,
    /// Why the caller may not undo the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<RefusalView>,
}

/// Why the caller may not make a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RefusalView {
    /// Machine-readable code, as in the `rejection` of a problem.
    #[schema(example = "selfApproval")]
    pub code: String,
    /// Human-readable explanation.
    pub message: String,
}

impl RefusalView {
    /// Builds the view of `rejection`, with its serde tag as the code.
    pub fn from_rejection(rejection: &Rejection) -> Self {
        let json = serde_json::to_value(rejection).unwrap_or_default();
        let tag = json.as_object().and_then(|tagged| tagged.keys().next());
        Self {
            code: tag.map(String::as_str).or(json.as_str()).unwrap_or_default().to_owned(),
            message: show_keys(rejection.to_string()),
        }
    }
}

/// The descendant namespaces whose effective values a request changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImpactView {
    /// The affected namespaces that the caller may read.
    #[schema(value_type = Vec<String>)]
    pub namespaces: Vec<NamespacePath>,
    /// Number of further affected namespaces, which the caller may not read.
    pub hidden: usize,
}

/// Summary of a publish request in a listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct PublishRequestItem {
    /// ID of the request.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// Name of the request's `PublishRequest` object, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// ID of the next revision: the request that amends or resubmits this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub revised_by: Option<RequestId>,
    /// Config namespace of the change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key to change; absent for a change set and for a governance change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key: Option<ConfigKey>,
    /// The operation: `Put`, `Delete`, `Rollback` or `Govern` (a governance change).
    #[schema(value_type = String, example = "Put")]
    pub operation: Operation,
    /// `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`.
    #[schema(value_type = String, example = "PendingReview")]
    pub state: RequestState,
    /// The principal that submitted the request.
    #[schema(value_type = String)]
    pub requested_by: Principal,
    /// Time of submission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub submitted_at: Option<Timestamp>,
    /// The requester's reason for the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Digest of the request's content, which reviewers approve.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Number of approvals that the workflow required at submission.
    pub required_approvals: u8,
    /// The principals that have approved, in order.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// The version of the key that the request published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_version: Option<u64>,
    /// For a change set: the number of keys that it changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<usize>,
    /// How long after publication the requester or any reviewer can undo the change without review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "1h")]
    pub undo_window: Option<Period>,
    /// True if the request is urgent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub urgent: bool,
    /// The state of an expiring request, a standby change or an activation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub temporary: Option<TemporaryView>,
    /// True if the request was published and then undone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undone: bool,
    /// True if the request recovers root admins, which takes a delay instead of approvals.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovers_admins: bool,
    /// For an open request with approver rules or pull requests, where `approvers` and `requiredApprovals` do not tell
    /// what is missing: the current count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvals: Option<ApprovalCountView>,
    /// True if the request is open but can no longer be published, because what it is based on has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
    /// The earliest time at which the request is published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub publish_at: Option<Timestamp>,
    /// The schedule or freeze that an open request waits for. A descendant's freeze may show only once it is approved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<WaitingView>,
    /// End of the undo window, while it is open and none of the keys has changed since publication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub undo_until: Option<Timestamp>,
    /// With `keys=true`: the keys whose values the request changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub changed_keys: Vec<ConfigKey>,
    /// Where the change is on its way to applications. Absent if only the operator can tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<DeliveryView>,
    /// With `waiting-for=author`: what the request needs from the caller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attention: Vec<AttentionView>,
}

/// The approvers of the request's pull requests, followed by those in Confman.
fn all_approvers(request: &PublishRequest) -> Vec<Principal> {
    let pulls = request
        .evidence()
        .into_iter()
        .flat_map(|evidence| &evidence.pull_requests);
    let on_forge: BTreeSet<_> = pulls
        .flat_map(|pull| &pull.record.approvals)
        .map(|it| &it.principal)
        .collect();
    let in_confman = request.approvers().filter(|approver| !on_forge.contains(approver));
    on_forge.iter().copied().chain(in_confman).cloned().collect()
}

impl PublishRequestItem {
    /// Builds the listing item for `request`.
    pub fn from_request(request: &PublishRequest) -> Self {
        Self {
            id: request.id.clone(),
            name: object_name(request),
            revised_by: request.revised_by.clone(),
            namespace: request.namespace.clone(),
            key: request.key().cloned(),
            operation: request.operation(),
            state: request.state,
            requested_by: request.requested_by.clone(),
            submitted_at: request.steps.first().map(|step| step.at),
            reason: request.reason().map(str::to_owned),
            digest: request.digest,
            required_approvals: request.required_approvals,
            approvers: all_approvers(request),
            published_version: request.published_version,
            keys: request.is_change_set().then(|| request.effective_changes().count()),
            undo_window: request.options.undo_window,
            urgent: request.options.urgent,
            temporary: TemporaryView::from_request(request),
            undone: request.undone.is_some(),
            recovers_admins: request.is_admin_recovery(),
            approvals: None,
            outdated: false,
            publish_at: request.options.publish_at,
            waiting: None,
            undo_until: None,
            changed_keys: Vec::new(),
            delivery: None,
            attention: Vec::new(),
        }
    }
}

with_options! {
    body:
    /// Submits a change of one key. A `Put` without a value publishes the key's draft.
    #[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
    #[serde(rename_all = "camelCase", deny_unknown_fields)]
    #[garde(allow_unvalidated)]
    pub struct OpenRequestBody {
        /// Config namespace of the key.
        #[schema(value_type = String)]
        pub namespace: NamespacePath,
        /// The key to change.
        #[schema(value_type = String)]
        #[serde(deserialize_with = "ConfigKey::deserialize_typed")]
        pub key: ConfigKey,
        /// The operation on the key: `Put` (default), `Delete` or `Rollback`.
        #[serde(default = "put")]
        #[schema(value_type = String, example = "Put")]
        pub operation: Operation,
        /// The new value, any JSON; `null` is a value too.
        #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
        #[schema(value_type = Option<Value>)]
        pub value: Option<Box<RawValue>>,
        /// The new value as text.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub text: Option<String>,
        /// The new value as bytes in standard base64.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub binary: Option<String>,
        /// The new value as a reference to an external secret, such as `vault://payments/stripe#key`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub secret_ref: Option<String>,
        /// Digest of the draft to publish.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub draft: Option<Digest>,
        /// The version that a `Rollback` restores.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub to_version: Option<u64>,
        /// The live version that the change is based on; 0 if the key must not exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub expected_version: Option<u64>,
        /// Reason for the change: at most 2 KiB.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub reason: Option<String>,
        /// ID of the rejected, withdrawn or superseded request that this one resubmits.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub resubmits: Option<RequestId>,
        /// ID of the unpublished request of which this is the next revision. If it is open, it is withdrawn.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub amends: Option<RequestId>,
        /// Subjects on whose behalf the request is submitted, such as `user:corp/ada`. They cannot approve it.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        pub on_behalf_of: BTreeSet<String>,
    }
}

impl OpenRequestBody {
    /// Creates a body for `operation` on a key, with all optional fields unset.
    pub fn new(namespace: NamespacePath, key: ConfigKey, operation: Operation) -> Self {
        Self {
            namespace,
            key,
            operation,
            value: None,
            text: None,
            binary: None,
            secret_ref: None,
            draft: None,
            to_version: None,
            expected_version: None,
            reason: None,
            resubmits: None,
            amends: None,
            on_behalf_of: BTreeSet::new(),
            undo_window: None,
            auto_undo: false,
            publish_at: None,
            urgent: false,
            expires_after: None,
            standby: None,
            available_for: None,
        }
    }
}

/// The body of a decision on a request: approve, reject, withdraw, publish or undo.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[garde(allow_unvalidated)]
pub struct DecisionBody {
    /// The digest of the request that the caller reviewed. Required to approve, publish and undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub digest: Option<Digest>,
    /// Comment on the decision: at most 2 KiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Stops one person's approval from counting. They may approve again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct DismissalBody {
    /// The person whose approval is dismissed, such as `user:ada`; or an author of an unreviewed request, which then returns
    /// to review.
    #[schema(value_type = String)]
    pub approver: Principal,
    /// The reason, for the audit log: at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Request to roll the key in the URL path back to an earlier version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct RollbackBody {
    /// The version to restore.
    pub to_version: u64,
    /// Reason for the rollback: at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Request to roll a key back to an earlier version, with the namespace and key in the body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct NamedRollbackBody {
    /// Config namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key to roll back.
    #[schema(value_type = String)]
    #[serde(deserialize_with = "ConfigKey::deserialize_typed")]
    pub key: ConfigKey,
    /// The version to restore.
    pub to_version: u64,
    /// Reason for the rollback: at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// One state transition of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StepView {
    /// The kind of transition, such as `Submitted`, `Approved` or `Published`.
    #[schema(value_type = String, example = "Submitted")]
    pub kind: StepKind,
    /// The principal that caused the transition.
    #[schema(value_type = String)]
    pub actor: Principal,
    /// Time of the transition.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Position of the transition in the Raft log.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// The actor's comment.
    pub comment: Option<String>,
    /// When this approval was dismissed. It no longer counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub dismissed_at: Option<Timestamp>,
    /// True if a machine gave this review for an approver rule. It does not count as a person's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub machine: bool,
}

/// Leaves out what other members of the view describe: the scope of a settings change, and an erasure, whose record has
/// the digests of what it erases.
fn public_change(mut change: GovernanceChange) -> Option<GovernanceChange> {
    if let GovernanceChange::Settings(settings) = &mut change {
        settings.scope = SettingsScope::All;
    }
    Some(change).filter(|it| !matches!(it, GovernanceChange::Erasure(_)))
}

impl PublishRequestView {
    /// What people call the request.
    pub fn name(&self) -> &str {
        request_name(&self.id, self.object.as_ref().map(|object| object.name.as_str()))
    }

    /// Says what a request needs if it has all its approvals and is still in review, which only a person's approval ends.
    pub fn missing_last_approval(&self) -> Option<&'static str> {
        let review = self.review.as_ref().filter(|review| review.outdated.is_none())?;
        if self.state != RequestState::PendingReview || review.approvals_missing != Some(0) {
            return None;
        }
        Some(if self.standby.is_some() {
            "a reviewer to approve again, because a person must approve a standby change last"
        } else {
            "a reviewer to approve again, because the settings have changed since the last approval"
        })
    }

    /// Decodes a response, and fills in `unknown_content`.
    pub fn decode(json: &[u8]) -> serde_json::Result<Self> {
        // These members report on a request. Any other may be an option, since options are top-level members.
        const REPORTS: [&str; 11] = [
            "actions",
            "delivery",
            "object",
            "pullRequests",
            "review",
            "state",
            "steps",
            "temporary",
            "undone",
            "unreached",
            "warnings",
        ];
        let mut decoded = crate::tolerant::decode::<Self>(json)?;
        decoded
            .unknown
            .retain(|path| !REPORTS.contains(&path.split('/').nth(1).unwrap_or_default()));
        Ok(Self {
            unknown_content: decoded.unknown,
            ..decoded.value
        })
    }

    /// Builds the view of `request`, hiding secrets. Returns `None` if its value is not JSON, which means a corrupt
    /// record.
    #[expect(clippy::too_many_lines, reason = "one line for each member")]
    pub fn from_request(request: PublishRequest) -> Option<Self> {
        let approvers = all_approvers(&request);
        let (key, operation) = (request.key().cloned(), request.operation());
        let reason = request.reason().map(str::to_owned);
        let sensitive = request.has_masked_values();
        let (undo_until, temporary) = (
            request.undo_deadline(Workflow::MAX_UNDO_WINDOW),
            TemporaryView::from_request(&request),
        );

        let value = request.new_value().filter(|_| !sensitive);
        let json = value.map(|value| RawValue::from_string(value.to_json_text()));
        let (json, value_type) = (json.transpose().ok()?, request.new_value().map(ConfigValue::value_type));
        let changes = request
            .changes()
            .filter(|_| request.is_change_set())
            .map(KeyChangeView::from_change);
        let changes = changes.collect::<Option<_>>()?;

        let expected_revision = request.spec().and_then(|spec| spec.expected_revision);
        let (deletes_namespace, recovers_admins) = (request.deletes_namespace(), request.is_admin_recovery());
        let deletes_subtree = request.subtree().is_some();
        let erasure = RequestErasureView::from_request(&request);

        let PublishRequest {
            id,
            object,
            namespace,
            subject,
            value: _,
            spec_digest: _,
            digest,
            base_version,
            requested_by,
            contributors,
            required_approvals,
            state,
            steps,
            published_version,
            resubmits,
            revised_by,
            is_sensitive: _,
            waits_for_publisher: _,
            key_states: _,
            options,
            is_delayed: _,
            undone,
            inheritance: _,
            requirements: _,
            pull_request_check,
            temporary: _,
        } = request;
        let (to_version, expected_version, governance) = match subject {
            Subject::Key(spec) if spec.is_change_set() => (None, None, None),
            Subject::Key(spec) => (spec.to_version, spec.expected_version, None),
            Subject::Governance(change) => (None, None, public_change(*change)),
        };

        Some(Self {
            id,
            object: object.map(|object| ObjectView {
                kubernetes_namespace: object.kubernetes_namespace,
                name: object.name,
            }),
            namespace,
            key,
            operation,
            value: json,
            value_type,
            to_version,
            expected_version,
            expected_revision,
            changes,
            governance,
            deletes_namespace,
            deletes_subtree,
            recovers_admins,

            digest,
            base_version,
            state,
            requested_by,
            contributors,
            reason,
            required_approvals,
            approvers,
            published_version,
            resubmits,
            revised_by,
            sensitive,

            undo_window: options.undo_window,
            auto_undo: options.auto_undo,
            publish_at: options.publish_at,
            urgent: options.urgent,
            expires_after: options.expires_after,
            standby: options.standby,
            available_for: options.available_for,

            temporary,
            erasure,
            undo_until,
            undone: undone.map(|undone| UndoneView::from_record(*undone)),
            pull_requests: pull_request_check.map(|check| PullRequestsView::from_check(*check)),
            steps: steps.into_iter().map(StepView::from_step).collect(),

            delivery: None,
            actions: Vec::new(),
            unreached: Vec::new(),
            review: None,
            unknown_content: BTreeSet::new(),
            warnings: Vec::new(),
        })
    }

    /// Returns the change of each key, also if there is only one. Empty for a governance change.
    pub fn key_changes(&self) -> Vec<KeyChangeView> {
        let key = self.key.clone().filter(|_| self.operation != Operation::Govern);
        let single = key.map(|key| KeyChangeView {
            key,
            operation: self.operation,
            value: self.value.clone(),
            value_type: self.value_type,
            to_version: self.to_version,
            expected_version: self.expected_version,
            base_version: self.base_version,
            published_version: self.published_version,
            sensitive: self.sensitive,
            unchanged: false,
        });
        single.into_iter().chain(self.changes.iter().cloned()).collect()
    }

    /// Returns `true` if the request is superseded because its Kubernetes object has already published the same spec.
    pub fn is_already_applied(&self) -> bool {
        let has_version = |change: &KeyChangeView| change.published_version.is_some();
        self.state == RequestState::Superseded
            && (self.published_version.is_some() || self.changes.iter().any(has_version))
    }
}

impl StepView {
    pub(crate) fn from_step(step: Step) -> Self {
        let Step {
            kind,
            actor,
            login: _,
            groups: _,
            at,
            position,
            comment,
            dismissed_at,
            is_by_machine,
            key_issuers: _,
        } = step;
        Self {
            kind,
            actor,
            at,
            position,
            comment,
            dismissed_at,
            machine: is_by_machine,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explanations_show_nested_keys_with_slashes() {
        let path = "/shop/db¦url".to_owned();
        let check = confman_core::publish_request::PullRequestCheck::NotCovered(path.clone());
        assert_eq!(
            PullRequestsView::from_check(check).message.as_deref(),
            Some("/shop/db/url")
        );
        let refusal = RefusalView::from_rejection(&Rejection::NameTaken { path });
        assert!(refusal.message.contains("/shop/db/url"), "{}", refusal.message);
    }

    #[test]
    fn null_value_differs_from_absent_value() {
        let mut json = serde_json::json!({"id": "pr-7", "namespace": "/a", "operation": "Put", "digest": Digest::ZERO,
            "baseVersion": 0, "state": "PendingReview", "requestedBy": Principal::user("ada"), "contributors": [],
            "requiredApprovals": 1, "approvers": [], "steps": []});
        let value = |json: &serde_json::Value| {
            let request: PublishRequestView = serde_json::from_str(&json.to_string()).expect("a request");
            request.value.map(|value| value.get().to_owned())
        };
        assert_eq!(value(&json), None);
        json["value"] = serde_json::Value::Null;
        assert_eq!(value(&json).as_deref(), Some("null"));
    }
}
