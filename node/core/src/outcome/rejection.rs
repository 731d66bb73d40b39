//! `Rejection`: every reason for which the governance rules can reject a command.

use serde::{Deserialize, Serialize};

use crate::access::Action;
use crate::digest::Digest;
use crate::ids::{ClusterId, ConfigKey, NamespacePath, RequestId};
use crate::principal::Principal;
use crate::publish_request::RequestState;
use crate::schema::Violation;
use crate::warning::Warning;

/// Why a well-formed command was rejected. A rejected command changes nothing.
///
/// Variant names are stable: they are condition reasons in Kubernetes and part of HTTP problems.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, strum::IntoStaticStr)]
#[serde(rename_all = "camelCase")]
pub enum Rejection {
    /// Only `InitialiseCluster` is accepted before bootstrap.
    #[error("the cluster is not initialised")]
    ClusterNotInitialised,
    /// The cluster was already bootstrapped with another ID.
    #[error("the cluster is already initialised as {cluster_id}")]
    ClusterAlreadyInitialised { cluster_id: ClusterId },
    /// The command needs a higher cluster version, since some member may not understand it yet.
    #[error(
        "this needs cluster version {needed}, and the cluster is at {version}: it advances automatically after every member \
         is upgraded"
    )]
    NewerClusterVersion { needed: u16, version: u16 },
    /// A field of the command violates a limit or format that only apply can check.
    #[error("{} is invalid: {detail}", if field == "for" { "the duration" } else { field.as_str() })]
    InvalidField {
        /// Name of the field as the user wrote it.
        field: String,
        detail: String,
    },
    /// The signature does not verify, or the stamp was made for something else.
    #[error("the stamp is not valid: {detail}")]
    InvalidStamp { detail: String },
    #[error("stamp key {key_id} is not known to this cluster")]
    UnknownStampKey { key_id: String },
    /// The key that signed the stamp has expired or was retired.
    #[error("stamp key {key_id} has expired")]
    StampKeyExpired { key_id: String },
    /// Another object has already used the single-use nonce of this requester stamp.
    #[error("the requester stamp was already used by another request")]
    StampReplayed,
    /// The governance stamp is outdated: it does not name the stamp in force as `previous`, or predates a later change.
    #[error("the governance stamp does not follow the current one; stamp the object again")]
    StaleGovernanceStamp,
    /// Loosening governance needs the approval of a second admin.
    #[error("loosening governance needs the approval of another admin: {detail}")]
    LooseningNeedsApproval { detail: String },
    /// A child may tighten the workflow floor of its ancestors, never loosen it.
    #[error("{field} is below the floor {floor} set by {ancestor}")]
    BelowFloor {
        field: String,
        /// The ancestor's value, which is the loosest that the setting may have.
        floor: String,
        ancestor: NamespacePath,
    },
    #[error("path {path} is claimed by {owner}")]
    PathClaimed {
        path: NamespacePath,
        /// `kubernetes-namespace/name` of the owner.
        owner: String,
    },
    /// The Kubernetes namespace may not declare this path.
    #[error(
        "Kubernetes namespace {kubernetes_namespace} may not declare {path}: spec.delegations of the ConfmanCluster has no entry \
         with kubernetesNamespace {kubernetes_namespace} and {path}, or a path above it, among its paths"
    )]
    NotDelegated {
        kubernetes_namespace: String,
        path: NamespacePath,
    },
    /// A full path names either a namespace or a key, never both.
    ///
    /// The error does not say which of them exists, since the caller may not be allowed to know.
    #[error("the name {path} is taken; a path names a config namespace or a key, never both")]
    NameTaken { path: String },
    /// The config namespace does not exist, or the `ConfigNamespace` object has not claimed a path.
    #[error("config namespace {namespace} does not exist")]
    NamespaceNotFound {
        /// The path, or `kubernetes-namespace/name` of an undeclared `ConfigNamespace`.
        namespace: String,
    },
    /// A recursive deletion has ended the path, and the object's stamp is from before that.
    #[error("{path} was deleted by publish request {request_id}")]
    NamespaceDeleted { path: NamespacePath, request_id: RequestId },
    #[error("publish request {request_id} does not exist")]
    RequestNotFound { request_id: RequestId },
    /// The request ID already belongs to a request with different content.
    #[error("request id {request_id} was used for other content")]
    RequestIdReused { request_id: RequestId },
    #[error("{principal} may not {action} in {namespace}")]
    Forbidden {
        principal: Principal,
        action: Action,
        namespace: NamespacePath,
    },
    /// The four-eyes rule: the requester or another contributor tried to review their own change.
    #[error(
        "{principal} contributed to this change and cannot approve it; ask another reviewer, or the requester can withdraw it"
    )]
    SelfApproval { principal: Principal },
    /// The reviewer does not count as a person, and only people may approve or reject.
    #[error("{principal} is not a named human; only people approve{}{detail}", if detail.is_empty() { "" } else { ": " })]
    NotHuman {
        principal: Principal,
        /// Why the principal does not count as a person, and how to fix that.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        detail: String,
    },
    /// The review is for different content than the request has.
    #[error("the review is of digest {given}, the request has {expected}")]
    DigestMismatch {
        /// Digest of the request.
        expected: Digest,
        /// Digest in the review.
        given: Digest,
    },
    #[error("the request is {state}, which does not allow this")]
    RequestNotPending { state: RequestState },
    /// The reviewer resolves to a person who has already reviewed the request.
    #[error("{principal} has already reviewed this request")]
    AlreadyReviewed { principal: Principal },
    /// The decision in the stamp differs from the command's.
    #[error("the stamped decision is {decision}")]
    WrongDecision { decision: String },
    #[error("{key} is at version {live}, the request expects {expected}")]
    VersionMismatch {
        key: ConfigKey,
        /// The live version, 0 for none.
        live: u64,
        expected: u64,
    },
    /// An `If-Match` or `If-None-Match` precondition failed.
    #[error("precondition failed: read the current value and retry")]
    PreconditionFailed,
    /// The change needs a publish request and cannot be written directly.
    #[error("{}; submit a publish request", approval_required_message(namespace, cause))]
    ApprovalRequired {
        namespace: NamespacePath,
        /// Why approval is required although the namespace's own workflow allows direct writes. Empty otherwise.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        cause: String,
    },
    /// The people involved log in through different realms, and no aliases show that they are distinct.
    #[error(
        "{principal} logs in through a different realm than the others here; map the logins of one person to each other in \
         the identity settings of /"
    )]
    UnmappedIdentity {
        /// The principal that needs an alias.
        principal: Principal,
    },
    /// The namespace does not accept requests and reviews through the caller's channel.
    #[error("{namespace} takes requests and reviews by {open} only; its admins can change that in workflow.channels")]
    ChannelClosed {
        namespace: NamespacePath,
        /// The channel that is open.
        open: String,
    },
    /// A `ConfigNamespace` object manages the namespace, so it cannot be changed over HTTP.
    #[error("{path} is managed by the ConfigNamespace object {owner}; change that object")]
    ManagedByKubernetes {
        path: NamespacePath,
        /// `kubernetes-namespace/name` of the object.
        owner: String,
    },
    /// The namespace still has a key, a draft, an open request or a descendant.
    #[error("{path} is not empty: it has {occupant}")]
    NamespaceNotEmpty {
        path: NamespacePath,
        /// What the namespace still contains, such as `the live key rate`.
        occupant: String,
    },
    /// The namespace, schema or content is not at the expected revision.
    #[error("{}", revision_mismatch_message(what, *actual, *expected))]
    RevisionMismatch {
        /// The resource that was to be changed, for the message.
        what: String,
        /// The current revision; 0 if the resource does not exist.
        actual: u64,
        expected: u64,
    },
    #[error("{key} has no such draft in {namespace}")]
    DraftNotFound { namespace: NamespacePath, key: ConfigKey },
    /// No such key, or it is deleted.
    #[error("{namespace} has no key {key}")]
    KeyNotFound { namespace: NamespacePath, key: ConfigKey },
    /// A request deletes a key that its namespace only inherits.
    #[error("{key} is inherited from {ancestor}; delete it there, or override it with a value here")]
    KeyInherited { key: ConfigKey, ancestor: NamespacePath },
    /// The version never existed, or retention has dropped it.
    #[error("{key} has no retained version {version}")]
    VersionNotFound { key: ConfigKey, version: u64 },
    #[error("version {version} of {key} was erased, and cannot be restored; submit the value that you want for review")]
    VersionErased { key: ConfigKey, version: u64 },
    #[error("the value cannot be erased: {detail}")]
    ValueInUse { detail: String },
    #[error("{key} is final in {ancestor}; no namespace below may have it")]
    FinalKey { key: ConfigKey, ancestor: NamespacePath },
    #[error("the schema does not allow it (violations: {})", violations.len())]
    ValidationFailed { violations: Vec<Violation> },
    #[error("workflow.warnings is deny: {}", Warning::summarize(warnings))]
    WarningsDenied { warnings: Vec<Warning> },
    /// The change breaks a file that parses or a format that is in use, and `workflow.warnings` is not set.
    #[error(
        "the change would break readers: {}. Correct it, or allow such changes with workflow.warnings: warn",
        Warning::summarize(warnings)
    )]
    BreaksReaders { warnings: Vec<Warning> },
    /// The state that the leader validated has changed since. The leader validates again and retries.
    #[error("the namespace changed while its schema was evaluated; try again")]
    VerdictOutdated,
    /// A `PublishRequest` object contains a secret in plain text. Anyone who can read the object could read the secret,
    /// so it must be submitted as a draft or a reference instead.
    #[error(
        "{key} is a secret, which must not be stored in a Kubernetes object: submit it with `kubectl confman submit --draft`, or write a draft over HTTP \
         and name its digest, or give the address of the secret as secretRef. Rotate the secret that was in the object"
    )]
    PlainSecretInObject { key: ConfigKey },
    /// A secret would enter the log without the encryption or keyed digest that its schema requires.
    #[error("{key} is a secret, and {}", if *is_stored { STORED_IN_PLAIN_TEXT_MESSAGE } else { NO_SEALING_KEY_MESSAGE })]
    NotSealed {
        key: ConfigKey,
        /// True if the value comes from a request, draft or version that predates the key becoming a secret.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_stored: bool,
    },
    #[error("there is no revision {revision} of schema {path}")]
    SchemaNotFound { path: NamespacePath, revision: u64 },
    #[error("schema {path} cannot be deleted: {detail}")]
    SchemaInUse { path: NamespacePath, detail: String },
    /// The request has too few approvals under the current policy.
    #[error("{counted} approvals count, {required} are needed{}", missing_approval_suffix(*needs_admin, missing))]
    NotEnoughApprovals {
        /// The approvals that currently count.
        counted: u8,
        required: u8,
        /// True if the approval of an admin is missing.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        needs_admin: bool,
        /// What an approver rule or `minNativeApprovals` still requires, although the count is enough. Empty otherwise.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        missing: String,
    },
    /// The API key has expired or was revoked, or its scope does not allow the write.
    #[error("{principal} cannot be used for this: {detail}")]
    KeyNotAccepted { principal: Principal, detail: String },
    /// API key names are never reused, even after revocation.
    #[error("an API key {name} was issued before; names are never used again")]
    ApiKeyNameTaken { name: String },
    #[error("there is no API key {name}")]
    ApiKeyNotFound { name: String },
    /// The idempotency key was already used for a different write.
    #[error("the idempotency key was used for another call")]
    IdempotencyKeyReused,
    /// Only the requester may withdraw a request.
    #[error("only {requester} may withdraw this request, not {principal}")]
    NotRequester { principal: Principal, requester: Principal },
    /// A freeze, or the request's schedule, does not allow publishing now.
    #[error("cannot publish now: {detail}")]
    Frozen {
        /// The freeze or schedule, and when it ends.
        detail: String,
    },
    /// The request cannot be undone now.
    #[error("cannot undo the request: {detail}")]
    UndoUnavailable { detail: String },
    /// Merged pull requests do not account for the request's change, so it needs ordinary review.
    #[error("{detail}")]
    NotCoveredByPullRequests { detail: String },
    /// The state of a rollout does not allow the step or decision.
    #[error("{detail}")]
    RolloutRefused { detail: String },
}

const ADMIN_NEEDED_SUFFIX: &str = ", including one from an admin of the namespace and of its parent";
const NO_SEALING_KEY_MESSAGE: &str = "the nodes have no encryption key; set spec.encryptionKeySecretRef of the ConfmanCluster, or \
                              --sealing-keys, or give a reference";
const STORED_IN_PLAIN_TEXT_MESSAGE: &str = "this value was stored in plain text before a schema said so; submit a new value, \
                                    which will be protected";

fn missing_approval_suffix(needs_admin: bool, missing: &str) -> String {
    match missing {
        "" if needs_admin => ADMIN_NEEDED_SUFFIX.to_owned(),
        "" => String::new(),
        _ => format!(", but it needs {missing}"),
    }
}

fn approval_required_message(namespace: &NamespacePath, cause: &str) -> String {
    if cause.is_empty() {
        format!("{namespace} requires approval")
    } else {
        format!("this change in {namespace} requires approval: {cause}")
    }
}

fn revision_mismatch_message(what: &str, actual: u64, expected: u64) -> String {
    match (actual, expected) {
        (_, 0) => format!("{what} exists already; read it, and change what is there"),
        (0, _) => format!("{what} does not exist any more"),
        _ => format!("{what} is at revision {actual} and not {expected}: somebody has changed it since you read it"),
    }
}
