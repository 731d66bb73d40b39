//! Test builders for identifiers, users, keys, values and commands, each from a short string.

use confman_core::access::Role;
use confman_core::audit::AuditAction;
use confman_core::cluster::{FIRST_VERSION, NEWEST_VERSION, StampKey};
use confman_core::cluster_version::{BindingVersion, Feature};
use confman_core::delegation::Delegations;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::identity::{Identity, Preset};
use confman_core::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{Claim, ConfigNamespace, Governance, NamespaceSettings, RoleClock, Workflow};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{
    AuthenticatedReview, Command, DeclareNamespace, InitialiseCluster, Precondition, Proposal, PutEntry, PutNamespace,
    RegisterStampKey, Review, ReviewRequest, WithdrawCause, WithdrawRequest,
};
use confman_core::publish_request::{Decision, Operation, PublishingOptions, RequestSpec};
use confman_core::stamp::{GovernanceStatement, ReviewStatement, Signed, StampKeyStatement, StampedUser, Statement};
use confman_core::value::ConfigValue;
use confman_core::webhook::{SecretSource, TargetName, WebhookFormat, WebhookHeaders, WebhookTarget, WebhookUrl};
use ed25519_dalek::SigningKey;

pub const KUBERNETES_NAMESPACE: &str = "confman";
/// ID of the stamp key that a new `World` trusts.
pub const KEY: &str = "k1";
pub const KEY_DAYS: i64 = 90;

pub fn path(text: &str) -> NamespacePath {
    NamespacePath::parse(text).expect("a path")
}

pub fn key(text: &str) -> ConfigKey {
    ConfigKey::parse(text).expect("a key")
}

pub fn request_id(text: &str) -> RequestId {
    RequestId::parse(text).expect("an id")
}

pub fn cluster_id(text: &str) -> ClusterId {
    ClusterId::parse(text).expect("an id")
}

/// A bare name such as `ada` is a user.
pub fn subject(text: &str) -> Principal {
    if text.contains(':') {
        Principal::parse(text).expect("a subject")
    } else {
        Principal::user(text)
    }
}

/// `ada`, or `ada+staff+payments` with groups.
pub fn user(text: &str) -> StampedUser {
    let mut parts = text.split('+').map(str::to_owned);
    StampedUser {
        username: parts.next().unwrap_or_default(),
        uid: None,
        groups: parts.collect(),
    }
}

/// JSON, or else a string value.
pub fn value(text: &str) -> ConfigValue {
    ConfigValue::from_json_text(text)
        .or_else(|_| ConfigValue::from_text(text))
        .expect("a value")
}

pub fn seconds(seconds: i64) -> Timestamp {
    Timestamp::from_millis(1_700_000_000_000 + seconds * 1000)
}

pub fn signing_key(key_id: &str) -> SigningKey {
    SigningKey::from_bytes(Digest::of(key_id.as_bytes()).as_bytes())
}

pub fn stamp_key(key_id: &str, not_after: Timestamp) -> StampKey {
    StampKey {
        key_id: key_id.to_owned(),
        public_key: signing_key(key_id).verifying_key().to_bytes().to_vec(),
        not_after,
    }
}

pub fn sign<S: Statement>(statement: S, key_id: &str) -> Signed<S> {
    Signed::sign(statement, key_id, &signing_key(key_id))
}

pub fn nonce(text: &str) -> String {
    Digest::of(text.as_bytes()).to_string().split_off(7)[..32].to_owned()
}

pub fn workflow(min_approvers: u8) -> Workflow {
    Workflow {
        min_approvers,
        ..Workflow::REVIEWED
    }
}

pub const UNREVIEWED: Workflow = Workflow {
    require_approval: false,
    ..Workflow::REVIEWED
};

/// Everything but the roles is inherited.
pub fn governance(roles: &[(Role, &[&str])]) -> Governance {
    let subjects = |names: &[&str]| names.iter().map(|name| subject(name)).collect();
    Governance {
        roles: roles.iter().map(|(role, names)| (*role, subjects(names))).collect(),
        ..Governance::inherited()
    }
}

pub fn settings(governance: Governance) -> NamespaceSettings {
    NamespaceSettings::from_governance(governance)
}

/// A namespace as it is stored, without an object that claims it.
pub fn stored_namespace(path: NamespacePath, governance: Governance) -> ConfigNamespace {
    ConfigNamespace {
        path,
        claim: None,
        settings: settings(governance),
        governance_stamp: None,
        created_at: Timestamp::default(),
        created_by: Principal::user("ada"),
        updated_at: Timestamp::default(),
        updated_by: Principal::user("ada"),
        revision: 1,
        governance_request: None,
        pull_requests_merged_after: None,
        pull_request_ledger: None,
        schema_bound_at: BindingVersion::default(),
        created_over_keys: false,
        released: None,
        role_clock: RoleClock::Unset,
        rollout: None,
    }
}

/// Version 1 of the key `name` in `/`, written directly by bob.
pub fn version(name: &str, value: ConfigValue) -> Version {
    Version {
        namespace: NamespacePath::root(),
        key: key(name),
        number: 1,
        digest: Some(value.digest()),
        value: Some(value),
        published_at: Timestamp::default(),
        published_by: Principal::user("bob"),
        request_id: None,
        approvers: Vec::new(),
        position: LogPosition { term: 1, index: 7 },
        is_sensitive: false,
        schema_revision: None,
        expiry: None,
        restores: None,
    }
}

/// A spec that sets the key `name` to `text`, in the namespace of the object `namespace_ref`.
pub fn spec(namespace_ref: &str, name: &str, text: &str) -> RequestSpec {
    RequestSpec {
        namespace_ref: namespace_ref.to_owned(),
        key: key(name),
        operation: Operation::Put,
        value: Some(value(text)),
        expected_version: None,
        reason: None,
        on_behalf_of: std::collections::BTreeSet::new(),
        to_version: None,
        draft: None,
        more: Vec::new(),
        options: PublishingOptions::default(),
        expected_revision: None,
        amends: None,
        reverts: None,
    }
}

/// Creates a cluster at the newest cluster version.
pub fn initialise(cluster: &str, admins: &[&str], floor: Workflow, key: Option<StampKey>) -> Command {
    initialise_at(NEWEST_VERSION, cluster, admins, floor, key)
}

/// Creates a cluster as the release with the cluster version `version` does.
pub fn initialise_at(version: u16, cluster: &str, admins: &[&str], floor: Workflow, key: Option<StampKey>) -> Command {
    Command::InitialiseCluster(InitialiseCluster {
        cluster_id: cluster_id(cluster),
        kubernetes_namespace: KUBERNETES_NAMESPACE.to_owned(),
        name: "main".to_owned(),
        root_admins: admins.iter().map(|name| subject(name)).collect(),
        workflow: floor,
        history_retention: None,
        stamp_key: key,
        identity: Identity {
            preset: (version > FIRST_VERSION).then_some(Preset::Generic),
            ..Identity::default()
        },
        delegations: Delegations::default(),
        initial_version: (version >= Feature::EffectiveViews.version()).then_some(version),
    })
}

fn review_command(id: &str, decision: Decision, review: Review) -> Command {
    let request_id = request_id(id);
    let to_command: fn(ReviewRequest) -> Command = match decision {
        Decision::Approve => Command::ApproveRequest,
        Decision::Reject => Command::RejectRequest,
        Decision::Publish => Command::PublishApproved,
        Decision::Undo => Command::UndoRequest,
        Decision::Withdraw => {
            let cause = match review {
                Review::Stamped(review) => WithdrawCause::ByRequester(review),
                Review::Authenticated(review) => WithdrawCause::ByActor(review),
            };
            return Command::WithdrawRequest(WithdrawRequest { request_id, cause });
        }
    };
    to_command(ReviewRequest {
        request_id,
        review,
        verdict: None,
    })
}

pub fn stamped_review_command(id: &str, review: Signed<ReviewStatement>) -> Command {
    let decision = review.statement.decision;
    review_command(id, decision, Review::Stamped(Box::new(review)))
}

/// Like `stamped_review_command`, but over HTTP, with the decision, digest and comment of `statement`.
pub fn http_review_command(id: &str, actor: Actor, statement: &ReviewStatement) -> Command {
    let review = AuthenticatedReview {
        actor,
        digest: statement.digest,
        comment: statement.comment.clone(),
        is_kubernetes_login: false,
    };
    review_command(id, statement.decision, Review::Authenticated(review))
}

/// Parses `ada+staff` as a user with groups, or any other subject, such as an API key.
pub fn caller(text: &str) -> Actor {
    let stamped = user(text);
    match Principal::parse(&stamped.username) {
        Ok(principal) => Actor {
            principal,
            ..stamped.actor()
        },
        Err(_) => stamped.actor(),
    }
}

pub fn put_entry_command(name: &str, namespace: &str, at: &str, text: &str) -> Command {
    Command::PutEntry(PutEntry {
        actor: caller(name),
        namespace: path(namespace),
        key: key(at),
        value: value(text),
        expected: Precondition::Any,
        verdict: None,
    })
}

/// A command with which `name` creates the namespace `at` over HTTP, or replaces its settings.
pub fn put_namespace_command(name: &str, at: &str, settings: NamespaceSettings) -> Command {
    Command::PutNamespace(PutNamespace {
        actor: caller(name),
        path: path(at),
        settings,
        expected_revision: None,
    })
}

/// A declaration of the path `/<object>` by the object `object`, whatever `stamp` was made for.
pub fn declare_namespace(
    object: &str,
    stamp: Signed<GovernanceStatement>,
    settings: NamespaceSettings,
) -> DeclareNamespace {
    DeclareNamespace {
        claim: claim(object),
        path: path(&format!("/{object}")),
        governance: stamp,
        settings,
    }
}

/// Registers `key` in the cluster `c1`, signed by the key `signer`.
pub fn register_key_command(key: StampKey, signer: &str) -> Command {
    let cluster_id = cluster_id("c1");
    let key = sign(StampKeyStatement { cluster_id, key }, signer);
    Command::RegisterStampKey(RegisterStampKey { key })
}

/// `command`, proposed at the time of the bootstrap.
pub fn proposal(command: Command) -> Proposal {
    Proposal {
        proposed_at: seconds(0),
        trace_id: None,
        idempotency: None,
        command,
    }
}

/// A generic target for every event of its own namespace.
pub fn webhook_target(name: &str) -> WebhookTarget {
    WebhookTarget {
        name: TargetName::parse(name).expect("a name"),
        url: WebhookUrl::parse("https://hooks.example.org/in").expect("a url"),
        format: WebhookFormat::Generic,
        events: std::collections::BTreeSet::new(),
        secret: SecretSource::parse("hook").expect("a secret"),
        recursive: false,
        headers: WebhookHeaders::default(),
        values: None,
    }
}

pub fn claim(object: &str) -> Claim {
    Claim {
        kubernetes_namespace: KUBERNETES_NAMESPACE.to_owned(),
        name: object.to_owned(),
        uid: format!("{object}-uid"),
    }
}

/// The variant's name, which users see as a condition reason.
pub fn reason(rejection: &Rejection) -> String {
    let debug = format!("{rejection:?}");
    debug.chars().take_while(char::is_ascii_alphanumeric).collect()
}

/// Summarizes a result as `ok`, `pending` for a governance request, or the rejection's name.
pub fn result_label(result: &Result<Outcome, Rejection>) -> String {
    match result {
        Ok(Outcome::GovernancePending { .. }) => "pending".to_owned(),
        Ok(_) => "ok".to_owned(),
        Err(rejection) => reason(rejection),
    }
}

pub fn action_name(action: AuditAction) -> String {
    let name = serde_json::to_value(action).expect("an action serialises");
    name.as_str().expect("an action is a string").to_owned()
}
