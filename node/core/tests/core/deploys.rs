//! Tests who can turn accepted deploys on, and which rules a deploy still meets.

use std::convert::Infallible;

use confman_core::cluster::NEWEST_VERSION;
use confman_core::deploy::{Audience, DEPLOYS_LABEL, blocked_deploys, file_digest, unapproved_deploys};
use confman_core::digest::Digest;
use confman_core::entry::EntryMeta;
use confman_core::namespace::{Governance, NamespaceSettings, governance_digest};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{
    Command, DeployedValue, MoveRollout, Precondition, PublishDeploy, RolloutStep, UpdateEntryMetadata,
};
use confman_core::rollout::{Batch, ChangeState, Rollout};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_core::verdict::Verdict;
use confman_core::warning::Warning;
use confman_testing::builders::{caller, key, path, put_namespace_command, result_label, settings, value, workflow};
use confman_testing::world::{World, lineage};
use serde_json::{Value, json};

use crate::governance::payments;
use crate::scenario::{ScenarioRunner, run_at, run_to_world};

pub(crate) const FOLDER: &str = r#"{"web":{"folder":"web"}}"#;
const ONE_FILE: &str = r#"{"web":{"folder":"web","files":["port"]}}"#;

fn accepting(label: &str, governance: Governance) -> NamespaceSettings {
    NamespaceSettings {
        labels: [(DEPLOYS_LABEL.to_owned(), label.to_owned())].into(),
        ..settings(governance)
    }
}

fn declare(world: &mut World, at: &str, settings: NamespaceSettings) -> Result<Outcome, Rejection> {
    let (_, object) = at.rsplit_once('/').expect("a path");
    world.apply_declaration(&world.declaration_with_settings("ann", at, object, settings))
}

fn loosen(world: &mut World, at: &str, settings: NamespaceSettings) {
    let outcome = declare(world, at, settings);
    let Ok(Outcome::GovernancePending { request_id, .. }) = outcome else {
        unreachable!("it needs a second admin: {outcome:?}")
    };
    world.approve("root", request_id.as_str()).expect("it counts");
}

fn world_with(label: &str, governance: Governance) -> World {
    let mut world = World::new();
    world.add_namespace("/payments", payments(None));
    loosen(&mut world, "/payments", accepting(label, governance));
    world
}

pub(crate) fn deploy(at: &str, name: &str) -> PublishDeploy {
    let change = DeployedValue {
        before: None,
        value: Some(value("80")),
    };
    PublishDeploy {
        namespace: path(at),
        config_map: "web".to_owned(),
        id: "0123456789ab".to_owned(),
        user: Some("ci/ada\n".to_owned()),
        changes: [(key(name), change)].into(),
        is_applied: false,
        has_other_readers: None,
        verdict: None,
    }
}

fn publish(world: &mut World, deploy: PublishDeploy) -> String {
    result_label(&world.apply(Command::PublishDeploy(deploy)))
}

#[test]
fn only_approved_keys_can_be_deployed_and_narrowing_is_immediate() {
    let mut world = world_with(ONE_FILE, payments(None));
    for name in ["web¦other", "port", "web2¦port"] {
        assert_eq!(publish(&mut world, deploy("/payments", name)), "ApprovalRequired");
    }
    loosen(&mut world, "/payments", accepting(FOLDER, payments(None)));
    assert_eq!(publish(&mut world, deploy("/payments", "web¦other")), "ok");
    let narrowed = declare(&mut world, "/payments", accepting(ONE_FILE, payments(None)));
    assert!(
        matches!(narrowed, Ok(Outcome::NamespaceDeclared { .. })),
        "{narrowed:?}"
    );
}

#[test]
fn setting_is_stamped_and_needs_version_seven() {
    let [narrow, wide] = [ONE_FILE, FOLDER].map(|label| accepting(label, payments(None)));
    assert_ne!(governance_digest(&narrow), governance_digest(&wide));
    let mut world = World::created_at(6, workflow(1));
    world.add_namespace("/payments", payments(None));
    assert!(declare(&mut world, "/payments", wide).is_err());
}

#[test]
fn deploy_is_written_once_and_only_onto_its_base() {
    let mut world = world_with(FOLDER, payments(None));
    let mut command = deploy("/payments", "web¦port");
    for _ in 0..2 {
        assert_eq!(publish(&mut world, command.clone()), "ok");
    }
    let version = world.live_version("/payments", "web¦port").expect("it is live");
    assert_eq!(version.number, 1);
    assert_eq!(version.published_by.name, "system:confman-deploy:web:reported:ci_ada_");
    assert!(version.is_direct_write() && version.published_by.round_trips());
    command.id = "f".repeat(12);
    assert_eq!(publish(&mut world, command.clone()), "RolloutRefused");
    for change in command.changes.values_mut() {
        change.before = Some(Digest::of(b"80"));
    }
    assert_eq!(publish(&mut world, command), "ok");
}

#[test]
fn child_neither_inherits_the_setting_nor_an_unreviewed_value() {
    let mut world = world_with(FOLDER, payments(None));
    world.add_namespace("/payments/eu", Governance::inherited());
    for at in ["/payments/eu", "/payments"] {
        assert_eq!(publish(&mut world, deploy(at, "web¦port")), "ApprovalRequired", "{at}");
    }
}

#[test]
fn new_namespace_needs_approval_and_cannot_override_a_final_key() {
    let mut world = world_with(FOLDER, payments(None));
    assert_eq!(publish(&mut world, deploy("/payments", "web¦port")), "ok");
    let make_final = Command::DescribeEntry(UpdateEntryMetadata {
        actor: caller("ann"),
        namespace: path("/payments"),
        key: key("web¦port"),
        meta: EntryMeta {
            is_final: true,
            ..EntryMeta::default()
        },
        expected: Precondition::Any,
        verdict: None,
    });
    if let Outcome::GovernancePending { request_id, .. } = world
        .propose_validated(make_final, None)
        .result
        .expect("ann is an admin")
    {
        world.approve("root", request_id.as_str()).expect("it counts");
    }
    loosen(&mut world, "/payments/eu", accepting(FOLDER, Governance::inherited()));
    assert_eq!(publish(&mut world, deploy("/payments/eu", "web¦port")), "FinalKey");
}

#[test]
fn approver_rules_and_secrets_are_reported_before_a_freeze() {
    let mut governance = payments(Some(workflow(1)));
    let rules = json!([{"keys": ["*pool"], "subjects": ["user:bob", "user:carol"]}]);
    governance.review_rules.approvers = serde_json::from_value(rules).expect("rules");
    governance.freeze = serde_json::from_value(json!({})).expect("a freeze");
    let mut world = world_with(FOLDER, governance);
    assert_eq!(publish(&mut world, deploy("/payments", "web¦pool")), "ApprovalRequired");
    let mut command = deploy("/payments", "web¦port");
    assert_eq!(publish(&mut world, command.clone()), "Frozen");
    command.verdict.insert(Verdict::default()).rules.sensitive = true;
    assert_eq!(publish(&mut world, command), "InvalidField");
}

/// The rollout has a stage that restarts the users of the `ConfigMap`, and then the stages `later`.
fn world_with_stages(version: u16, later: &[Value]) -> World {
    let canary = json!({"name": "canary", "restart": true, "pods": {"number": 1},
        "health": {"workloads": ["Deployment web"]}});
    let stages: Vec<_> = [&canary].into_iter().chain(later).collect();
    let mut settings = accepting(FOLDER, payments(None));
    let rollout_settings = json!({"rollout": {"stages": stages}});
    settings
        .labels
        .insert(SAFEGUARDS_LABEL.to_owned(), rollout_settings.to_string());
    let mut world = World::created_at(version, workflow(1));
    world.add_namespace("/payments", payments(None));
    loosen(&mut world, "/payments", settings);
    world
}

fn http_stage() -> Value {
    json!({"name": "api", "isManual": true, "pods": {"number": 1}, "health": {"workloads": ["Deployment api"]}})
}

fn applied_deploy() -> PublishDeploy {
    PublishDeploy {
        is_applied: true,
        has_other_readers: Some(false),
        ..deploy("/payments", "web¦port")
    }
}

fn ledger(world: &World) -> Rollout {
    let namespace = world.namespace("/payments").expect("a namespace");
    namespace.active_rollout().expect("a rollout").clone()
}

#[test]
fn applied_deploy_is_staged_only_if_the_stages_have_other_readers() {
    let by_key = json!({"name": "api", "readers": ["key:api"]});
    let same_workload = json!({"name": "half", "pods": {"percent": 50}, "health": {"workloads": ["Deployment web"]}});
    for (version, later, has_other_readers, expected) in [
        (7, vec![http_stage()], None, None),
        (8, vec![http_stage()], None, None),
        (8, vec![http_stage()], Some(false), Some("web")),
        (8, vec![by_key], Some(false), Some("web")),
        (8, vec![], Some(true), Some("web")),
        (8, vec![], Some(false), None),
        (8, vec![same_workload], Some(false), None),
    ] {
        let mut world = world_with_stages(version, &later);
        let command = PublishDeploy {
            has_other_readers,
            ..applied_deploy()
        };
        assert_eq!(publish(&mut world, command), "ok");
        let changes = ledger(&world).changes;
        let staged = changes.first().map(|change| change.deployed_to.as_deref());
        assert_eq!(staged, expected.map(Some), "version {version}: {later:?}");
    }
}

#[test]
fn later_deploy_does_not_wait_behind_an_applied_one() {
    let mut world = world_with_stages(8, &[http_stage()]);
    assert_eq!(publish(&mut world, applied_deploy()), "ok");
    let Rollout { revision, changes, .. } = ledger(&world);
    let changes = changes.iter().map(|change| change.index).collect();
    let start = MoveRollout {
        namespace: path("/payments"),
        revision,
        step: RolloutStep::Start,
        batch: Some(Batch { revision, changes }),
    };
    world.apply(Command::MoveRollout(start)).expect("it starts");

    let mut later = deploy("/payments", "web¦port");
    later.id = "f".repeat(12);
    for change in later.changes.values_mut() {
        change.before = Some(Digest::of(b"80"));
        change.value = Some(value("81"));
    }
    assert_eq!(publish(&mut world, later), "ok");
    let rollout = ledger(&world);
    let states: Vec<_> = rollout.changes.iter().map(|change| change.state.clone()).collect();
    assert_eq!(states, [ChangeState::Queued, ChangeState::Queued]);
    assert_eq!(rollout.attempt, None);
}

fn blocked(world: &World, audience: Audience<'_>) -> Vec<Warning> {
    blocked_deploys(&world.state, &path("/pay"), audience).expect("memory is always readable")
}

#[test]
fn child_is_announced_exactly_if_it_blocks_a_deploy() {
    for (child, is_blocking) in [
        ("", true),
        ("min=2", true),
        ("alone", false),
        ("unprotected", false),
        ("unprotected min=2", false),
    ] {
        let text = format!(
            "operator initialises c1 admins=root,ruth; root declares /pay as=pay accepts-deploys seconded
            root declares /pay/api as=api {child} => declared *"
        );
        let mut world = run_to_world("child", &text).expect("it is declared");
        let warnings = blocked(&world, Audience::KubernetesNamespace);
        assert_eq!(warnings.len(), usize::from(is_blocking), "{child}");
        for Warning { code, message, .. } in warnings {
            assert_eq!(code, Warning::DEPLOYS_BLOCKED);
            assert!(
                message.contains("ConfigMap web") && message.contains("/pay/api"),
                "{message}"
            );
        }
        let is_denied = publish(&mut world, deploy("/pay", "web¦port")) == "ApprovalRequired";
        assert_eq!(is_denied, is_blocking, "{child}");
    }
}

#[test]
fn children_that_review_will_make_blocking_are_announced_to_whoever_may_see_them() {
    let text = "operator initialises c1 admins=ada owner=ada
        ada declares /pay as=pay accepts-deploys called=g; leader triggers g => Published *
        ada makes /pay/one; ada makes /pay/two";
    let mut world = run_to_world("owner", text).expect("the owner governs");
    let named = blocked(&world, Audience::Caller(&|_| true));
    let hidden = blocked(&world, Audience::KubernetesNamespace);
    assert_eq!((named.len(), hidden.len()), (2, 1));
    assert!(named.iter().all(|it| it.code == Warning::DEPLOYS_BLOCKED_BY_REVIEW));
    assert!(named[0].message.contains("/pay/one") && !hidden[0].message.contains("/pay/"));
    assert_eq!(publish(&mut world, deploy("/pay", "web¦port")), "ok");
}

#[test]
fn deploys_that_no_admin_of_the_floor_approved_are_named() {
    // A later approval of another change does not vouch for the deploys.
    for (approver, is_named) in [("amy", true), ("ruth", false)] {
        let text = format!(
            "operator initialises c1 admins=root,ruth; root declares /shop as=shop admin=ann,amy
            ann declares /shop/live as=live accepts-deploys called=g; {approver} approves g => Published *
            ann declares /shop/live as=live accepts-deploys editor=eve seconded => Published *"
        );
        let world = run_at(7, "floor", &text).expect("version 7 has no floor");
        let ids = (1..world.next_position().index).map(|index| format!("pr-{index}"));
        let load_requests = || Ok::<_, Infallible>(Some(ids.filter_map(|id| world.request(&id)).collect()));
        let lineage = lineage(&world.state, &path("/shop/live"));
        let Ok(warnings) = unapproved_deploys(&lineage, &world.cluster().identity, load_requests);
        assert_eq!(warnings.len(), usize::from(is_named), "{approver}");
        assert!(warnings.iter().all(|it| it.message.contains("an admin of /;")));
    }
}

#[test]
fn child_with_only_an_approver_rule_is_announced() {
    let text = r#"operator initialises c1 admins=ada owner=ada
        ada declares /pay as=pay accepts-deploys called=g; leader triggers g => Published *
        ada makes /pay/api min=1; ada patches /pay/api workflow={"requireApproval":false,"minApprovers":0} called=h
        leader triggers h; ada patches /pay/api workflow.approvers=[{"keys":["*"],"subjects":["user:ada"]}]"#;
    let mut world = run_to_world("rule", text).expect("the owner governs");
    assert_eq!(
        blocked(&world, Audience::KubernetesNamespace)[0].code,
        Warning::DEPLOYS_BLOCKED
    );
    assert_eq!(publish(&mut world, deploy("/pay", "web¦port")), "ApprovalRequired");
}

/// The failed change is still the live version, so a rule that asked for that would decide both deploys the other way.
#[test]
fn failed_change_does_not_decide_whether_a_deploy_overrides_a_kill_switch() {
    let stage =
        json!({"name": "one", "pods": {"number": 1}, "restart": true, "health": {"workloads": ["Deployment web"]}});
    for (name, before, is_refused) in [("web¦new", None, true), ("web¦old", Some("1"), false)] {
        let mut runner = ScenarioRunner::at_version(NEWEST_VERSION);
        runner.play(
            "operator initialises c1 admins=root,ruth unreviewed; root makes /p editor=ada publisher=bob; \
             root makes /p/app; bob writes /p/app/web¦old value=1",
        );
        let mut settings = accepting(FOLDER, Governance::inherited());
        let rollout = json!({"rollout": {"stages": [stage]}});
        settings.labels.insert(SAFEGUARDS_LABEL.to_owned(), rollout.to_string());
        let accepted = runner
            .world
            .apply_seconded(put_namespace_command("root", "/p/app", settings));
        accepted.expect("deploys are accepted");
        runner.play(
            "bob writes /p/app/web¦new value=2; bob deletes /p/app/web¦old; \
             operator starts /p/app; operator halts /p/app; \
             ada asks /p/web¦new value=0 standby=new-off called=n; bob approves n http; bob activates n; \
             ada asks /p/web¦old value=0 standby=old-off called=o; bob approves o http; bob activates o",
        );

        let change = DeployedValue {
            before: before.map(|text| file_digest(&value(text))),
            value: Some(value("3")),
        };
        let result = runner.world.apply(Command::PublishDeploy(PublishDeploy {
            changes: [(key(name), change)].into(),
            ..deploy("/p/app", name)
        }));
        let refusal = result.err().map(|rejection| rejection.to_string());
        assert_eq!(refusal.is_some(), is_refused, "{refusal:?}");
        assert!(refusal.iter().all(|text| text.contains("standby")), "{refusal:?}");
    }
}
