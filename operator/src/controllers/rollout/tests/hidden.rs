//! Tests of changes that an activation hides.

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{LATE, Reads};
use super::{FORMS, onboarded};

/// Hides a change in `phase` of its rollout, and returns the log indexes of the change and the activation.
fn hide(world: &mut World, phase: &str) -> (u64, u64) {
    let change = world.publish("colour", "red");
    world.run_until_status(phase, "");
    let switch = world.publish_as(Publish::Activation, "colour", "off");
    world.run_until(|world| {
        assert_ne!(world.delivery_of(change), "Replaced");
        world.all_have("off") && world.nodes.ledger.changes.is_empty()
    });
    world.run_until(|world| world.delivery_of(change) == "Queued");
    (change, switch)
}

#[test]
fn hidden_change_is_queued_and_passes_the_canary_later() {
    for phase in ["Soaking", "Baking"] {
        for mut world in FORMS.into_iter().map(onboarded) {
            let (change, switch) = hide(&mut world, phase);
            world.nodes.undo(switch);
            world.run_until_status("Soaking", "");
            world.deliver(&[]);
            assert!(world.all_have("red"));
            assert_eq!(world.delivery_of(change), "Delivered");
        }
    }
}

#[test]
fn change_undone_beneath_a_switch_does_not_return() {
    for mut world in FORMS.into_iter().map(onboarded) {
        let (change, switch) = hide(&mut world, "Baking");
        world.nodes.undo(change);
        world.deliver(&[]);
        assert!(world.all_have("off"));
        world.nodes.undo(switch);
        world.deliver(&[]);
        assert!(world.all_have("blue"));
    }
}

#[test]
fn failing_switch_does_not_undo_the_change_that_it_hides() {
    let mut world = onboarded(Reads::Polling);
    world.publish("colour", "red");
    world.run_until_status("Baking", "");
    world.publish_as(Publish::Activation, "colour", LATE);
    world.run_until_status("RolloutFailed", "withheld but not undone");
    assert!(world.undone.is_empty() && world.progress().pending_undos.is_empty());
}
