//! A sample of every `Command` variant, for serialization tests.

use confman_core::cluster::{ClusterGovernance, RecoveryCause};
use confman_core::digest::Digest;
use confman_core::ids::{Period, Timestamp};
use confman_core::namespace::HistoryRetention;
use confman_core::namespace::OmittedFields;
use confman_core::principal::Principal;
use confman_core::proposal::{
    AddComment, AddStampKey, AuthenticatedReview, Checkpoint, Command, CompareReplicas, DecideRollout,
    DeclareNamespace, DeleteDraft, DeleteEntry, DeleteNamespace, DeleteSchema, DeployedValue, DismissApproval,
    FailedRollout, GovernCluster, IssueApiKey, ManualAction, MarkRotationDue, MoveRollout, OpenRequest, Precondition,
    PublishDeploy, PublishWaiting, PutDraft, PutNamespace, PutSchema, RaiseClusterVersion, RecordDelivery,
    RecordManagedKeys, RecordManualChange, RecoverAdmins, RecoverCluster, RegisterStampKey, ReleaseNamespace,
    ResetTime, RetireStampKey, Review, ReviewRequest, RevokeApiKey, RollBackEntry, RolloutDecision, RolloutStep,
    SetIdentity, SubmitRequest, UndoRollout, UndoWrite, UpdateEntryMetadata, WithdrawCause, WithdrawDeploy,
    WithdrawRequest,
};
use confman_core::publish_request::Decision;
use confman_core::stamp::{GovernanceStatement, KeyRetirementStatement, RequesterStatement, StampKeyStatement};
use confman_core::verdict::Verdict;
use confman_core::webhook::DeliveryResult;

use super::{
    actor, api_key, change_set_spec, claim, cluster_id, delegations, digest, frozen_settings, identity, initialise,
    key, meta, options, path, put, request_id, review, review_request, settings, signed, spec, stamp_key, stamped_user,
    text_value, time, verdict,
};

/// Returns a sample of every command, each with the name of its golden file.
pub fn commands() -> Vec<(&'static str, Command)> {
    let withdraw = |cause| {
        Command::WithdrawRequest(WithdrawRequest {
            request_id: request_id("request-1"),
            cause,
        })
    };

    let mut conditional_put = put("/teams/payments", "MAX_RETRIES", "five");
    if let Command::PutEntry(put) = &mut conditional_put {
        put.expected = Precondition::Digest(digest(4));
        put.verdict = Some(verdict());
    }

    let mut delegating = initialise(true);
    if let Command::InitialiseCluster(initialise) = &mut delegating {
        initialise.delegations = delegations();
    }
    let mut retaining = initialise(true);
    if let Command::InitialiseCluster(initialise) = &mut retaining {
        initialise.history_retention = Some(HistoryRetention {
            versions: 5,
            days: 30,
            all_copies: false,
        });
    }

    let register = RegisterStampKey {
        key: signed(StampKeyStatement {
            cluster_id: cluster_id(),
            key: stamp_key(),
        }),
    };
    let record_keys = RecordManagedKeys {
        record: crate::managed_keys(),
        replaces: vec!["old-checkout".to_owned()],
    };
    let release = ReleaseNamespace {
        path: path("/teams/payments"),
        claim: claim(),
        grace: None,
    };
    let ending = ReleaseNamespace {
        grace: Some(Period::from_secs(60)),
        ..release.clone()
    };

    let mut commands = vec![
        ("initialise-cluster", initialise(true)),
        ("initialise-delegating", delegating),
        ("initialise-retaining", retaining),
        ("register-stamp-key", Command::RegisterStampKey(register)),
        ("declare-namespace", Command::DeclareNamespace(declare_namespace())),
        ("release-namespace", Command::ReleaseNamespace(release)),
        ("release-with-grace", Command::ReleaseNamespace(ending)),
        ("record-managed-keys", Command::RecordManagedKeys(record_keys)),
        ("record-manual-change", Command::RecordManualChange(manual_change())),
        ("submit-request", Command::SubmitRequest(submit_request())),
        ("submit-change-set", Command::SubmitRequest(submit_change_set())),
        (
            "approve-request",
            Command::ApproveRequest(review_request(Decision::Approve)),
        ),
        (
            "reject-request",
            Command::RejectRequest(review_request(Decision::Reject)),
        ),
        (
            "withdraw-by-requester",
            withdraw(WithdrawCause::ByRequester(Box::new(review(Decision::Withdraw)))),
        ),
        ("withdraw-object-deleted", withdraw(WithdrawCause::ObjectDeleted)),
        ("put-entry", conditional_put),
    ];

    commands.extend(key_commands());
    commands.extend(governance_commands());
    commands.extend(internal_commands());
    commands.extend(undo_and_schedule_commands());
    commands.extend(super::pull_requests::commands());
    commands.extend(version_4_commands());
    commands.extend(rollout_commands());
    commands
}

fn version_4_commands() -> Vec<(&'static str, Command)> {
    let dismiss = DismissApproval {
        actor: actor(),
        request_id: request_id("request-1"),
        approver: Principal::user("bob"),
        comment: Some("left the team".to_owned()),
    };
    let reset = ResetTime {
        actor: actor(),
        time: time(7),
    };
    let recover = RecoverAdmins {
        admins: [Principal::user("ada")].into(),
        reason: "both admins left".to_owned(),
    };
    let mut inheriting = declare_namespace();
    if let Some(workflow) = &mut inheriting.settings.governance.workflow {
        (workflow.min_approvers, workflow.omitted) = (1, OmittedFields::Both);
    }
    vec![
        ("dismiss-approval", Command::DismissApproval(dismiss)),
        ("recover-admins", Command::RecoverAdmins(recover)),
        ("reset-time", Command::ResetTime(reset)),
        ("declare-inheriting-approvals", Command::DeclareNamespace(inheriting)),
    ]
}

fn rollout_commands() -> Vec<(&'static str, Command)> {
    let namespace = path("/teams/payments");
    let select = MoveRollout {
        namespace: namespace.clone(),
        revision: 7,
        step: RolloutStep::Select {
            pods: vec![super::selected_pod()],
        },
        batch: None,
    };
    let promote = DecideRollout {
        request_id: None,
        actor: actor(),
        namespace: namespace.clone(),
        decision: RolloutDecision::Promote {
            is_full: true,
            is_retry: false,
        },
        revision: Some(7),
        comment: Some("the fix is urgent".to_owned()),
        batch: Some(confman_core::rollout::Batch {
            revision: 7,
            changes: [8, 9].into(),
        }),
    };

    let undo = UndoWrite {
        namespace,
        key: key("limit"),
        version: 3,
        cause: "stage canary failed".to_owned(),
        verdict: None,
    };
    let mut undoing = declare_namespace();
    if let Some(workflow) = &mut undoing.settings.governance.workflow {
        workflow.auto_undo = Some(true);
    }

    let activate = confman_core::proposal::ActivateStandby {
        actor: promote.actor.clone(),
        request_id: confman_core::ids::RequestId::parse("pr-7").expect("an ID"),
        duration: Some(Period::from_secs(1800)),
        is_end: false,
        comment: Some("payments time out".to_owned()),
        verdict: None,
    };

    let mut commands = sweep_commands(&promote.actor);
    commands.extend(deploy_commands(&undo));
    commands.extend([
        ("activate-standby", Command::ActivateStandby(activate)),
        ("move-rollout", Command::MoveRollout(select)),
        ("decide-rollout", Command::DecideRollout(promote)),
        ("undo-write", Command::UndoWrite(undo)),
        ("declare-auto-undo", Command::DeclareNamespace(undoing)),
    ]);
    commands
}

/// A deploy of the key of `undo`, and its withdrawal.
fn deploy_commands(undo: &UndoWrite) -> [(&'static str, Command); 2] {
    let change = DeployedValue {
        before: Some(confman_core::digest::Digest::of(b"80")),
        value: confman_core::value::ConfigValue::from_text("8080").ok(),
    };
    let publish = PublishDeploy {
        namespace: undo.namespace.clone(),
        config_map: "web".to_owned(),
        id: "0123456789ab".to_owned(),
        user: Some("ada".to_owned()),
        changes: [(undo.key.clone(), change)].into(),
        is_applied: true,
        has_other_readers: None,
        verdict: None,
    };
    let withdraw = WithdrawDeploy {
        namespace: undo.namespace.clone(),
        id: publish.id.clone(),
        cause: "a newer deploy has replaced it".to_owned(),
        verdict: None,
        batch: None,
    };
    [
        ("publish-deploy", Command::PublishDeploy(publish)),
        ("withdraw-deploy", Command::WithdrawDeploy(withdraw)),
    ]
}

fn sweep_commands(actor: &confman_core::principal::Actor) -> Vec<(&'static str, Command)> {
    use confman_core::proposal::{
        AuthenticatedReview, DecideErasure, FinishSweep, RequestErasure, Review, ReviewRequest, StartReencryption,
        SweepRows,
    };
    use confman_core::sweep::{ErasureTarget, RowId, Sweep};

    let namespace = confman_core::ids::NamespacePath::parse("/payments").expect("a path");
    let request_id = confman_core::ids::RequestId::parse("pr-7").expect("an ID");

    let version = ErasureTarget::Version {
        namespace: namespace.clone(),
        key: key("limit"),
        version: 3,
    };
    let erase = RequestErasure {
        actor: actor.clone(),
        namespace: namespace.clone(),
        targets: vec![
            version,
            ErasureTarget::Event {
                id: "evt_4_0".to_owned(),
            },
        ],
    };

    let review = ReviewRequest {
        request_id: request_id.clone(),
        review: Review::Authenticated(AuthenticatedReview {
            actor: actor.clone(),
            digest: confman_core::digest::Digest::ZERO,
            comment: None,
            is_kubernetes_login: false,
        }),
        verdict: None,
    };

    let value = confman_core::value::ConfigValue::from_text("1").expect("a value");
    let envelope = value.with_envelope(vec![7; 29], "k2", confman_core::digest::Digest::ZERO);
    let row = RowId::Version(namespace.clone(), key("limit"), 3);
    let step = SweepRows {
        sweep: Sweep::Reencryption(namespace.clone()),
        rows: vec![(row, vec![(key("limit"), envelope.expect("an envelope"))])],
    };

    let (actor, sweep, is_approval) = (actor.clone(), Sweep::Erasure(request_id), true);
    vec![
        ("request-erasure", Command::RequestErasure(erase)),
        (
            "decide-erasure",
            Command::DecideErasure(DecideErasure { is_approval, review }),
        ),
        (
            "start-reencryption",
            Command::StartReencryption(StartReencryption { actor, namespace }),
        ),
        ("sweep-rows", Command::SweepRows(step)),
        ("finish-sweep", Command::FinishSweep(FinishSweep { sweep, skipped: 1 })),
    ]
}

fn undo_and_schedule_commands() -> Vec<(&'static str, Command)> {
    let frozen = DeclareNamespace {
        settings: frozen_settings(),
        ..declare_namespace()
    };
    let mut scheduled = submit_request();
    scheduled.spec.options = options();
    let waiting = PublishWaiting {
        refusal: None,
        request_id: request_id("request-1"),
        verdict: Some(verdict()),
    };
    let failed = UndoRollout {
        request_id: request_id("request-1"),
        rollout: FailedRollout {
            namespace: path("/teams/payments"),
            digest: digest(3),
            cause: "the canary crashes".to_owned(),
        },
        verdict: Some(verdict()),
    };
    vec![
        ("declare-frozen", Command::DeclareNamespace(frozen)),
        ("submit-with-terms", Command::SubmitRequest(scheduled)),
        ("publish-held", Command::PublishWaiting(waiting)),
        ("undo-request", Command::UndoRequest(review_request(Decision::Undo))),
        ("undo-rollout", Command::UndoRollout(failed)),
    ]
}

fn declare_namespace() -> DeclareNamespace {
    DeclareNamespace {
        claim: claim(),
        path: path("/teams/payments"),
        settings: settings(),
        governance: signed(GovernanceStatement {
            cluster_id: cluster_id(),
            kubernetes_namespace: "team-payments".to_owned(),
            name: "payments".to_owned(),
            path: path("/teams/payments"),
            governance_digest: digest(8),
            previous: Some(digest(1)),
            user: stamped_user("ada"),
            time: time(8),
        }),
    }
}

fn submit_change_set() -> SubmitRequest {
    SubmitRequest {
        spec: change_set_spec(),
        verdict: Some(Verdict {
            key_rules: [(key("TIMEOUT"), verdict().rules)].into(),
            ..verdict()
        }),
        ..submit_request()
    }
}

fn submit_request() -> SubmitRequest {
    SubmitRequest {
        request_id: request_id("request-1"),
        spec: spec(),
        requester: signed(RequesterStatement {
            cluster_id: cluster_id(),
            kubernetes_namespace: "team-payments".to_owned(),
            name: "raise-retries".to_owned(),
            spec_digest: digest(2),
            user: stamped_user("ada"),
            nonce: "0123456789abcdef0123456789abcdef".to_owned(),
            time: time(9),
        }),
        verdict: Some(verdict()),
    }
}

fn key_commands() -> Vec<(&'static str, Command)> {
    let (namespace, config_key) = (path("/teams/payments"), key("MAX_RETRIES"));
    let expected = Precondition::Digest(digest(4));
    let authenticated = AuthenticatedReview {
        actor: actor(),
        digest: digest(3),
        comment: Some("looks right".to_owned()),
        is_kubernetes_login: false,
    };

    let delete = DeleteEntry {
        actor: actor(),
        namespace: namespace.clone(),
        key: config_key.clone(),
        expected,
        verdict: Some(verdict()),
    };

    let put_draft = PutDraft {
        actor: actor(),
        namespace: namespace.clone(),
        key: config_key.clone(),
        value: text_value("five"),
        is_deletion: false,
        expected_version: None,
        expected,
        verdict: None,
    };
    let draft_deletion = PutDraft {
        is_deletion: true,
        expected_version: Some(3),
        ..put_draft.clone()
    };

    let add_comment = AddComment {
        actor: actor(),
        request_id: request_id("request-1"),
        key: Some(config_key.clone()),
        text: "Why five?".to_owned(),
    };

    let delete_draft = DeleteDraft {
        actor: actor(),
        namespace: namespace.clone(),
        key: config_key.clone(),
        expected: Precondition::Present,
    };

    let open = OpenRequest {
        actor: actor(),
        namespace: namespace.clone(),
        spec: spec(),
        resubmits: Some(request_id("pr-3")),
        verdict: Some(verdict()),
    };
    let publish = ReviewRequest {
        request_id: request_id("request-1"),
        review: Review::Authenticated(authenticated.clone()),
        verdict: None,
    };
    let withdraw = WithdrawRequest {
        request_id: request_id("request-1"),
        cause: WithdrawCause::ByActor(authenticated),
    };

    let roll_back = RollBackEntry {
        actor: actor(),
        namespace: namespace.clone(),
        key: config_key.clone(),
        to_version: 3,
        comment: Some("back".to_owned()),
        verdict: None,
    };

    vec![
        ("delete-entry", Command::DeleteEntry(delete)),
        ("put-draft", Command::PutDraft(put_draft)),
        ("put-draft-deletion", Command::PutDraft(draft_deletion)),
        ("add-comment", Command::AddComment(add_comment)),
        ("delete-draft", Command::DeleteDraft(delete_draft)),
        ("open-request", Command::OpenRequest(open)),
        ("publish-approved", Command::PublishApproved(publish)),
        ("withdraw-by-actor", Command::WithdrawRequest(withdraw)),
        ("roll-back-entry", Command::RollBackEntry(roll_back)),
    ]
}

fn governance_commands() -> Vec<(&'static str, Command)> {
    let (namespace, config_key) = (path("/teams/payments"), key("MAX_RETRIES"));

    let put_namespace = PutNamespace {
        actor: actor(),
        path: namespace.clone(),
        settings: settings(),
        expected_revision: Some(12),
    };
    let delete_namespace = DeleteNamespace {
        actor: actor(),
        path: namespace.clone(),
        expected_revision: None,
        is_recursive: false,
        subtree_digest: None,
    };

    let describe = UpdateEntryMetadata {
        actor: actor(),
        namespace: namespace.clone(),
        key: config_key,
        meta: meta(),
        expected: Precondition::Digest(digest(4)),
        verdict: None,
    };

    let delete_schema = DeleteSchema {
        actor: actor(),
        path: namespace.clone(),
        expected_revision: Some(3),
    };
    let put_schema = PutSchema {
        actor: actor(),
        path: namespace,
        text: "{}".to_owned(),
        expected_revision: Some(0),
    };

    let set_identity = SetIdentity {
        actor: actor(),
        identity: identity(),
    };
    let govern = GovernCluster {
        is_immediate: false,
        governance: ClusterGovernance {
            root_admins: [Principal::user("ada")].into(),
            identity: identity(),
            delegations: delegations(),
        },
        stamp: signed(GovernanceStatement {
            cluster_id: cluster_id(),
            kubernetes_namespace: "confman".to_owned(),
            name: "main".to_owned(),
            path: path("/"),
            governance_digest: digest(7),
            previous: Some(digest(6)),
            user: stamped_user("ada"),
            time: time(3),
        }),
    };

    let add = AddStampKey {
        actor: actor(),
        key: stamp_key(),
    };
    let retire = RetireStampKey {
        order: signed(KeyRetirementStatement {
            cluster_id: cluster_id(),
            key_id: "earlier".to_owned(),
        }),
    };

    let issue = IssueApiKey {
        actor: actor(),
        key: api_key(),
    };
    let revoke = RevokeApiKey {
        actor: actor(),
        name: "reader".to_owned(),
    };

    vec![
        ("put-namespace", Command::PutNamespace(put_namespace)),
        ("delete-namespace", Command::DeleteNamespace(delete_namespace)),
        ("describe-entry", Command::DescribeEntry(describe)),
        ("put-schema", Command::PutSchema(put_schema)),
        ("delete-schema", Command::DeleteSchema(delete_schema)),
        ("set-identity", Command::SetIdentity(set_identity)),
        ("govern-cluster", Command::GovernCluster(govern)),
        ("add-stamp-key", Command::AddStampKey(add)),
        ("retire-stamp-key", Command::RetireStampKey(retire)),
        ("issue-api-key", Command::IssueApiKey(issue)),
        ("revoke-api-key", Command::RevokeApiKey(revoke)),
    ]
}

/// Samples of the internal commands that nodes propose without a user request.
fn internal_commands() -> Vec<(&'static str, Command)> {
    let delivery = RecordDelivery {
        delivery_id: "msg_evt_7_0_2_ops".to_owned(),
        attempt: 1,
        result: DeliveryResult::Refused {
            status: 503,
            retry_after_s: Some(30),
        },
        jitter_permille: 250,
    };
    let rotation = MarkRotationDue {
        namespace: path("/teams/payments"),
        key: key("MAX_RETRIES"),
        version: 5,
    };

    let recover = RecoverCluster {
        cluster_id: cluster_id(),
        kept_index: 70,
        cause: RecoveryCause::Volume,
        stamp_keys: Vec::new(),
        root_admins: [].into(),
        declared_access: None,
        later_access: None,
    };

    let agreed = CompareReplicas {
        agreed: Some(Checkpoint {
            index: 70,
            hash: Digest::of(b"checkpoint"),
            version: "1.2.2".to_owned(),
        }),
        ..CompareReplicas::default()
    };
    let kept = CompareReplicas {
        agreed: None,
        kept: [(7, 69), (u64::MAX, 70)].into(),
    };

    vec![
        ("record-delivery", Command::RecordDelivery(delivery)),
        ("note-rotation", Command::NoteRotation(rotation)),
        ("recover-cluster", Command::RecoverCluster(recover)),
        ("compare-replicas", Command::CompareReplicas(agreed)),
        ("compare-replicas-kept", Command::CompareReplicas(kept)),
        (
            "raise-cluster-version",
            Command::RaiseClusterVersion(RaiseClusterVersion { to: 1 }),
        ),
    ]
}

fn manual_change() -> RecordManualChange {
    RecordManualChange {
        kubernetes_namespace: "shop".to_owned(),
        owner: "payments".to_owned(),
        config_map: "checkout".to_owned(),
        action: ManualAction::Edited,
        seen_at: Timestamp::from_millis(1_700_000_000_000),
        field_manager: Some("kubectl-edit".to_owned()),
        keys: vec!["MAX_RETRIES".to_owned()],
        repeats: 2,
    }
}
