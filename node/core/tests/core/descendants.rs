//! Tests the limit on how many descendants a change may affect.

use confman_core::cluster_version::Feature;
use confman_core::effect::MAX_DESCENDANTS;
use confman_core::namespace::Governance;
use confman_core::outcome::Rejection;
use confman_core::state::Change;
use confman_testing::builders::{UNREVIEWED, path, put_entry_command, stored_namespace};
use confman_testing::world::World;

fn add_children(world: &mut World, numbers: std::ops::Range<usize>, inherit: bool) {
    let child = |number| {
        let governance = Governance {
            inherit,
            ..Governance::inherited()
        };
        let at = path(&format!("/payments/c{number}"));
        Change::PutNamespace(Box::new(stored_namespace(at, governance)))
    };
    world.state.commit(numbers.map(child).collect());
}

#[test]
fn write_with_too_many_descendants_is_rejected_from_version_3() {
    let mut world = World::with_payments_at(2, UNREVIEWED);
    add_children(&mut world, 0..MAX_DESCENDANTS + 1, true);
    world.put("bob", "1").expect("no limit before version 3");

    world.raise_version(Feature::EffectiveViews.version());
    let refused = world.put("bob", "2");
    assert!(matches!(&refused, Err(Rejection::InvalidField { detail, .. }) if detail.contains("20000")));

    add_children(&mut world, 0..1, false);
    let accepted = world.propose(put_entry_command("bob", "/payments", "rate", "2"));
    let changes = accepted.changes.iter();
    let listed = changes.filter(|it| matches!(it, Change::ListInheritedEvent { .. }));
    assert_eq!(listed.count(), MAX_DESCENDANTS, "{:?}", accepted.result);
}

#[test]
fn inherited_change_is_recorded_once_with_its_exceptions() {
    let mut world = World::with_payments(UNREVIEWED);
    add_children(&mut world, 0..1, false);
    add_children(&mut world, 1..100, true);
    world
        .apply(put_entry_command("bob", "/payments/c1", "rate", "1"))
        .expect("an override");

    let applied = world.propose(put_entry_command("bob", "/payments", "rate", "2"));
    let mut rows = Vec::new();
    for change in &applied.changes {
        if let Change::PutInheritedEvents(record) = change {
            rows.extend(record.subtrees.iter().map(|(path, runs)| (path.as_str(), runs.len())));
        }
    }
    assert_eq!(rows, [("/payments", 1), ("/payments/c0", 0), ("/payments/c1", 0)]);
}

#[test]
fn namespace_cannot_take_the_name_of_an_inherited_key() {
    use confman_testing::builders::{governance, workflow};
    for (version, is_accepted) in [(8, true), (9, false)] {
        let mut world = confman_testing::world::World::with_payments_at(version, workflow(1));
        world.submit("ada", "r1", "1").expect("a submission");
        world.approve("bob", "r1").expect("an approval");
        world.add_namespace("/payments/app", governance(&[]));
        let declared = world.declare("root", "/payments/app/rate", "rate", governance(&[]));
        assert_eq!(declared.is_ok(), is_accepted, "{declared:?}");
    }
}
