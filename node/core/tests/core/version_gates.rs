//! Shows both sides of the version gates that no scenario reaches.

use confman_core::access::Role;
use confman_core::audit::AuditAction;
use confman_core::cluster_version::Feature;
use confman_core::deploy::{DEPLOYS_LABEL, file_digest};
use confman_core::namespace::NamespaceSettings;
use confman_core::principal::Actor;
use confman_core::proposal::{
    Command, DecideRollout, DeployedValue, MoveRollout, PublishDeploy, PutSchema, RolloutDecision, RolloutStep,
};
use confman_core::publish_request::Decision;
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_core::schema::MAX_SCHEMA_BYTES;
use confman_core::stamp::StampedUser;
use confman_testing::builders::{
    KEY_DAYS, caller, governance, http_review_command, key, path, put_namespace_command, result_label, seconds, value,
    workflow,
};
use confman_testing::world::World;
use serde_json::{Value, json};

use crate::deploys::{FOLDER, deploy};
use crate::scenario::ScenarioRunner;

/// Plays `history` on a cluster just before `feature` and on one with it, and returns both results.
fn before_and_after<T>(feature: Feature, history: impl Fn(&mut ScenarioRunner) -> T) -> [T; 2] {
    [feature.version() - 1, feature.version()].map(|version| {
        let mut runner = ScenarioRunner::at_version(version);
        runner.play("operator initialises c1 admins=root,ruth unreviewed");
        runner.play("root makes /p editor=ada publisher=bob");
        history(&mut runner)
    })
}

fn settings_with(world: &World, label: &str, text: String) -> NamespaceSettings {
    let mut settings = world.namespace("/p").expect("a namespace").settings.clone();
    settings.labels.insert(label.to_owned(), text);
    settings
}

fn add_stage(world: &mut World, stage: &Value) {
    let settings = settings_with(
        world,
        SAFEGUARDS_LABEL,
        json!({"rollout": {"stages": [stage]}}).to_string(),
    );
    let command = put_namespace_command("root", "/p", settings);
    world.apply(command).expect("a rollout needs no approval");
}

fn report(world: &mut World, has_soaked: bool, blocked: Option<&str>) {
    let namespace = world.namespace("/p").expect("a namespace");
    let command = MoveRollout {
        namespace: path("/p"),
        revision: namespace.active_rollout().expect("a rollout").revision,
        step: RolloutStep::Report {
            ends_at: None,
            has_soaked,
            blocked: blocked.map(str::to_owned),
        },
        batch: None,
    };
    world.apply(Command::MoveRollout(command)).expect("a report");
}

#[test]
fn released_namespace_stays_closed_to_http_with_ended_grants() {
    let results = before_and_after(Feature::EndedGrants, |runner| {
        runner.play("root declares /q as=q editor=ada publisher=bob min=1; courier releases /q as=q");
        runner.play("ada asks /q/rate value=1")
    });
    assert_eq!(results, ["PendingReview [request.submitted]", "refused ChannelClosed"]);
}

#[test]
fn pending_declaration_outlasts_its_key_with_retired_stamp_keys() {
    let results = [1, 2].map(|version| {
        let mut world = World::with_payments_at(version, workflow(1));
        let wider = governance(&[(Role::Admin, &["ann"]), (Role::Publisher, &["zoe"])]);
        let declaration = world.declaration("ann", "/payments", "payments", wider);
        world.apply_declaration(&declaration).expect("it waits for approval");
        world.now = seconds((KEY_DAYS + 1) * 24 * 3600);
        result_label(&world.apply_declaration(&declaration))
    });
    assert_eq!(results, ["StampKeyExpired", "pending"]);
}

/// These two gates compare the version itself, so the core's check of the recordings does not know them.
#[test]
fn version_one_has_lower_limits_for_schemas_and_groups() {
    let results = [1, 2].map(|version| {
        let mut world = World::with_payments_at(version, workflow(1));
        let stored = world.apply(Command::PutSchema(PutSchema {
            actor: caller("root"),
            path: path("/large"),
            text: json!({"description": "x".repeat(MAX_SCHEMA_BYTES)}).to_string(),
            expected_revision: None,
        }));
        let groups: Vec<String> = (0..=StampedUser::MAX_GROUPS).map(|at| format!("g{at}")).collect();
        let submitted = world.submit(&format!("ada+{}", groups.join("+")), "r1", "1");
        [result_label(&stored), result_label(&submitted)]
    });
    assert_eq!(results, [["InvalidField", "InvalidStamp"], ["ok", "ok"]]);
}

#[test]
fn rollout_label_withholds_nothing_before_staged_reads() {
    let has_ledger = before_and_after(Feature::StagedReads, |runner| {
        runner.play("root makes /p editor=ada publisher=bob rollout; bob writes /p/rate");
        runner.world.namespace("/p").expect("a namespace").rollout.is_some()
    });
    assert_eq!(has_ledger, [false, true]);
}

#[test]
fn blocked_bake_can_be_aborted_late_with_one_rollout() {
    let results = before_and_after(Feature::OneRollout, |runner| {
        add_stage(&mut runner.world, &json!({"name": "canary", "readers": ["key:canary"]}));
        runner.play("bob writes /p/rate; operator starts /p; operator advances /p");
        report(&mut runner.world, false, Some("no pod is ready"));
        runner.world.now = seconds(9000);
        result_label(&runner.world.apply(Command::DecideRollout(DecideRollout {
            actor: caller("bob"),
            namespace: path("/p"),
            decision: RolloutDecision::Abort,
            revision: None,
            comment: None,
            request_id: None,
            batch: None,
        })))
    });
    assert_eq!(results, ["RolloutRefused", "ok"]);
}

#[test]
fn soaked_manual_stage_is_audited_with_rollout_waits() {
    let events = before_and_after(Feature::RolloutWaits, |runner| {
        let stage = json!({"name": "canary", "readers": ["key:canary"], "isManual": true});
        add_stage(&mut runner.world, &stage);
        runner.play("bob writes /p/rate; operator starts /p");
        report(&mut runner.world, true, None);
        runner.world.last_events()
    });
    assert_eq!(events, [vec![], vec![AuditAction::NamespaceUpdated]]);
}

#[test]
fn publication_has_the_last_approvers_address_with_publisher_address() {
    let addresses = before_and_after(Feature::PublisherAddress, |runner| {
        runner.play("ada asks /p/rate");
        let world = &mut runner.world;
        let id = world.state.requests().last().expect("a request").id.to_string();
        let bob = Actor {
            ip: Some("192.0.2.7".into()),
            ..caller("bob")
        };
        let statement = world.review_statement("bob", &id, Decision::Approve);
        world
            .apply(http_review_command(&id, bob, &statement))
            .expect("it counts");
        world.state.audit().last().expect("the publication").actor.ip.clone()
    });
    assert_eq!(addresses, [None, Some("192.0.2.7".into())]);
}

#[test]
fn erasure_waits_for_the_operators_own_rollout_with_erasure_places() {
    let results = [4, 5].map(|version| {
        // Only a namespace from before version 5 has such a rollout.
        let mut runner = ScenarioRunner::at_version(4);
        runner.play("operator initialises c1 admins=root,ruth unreviewed");
        runner.play("root makes /p; root writes /p/rate value=1; root writes /p/rate value=2");
        let stage = json!({"name": "canary", "configMap": "canary", "health": {"workloads": ["Deployment web"]}});
        let label = json!({"rollouts": {"web": {"stages": [stage]}}}).to_string();
        let settings = settings_with(&runner.world, SAFEGUARDS_LABEL, label);
        let declaration = runner.world.declaration_with_settings("root", "/p", "p", settings);
        runner.world.apply_declaration(&declaration).expect("an adoption");
        runner.world.raise_version(version);
        runner.play("root erases /p version=/p/rate@1")
    });
    assert_eq!(results, ["pending [request.submitted]", "refused ValueInUse"]);
}

#[test]
fn erasure_reaches_an_old_description_with_erased_descriptions() {
    let results = before_and_after(Feature::ErasedDescriptions, |runner| {
        runner.play("bob writes /p/rate; root describes /p/rate text=hunter2; root describes /p/rate text=limit");
        runner.play("root erases /p event=entry.described")
    });
    assert_eq!(results, ["refused InvalidField", "pending [request.submitted]"]);
}

#[test]
fn deploy_is_tested_on_a_temporary_value_with_deploy_trials() {
    let results = before_and_after(Feature::DeployTrials, |runner| {
        runner.play("bob writes /p/web¦port value=1");
        let settings = settings_with(&runner.world, DEPLOYS_LABEL, FOLDER.to_owned());
        let accepted = runner
            .world
            .apply_seconded(put_namespace_command("root", "/p", settings));
        accepted.expect("deploys are accepted");
        runner.play("ada asks /p/web¦port value=2 expires=1h called=t; bob approves t http");
        let health = json!({"workloads": ["Deployment web"]});
        let stage = json!({"name": "canary", "pods": {"number": 1}, "restart": true, "health": health});
        add_stage(&mut runner.world, &stage);

        let change = DeployedValue {
            before: Some(file_digest(&value("2"))),
            value: Some(value("3")),
        };
        result_label(&runner.world.apply(Command::PublishDeploy(PublishDeploy {
            changes: [(key("web¦port"), change)].into(),
            ..deploy("/p", "web¦port")
        })))
    });
    assert_eq!(results, ["RolloutRefused", "ok"]);
}

#[test]
fn more_than_256_namespaces_get_paths_with_many_delegations() {
    let results = before_and_after(Feature::ManyDelegations, |runner| {
        let delegations: Vec<String> = (0..257).map(|team| format!("team-{team}:/p")).collect();
        runner.play(&format!("root governs c1 delegating={}", delegations.join(",")))
    });
    assert!(
        results[0].contains("InvalidField") && !results[1].contains("refused"),
        "{results:?}"
    );
}
