//! Every way in which the rules say no.

use serde::{Deserialize, Serialize};

use crate::access::Action;
use crate::digest::Digest;
use crate::ids::{ClusterId, ConfigKey, NamespacePath, RequestId};
use crate::principal::Principal;
use crate::publish_request::RequestState;
use crate::schema::Violation;
use crate::warning::Warning;

/// A refusal: the command was understood and the rules say no. Nothing changed.
///
/// Variant names are stable: they are condition reasons in Kubernetes and part of HTTP problems.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "camelCase")]
pub enum Rejection {
    /// No command but `InitialiseCluster` is possible yet.
    #[error("the cluster is not initialised")]
    ClusterNotInitialised,
    /// Bootstrapped already, under another id.
    #[error("the cluster is already initialised as {cluster_id}")]
    ClusterAlreadyInitialised {
        /// The id it has.
        cluster_id: ClusterId,
    },
    /// Some member may run a program that does not understand the command yet.
    #[error(
        "this needs cluster version {needed}, and the cluster is at {version}: it advances automatically after every member \
         is upgraded"
    )]
    NewerClusterVersion {
        /// The version that the command came with.
        needed: u16,
        /// The version of the cluster.
        version: u16,
    },
    /// A field of the command breaks a limit or a shape that only apply can check.
    #[error("{field} is invalid: {detail}")]
    InvalidField {
        /// Name of the field as the user wrote it.
        field: String,
        /// What is wrong and what the limit is.
        detail: String,
    },
    /// The signature does not verify, or the stamp speaks of something else.
    #[error("the stamp is not valid: {detail}")]
    InvalidStamp {
        /// Which binding failed.
        detail: String,
    },
    /// The key that signed is unknown.
    #[error("stamp key {key_id} is not known to this cluster")]
    UnknownStampKey {
        /// Its id.
        key_id: String,
    },
    /// The key that signed has ended.
    #[error("stamp key {key_id} has expired")]
    StampKeyExpired {
        /// Its id.
        key_id: String,
    },
    /// The single-use nonce was used by another object.
    #[error("the requester stamp was already used by another request")]
    StampReplayed,
    /// The governance stamp does not follow the current one.
    #[error("the governance stamp does not follow the current one; stamp the object again")]
    StaleGovernanceStamp,
    /// Governance may only be tightened without another admin's agreement.
    #[error("loosening governance needs the approval of another admin: {detail}")]
    LooseningNeedsApproval {
        /// Which setting would loosen.
        detail: String,
    },
    /// A child may tighten the workflow floor of its ancestors, never loosen it.
    #[error("{field} is below the floor {floor} set by {ancestor}")]
    BelowFloor {
        /// The setting.
        field: String,
        /// The floor.
        floor: String,
        /// Which ancestor sets it.
        ancestor: NamespacePath,
    },
    /// Another object claims the path.
    #[error("path {path} is claimed by {owner}")]
    PathClaimed {
        /// The path.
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
        /// The Kubernetes namespace.
        kubernetes_namespace: String,
        /// The path.
        path: NamespacePath,
    },
    /// A full path names either a namespace or a key, never both.
    ///
    /// It does not say which of them is there: the caller may not be allowed to know.
    #[error("the name {path} is taken; a path names a config namespace or a key, never both")]
    NameTaken {
        /// The full path.
        path: String,
    },
    /// No such config namespace (or the object is not its claim).
    #[error("config namespace {namespace} does not exist")]
    NamespaceNotFound {
        /// The path, or `kubernetes-namespace/name` of a `ConfigNamespace` nobody has declared.
        namespace: String,
    },
    /// No such publish request.
    #[error("publish request {request_id} does not exist")]
    RequestNotFound {
        /// Its id.
        request_id: RequestId,
    },
    /// The id was used for other content.
    #[error("request id {request_id} was used for other content")]
    RequestIdReused {
        /// The id.
        request_id: RequestId,
    },
    /// The principal's roles do not allow the action.
    #[error("{principal} may not {action} in {namespace}")]
    Forbidden {
        /// Who.
        principal: Principal,
        /// What.
        action: Action,
        /// Where.
        namespace: NamespacePath,
    },
    /// Four-eyes: the requester, or someone it was made on behalf of, reviewed their own change.
    #[error(
        "{principal} contributed to this change and cannot approve it; ask another reviewer, or the requester can withdraw it"
    )]
    SelfApproval {
        /// Who.
        principal: Principal,
    },
    /// Machines never count as approvers.
    #[error("{principal} is not a named human; only people approve{}{detail}", if detail.is_empty() { "" } else { ": " })]
    NotHuman {
        /// Who.
        principal: Principal,
        /// Why, and how to fix it.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        detail: String,
    },
    /// The approval names other content than the request's.
    #[error("the review is of digest {given}, the request has {expected}")]
    DigestMismatch {
        /// Digest of the request.
        expected: Digest,
        /// Digest in the review.
        given: Digest,
    },
    /// The request is no longer open.
    #[error("the request is {state}, which does not allow this")]
    RequestNotPending {
        /// Its state.
        state: RequestState,
    },
    /// The same person said this already with another decision, and it is recorded.
    #[error("{principal} has already reviewed this request")]
    AlreadyReviewed {
        /// Who.
        principal: Principal,
    },
    /// The decision inside the stamp is not the one of the command.
    #[error("the stamped decision is {decision}")]
    WrongDecision {
        /// What the stamp says.
        decision: String,
    },
    /// The request's expected version is not the live one.
    #[error("{key} is at version {live}, the request expects {expected}")]
    VersionMismatch {
        /// The key.
        key: ConfigKey,
        /// The live version, 0 for none.
        live: u64,
        /// What was expected.
        expected: u64,
    },
    /// `If-Match` or `If-None-Match` did not hold.
    #[error("precondition failed: read the current value and retry")]
    PreconditionFailed,
    /// Direct writes are off in this namespace.
    #[error("{}; submit a publish request", approval_required_message(namespace, cause))]
    ApprovalRequired {
        /// The namespace.
        namespace: NamespacePath,
        /// Why, if the namespace's own workflow would allow the write.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        cause: String,
    },
    /// The people in this decision log in through different realms, and it is not known who is who.
    #[error(
        "{principal} logs in through a different realm than the others here; map the logins of one person to each other in \
         the identity settings of /"
    )]
    UnmappedIdentity {
        /// Whom to map.
        principal: Principal,
    },
    /// People ask and review elsewhere.
    #[error("{namespace} takes requests and reviews by {open} only")]
    ChannelClosed {
        /// The namespace.
        namespace: NamespacePath,
        /// What is open.
        open: String,
    },
    /// A `ConfigNamespace` object says what this namespace is.
    #[error("{path} is managed by the ConfigNamespace object {owner}; change that object")]
    ManagedByKubernetes {
        /// The namespace.
        path: NamespacePath,
        /// `kubernetes-namespace/name` of the object.
        owner: String,
    },
    /// The namespace still holds something.
    #[error("{path} is not empty: it has {occupant}")]
    NamespaceNotEmpty {
        /// The namespace.
        path: NamespacePath,
        /// For example `the live key rate`.
        occupant: String,
    },
    /// The namespace, schema or key has moved on.
    #[error("{}", revision_mismatch_message(what, *actual, *expected))]
    RevisionMismatch {
        /// What was to be changed.
        what: String,
        /// The revision it has, 0 for none.
        actual: u64,
        /// The revision that was expected.
        expected: u64,
    },
    /// The key has no such draft.
    #[error("{key} has no such draft in {namespace}")]
    DraftNotFound {
        /// The namespace.
        namespace: NamespacePath,
        /// The key.
        key: ConfigKey,
    },
    /// No such key, or it is deleted.
    #[error("{namespace} has no key {key}")]
    KeyNotFound {
        /// The namespace.
        namespace: NamespacePath,
        /// The key.
        key: ConfigKey,
    },
    /// The version never was, or the retention has dropped it.
    #[error("{key} has no retained version {version}")]
    VersionNotFound {
        /// The key.
        key: ConfigKey,
        /// The version.
        version: u64,
    },
    /// An ancestor keeps the key for itself.
    #[error("{key} is final in {ancestor}; no namespace below may have it")]
    FinalKey {
        /// The key.
        key: ConfigKey,
        /// Where it is final.
        ancestor: NamespacePath,
    },
    /// The change would break the schema where it holds now.
    #[error("the schema does not allow it (violations: {})", violations.len())]
    ValidationFailed {
        /// What would be broken.
        violations: Vec<Violation>,
    },
    /// The change has warnings, and the workflow denies them.
    #[error("workflow.warnings is deny: {}", Warning::summary(warnings))]
    WarningsDenied {
        /// The warnings.
        warnings: Vec<Warning>,
    },
    /// What the leader looked at has changed since: it judges again.
    #[error("the namespace changed while its schema was evaluated; try again")]
    VerdictOutdated,
    /// A plain secret in an object is in too many places already.
    #[error(
        "{key} is a secret, which must not be stored in a Kubernetes object: submit it with `kubectl confman submit --draft`, or write a draft over HTTP (PUT \
         /api/v1/drafts) and name its digest, or give the address of the secret as secretRef. Replace the secret that was in the object"
    )]
    PlainSecretInObject {
        /// The key.
        key: ConfigKey,
    },
    /// A secret that would enter the log as it is.
    #[error("{key} is a secret, and {}", if *is_stored { STORED_IN_PLAIN_TEXT } else { NO_SEALING_KEY })]
    NotSealed {
        /// The key.
        key: ConfigKey,
        /// True if the value is that of a request, draft or version from before the key became a secret.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_stored: bool,
    },
    /// No such revision of a schema.
    #[error("there is no revision {revision} of schema {path}")]
    SchemaNotFound {
        /// The path.
        path: NamespacePath,
        /// The revision.
        revision: u64,
    },
    /// Not enough people have approved by the policy of now.
    #[error("{counted} approvals count, {required} are needed{}", if *needs_admin { ADMIN_NEEDED } else { "" })]
    NotEnoughApprovals {
        /// How many count.
        counted: u8,
        /// How many are needed.
        required: u8,
        /// True if the approval of an admin is missing.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        needs_admin: bool,
    },
    /// The API key has ended, or its scope does not reach there.
    #[error("{principal} cannot be used for this: {detail}")]
    KeyNotAccepted {
        /// The key.
        principal: Principal,
        /// Why.
        detail: String,
    },
    /// The name is taken by another key, for ever.
    #[error("an API key {name} was issued before; names are never used again")]
    ApiKeyNameTaken {
        /// The name.
        name: String,
    },
    /// No such API key.
    #[error("there is no API key {name}")]
    ApiKeyNotFound {
        /// The name.
        name: String,
    },
    /// The idempotency key was used for another call.
    #[error("the idempotency key was used for another call")]
    IdempotencyKeyReused,
    /// Only who asked for it takes it back.
    #[error("only {requester} may withdraw this request, not {principal}")]
    NotRequester {
        /// Who tried.
        principal: Principal,
        /// Who asked.
        requester: Principal,
    },
    /// A freeze, or the request's schedule, does not allow publishing now.
    #[error("cannot publish now: {detail}")]
    Frozen {
        /// What holds it, and until when.
        detail: String,
    },
    /// The request has no undo that could be used now.
    #[error("cannot undo the request: {detail}")]
    UndoUnavailable {
        /// Why, and what to do instead.
        detail: String,
    },
}

const ADMIN_NEEDED: &str = ", including one from an admin of the namespace and of its parent";
const NO_SEALING_KEY: &str = "the nodes have no sealing key; set spec.encryptionKeySecretRef of the ConfmanCluster, or \
                              --sealing-keys, or give a reference";
const STORED_IN_PLAIN_TEXT: &str = "this value was stored in plain text before a schema said so; submit a new value, \
                                    which will be protected";

fn approval_required_message(namespace: &NamespacePath, cause: &str) -> String {
    if cause.is_empty() {
        format!("{namespace} requires approval")
    } else {
        format!("this change in {namespace} requires approval: {cause}")
    }
}

/// Why `what` is not at the revision that a caller expected: 0 stands for "is not there".
fn revision_mismatch_message(what: &str, actual: u64, expected: u64) -> String {
    match (actual, expected) {
        (_, 0) => format!("{what} exists already; read it, and change what is there"),
        (0, _) => format!("{what} does not exist any more"),
        _ => format!("{what} is at revision {actual} and not {expected}: somebody has changed it since you read it"),
    }
}
