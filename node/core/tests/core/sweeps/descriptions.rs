//! Tests erasing the texts that an erasure reaches from cluster version 6.

use confman_core::cluster::NEWEST_VERSION;
use confman_core::outcome::Outcome;
use confman_core::publish_request::Decision;
use confman_core::sweep::{ErasureTarget, TextSearch};
use confman_testing::builders::{caller, http_review_command, put_namespace_command, reason};
use confman_testing::world::World;

use super::{world_after, world_at};

const SECRET: &str = "hunter2-long";

fn is_stored(world: &World, text: &str) -> bool {
    format!("{:?}", world.state).contains(text)
}

fn search(world: &World, text: &str) -> Vec<ErasureTarget> {
    let search = TextSearch::new(text.to_owned()).expect("long enough");
    let rows = world.state.rows().into_iter();
    rows.flat_map(|row| {
        search
            .find(&world.state, row, |_| false)
            .expect("memory is always readable")
    })
    .collect()
}

fn erase_text(world: &mut World, text: &str) {
    for place in search(world, text) {
        world.erase("/", place).expect("an erasure");
    }
}

/// Sets the description of `/q`, and returns the event as a target.
fn describe(world: &mut World, text: &str) -> ErasureTarget {
    let mut settings = world.namespace("/q").expect("a namespace").settings.clone();
    settings.description = Some(text.to_owned());
    world
        .apply(put_namespace_command("root", "/q", settings))
        .expect("new settings");
    let id = world.state.audit().last().expect("an event").id.clone();
    ErasureTarget::Event { id }
}

#[test]
fn either_event_erases_a_description_once_it_is_replaced() {
    // The upgrade brings earlier descriptions within reach.
    let mut world = world_at(5, "root makes /q");
    let pasted = describe(&mut world, SECRET);
    assert_eq!(search(&world, SECRET), []);
    world.raise_version(NEWEST_VERSION);
    assert_ne!(search(&world, SECRET), []);
    assert_eq!(
        reason(&world.erase("/q", pasted.clone()).expect_err("current")),
        "ValueInUse"
    );
    let replaced = describe(&mut world, "the payments team");
    for target in [pasted, replaced] {
        let mut erased = world.clone();
        erased.erase("/p", target.clone()).expect_err("out of reach");
        erased.erase("/q", target).expect("an erasure");
        assert!(!is_stored(&erased, SECRET));
        assert_eq!(search(&erased, "the payments team").len(), 1);
    }
}

#[test]
fn governance_request_keeps_a_description_only_while_it_is_open_or_the_text_is_in_force() {
    let mut world = world_after("root makes /q");
    // These settings grant more roles, and so need approval.
    let mut settings = world.namespace("/p").expect("a namespace").settings.clone();
    settings.description = Some(SECRET.to_owned());
    settings.labels.insert("token".to_owned(), SECRET.to_owned());
    let Ok(Outcome::GovernancePending { request_id, .. }) = world.apply(put_namespace_command("root", "/q", settings))
    else {
        unreachable!("it needs a second admin");
    };
    // The description and the label need no approval, so they are in force until they are replaced.
    let id = request_id.as_str();
    let open = world.request(id);
    erase_text(&mut world, SECRET);
    assert_eq!(world.request(id), open);
    let statement = world.review_statement("ruth", id, Decision::Reject);
    world
        .apply(http_review_command(id, caller("ruth"), &statement))
        .expect("a rejection");
    erase_text(&mut world, SECRET);
    assert!(format!("{:?}", world.request(id)).contains(SECRET));
    let mut settings = world.namespace("/q").expect("a namespace").settings.clone();
    settings.description = None;
    settings.labels.remove("token");
    world
        .apply(put_namespace_command("root", "/q", settings))
        .expect("new settings");
    erase_text(&mut world, SECRET);
    assert!(!is_stored(&world, SECRET));
}

#[test]
fn cause_of_a_covered_failure_is_erased() {
    let mut world = world_after(
        "root makes /q editor=ada publisher=bob rollout
         bob writes /q/rate value=9; operator starts /q; operator halts /q
         ada asks /q/rate value=5 urgent expires=1h called=t; bob approves t http
         operator advances /q; operator advances /q",
    );
    let namespace = world.namespace("/q").expect("a namespace");
    assert!(format!("{:?}", namespace.active_rollout().expect("a rollout").covered).contains("canary crashes"));
    erase_text(&mut world, "canary crashes");
    assert!(!is_stored(&world, "canary crashes"));
}
