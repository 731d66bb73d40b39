//! Tests that only the latest governance stamp is accepted, so an older declaration cannot be replayed.

use confman_core::access::Role;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::digest::Digest;
use confman_core::namespace::{Governance, HistoryRetention, NamespaceSettings, SchemaBinding};
use confman_core::proposal::{Command, DeclareNamespace};
use confman_core::state::Change;
use confman_testing::builders::{KEY, claim, declare_namespace, result_label, seconds, settings, sign, workflow};
use confman_testing::world::World;

use crate::governance::{payments, payments_with, revoke_role};

const STALE: &str = "StaleGovernanceStamp";

#[test]
fn replayed_older_declaration_is_rejected() {
    let mut world = World::new();
    let first = world.declaration("root", "/payments", "payments", payments(Some(workflow(2))));
    world.apply_declaration(&first).expect("a declaration");
    world.now = seconds(10);
    let second = payments_with(Some(workflow(2)), |new| revoke_role(new, Role::Editor, "eve"));
    let second = world.declaration("root", "/payments", "payments", second);
    world.apply_declaration(&second).expect("a declaration");
    assert_eq!(result_label(&world.apply_declaration(&first)), STALE);
    let recreated = DeclareNamespace {
        claim: confman_core::namespace::Claim {
            uid: "another".to_owned(),
            ..claim("payments")
        },
        ..first
    };
    let replayed = world.apply_declaration(&recreated);
    assert_eq!(result_label(&replayed), STALE, "in the name of a new object");
    world.now = seconds(20);
    world.release("payments");
    let replayed = world.apply(Command::DeclareNamespace(recreated));
    assert_eq!(result_label(&replayed), STALE, "after the object is gone");
    let applied = world.propose(Command::DeclareNamespace(second));
    assert_eq!(result_label(&applied.result), "ok", "the stamp in force may repeat");
}

#[test]
fn new_object_stamp_must_be_newer_than_settings() {
    for (stamped, expected) in [(9, STALE), (10, STALE), (11, "ok")] {
        let mut world = World::new();
        world.now = seconds(10);
        world.add_namespace("/payments", payments(None));
        world.now = seconds(30);
        let tighter = payments(Some(workflow(2)));
        let mut statement = world.governance_statement("root", "/payments", "payments", &tighter);
        statement.previous = None;
        statement.time = seconds(stamped);
        let mut command = declare_namespace("payments", sign(statement, KEY), settings(tighter));
        let same_object = world.apply_declaration(&command);
        assert_eq!(result_label(&same_object), STALE, "same object, no predecessor");
        command.claim.uid = "another".to_owned();
        let declared = world.apply(Command::DeclareNamespace(command));
        assert_eq!(result_label(&declared), expected, "stamped at {stamped}");
    }
}

#[test]
fn stamp_with_wrong_predecessor_is_rejected() {
    let mut world = World::with_payments(workflow(1));
    let tighter = payments(Some(workflow(2)));
    for previous in [None, Some(Digest::of(b"another"))] {
        let mut statement = world.governance_statement("root", "/payments", "payments", &tighter);
        statement.previous = previous;
        let command = declare_namespace("payments", sign(statement, KEY), settings(tighter.clone()));
        assert_eq!(result_label(&world.apply_declaration(&command)), STALE);
    }
}

#[test]
fn description_change_without_stamp_is_attributed_to_operator() {
    let mut world = World::new();
    let mut command = world.declaration("root", "/payments", "payments", payments(None));
    world.apply_declaration(&command).expect("a declaration");
    command.settings.description = Some("what we charge".to_owned());
    let applied = world.propose(Command::DeclareNamespace(command));
    assert_eq!(result_label(&applied.result), "ok");
    let by_operator = applied.changes.iter().any(
        |change| matches!(change, Change::AppendAudit(event) if event.actor.principal.name == "system:confman-courier"),
    );
    assert!(by_operator, "the stamp does not cover descriptions");
}

#[test]
fn declaring_an_old_schema_again_does_not_bind_it_again() {
    let mut world = World::created_at(4, workflow(1));
    let mut governance = payments(Some(workflow(1)));
    governance.schema = Some(SchemaBinding::Inline("{}".to_owned()));
    let first = world.declaration("root", "/payments", "payments", governance.clone());
    world.apply_declaration(&first).expect("a declaration");
    world.raise_version(NEWEST_VERSION);
    world.apply_declaration(&first).expect("the stamp in force may repeat");
    world.now = seconds(10);
    governance.workflow = Some(workflow(2));
    for (path, bound_at) in [("/payments", None), ("/shop", Some(NEWEST_VERSION))] {
        world.add_namespace(path, governance.clone());
        let namespace = world.namespace(path).expect("a namespace");
        assert_eq!(namespace.settings.governance.workflow, governance.workflow);
        assert_eq!(namespace.schema_bound_at.0, bound_at, "{path}");
    }
}

#[test]
fn stored_settings_may_only_add_all_copies_to_the_declared_retention() {
    let retaining = |versions, all_copies| {
        NamespaceSettings::from_governance(Governance {
            history_retention: Some(HistoryRetention {
                versions,
                days: 0,
                all_copies,
            }),
            ..Governance::inherited()
        })
    };
    assert!(retaining(2, false).is_stored_form_of(&retaining(2, false)));
    assert!(retaining(2, true).is_stored_form_of(&retaining(2, false)));
    assert!(!retaining(2, false).is_stored_form_of(&retaining(2, true)));
    assert!(!retaining(3, true).is_stored_form_of(&retaining(2, false)));
}
