//! A publish request as a reader sees it.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::hold::Hold;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Period, RequestId, Timestamp};
use confman_core::namespace::Workflow;
use confman_core::outcome::Rejection;
use confman_core::principal::Principal;
use confman_core::publish_request::{Operation, PublishRequest, RequestState, Step, StepKind, Subject, UndoRecord};
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::change_set::{KeyChangeView, put};
use crate::config::PositionView;
use crate::diff::{DiffView, present};
use crate::effective_change::EffectiveChangeView;
pub use crate::warning_schema::WarningSchema;

// What stamps and approvals bind, for admission and clients.
pub use confman_core::publish_request::{
    Content, GovernanceChange, KeyChange, Terms, change_set_digest, content_digest, spec_digest,
};

/// One publish request.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PublishRequestView {
    /// Its id: the UID of its object; without one, `pr-` and the log index of its submission.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// Its object; absent for one made over HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object: Option<ObjectView>,
    /// Config namespace of the change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key to change; absent for a change set and for a governance change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key: Option<ConfigKey>,
    /// What to do: `Put`, `Delete`, `Rollback` or `Govern`.
    #[schema(value_type = String, example = "Put")]
    pub operation: Operation,
    /// The proposed value, any JSON; binary as a base64 string. Absent for a deletion and for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// Its type.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub value_type: Option<ValueType>,
    /// The version that a rollback goes back to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// The live version that the requester expected, 0 for no such key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    /// The content revision that the namespace must still have when it is published. A restore has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_revision: Option<u64>,
    /// The keys of a change set. Its `operation` is `Put` unless all have the same, and its `baseVersion` is 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<KeyChangeView>,
    /// The change of governance, of operation `Govern`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub governance: Option<GovernanceChange>,
    /// What reviewers approve.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Live version it was made against, 0 for none; of governance: revision of the namespace.
    pub base_version: u64,
    /// `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`.
    #[schema(value_type = String, example = "PendingReview")]
    pub state: RequestState,
    /// Who asked for it.
    #[schema(value_type = String)]
    pub requested_by: Principal,
    /// Everyone who had a hand in it: none of them may approve it.
    #[schema(value_type = Vec<String>)]
    pub contributors: BTreeSet<Principal>,
    /// Why.
    pub reason: Option<String>,
    /// Approvals needed by the policy at submission.
    pub required_approvals: u8,
    /// Whose approvals are counted, in order.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// The version it made.
    pub published_version: Option<u64>,
    /// The request that this one tries again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub resubmits: Option<RequestId>,
    /// True if the value is a secret and so is not shown.
    #[serde(default)]
    pub sensitive: bool,
    /// How long after publication its requester or any publisher may undo it alone. Part of the digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "1h")]
    pub undo_window: Option<Period>,
    /// Whether the operator may undo it if its rollout or watch fails. Part of the digest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_undo: bool,
    /// It is not published before this time. Part of the digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub publish_at: Option<Timestamp>,
    /// When its undo window ends, once it is published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub undo_until: Option<Timestamp>,
    /// Who undid it. Its state stays `Published`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<UndoneView>,
    /// Every transition, oldest first.
    pub steps: Vec<StepView>,
    /// What reviewers need to know; where one request is read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<ReviewView>,
    /// What looks like a mistake, by the values of now, while the request is open: at most 50.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<WarningSchema>)]
    pub warnings: Vec<Warning>,
}

/// The undo of a published request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoneView {
    /// Its requester, a publisher or the operator.
    #[schema(value_type = String)]
    pub by: Principal,
    /// When.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Where in the log.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// Why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl UndoneView {
    fn from_undone(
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

/// What an open request waits for besides approvals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WaitingView {
    /// `Scheduled` or `Frozen`.
    #[schema(example = "Scheduled")]
    pub reason: String,
    /// The reason in words.
    pub message: String,
    /// When that ends; absent for a freeze that lasts until it is lifted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
}

impl WaitingView {
    /// The view of `hold`.
    pub fn of(hold: Hold<'_>) -> Self {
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

/// What a reviewer needs to know of a request, by the state, the policy and the roles of now.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReviewView {
    /// What it changes: from the value it was made against, own or inherited, or from the governance in force. Absent once that version is
    /// not retained any more, and for a request that is decided and about governance. Of a change set, each path begins with
    /// the key, and the entry of a secret has no content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diff: Option<DiffView>,
    /// Number of the last version of the key, a deletion counted, 0 for none; another than `baseVersion` means that approving it
    /// would change nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_version: Option<u64>,
    /// How many approvals are needed: the stricter of the policies at submission and now.
    pub approvals_needed: u8,
    /// Whose approvals count now, in order.
    #[schema(value_type = Vec<String>)]
    pub approvals_counted: Vec<Principal>,
    /// Role subjects that may approve, without those who had a hand in the change. Nodes do not know who is in a group.
    /// Empty once it is decided.
    #[schema(value_type = Vec<String>)]
    pub eligible_approvers: BTreeSet<Principal>,
    /// Why approving it would publish nothing: the keys of an open change set that have a newer version, the deleted keys of
    /// any open request that would now reveal another value, and the keys that have changed since `expectedRevision`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub outdated_keys: Vec<ConfigKey>,
    /// The keys whose old or new value is inherited. While the request is open, also the first 200 values that it changes through
    /// `final` or `inherit`; a descendant is listed only where it differs from the namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effective: Vec<EffectiveChangeView>,
    /// True if publishers may approve, but an admin of the namespace and of its parent must be among the approvers: a value would
    /// take effect as `final` over a descendant's own, or a change of `final` or `inherit` needs several approvals.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_admin: bool,
    /// Who else sees the change, while the request is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<ImpactView>,
    /// Why an open request would not be published on approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<WaitingView>,
    /// What the caller may not do with it, while the request is open, and once it is published with an undo window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusals: Option<RefusalsView>,
}

/// Why each decision would be refused to the caller now; absent where it would not. The content is validated only when
/// the decision is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RefusalsView {
    /// Why they may not approve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve: Option<RefusalView>,
    /// Why they may not reject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reject: Option<RefusalView>,
    /// Why they may not publish.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish: Option<RefusalView>,
    /// Why they may not withdraw.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withdraw: Option<RefusalView>,
    /// Why they may not undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<RefusalView>,
}

/// One reason to refuse.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RefusalView {
    /// Its name, as in the `rejection` of a problem.
    #[schema(example = "selfApproval")]
    pub code: String,
    /// The reason in words.
    pub message: String,
}

impl RefusalView {
    /// The view of `rejection`.
    pub fn of(rejection: &Rejection) -> Self {
        let json = serde_json::to_value(rejection).unwrap_or_default();
        let tag = json.as_object().and_then(|tagged| tagged.keys().next());
        Self {
            code: tag.map(String::as_str).or(json.as_str()).unwrap_or_default().to_owned(),
            message: rejection.to_string(),
        }
    }
}

/// The descendant namespaces whose effective values a request changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImpactView {
    /// Those that the caller may read.
    #[schema(value_type = Vec<String>)]
    pub namespaces: Vec<NamespacePath>,
    /// How many more there are.
    pub hidden: usize,
}

/// A publish request in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PublishRequestItem {
    /// Its id.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// Config namespace of the change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key to change; absent for a change set and for a governance change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key: Option<ConfigKey>,
    /// What to do: `Put`, `Delete`, `Rollback` or `Govern`.
    #[schema(value_type = String, example = "Put")]
    pub operation: Operation,
    /// `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`.
    #[schema(value_type = String, example = "PendingReview")]
    pub state: RequestState,
    /// Who asked for it.
    #[schema(value_type = String)]
    pub requested_by: Principal,
    /// When it was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub submitted_at: Option<Timestamp>,
    /// Why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// What reviewers approve.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Approvals needed by the policy at submission.
    pub required_approvals: u8,
    /// Who has approved, in order.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// The version it made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_version: Option<u64>,
    /// How many keys a change set changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<usize>,
    /// How long after publication its requester or any publisher may undo it alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "1h")]
    pub undo_window: Option<Period>,
    /// True if it was published and then undone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undone: bool,
}

impl PublishRequestItem {
    /// What a list shows of `request`.
    pub fn of(request: &PublishRequest) -> Self {
        Self {
            id: request.id.clone(),
            namespace: request.namespace.clone(),
            key: request.key().cloned(),
            operation: request.operation(),
            state: request.state,
            requested_by: request.requested_by.clone(),
            submitted_at: request.steps.first().map(|step| step.at),
            reason: request.reason().map(str::to_owned),
            digest: request.digest,
            required_approvals: request.required_approvals,
            approvers: request.approvers().cloned().collect(),
            published_version: request.published_version,
            keys: request.is_set().then(|| request.effective_changes().count()),
            undo_window: request.terms.undo_window,
            undone: request.undone.is_some(),
        }
    }
}

/// The `PublishRequest` object of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObjectView {
    /// Its Kubernetes namespace.
    pub kubernetes_namespace: String,
    /// Its name.
    pub name: String,
}

/// Asks for a change of a key. Of `Put` without a value the draft is asked for.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct OpenRequestBody {
    /// Config namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// `Put` (default), `Delete` or `Rollback`.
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
    /// The new value as the address of a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<String>,
    /// Digest of the draft that is asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub draft: Option<Digest>,
    /// The version to go back to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// Live version that the change was made against, 0 for no such key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    /// Why, at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The rejected, withdrawn or superseded request that this one tries again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub resubmits: Option<RequestId>,
    /// Subjects that it is made on behalf of, such as `user:corp/ada`; they may not approve it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub on_behalf_of: BTreeSet<String>,
    /// How long after publication its requester or any publisher may undo it alone, such as `1h`. `0s` opts out of the
    /// namespace's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "1h")]
    pub undo_window: Option<Period>,
    /// Lets the operator undo it within that window if its rollout or watch fails.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_undo: bool,
    /// Once approved, it is published at this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub publish_at: Option<Timestamp>,
}

impl OpenRequestBody {
    /// Asks for `operation` on a key and says nothing else.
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
            on_behalf_of: BTreeSet::new(),
            undo_window: None,
            auto_undo: false,
            publish_at: None,
        }
    }
}

/// What somebody decides about a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[garde(allow_unvalidated)]
pub struct DecisionBody {
    /// The request's digest as they saw it; required to approve, publish and undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub digest: Option<Digest>,
    /// Why, at most 2 KiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Goes back to an earlier version of the key in the path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct RollbackBody {
    /// The version to go back to.
    pub to_version: u64,
    /// Why, at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Goes back to an earlier version of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct NamedRollbackBody {
    /// Config namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The version to go back to.
    pub to_version: u64,
    /// Why, at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// One transition of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StepView {
    /// What happened.
    #[schema(value_type = String, example = "Submitted")]
    pub kind: StepKind,
    /// In whose name.
    #[schema(value_type = String)]
    pub actor: Principal,
    /// When.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Where in the log.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// What the person wrote.
    pub comment: Option<String>,
}

impl PublishRequestView {
    /// The view of `request`; none if its value is no JSON, which would be a damaged record.
    pub fn of(request: PublishRequest) -> Option<Self> {
        let approvers = request.approvers().cloned().collect();
        let (key, operation) = (request.key().cloned(), request.operation());
        let reason = request.reason().map(str::to_owned);
        let sensitive = request.is_hidden();
        let undo_until = request.undo_until(Workflow::MAX_UNDO_WINDOW);
        let value = request.new_value().filter(|_| !sensitive);
        let json = value.map(|value| RawValue::from_string(value.to_json_text()));
        let (json, value_type) = (json.transpose().ok()?, request.new_value().map(ConfigValue::value_type));
        let changes = request.changes().filter(|_| request.is_set()).map(KeyChangeView::of);
        let changes = changes.collect::<Option<_>>()?;
        let expected_revision = request.spec().and_then(|spec| spec.expected_revision);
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
            is_sensitive: _,
            waits_for_publisher: _,
            key_states: _,
            terms,
            is_held: _,
            undone,
            inheritance: _,
        } = request;
        let (to_version, expected_version, governance) = match subject {
            Subject::Key(spec) if spec.is_set() => (None, None, None),
            Subject::Key(spec) => (spec.to_version, spec.expected_version, None),
            Subject::Governance(change) => (None, None, Some(*change)),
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
            sensitive,
            undo_window: terms.undo_window,
            auto_undo: terms.auto_undo,
            publish_at: terms.publish_at,
            undo_until,
            undone: undone.map(|undone| UndoneView::from_undone(*undone)),
            steps: steps.into_iter().map(StepView::from_step).collect(),
            review: None,
            warnings: Vec::new(),
        })
    }

    /// True if it is superseded because the same object published the same spec before.
    pub fn is_already_applied(&self) -> bool {
        let has_version = |change: &KeyChangeView| change.published_version.is_some();
        self.state == RequestState::Superseded
            && (self.published_version.is_some() || self.changes.iter().any(has_version))
    }
}

impl StepView {
    fn from_step(step: Step) -> Self {
        let Step {
            kind,
            actor,
            login: _,
            groups: _,
            at,
            position,
            comment,
        } = step;
        Self {
            kind,
            actor,
            at,
            position,
            comment,
        }
    }
}
