//! A cluster that is made of what another one has left.

use confman_core::access::Role;
use confman_core::audit::AuditAction;
use confman_core::cluster::RecoveryCause;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, CompareReplicas, RaiseClusterVersion, RecoverCluster};
use confman_core::publish_request::RequestState;
use confman_core::stamp::GovernanceStatement;
use confman_core::state::StateView as _;
use confman_testing::builders::{KEY, KEY_DAYS, cluster_id, governance, seconds, sign, stamp_key, verdict, workflow};
use confman_testing::world::World;

fn recovery(world: &World, id: &str) -> Command {
    keeping(id, world.position().index - 1, RecoveryCause::Backup)
}

/// A recovery as the cluster `id` that keeps the log up to `kept_index`.
fn keeping(id: &str, kept_index: u64, cause: RecoveryCause) -> Command {
    Command::RecoverCluster(RecoverCluster {
        cluster_id: cluster_id(id),
        kept_index,
        cause,
        stamp_keys: Vec::new(),
    })
}

#[test]
fn a_recovered_cluster_has_a_new_identity_and_no_open_request() {
    let mut world = World::with_payments(workflow(1));
    for id in ["published", "open"] {
        world.submit("ada", id, id).expect("a request");
    }
    world.approve("bob", "published").expect("an approval publishes");
    let command = recovery(&world, "c2");
    let kept = world.position().index - 1;
    let outcome = world.apply(command).expect("a recovery");
    assert_eq!(
        outcome,
        Outcome::ClusterRecovered {
            cluster_id: cluster_id("c2")
        }
    );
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
    assert!(world.live("/payments", "rate").is_some(), "what was published stays");
}

#[test]
fn of_the_stamps_for_the_lost_cluster_only_the_one_in_force_counts() {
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
        assert_eq!(verdict(&world.apply(Command::DeclareNamespace(old))), expected);
    }
    let mut anew = declaration(&mut world, 4, &[]);
    let statement = GovernanceStatement {
        cluster_id: cluster_id("c2"),
        ..anew.governance.statement
    };
    anew.governance = sign(statement, KEY);
    assert_eq!(verdict(&world.apply(Command::DeclareNamespace(anew))), "ok");
}

#[test]
fn a_recovered_cluster_believes_the_stamp_keys_that_it_is_given() {
    let mut world = World::new();
    world.now = seconds(1);
    let other = stamp_key("elsewhere", seconds(3600));
    world
        .apply(Command::RecoverCluster(RecoverCluster {
            cluster_id: cluster_id("c2"),
            kept_index: world.position().index - 1,
            cause: RecoveryCause::Backup,
            stamp_keys: vec![stamp_key(KEY, seconds(KEY_DAYS * 24 * 3600)), other.clone()],
        }))
        .expect("a recovery");
    assert_eq!(
        world.last_events(),
        [AuditAction::ClusterRecovered, AuditAction::StampKeyRegistered],
        "one is known already"
    );
    assert_eq!(world.state.stamp_key("elsewhere"), Ok(Some(other)));
}

#[test]
fn the_new_cluster_needs_an_id_of_its_own_and_keeps_only_what_was_before() {
    let mut world = World::with_payments(workflow(1));
    let field = |refused: Result<Outcome, Rejection>| match refused {
        Err(Rejection::InvalidField { field, .. }) => field,
        other => unreachable!("{other:?}"),
    };
    let same = recovery(&world, "c1");
    assert_eq!(field(world.apply(same)), "clusterId");
    let later = keeping("c2", world.position().index, RecoveryCause::Volume);
    assert_eq!(field(world.apply(later)), "keptIndex");
    let mut empty = World::empty();
    let command = keeping("c2", 0, RecoveryCause::Volume);
    assert_eq!(empty.apply(command), Err(Rejection::ClusterNotInitialised));
}

#[test]
fn only_what_lies_between_the_kept_entries_and_the_recovery_is_lost() {
    let mut world = World::with_payments(workflow(1));
    let command = keeping("c2", 1, RecoveryCause::Volume);
    let at = world.position().index;
    world.apply(command).expect("a recovery");
    let cluster = world.cluster();
    assert!(!cluster.has_lost(1));
    assert!(cluster.has_lost(at - 1));
    assert!(!cluster.has_lost(at));
    assert!(!cluster.has_lost(at + 1));
}

#[test]
fn a_comparison_changes_nothing_and_leaves_no_event() {
    let mut world = World::with_payments(workflow(1));
    let applied = world.propose(Command::CompareReplicas(CompareReplicas::default()));
    assert_eq!(applied.result, Ok(Outcome::ReplicasCompared));
    assert_eq!(applied.changes, []);
}

#[test]
fn a_cluster_version_only_grows_and_a_recovered_cluster_keeps_it() {
    let mut world = World::with_payments(workflow(1));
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
