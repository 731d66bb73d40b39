//! Fully populated samples of every type that is stored on disk or sent between nodes, for serialization tests.

#![allow(clippy::missing_panics_doc, reason = "test data")]

pub mod commands;
pub mod pull_requests;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::api_key::{ApiKeyRecord, KeyScope};
use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditResource, AuditWorkflow};
use confman_core::cluster::{ClusterRecord, FIRST_VERSION, StampKey};
use confman_core::cluster_version::BindingVersion;
use confman_core::comment::Comment;
use confman_core::delegation::Delegations;
use confman_core::digest::Digest;
use confman_core::entry::{Draft, EntryMeta, Version};
use confman_core::idempotency::{Idempotency, IdempotencyRecord};
use confman_core::identity::Identity;
use confman_core::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, Period, RequestId, Timestamp};
use confman_core::loosening::Loosening;
use confman_core::namespace::{
    Channels, Claim, ConfigNamespace, Freeze, Governance, HistoryRetention, NamespaceSettings, OmittedFields,
    PublishMode, RoleClock, RollbackMode, SchemaBinding, SchemaReference, SettingsField, Workflow,
};
use confman_core::outcome::Outcome;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, InitialiseCluster, Precondition, Proposal, PutEntry, Review, ReviewRequest};
use confman_core::publish_request::{
    Decision, GovernanceChange, KeyChange, KeyState, Operation, PublishRequest, PublishingOptions, RequestObject,
    RequestSpec, RequestState, Requirements, SettingsChange, SettingsScope, Step, StepKind, Subject, UndoRecord,
};
use confman_core::review_rules::ReviewRules;
use confman_core::rollout_settings::RolloutSettingsCache;
use confman_core::schema::KeyRules;
use confman_core::stamp::{ReviewStatement, Signed, StampedUser};
use confman_core::state::StoredSchema;
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_core::webhook::{
    Delivery, DeliveryState, SecretSource, TargetName, WebhookEvent, WebhookFormat, WebhookHeaders, WebhookTarget,
    WebhookUrl,
};

pub fn path(text: &str) -> NamespacePath {
    NamespacePath::parse(text).expect("a path")
}

pub fn key(text: &str) -> ConfigKey {
    ConfigKey::parse(text).expect("a key")
}

pub fn request_id(text: &str) -> RequestId {
    RequestId::parse(text).expect("an id")
}

pub fn cluster_id() -> ClusterId {
    ClusterId::parse("6f1f3c3e-cluster").expect("an id")
}

pub fn time(seconds: i64) -> Timestamp {
    Timestamp::from_millis(1_700_000_000_000 + seconds * 1000)
}

fn text_value(text: &str) -> ConfigValue {
    ConfigValue::from_text(text).expect("a value")
}

pub fn position(index: u64) -> LogPosition {
    LogPosition { term: 3, index }
}

fn digest(byte: u8) -> Digest {
    Digest::from_bytes([byte; 32])
}

fn stamped_user(name: &str) -> StampedUser {
    StampedUser {
        username: name.to_owned(),
        uid: Some("uid-1".to_owned()),
        groups: vec!["payments".to_owned(), "staff".to_owned()],
    }
}

pub fn stamp_key() -> StampKey {
    StampKey {
        key_id: "key-1".to_owned(),
        public_key: vec![7; 32],
        not_after: time(86_400),
    }
}

fn signed<S>(statement: S) -> Signed<S> {
    Signed {
        statement,
        key_id: "key-1".to_owned(),
        signature: vec![9; 64],
    }
}

fn claim() -> Claim {
    Claim {
        kubernetes_namespace: "team-payments".to_owned(),
        name: "payments".to_owned(),
        uid: "uid-2".to_owned(),
    }
}

fn settings() -> NamespaceSettings {
    let viewers = BTreeSet::from([Principal::group("staff"), Principal::api_key("reader")]);
    NamespaceSettings {
        display_name: Some("Payments".to_owned()),
        description: Some("What the payment services read".to_owned()),
        labels: BTreeMap::from([("team".to_owned(), "payments".to_owned())]),
        webhooks: vec![webhook()],
        rollout_settings_cache: RolloutSettingsCache::default(),

        governance: Governance {
            owner: Some("payments@example.com".to_owned()),
            inherit: true,
            inherit_roles: true,
            temporary_roles: BTreeSet::new(),
            schema: Some(SchemaBinding::Inline("{\"type\":\"object\"}".to_owned())),
            history_retention: Some(HistoryRetention {
                versions: 10,
                days: 90,
                all_copies: false,
            }),
            goes_with_object: false,
            freeze: None,

            roles: BTreeMap::from([
                (Role::Viewer, viewers),
                (Role::Admin, BTreeSet::from([Principal::user("ada")])),
            ]),
            workflow: Some(Workflow {
                require_approval: true,
                min_approvers: 2,
                publish: Some(PublishMode::Manual),
                rollback: Some(RollbackMode::Instant),
                channels: Some(Channels {
                    kubernetes: true,
                    http: false,
                }),
                max_keys_per_request: None,
                warnings: None,
                default_undo_window: None,
                max_undo_window: None,
                protect_inherited: None,
                auto_undo: None,
                omitted: OmittedFields::None,
            }),
            review_rules: ReviewRules::default(),
        },
    }
}

fn webhook() -> WebhookTarget {
    WebhookTarget {
        name: TargetName::parse("ops").expect("a name"),
        url: WebhookUrl::parse("https://hooks.example.com/ops").expect("a url"),
        format: WebhookFormat::Generic,
        events: BTreeSet::from([WebhookEvent::Published]),
        secret: SecretSource::parse("ops").expect("a name"),
        recursive: true,
        headers: WebhookHeaders::default(),
        values: None,
    }
}

pub fn namespace(namespace_path: &str) -> ConfigNamespace {
    ConfigNamespace {
        path: path(namespace_path),
        claim: Some(claim()),
        settings: settings(),
        governance_stamp: Some(digest(1)),
        created_at: time(1),
        created_by: Principal::user("ada"),
        updated_at: time(2),
        updated_by: Principal::from_kubernetes_username("system:serviceaccount:apps:web"),
        revision: 12,
        governance_request: Some(request_id("pr-11")),
        pull_requests_merged_after: None,
        pull_request_ledger: None,
        schema_bound_at: BindingVersion::default(),
        created_over_keys: false,
        released: None,
        role_clock: RoleClock::Unset,
        rollout: None,
    }
}

pub fn released_namespace() -> ConfigNamespace {
    let released = confman_core::namespace::ReleasedClaim {
        claim: claim(),
        grants_end_at: Some(time(3)),
    };
    ConfigNamespace {
        claim: None,
        released: Some(released.into()),
        ..namespace("/teams/payments")
    }
}

fn spec() -> RequestSpec {
    RequestSpec {
        namespace_ref: "payments".to_owned(),
        key: key("MAX_RETRIES"),
        operation: Operation::Put,
        value: Some(ConfigValue::from_json_text("5").expect("a number")),
        expected_version: Some(4),
        reason: Some("more patience".to_owned()),
        on_behalf_of: BTreeSet::from(["carol".to_owned()]),
        to_version: Some(3),
        draft: Some(digest(10)),
        more: Vec::new(),
        options: PublishingOptions::default(),
        expected_revision: None,
        amends: None,
        reverts: None,
    }
}

fn change_set_spec() -> RequestSpec {
    let timeout = KeyChange {
        key: key("TIMEOUT"),
        operation: Operation::Put,
        value: Some(text_value("30s")),
        expected_version: Some(2),
        to_version: Some(1),
        draft: Some(digest(14)),
    };
    RequestSpec {
        more: vec![timeout, KeyChange::for_restore(key("URL"), 0, 7)],
        ..spec()
    }
}

/// A published change set with three keys, of which the second already had the requested value.
pub fn change_set_request() -> PublishRequest {
    let state = |value, base_version, is_unchanged: bool| KeyState {
        value,
        base_version,
        is_sensitive: !is_unchanged,
        is_unchanged,
        published_version: Some(base_version + u64::from(!is_unchanged)),
    };
    PublishRequest {
        subject: Subject::Key(change_set_spec()),
        value: None,
        base_version: 0,
        published_version: None,
        key_states: vec![
            state(Some(text_value("five")), 4, false),
            state(None, 2, true),
            state(None, 7, false),
        ],
        ..request("request-3", RequestState::Published, 20)
    }
}

fn options() -> PublishingOptions {
    PublishingOptions {
        undo_window: Some(Period::from_secs(5400)),
        auto_undo: true,
        publish_at: Some(time(9)),
        ..PublishingOptions::default()
    }
}

pub fn undone_request() -> PublishRequest {
    PublishRequest {
        subject: Subject::Key(RequestSpec {
            options: options(),
            ..spec()
        }),
        options: options(),
        is_delayed: true,
        undone: Some(Box::new(UndoRecord {
            by: Principal::user("ada"),
            at: time(10),
            position: position(30),
            comment: Some("too slow".to_owned()),
        })),
        ..request("request-4", RequestState::Published, 20)
    }
}

pub fn undo_event() -> AuditEvent {
    let event = audit_event("/teams/payments", 30, 0);
    AuditEvent {
        action: AuditAction::ConfigRolledBack,
        workflow: event.workflow.map(|workflow| AuditWorkflow {
            options: options(),
            ..workflow
        }),
        ..event
    }
}

fn frozen_settings() -> NamespaceSettings {
    let mut settings = settings();
    settings.governance.freeze = Some(Freeze {
        from: Some(time(9)),
        until: Some(time(10)),
        reason: Some("Black Friday".to_owned()),
    });
    settings.governance.workflow = Some(Workflow {
        default_undo_window: Some(Period::from_secs(600)),
        max_undo_window: Some(Period::ZERO),
        ..Workflow::REVIEWED
    });
    settings
}

pub fn version(namespace: &str, name: &str, number: u64, value: &str) -> Version {
    let value = text_value(value);
    Version {
        namespace: path(namespace),
        key: key(name),
        number,
        digest: Some(value.digest()),
        value: Some(value),
        published_at: time(3),
        published_by: Principal::user("bob"),
        request_id: Some(request_id("request-1")),
        approvers: vec![Principal::user("bob"), Principal::user("carol")],
        position: position(20 + number),
        is_sensitive: true,
        schema_revision: Some(12),
        expiry: None,
        restores: None,
    }
}

pub fn request(id: &str, state: RequestState, submitted: u64) -> PublishRequest {
    let step = |kind, actor: &str, index| Step {
        kind,
        actor: Principal::user(actor),
        login: Some(Principal::user("other-login")),
        groups: BTreeSet::new(),
        at: time(4),
        position: position(index),
        comment: Some("looks right".to_owned()),
        dismissed_at: None,
        is_by_machine: false,
        key_issuers: BTreeSet::new(),
    };

    PublishRequest {
        id: request_id(id),
        object: Some(RequestObject {
            kubernetes_namespace: "team-payments".to_owned(),
            name: "raise-retries".to_owned(),
            requested_by_username: "ada".to_owned(),
        }),
        namespace: path("/teams/payments"),
        subject: Subject::Key(spec()),
        value: Some(text_value("five")),
        spec_digest: digest(2),
        digest: digest(3),
        base_version: 4,
        requested_by: Principal::user("ada"),
        contributors: BTreeSet::from([Principal::user("ada"), Principal::user("carol")]),
        required_approvals: 2,
        state,
        steps: vec![
            step(StepKind::Submitted, "ada", submitted),
            step(StepKind::Approved, "bob", submitted + 1),
        ],
        published_version: Some(5),
        resubmits: Some(request_id("request-0")),
        revised_by: None,
        is_sensitive: true,
        waits_for_publisher: true,
        key_states: Vec::new(),
        options: PublishingOptions::default(),
        is_delayed: false,
        undone: None,
        inheritance: None,
        pull_request_check: None,
        temporary: None,
        requirements: Requirements::default(),
    }
}

pub fn audit_event(namespace: &str, index: u64, seq: u32) -> AuditEvent {
    AuditEvent {
        id: format!("evt_{index}_{seq}"),
        position: position(index),
        seq,
        time: time(5),
        action: AuditAction::ConfigPublished,
        actor: AuditActor {
            principal: Principal::user("bob"),
            login: Some(Principal::parse("user:corp/bob").expect("a subject")),
            groups: [Principal::group("payments"), Principal::group("leads")].into(),
            stamp_key_id: Some("key-1".to_owned()),
            ip: Some("192.0.2.7".into()),
        },
        resource: AuditResource {
            namespace: path(namespace),
            key: Some(key("MAX_RETRIES")),
        },
        change: Some(AuditChange {
            previous_version: Some(4),
            new_version: Some(5),
            previous_digest: Some(digest(4)),
            new_digest: Some(digest(5)),
            rests_on: None,
            undoes: None,
        }),
        workflow: Some(AuditWorkflow {
            request_id: request_id("request-1"),
            state: RequestState::Published,
            digest: digest(3),
            operation: None,
            base_version: None,
            to_version: None,
            required_approvals: None,
            contributors: BTreeSet::new(),
            set_size: None,
            set_position: None,
            options: PublishingOptions::default(),
            pull_request: None,
        }),
        comment: Some("more patience".to_owned()),
        trace_id: Some("0af7651916cd43dd8448eb211c80319c".into()),
        previous_hash: digest(6),
        hash: digest(7),
    }
}

fn review(decision: Decision) -> Signed<ReviewStatement> {
    signed(ReviewStatement {
        cluster_id: cluster_id(),
        object_uid: "request-1".to_owned(),
        requester: "ada".to_owned(),
        digest: digest(3),
        user: stamped_user("bob"),
        decision,
        comment: Some("looks right".to_owned()),
        time: time(6),
    })
}

fn review_request(decision: Decision) -> ReviewRequest {
    ReviewRequest {
        request_id: request_id("request-1"),
        review: Review::Stamped(Box::new(review(decision))),
        verdict: Some(verdict()),
    }
}

pub fn proposal(command: Command) -> Proposal {
    Proposal {
        proposed_at: time(7),
        trace_id: Some("0af7651916cd43dd8448eb211c80319c".into()),
        idempotency: Some(Idempotency {
            key: digest(11),
            fingerprint: digest(12),
        }),
        command,
    }
}

pub fn put(namespace: &str, name: &str, value: &str) -> Command {
    Command::PutEntry(PutEntry {
        actor: actor(),
        namespace: path(namespace),
        key: key(name),
        value: text_value(value),
        expected: Precondition::Any,
        verdict: None,
    })
}

fn actor() -> Actor {
    Actor {
        principal: Principal::user("ada"),
        groups: BTreeSet::from([Principal::group("staff")]),
        ip: Some("192.0.2.7".into()),
    }
}

fn verdict() -> Verdict {
    Verdict {
        namespaces: BTreeMap::from([(path("/teams"), 12)]),
        content_revision: Some(13),
        live_version: Some(4),
        rules: KeyRules {
            sensitive: true,
            ..KeyRules::default()
        },
        violations: Vec::new(),
        key_rules: std::collections::BTreeMap::new(),
        warnings: None,
        views: None,
    }
}

pub fn initialise(require_approval: bool) -> Command {
    Command::InitialiseCluster(InitialiseCluster {
        cluster_id: cluster_id(),
        kubernetes_namespace: "confman".to_owned(),
        name: "main".to_owned(),
        root_admins: vec![Principal::user("ada"), Principal::group("staff")],
        workflow: Workflow {
            require_approval,
            ..Workflow::REVIEWED
        },
        history_retention: None,
        stamp_key: Some(stamp_key()),
        identity: identity(),
        delegations: Delegations::default(),
        initial_version: None,
    })
}

pub fn cluster_record() -> ClusterRecord {
    ClusterRecord {
        cluster_id: cluster_id(),
        kubernetes_namespace: "confman".to_owned(),
        name: "main".to_owned(),
        initialised_at: time(0),
        identity: Identity::default(),
        recoveries: Vec::new(),
        version: FIRST_VERSION,
        delegations: Delegations::default(),
        governance_stamp: None,
        governance_request: None,
        identity_set_at: None,
        initial_version: None,
        sweeps: confman_core::sweep::Sweeps::default(),
        layers_since: None,
        merged_since: None,
        time_resets: confman_core::log_time::TimeResets::default(),
        unprotected_paths: BTreeSet::new(),
    }
}

pub fn delegations() -> Delegations {
    [("payments".to_owned(), [path("/teams/payments")].into())]
        .into_iter()
        .collect()
}

pub fn identity() -> Identity {
    let login = Principal::parse("user:corp/ada").expect("a subject");
    Identity {
        aliases: BTreeMap::from([(login, Principal::user("ada"))]),
        ..Identity::default()
    }
}

pub fn meta() -> EntryMeta {
    EntryMeta {
        description: Some("How often a payment is tried".to_owned()),
        tags: BTreeSet::from(["tuning".to_owned()]),
        is_final: true,
        pins: BTreeSet::from([2]),
    }
}

pub fn api_key() -> ApiKeyRecord {
    ApiKeyRecord {
        name: "reader".to_owned(),
        hash: digest(13),
        environment: "prod".to_owned(),
        scope: KeyScope {
            namespace: Some(path("/teams")),
            read_only: true,
        },
        created_by: Principal::user("ada"),
        created_at: time(10),
        expires_at: Some(time(11)),
        revoked_at: None,
    }
}

pub fn managed_keys() -> confman_core::managed_keys::ManagedKeys {
    confman_core::managed_keys::ManagedKeys {
        namespace: draft().namespace,
        set: "checkout".to_owned(),
        keys: [draft().key].into(),
        recorded_at: time(9),
    }
}

pub fn comment() -> Comment {
    Comment {
        request_id: request_id("request-1"),
        number: 2,
        author: Principal::user("bob"),
        at: time(9),
        key: Some(key("MAX_RETRIES")),
        text: "Why five?".to_owned(),
    }
}

pub fn draft() -> Draft {
    Draft {
        namespace: path("/teams/payments"),
        key: key("MAX_RETRIES"),
        value: text_value("five"),
        is_deletion: false,
        expected_version: None,
        author: Principal::user("ada"),
        contributors: BTreeSet::from([Principal::user("ada")]),
        updated_at: time(12),
        updated_by: Principal::user("ada"),
        revision: 30,
    }
}

pub fn schema() -> StoredSchema {
    StoredSchema {
        reference: SchemaReference {
            path: path("/teams/payments"),
            revision: 3,
        },
        text: "{}".to_owned(),
        stored_by: Principal::user("ada"),
        stored_at: time(13),
        team_path: None,
    }
}

pub fn delivery() -> Delivery {
    Delivery {
        id: "msg_evt_7_0_2_ops".to_owned(),
        namespace: path("/teams/payments"),
        target: TargetName::parse("ops").expect("a name"),
        event_id: "evt_7_0".to_owned(),
        event: WebhookEvent::Published,
        created_at: time(14),
        attempts: 1,
        next_attempt_at: time(15),
        last_result: Some("answered 503".to_owned()),
        state: DeliveryState::Pending,
    }
}

pub fn idempotency() -> IdempotencyRecord {
    IdempotencyRecord {
        key: digest(11),
        fingerprint: digest(12),
        outcome: Outcome::DraftDeleted,
        position: position(31),
        ends_at: time(16),
    }
}

pub fn governance_request(stamped_at: Option<Timestamp>, loosened: Vec<Loosening>) -> PublishRequest {
    PublishRequest {
        object: None,
        subject: Subject::Governance(Box::new(GovernanceChange::Settings(SettingsChange {
            settings: settings(),
            claim: Some(claim()),
            governance_stamp: Some(digest(1)),
            stamped_at,
            loosens: "zoe becomes viewer".to_owned(),
            loosened,
            scope: SettingsScope::All,
        }))),
        value: None,
        ..request("pr-11", RequestState::PendingReview, 11)
    }
}

/// A request with the fields that cluster version 4 has added.
pub fn version_4_request() -> PublishRequest {
    let mut request = governance_request(None, Vec::new());
    if let Subject::Governance(change) = &mut request.subject
        && let GovernanceChange::Settings(change) = change.as_mut()
    {
        let fields = [SettingsField::Freeze, SettingsField::Roles(Principal::user("zoe"))];
        change.scope = SettingsScope::Fields(fields.into());
    }
    for step in &mut request.steps {
        step.dismissed_at = Some(time(9));
    }
    request.requirements = pull_requests::request().requirements;
    request.requirements.any_spelling = true;
    for required in &mut request.requirements.rules {
        required.reviewers.insert(Principal::user("kim"));
    }
    request
}

fn selected_pod() -> confman_core::rollout::SelectedPod {
    confman_core::rollout::SelectedPod {
        name: "api-0".to_owned(),
        uid: "uid-1".to_owned(),
        addresses: vec![[10, 0, 0, 7].into()],
    }
}

/// A namespace whose rollout has a failed change and a running one.
pub fn namespace_with_rollout() -> ConfigNamespace {
    use confman_core::rollout::{Attempt, ChangeState, Promotion, Rollout, WithheldChange};
    let change = |index, state| WithheldChange {
        index,
        first_index: index,
        namespace: path("/teams"),
        request_id: Some(request_id("request-1")),
        versions: [(key("limit"), 2)].into_iter().collect(),
        finals: [(key("region"), false)].into(),
        is_undo: false,
        is_urgent: false,
        state,
        ..WithheldChange::new(confman_core::ids::NamespacePath::root(), index)
    };

    let rollout = Rollout {
        enabled_at: Some(3),
        revision: 10,
        switched_at: 8,
        changes: vec![
            change(7, ChangeState::Failed("aborted".to_owned())),
            change(9, ChangeState::Running),
        ],
        attempt: Some(Attempt {
            id: 10,
            stage: Some("canary".to_owned()),
            since: time(4),
            ends_at: Some(time(5)),
            selected_at: 11,
            readers: [Principal::api_key("canary")].into(),
            namespaces: [path("/teams/payments/eu")].into(),
            pods: vec![selected_pod()],
            ..Attempt::default()
        }),
        blocked: Some("pod api-0 has not fetched".to_owned()),
        promotion: Some(Promotion {
            login: None,
            by: Principal::user("bob"),
            is_full: true,
            changes: [9].into(),
        }),
        covered: Vec::new(),
        scope: confman_core::rollout_settings::RolloutScope::default(),
        replaced_unproven: [5].into(),
    };

    ConfigNamespace {
        rollout: Some(rollout.into()),
        ..namespace("/teams/payments")
    }
}
