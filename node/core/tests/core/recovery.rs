//! Tests recovering a cluster from the state of a lost one, and the other maintenance commands.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::audit::AuditAction;
use confman_core::cluster::RecoveryCause;
use confman_core::identity::Identity;
use confman_core::namespace::TemporaryRole;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Principal;
use confman_core::proposal::{Command, CompareReplicas, Grants, LaterAccess, RaiseClusterVersion, RecoverCluster};
use confman_core::publish_request::RequestState;
use confman_core::stamp::GovernanceStatement;
use confman_core::state::StateView as _;
use confman_testing::builders::{
    KEY, KEY_DAYS, cluster_id, governance, initialise, path, result_label, seconds, settings, sign, stamp_key,
    webhook_target, workflow,
};
use confman_testing::world::World;
use serde_json::json;

pub(crate) fn recovery(world: &World, id: &str) -> Command {
    recovery_at(id, world.next_position().index - 1, RecoveryCause::Backup)
}

fn recovery_at(id: &str, kept_index: u64, cause: RecoveryCause) -> Command {
    Command::RecoverCluster(RecoverCluster {
        cluster_id: cluster_id(id),
        kept_index,
        cause,
        stamp_keys: Vec::new(),
        root_admins: [].into(),
        declared_access: None,
        later_access: None,
    })
}

#[test]
fn recovery_changes_id_and_withdraws_open_requests() {
    let mut world = World::with_payments(workflow(1));
    for id in ["published", "open"] {
        world.submit("ada", id, id).expect("a request");
    }
    world.approve("bob", "published").expect("an approval publishes");
    let command = recovery(&world, "c2");
    let kept = world.next_position().index - 1;
    let outcome = world.apply(command).expect("a recovery");
    assert!(matches!(outcome, Outcome::ClusterRecovered { cluster_id } if cluster_id.as_str() == "c2"));
    assert_eq!(
        world.last_events(),
        [AuditAction::ClusterRecovered, AuditAction::RequestWithdrawn]
    );
    let cluster = world.cluster();
    assert_eq!(cluster.cluster_id, cluster_id("c2"));
    assert_eq!(cluster.recoveries[0].from, cluster_id("c1"));
    assert_eq!(cluster.recoveries[0].kept_index, kept);
    let state = |id| world.request(id).map(|request| request.state);
    assert_eq!(state("published"), Some(RequestState::Published));
    assert_eq!(state("open"), Some(RequestState::Withdrawn));
    assert!(world.live_version("/payments", "rate").is_some(), "values are kept");
}

#[test]
fn recovery_invalidates_old_stamps_except_current_one() {
    let mut world = World::new();
    let declaration = |world: &mut World, at: i64, admins: &[&str]| {
        world.now = seconds(at);
        world.declaration("root", "/payments", "payments", governance(&[(Role::Admin, admins)]))
    };
    let first = declaration(&mut world, 1, &["ann", "eve"]);
    world.apply_declaration(&first).expect("a declaration");
    let second = declaration(&mut world, 2, &["ann"]);
    world.apply_declaration(&second).expect("a declaration");
    let never_sent = declaration(&mut world, 3, &[]);
    let command = recovery(&world, "c2");
    world.apply(command).expect("a recovery");
    for (old, expected) in [(first, "InvalidStamp"), (never_sent, "InvalidStamp"), (second, "ok")] {
        assert_eq!(result_label(&world.apply(Command::DeclareNamespace(old))), expected);
    }
    let mut restamped = declaration(&mut world, 4, &[]);
    let statement = GovernanceStatement {
        cluster_id: cluster_id("c2"),
        ..restamped.governance.statement
    };
    restamped.governance = sign(statement, KEY);
    assert_eq!(result_label(&world.apply(Command::DeclareNamespace(restamped))), "ok");
}

#[test]
fn recovered_cluster_trusts_given_stamp_keys() {
    let mut world = World::new();
    world.now = seconds(1);
    let other = stamp_key("elsewhere", seconds(3600));
    world
        .apply(Command::RecoverCluster(RecoverCluster {
            cluster_id: cluster_id("c2"),
            kept_index: world.next_position().index - 1,
            cause: RecoveryCause::Backup,
            stamp_keys: vec![stamp_key(KEY, seconds(KEY_DAYS * 24 * 3600)), other.clone()],
            root_admins: [].into(),
            declared_access: None,
            later_access: None,
        }))
        .expect("a recovery");
    assert_eq!(
        world.last_events(),
        [AuditAction::ClusterRecovered, AuditAction::StampKeyRegistered],
        "one is known already"
    );
    assert_eq!(world.state.stamp_key("elsewhere"), Ok(Some(other)));
}

/// Restores `world` to an earlier point of a cluster whose access `revoke` has changed since.
fn rewind(world: &mut World, revoke: impl FnOnce(&mut LaterAccess)) {
    let (cluster, paths) = (world.cluster(), ["/", "/payments"]);
    let namespaces = paths.iter().filter_map(|at| world.namespace(at));
    let mut later = LaterAccess {
        index: 1_000,
        grants: namespaces.map(|it| (it.path.clone(), Grants::of(&it))).collect(),
        identity: cluster.identity.clone(),
        delegations: cluster.delegations.clone(),
        revoked_api_keys: ["issued-later".to_owned()].into(),
        stamp_keys: vec![
            stamp_key(KEY, seconds(KEY_DAYS * 24 * 3600)),
            stamp_key("added-later", seconds(1)),
        ],
    };
    revoke(&mut later);
    let Command::RecoverCluster(mut command) = recovery(world, &format!("c{}", world.next_position().index + 1)) else {
        unreachable!("it is a recovery")
    };
    command.later_access = Some(Box::new(later));
    world.apply(Command::RecoverCluster(command)).expect("a recovery");
}

#[test]
fn restore_to_earlier_point_revokes_what_later_state_lacks_and_grants_nothing() {
    let mut world = World::new();
    world.add_namespace(
        "/payments",
        governance(&[(Role::Admin, &["ann", "eve"]), (Role::Viewer, &["val"])]),
    );
    let roles = |world: &World| {
        world
            .namespace("/payments")
            .expect("it exists")
            .settings
            .governance
            .roles
            .clone()
    };
    rewind(&mut world, |later| later.identity.anonymous_reads = true);
    assert_eq!(world.last_events(), [AuditAction::ClusterRecovered]);
    assert!(!world.cluster().identity.anonymous_reads);

    let changed = governance(&[(Role::Admin, &["ann", "val", "new"]), (Role::Viewer, &["eve"])]);
    rewind(&mut world, |later| {
        later.grants.entry(path("/payments")).or_default().roles = changed.roles;
    });
    assert_eq!(
        roles(&world),
        governance(&[(Role::Admin, &["ann"]), (Role::Viewer, &["eve", "val"])]).roles
    );

    rewind(&mut world, |later| drop(later.grants.remove(&path("/payments"))));
    assert!(roles(&world).is_empty(), "the namespace was deleted");

    let retired = stamp_key(KEY, seconds(0));
    rewind(&mut world, |later| later.stamp_keys = vec![retired.clone()]);
    assert_eq!(world.state.stamp_key(KEY), Ok(Some(retired)));
    assert_eq!(world.state.stamp_key("added-later"), Ok(None));
}

#[test]
fn restore_to_earlier_point_keeps_later_end_of_a_role() {
    let mut world = World::new();
    world.add_namespace("/payments", governance(&[(Role::Editor, &["carl"])]));
    let grant = |role| TemporaryRole {
        role,
        subject: Principal::user("carl"),
        until: seconds(500),
    };
    rewind(&mut world, |later| {
        let grants = Grants {
            temporary_roles: [grant(Role::Admin)].into(),
            ..Grants::default()
        };
        later.grants.insert(path("/payments"), grants);
    });
    let restored = world.namespace("/payments").expect("it exists");
    assert!(restored.settings.governance.roles.is_empty());
    assert_eq!(
        restored.settings.governance.temporary_roles,
        BTreeSet::from([grant(Role::Editor)])
    );
}

#[test]
fn restore_to_earlier_point_keeps_out_roles_that_were_blocked_later() {
    // `/shop` is a namespace only in the later state.
    for blocking in ["/shop/web", "/shop"] {
        let mut world = World::new();
        for at in ["/payments", "/shop/web"] {
            world.add_namespace(at, governance(&[]));
        }
        rewind(&mut world, |later| {
            later.grants.entry(path(blocking)).or_default().blocks_inherited_roles = true;
        });
        let inherits = |at: &str| {
            let restored = world.namespace(at).expect("it exists");
            (
                restored.settings.governance.inherit,
                restored.settings.governance.inherit_roles,
            )
        };
        assert_eq!(inherits("/shop/web"), (true, false), "{blocking}");
        assert_eq!(inherits("/payments"), (true, true), "{blocking}");
    }
}

#[test]
fn restore_to_earlier_point_keeps_only_webhooks_that_remained() {
    let mut world = World::new();
    let mut with_webhooks = settings(governance(&[]));
    with_webhooks.webhooks = ["kept", "removed"].map(webhook_target).into();
    let declaration = world.declaration_with_settings("root", "/payments", "payments", with_webhooks);
    world.apply_declaration(&declaration).expect("a declaration");
    let webhooks = |world: &World| {
        world
            .namespace("/payments")
            .expect("it exists")
            .settings
            .webhooks
            .clone()
    };
    let mut kept = webhooks(&world).remove(0);
    kept.values = Some(false);

    let remaining = vec![kept.clone(), webhook_target("added")];
    rewind(&mut world, |later| {
        later.grants.entry(path("/payments")).or_default().webhooks = remaining;
    });
    assert_eq!(webhooks(&world), [kept]);
}

#[test]
fn restore_to_earlier_point_revokes_logins_and_keeps_review_on() {
    let issuer = |url: &str, audience: &str| json!({"realm": &url[8..], "url": url, "audiences": [audience]});
    let identity = |text| serde_json::from_value::<Identity>(text).expect("identity settings");
    let Command::InitialiseCluster(mut first) = initialise("c1", &["root"], workflow(1), None) else {
        unreachable!("it initialises")
    };
    first.identity = identity(
        json!({"owner": "user:root", "preset": "Generic", "anonymousReads": true,
        "issuers": [issuer("https://gone", "a"), issuer("https://kept", "a")], "aliases": {"user:kept/root": "user:root"}}),
    );
    let mut world = World::empty();
    world.apply(Command::InitialiseCluster(first)).expect("a cluster");

    let admins = governance(&[(Role::Admin, &["root", "ruth"])]).roles;
    rewind(&mut world, |later| {
        later.identity = identity(json!({"issuers": [issuer("https://kept", "b"), issuer("https://new", "a")]}));
        later.grants.entry(path("/")).or_default().roles = admins.clone();
    });
    let expected = identity(json!({"preset": "Generic", "issuers": [issuer("https://kept", "b")]}));
    assert_eq!(json!(world.cluster().identity), json!(expected));
    assert_eq!(
        world.namespace("/").expect("it exists").settings.governance.roles,
        admins
    );
}

#[test]
fn recovery_rejects_same_id_and_future_index() {
    let mut world = World::with_payments(workflow(1));
    let field = |refused: Result<Outcome, Rejection>| match refused {
        Err(Rejection::InvalidField { field, .. }) => field,
        other => unreachable!("{other:?}"),
    };
    let same = recovery(&world, "c1");
    assert_eq!(field(world.apply(same)), "clusterId");
    let later = recovery_at("c2", world.next_position().index, RecoveryCause::Volume);
    assert_eq!(field(world.apply(later)), "keptIndex");
    let mut empty = World::empty();
    let command = recovery_at("c2", 0, RecoveryCause::Volume);
    assert_eq!(empty.apply(command), Err(Rejection::ClusterNotInitialised));
}

#[test]
fn only_indexes_between_kept_and_recovery_are_lost() {
    let mut world = World::with_payments(workflow(1));
    let command = recovery_at("c2", 1, RecoveryCause::Volume);
    let at = world.next_position().index;
    world.apply(command).expect("a recovery");
    let cluster = world.cluster();
    assert!(!cluster.has_lost_entry(1));
    assert!(cluster.has_lost_entry(at - 1));
    assert!(!cluster.has_lost_entry(at));
    assert!(!cluster.has_lost_entry(at + 1));
}

#[test]
fn replica_comparison_changes_nothing() {
    let mut world = World::with_payments(workflow(1));
    let applied = world.propose(Command::CompareReplicas(CompareReplicas::default()));
    assert_eq!(applied.result, Ok(Outcome::ReplicasCompared));
    assert_eq!(applied.changes, []);
}

#[test]
fn cluster_version_never_decreases_and_survives_recovery() {
    let mut world = World::with_payments_at(1, workflow(1));
    let mut raise = |to| {
        let applied = world.propose(Command::RaiseClusterVersion(RaiseClusterVersion { to }));
        (applied.result, world.cluster().version, applied.changes.len())
    };
    let raised = |version| Ok(Outcome::ClusterVersionRaised { version });
    assert_eq!(raise(1), (raised(1), 1, 0));
    assert_eq!(raise(3), (raised(3), 3, 1));
    assert_eq!(raise(2), (raised(3), 3, 0));
    let command = recovery(&world, "c2");
    world.apply(command).expect("a recovery");
    assert_eq!(world.cluster().version, 3);
}
