//! Tests of sweeps that a scenario cannot express: re-encryption, the audit chain, and the cluster version.

mod descriptions;
mod histories;

use std::sync::Arc;

use confman_core::audit::{AuditEvent, ChainError, VerifiedChain};
use confman_core::cluster::NEWEST_VERSION;
use confman_core::namespace::ConfigNamespace;
use confman_core::outcome::Outcome;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, StartReencryption, SweepRows};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_core::state::Change;
use confman_core::sweep::{ErasureTarget, Part, RowId, Sweep};
use confman_core::value::ConfigValue;
use confman_testing::builders::{caller, key, path, reason, request_id, result_label, value};
use confman_testing::world::World;

use crate::scenario::run_to_world;

/// Runs `steps` on a cluster with the namespace `/p`.
fn world_after(steps: &str) -> World {
    world_at(NEWEST_VERSION, steps)
}

fn world_at(version: u16, steps: &str) -> World {
    let text = format!(
        "operator initialises c1 admins=root,ruth unreviewed version={version}
         root declares /p as=p editor=ada publisher=bob admin=ann => declared *
         {steps}"
    );
    run_to_world("setup", &text).expect("the scenario passes")
}

fn first_version(namespace: &str) -> ErasureTarget {
    ErasureTarget::Version {
        namespace: path(namespace),
        key: key("rate"),
        version: 1,
    }
}

#[test]
fn value_that_ancestor_rollout_holds_is_not_erased() {
    let mut world = world_after(
        "root makes /a publisher=bob rollout; root makes /a/b; bob writes /a/size
         bob writes /a/b/rate value=1; bob writes /a/b/rate value=2",
    );
    world.clone().erase("/a", first_version("/a/b")).expect("not held");
    // An ancestor holds a descendant's change only if a schema relates keys, which needs a node to tell.
    let mut ancestor = ConfigNamespace::clone(&world.namespace("/a").expect("a namespace"));
    let held = &mut Arc::make_mut(ancestor.rollout.as_mut().expect("a rollout")).changes[0];
    (held.namespace, held.versions) = (path("/a/b"), [(key("rate"), 1)].into_iter().collect());
    world.state.commit(vec![Change::PutNamespace(Box::new(ancestor))]);
    let refusal = world.erase("/a", first_version("/a/b")).expect_err("held");
    assert_eq!(reason(&refusal), "ValueInUse");
}

#[test]
fn place_must_exist_within_scope() {
    let mut world = world_after("root makes /q; bob writes /p/rate value=1; bob writes /p/rate value=2");
    let place = |number| ErasureTarget::Place {
        row: RowId::Version(path("/p"), key("rate"), number),
        part: Part::Value(key("rate")),
    };
    world.erase("/p", place(1)).expect("an old version");
    for (scope, number) in [("/p", 1), ("/q", 2), ("/p", 3)] {
        let refusal = world.erase(scope, place(number)).expect_err("nothing to erase");
        assert_eq!(reason(&refusal), "InvalidField");
    }
}

#[test]
fn value_is_not_erased_while_operator_keeps_snapshots() {
    let mut world = world_after("bob writes /p/rate value=1; bob writes /p/rate value=2");
    // These are the settings of a projection's rollout, without the ledger that the handover creates.
    let mut namespace = ConfigNamespace::clone(&world.namespace("/p").expect("a namespace"));
    let rollouts = r#"{"rollouts":{"shop":{"stages":[]}}}"#;
    namespace
        .settings
        .labels
        .insert(SAFEGUARDS_LABEL.to_owned(), rollouts.to_owned());
    world.state.commit(vec![Change::PutNamespace(Box::new(namespace))]);
    let refusal = world
        .erase("/p", first_version("/p"))
        .expect_err("a snapshot may have it");
    assert!(
        format!("{refusal:?}").contains("the rollout of /p is from before"),
        "{refusal:?}"
    );
}

fn start_reencryption(name: &str) -> Command {
    Command::StartReencryption(StartReencryption {
        actor: caller(name),
        namespace: path("/p"),
    })
}

/// An encrypted value with the type and digest of `text`.
fn envelope(text: &str, key_id: &str) -> ConfigValue {
    let sealed = value(text).with_envelope(key_id.as_bytes().to_vec(), key_id, value(text).digest());
    sealed.expect("an envelope")
}

/// Offers `new` for `rate` in `row`, and returns whether that changed it.
fn reencrypt(world: &mut World, row: &RowId, new: ConfigValue) -> bool {
    let step = SweepRows {
        sweep: Sweep::Reencryption(path("/p")),
        rows: vec![(row.clone(), vec![(key("rate"), new)])],
    };
    world.apply(Command::SweepRows(step)) == Ok(Outcome::Swept { rows: 1 })
}

#[test]
fn reencryption_keeps_digests_and_approvals() {
    let mut world = world_after("bob writes /p/rate value=1; ada submits r1 to=p value=2");
    let (version, request) = (
        RowId::Version(path("/p"), key("rate"), 1),
        RowId::Request(request_id("r1")),
    );
    let (live, digest) = (
        world.live_version("/p", "rate"),
        world.request("r1").map(|it| it.digest),
    );
    assert_eq!(result_label(&world.apply(start_reencryption("bob"))), "Forbidden");
    world.apply(start_reencryption("ann")).expect("one admin is enough");
    for key_id in ["old", "new"] {
        assert!(reencrypt(&mut world, &version, envelope("1", key_id)));
        assert!(reencrypt(&mut world, &request, envelope("2", key_id)));
    }
    assert!(
        !reencrypt(&mut world, &version, envelope("1", "new")),
        "a repeated step"
    );
    let mut expected = live.expect("a live version");
    expected.value = Some(envelope("1", "new"));
    assert_eq!(world.live_version("/p", "rate"), Some(expected));
    assert_eq!(world.request("r1").map(|it| it.digest), digest);
    world.approve("bob", "r1").expect("an approval");
    let published = world.live_version("/p", "rate").and_then(|it| it.value);
    assert_eq!(published, Some(envelope("2", "new")));
}

#[test]
fn reencryption_ignores_other_values_and_rows() {
    let mut world = world_after(
        "bob writes /p/rate value=1; bob writes /p/rate value=2; root makes /q publisher=bob; bob writes /q/rate value=2",
    );
    world.erase("/p", first_version("/p")).expect("an erasure");
    let row = |at, number| RowId::Version(path(at), key("rate"), number);
    assert!(
        !reencrypt(&mut world, &row("/p", 2), envelope("2", "new")),
        "not started"
    );
    world.apply(start_reencryption("ann")).expect("a start");
    let before = world.state.clone();
    let other_type = envelope("two", "new").with_digest_of(&value("2"));
    let unsealed = value("3").with_keyed_digest("new", value("2").digest());
    for (at, number, new) in [
        ("/p", 2, envelope("3", "new")),
        ("/p", 2, other_type),
        ("/p", 2, unsealed.expect("a keyed digest")),
        ("/p", 2, envelope("2", "(erased)")),
        ("/p", 1, envelope("1", "new")),
        ("/q", 1, envelope("2", "new")),
    ] {
        assert!(!reencrypt(&mut world, &row(at, number), new.clone()), "{at} {new:?}");
    }
    assert_eq!(world.state, before);
}

fn verify(events: &[AuditEvent]) -> Result<u64, ChainError> {
    let mut chain = VerifiedChain::default();
    events.iter().try_for_each(|event| chain.push(event))?;
    chain.check_attested().map(|()| chain.erased())
}

#[test]
fn erased_event_verifies_only_as_attested() {
    let mut world = world_after("ada submits r1 to=p; bob comments r1 text=hunter2-hunter2");
    let original = world.state.audit().to_vec();
    let (request_id, number) = (request_id("r1"), 1);
    let target = ErasureTarget::Comment { request_id, number };
    world.erase("/p", target).expect("an erasure");
    let (events, at) = (world.state.audit(), original.len() - 1);
    assert_eq!(events[at].hash, original[at].hash, "a recorded head stays valid");
    assert_eq!(verify(events), Ok(1));

    let is_altered = |events: &[AuditEvent]| matches!(verify(events), Err(ChainError::Altered { .. }));
    assert!(is_altered(&events[..=at]), "the attestation is missing");
    let edits: [fn(&mut [AuditEvent], usize); 4] = [
        |events, at| events[at].actor.principal = Principal::user("eve"),
        |events, at| events[at].comment = events[at].comment.as_ref().map(|it| format!("yes: {it}")),
        |events, at| events[at - 1].comment = events[at].comment.as_ref().map(|it| format!("see: {it}")),
        |events, at| events[at].comment = Some(format!("[erased in {}]", events[at + 1].id)),
    ];
    for (number, edit) in edits.iter().enumerate() {
        let mut edited = events.to_vec();
        edit(&mut edited, at);
        assert!(is_altered(&edited), "edit {number}");
    }
}
