//! Which declaration counts: the last one, and an older one does not come back.

use confman_core::access::Role;
use confman_core::digest::Digest;
use confman_core::proposal::{Command, DeclareNamespace};
use confman_core::state::Change;
use confman_testing::builders::{KEY, claim, declaring, seconds, settings, sign, verdict, workflow};
use confman_testing::world::World;

use crate::governance::{payments, take, with};

#[test]
fn an_older_declaration_does_not_come_back() {
    let mut world = World::new();
    let first = world.declaration("root", "/payments", "payments", payments(Some(workflow(2))));
    world.apply_declaration(&first).expect("a declaration");
    world.now = seconds(10);
    let second = with(Some(workflow(2)), |new| take(new, Role::Editor, "eve"));
    let second = world.declaration("root", "/payments", "payments", second);
    world.apply_declaration(&second).expect("a declaration");
    let replayed = world.apply_declaration(&first);
    assert_eq!(verdict(&replayed), "StaleGovernanceStamp");
    let recreated = DeclareNamespace {
        claim: confman_core::namespace::Claim {
            uid: "another".to_owned(),
            ..claim("payments")
        },
        ..first
    };
    let replayed = world.apply_declaration(&recreated);
    assert_eq!(
        verdict(&replayed),
        "StaleGovernanceStamp",
        "in the name of a new object"
    );
    world.now = seconds(20);
    world.release("payments");
    let replayed = world.apply(Command::DeclareNamespace(recreated));
    assert_eq!(verdict(&replayed), "StaleGovernanceStamp", "after the object is gone");
    let applied = world.propose(Command::DeclareNamespace(second));
    assert_eq!(verdict(&applied.result), "ok", "the one in force may always come again");
}

#[test]
fn a_new_objects_first_stamp_is_later_than_the_settings_it_changes() {
    for (stamped, expected) in [(9, "StaleGovernanceStamp"), (10, "StaleGovernanceStamp"), (11, "ok")] {
        let mut world = World::new();
        world.now = seconds(10);
        world.add_namespace("/payments", payments(None));
        world.now = seconds(30);
        let tighter = payments(Some(workflow(2)));
        let mut statement = world.governance_statement("root", "/payments", "payments", &tighter);
        statement.previous = None;
        statement.time = seconds(stamped);
        let mut command = declaring("payments", sign(statement, KEY), settings(tighter));
        let same_object = world.apply_declaration(&command);
        assert_eq!(
            verdict(&same_object),
            "StaleGovernanceStamp",
            "the object knows the stamp in force"
        );
        command.claim.uid = "another".to_owned();
        let declared = world.apply(Command::DeclareNamespace(command));
        assert_eq!(verdict(&declared), expected, "stamped at {stamped}");
    }
}

#[test]
fn a_stamp_that_follows_another_is_refused() {
    let mut world = World::with_payments(workflow(1));
    let tighter = payments(Some(workflow(2)));
    for previous in [None, Some(Digest::of(b"another"))] {
        let mut statement = world.governance_statement("root", "/payments", "payments", &tighter);
        statement.previous = previous;
        let declared = world.apply_declaration(&declaring("payments", sign(statement, KEY), settings(tighter.clone())));
        assert_eq!(verdict(&declared), "StaleGovernanceStamp");
    }
}

#[test]
fn a_description_changes_without_a_new_stamp_and_in_nobodys_name() {
    let mut world = World::new();
    let mut command = world.declaration("root", "/payments", "payments", payments(None));
    world.apply_declaration(&command).expect("a declaration");
    command.settings.description = Some("what we charge".to_owned());
    let applied = world.propose(Command::DeclareNamespace(command));
    assert_eq!(verdict(&applied.result), "ok");
    let by_courier = applied.changes.iter().any(
        |change| matches!(change, Change::AppendAudit(event) if event.actor.principal.name == "system:confman-courier"),
    );
    assert!(by_courier, "the stamped person said nothing about descriptions");
}
