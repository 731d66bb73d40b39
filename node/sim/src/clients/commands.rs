//! Builds the commands that simulated clients send.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::delegation::Delegations;
use confman_core::digest::Digest;
use confman_core::idempotency::{Idempotency, IdempotencyKey, key_digest};
use confman_core::identity::{Identity, Preset};
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath};
use confman_core::namespace::{Governance, NamespaceSettings, Workflow};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{
    AuthenticatedReview, Command, DeleteEntry, InitialiseCluster, OpenRequest, Precondition, PutEntry, PutNamespace,
    Review, ReviewRequest,
};
use confman_core::publish_request::{Operation, PublishRequest, PublishingOptions, RequestSpec};
use confman_core::value::ConfigValue;
use rand::RngExt as _;
use rand::rngs::SmallRng;

use crate::model::KeyPath;

const AUTHOR: &str = "ada";
/// The users who send approvals. Includes the author, whose own approval must be rejected.
pub(super) const REVIEWERS: [&str; 4] = [AUTHOR, "bob", "carol", "dan"];
const ROOT: &str = "root";
const DIRECT: &str = "/direct";
const REVIEWED: &str = "/reviewed";
const KEYS: [&str; 3] = ["rate", "limit", "mode"];

const UNREVIEWED: Workflow = Workflow {
    require_approval: false,
    ..Workflow::REVIEWED
};
const TWO_APPROVERS: Workflow = Workflow {
    min_approvers: 2,
    ..Workflow::REVIEWED
};

/// Returns the commands that initialise the cluster and create two namespaces: one for direct writes, and one that
/// needs two approvals.
pub(crate) fn setup_commands() -> Vec<Command> {
    let initialise = Command::InitialiseCluster(InitialiseCluster {
        cluster_id: ClusterId::parse("11111111-1111-4111-8111-111111111111").expect("a cluster id"),
        kubernetes_namespace: "confman".to_owned(),
        name: "sim".to_owned(),
        root_admins: vec![Principal::user(ROOT)],
        workflow: UNREVIEWED,
        history_retention: None,
        stamp_key: None,
        identity: Identity {
            preset: Some(Preset::Generic),
            ..Identity::default()
        },
        delegations: Delegations::default(),
        initial_version: Some(NEWEST_VERSION),
    });
    vec![
        initialise,
        namespace(DIRECT, UNREVIEWED),
        namespace(REVIEWED, TWO_APPROVERS),
    ]
}

fn namespace(at: &str, workflow: Workflow) -> Command {
    let people: BTreeSet<Principal> = REVIEWERS.into_iter().map(Principal::user).collect();
    Command::PutNamespace(PutNamespace {
        actor: actor(ROOT),
        path: path(at),
        settings: NamespaceSettings::from_governance(Governance {
            roles: [(Role::Publisher, people.clone()), (Role::Editor, people)].into(),
            workflow: Some(workflow),
            ..Governance::inherited()
        }),
        expected_revision: None,
    })
}

fn actor(name: &str) -> Actor {
    Actor::new(Principal::user(name))
}

fn path(text: &str) -> NamespacePath {
    NamespacePath::parse(text).expect("a valid path")
}

fn random_key(namespace: &str, random: &mut SmallRng) -> KeyPath {
    let key = KEYS[random.random_range(0..KEYS.len())];
    (path(namespace), ConfigKey::parse(key).expect("a valid key"))
}

fn text_value(text: &str) -> ConfigValue {
    ConfigValue::from_text(text).expect("a small value")
}

pub(super) fn random_direct_key(random: &mut SmallRng) -> KeyPath {
    random_key(DIRECT, random)
}

pub(super) fn random_reviewed_key(random: &mut SmallRng) -> KeyPath {
    random_key(REVIEWED, random)
}

pub(super) fn put((namespace, key): KeyPath, value: &str) -> Command {
    Command::PutEntry(PutEntry {
        actor: actor(AUTHOR),
        namespace,
        key,
        value: text_value(value),
        expected: Precondition::Any,
        verdict: None,
    })
}

pub(super) fn delete((namespace, key): KeyPath) -> Command {
    Command::DeleteEntry(DeleteEntry {
        actor: actor(AUTHOR),
        namespace,
        key,
        expected: Precondition::Any,
        verdict: None,
    })
}

pub(super) fn open_request((namespace, key): KeyPath, value: &str) -> Command {
    Command::OpenRequest(OpenRequest {
        actor: actor(AUTHOR),
        spec: RequestSpec {
            namespace_ref: namespace.to_string(),
            key,
            operation: Operation::Put,
            value: Some(text_value(value)),
            expected_version: None,
            reason: None,
            on_behalf_of: BTreeSet::new(),
            to_version: None,
            draft: None,
            more: Vec::new(),
            options: PublishingOptions::default(),
            expected_revision: None,
            amends: None,
            reverts: None,
        },
        namespace,
        resubmits: None,
        verdict: None,
    })
}

pub(super) fn approve(reviewer: &str, request: &PublishRequest, digest: Digest) -> Command {
    Command::ApproveRequest(ReviewRequest {
        request_id: request.id.clone(),
        review: Review::Authenticated(AuthenticatedReview {
            actor: actor(reviewer),
            digest,
            comment: None,
            is_kubernetes_login: false,
        }),
        verdict: None,
    })
}

/// Returns the idempotency key of a client's write number `sequence`. Approvals and initialisation get none, because
/// repeating them is harmless.
pub(super) fn idempotency_for(command: &Command, client: u64, sequence: u64) -> Option<Idempotency> {
    if matches!(command, Command::ApproveRequest(_) | Command::InitialiseCluster(_)) {
        return None;
    }
    let key = IdempotencyKey::parse(&format!("{client}-{sequence}")).expect("visible ASCII");
    Some(Idempotency {
        key: key_digest(&Principal::user(AUTHOR), &key),
        fingerprint: Digest::of(format!("{command:?}").as_bytes()),
    })
}
