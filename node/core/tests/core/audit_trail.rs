//! Tests the audit log: each change appends its events in order, and any tampering is detected.

use confman_core::access::Role;
use confman_core::audit::{AuditAction, AuditEvent, AuditHead, ChainError, verify};
use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use confman_core::namespace::{Governance, PublishMode, Workflow, governance_digest};
use confman_core::principal::Principal;
use confman_core::publish_request::Decision;
use confman_testing::builders::{
    KEY, governance, result_label, seconds, settings, sign, stamped_review_command, workflow,
};
use confman_testing::world::World;

/// A world whose audit log has every kind of event that a reviewed change can produce.
fn world() -> World {
    let mut world = World::with_payments(workflow(2));
    for (at, id) in [(10, "r1"), (20, "r2"), (30, "r3"), (40, "r4")] {
        world.now = seconds(at);
        world.submit("ada", id, id).expect("a submission");
    }
    world.now = seconds(50);
    world.approve("bob", "r1").expect("an approval");
    world.approve("carol", "r1").expect("an approval");
    world.approve("bob", "r2").expect("supersedes");
    world.reject("bob", "r3").expect("a rejection");
    world.object_deleted("r4").expect("a withdrawal");
    world
}

/// Alters `event` and recomputes its hash.
fn forged(event: &AuditEvent, change: impl FnOnce(&mut AuditEvent)) -> AuditEvent {
    let mut event = event.clone();
    change(&mut event);
    event.hash = event.compute_hash();
    event
}

/// Recomputes the whole hash chain, as someone with write access to the entire log could.
fn rechained(events: &[AuditEvent]) -> Vec<AuditEvent> {
    let mut previous = Digest::ZERO;
    let link = |event: &AuditEvent| {
        let linked = forged(event, |event| event.previous_hash = previous);
        previous = linked.hash;
        linked
    };
    events.iter().map(link).collect()
}

fn check(trail: &[AuditEvent], head: &AuditHead) -> &'static str {
    match verify(trail, head) {
        Ok(()) => "intact",
        Err(ChainError::Altered { .. }) => "altered",
        Err(ChainError::Broken { .. }) => "broken",
        Err(ChainError::OutOfOrder { .. }) => "out of order",
        Err(ChainError::Truncated { .. }) => "truncated",
    }
}

fn admin_governance(leads: &str, approvers: u8) -> Governance {
    Governance {
        workflow: Some(workflow(approvers)),
        ..governance(&[(Role::Admin, &[leads])])
    }
}

type Digests = (Option<Digest>, Option<Digest>);

/// Asserts the last audit event's actor, groups and stamp key, and its old and new digests.
#[track_caller]
fn assert_last_event(world: &World, actor: &str, groups: &[&str], stamp_key: Option<&str>, digests: Digests) {
    let event = world.state.audit().last().expect("an event");
    let change = event.change.as_ref().expect("a change");
    let recorded: Vec<String> = event.actor.groups.iter().map(ToString::to_string).collect();
    assert_eq!(event.actor.principal.to_string(), actor);
    assert_eq!(recorded, groups);
    assert_eq!(event.actor.stamp_key_id.as_deref(), stamp_key);
    assert_eq!((change.previous_digest, change.new_digest), digests);
}

#[test]
fn governance_events_record_digests_and_granting_groups() {
    let operator = Principal::operator().to_string();
    let mut world = World::new();
    let root = world.namespace("/").expect("the root namespace");
    let floor = governance_digest(&root.settings);
    assert_last_event(&world, &operator, &[], None, (None, Some(floor)));

    let (first, second) = (admin_governance("group:leads", 1), admin_governance("group:leads", 2));
    let old = governance_digest(&settings(first.clone()));
    let new = governance_digest(&settings(second.clone()));
    world.add_namespace("/payments", first);
    assert_last_event(&world, "user:root", &[], Some(KEY), (None, Some(old)));

    world.now = seconds(10);
    let tightened = world.declare("ann+staff+leads", "/payments", "payments", second.clone());
    tightened.expect("a declaration");
    assert_last_event(&world, "user:ann", &["group:leads"], Some(KEY), (Some(old), Some(new)));

    world.release("payments");
    assert_last_event(&world, &operator, &[], None, (Some(new), Some(new)));
    assert_eq!(verify(world.state.audit(), &world.audit_head()), Ok(()));
}

#[test]
fn namespace_deleted_with_object_has_no_new_digest() {
    let mut world = World::new();
    let own = Governance {
        goes_with_object: true,
        freeze: None,
        ..governance(&[])
    };
    let before = governance_digest(&settings(own.clone()));
    world.add_namespace("/payments", own);
    world.release("payments");
    assert_eq!(world.last_events(), [AuditAction::NamespaceDeleted]);
    let event = world.state.audit().last().expect("an event");
    let change = event.change.as_ref().expect("a change");
    assert_eq!((change.previous_digest, change.new_digest), (Some(before), None));
}

#[test]
fn manual_publish_records_stamp_key_and_comment() {
    let mut world = World::with_request(Workflow {
        publish: Some(PublishMode::Manual),
        ..workflow(1)
    });
    world.approve("bob", "r1").expect("an approval");
    let mut statement = world.review_statement("carol", "r1", Decision::Publish);
    statement.comment = Some("after the release".to_owned());
    world
        .apply(stamped_review_command("r1", sign(statement, KEY)))
        .expect("a publication");
    let event = world.state.audit().last().expect("an event");
    assert_eq!(event.action, AuditAction::ConfigPublished);
    assert_eq!(event.actor.principal.to_string(), "user:carol");
    assert_eq!(event.actor.stamp_key_id.as_deref(), Some(KEY));
    assert_eq!(event.comment.as_deref(), Some("after the release"));
    let request = world.request("r1").expect("a request");
    let last = request.steps.last().expect("a step");
    assert_eq!(last.comment.as_deref(), Some("after the release"));
}

#[test]
fn transitions_are_audited_and_rejections_are_not() {
    let mut world = world();
    assert_eq!(result_label(&world.approve("dan", "r3")), "RequestNotPending");
    assert_eq!(result_label(&world.approve("bob", "r1")), "ok", "a repeat");
    let actions: Vec<AuditAction> = world.state.audit().iter().map(|event| event.action).collect();
    let expected = [
        AuditAction::ClusterInitialised,
        AuditAction::NamespaceCreated,
        AuditAction::RequestSubmitted,
        AuditAction::RequestSubmitted,
        AuditAction::RequestSubmitted,
        AuditAction::RequestSubmitted,
        AuditAction::RequestApproved,
        AuditAction::RequestApproved,
        AuditAction::ConfigPublished,
        AuditAction::RequestSuperseded,
        AuditAction::RequestRejected,
        AuditAction::RequestWithdrawn,
    ];
    assert_eq!(actions, expected);
    assert_eq!(verify(world.state.audit(), &world.audit_head()), Ok(()));
}

#[test]
fn publish_event_records_change_and_request() {
    let world = world();
    let mut events = world.state.audit().iter();
    let published = events.find(|event| event.action == AuditAction::ConfigPublished);
    let published = published.expect("it was published");
    let change = published.change.as_ref().expect("something changed");
    assert_eq!((change.previous_version, change.new_version), (None, Some(1)));
    let live = world.live_version("/payments", "rate").expect("it is live");
    assert_eq!((change.previous_digest, change.new_digest), (None, live.digest));
    let workflow = published.workflow.as_ref().expect("it was requested");
    assert_eq!(workflow.request_id.as_str(), "r1");
    assert_eq!(published.actor.principal.name, "carol");
    assert_eq!(published.id, format!("evt_{}_1", published.position.index));
    assert_eq!(published.position, live.position);
}

#[test]
fn review_events_record_stamp_key() {
    let world = world();
    let reviewed = [
        AuditAction::RequestApproved,
        AuditAction::RequestRejected,
        AuditAction::RequestSubmitted,
    ];
    let events = world.state.audit().iter();
    for event in events.filter(|event| reviewed.contains(&event.action)) {
        assert_eq!(event.actor.stamp_key_id.as_deref(), Some("k1"), "{}", event.id);
    }
}

#[test]
fn edited_event_is_detected() {
    let world = world();
    let (trail, head) = (world.state.audit(), world.audit_head());
    for at in 0..trail.len() {
        let mut edited = trail.to_vec();
        edited[at].comment = Some("nothing to see here".to_owned());
        assert_eq!(check(&edited, &head), "altered", "event {at}");
        edited[at] = forged(&edited[at], |_| {});
        let expected = if at + 1 == trail.len() { "truncated" } else { "broken" };
        assert_eq!(check(&edited, &head), expected, "event {at}, rehashed");
        assert_eq!(check(&rechained(&edited), &head), "truncated", "event {at}, rechained");
    }
}

#[test]
fn dropped_event_is_detected() {
    let world = world();
    let (trail, head) = (world.state.audit(), world.audit_head());
    for at in 0..trail.len() {
        let mut shorter = trail.to_vec();
        shorter.remove(at);
        let expected = if at + 1 == trail.len() { "truncated" } else { "broken" };
        assert_eq!(check(&shorter, &head), expected, "event {at}");
        assert_eq!(check(&rechained(&shorter), &head), "truncated", "event {at}, rechained");
    }
    assert_eq!(check(&[], &head), "truncated");
    assert_eq!(check(&[], &AuditHead::default()), "intact");
}

#[test]
fn inserted_event_is_detected() {
    let world = world();
    let (trail, head) = (world.state.audit(), world.audit_head());
    for at in 0..=trail.len() {
        let mut longer = trail.to_vec();
        let before = at.checked_sub(1).map_or(Digest::ZERO, |before| trail[before].hash);
        let copied = forged(&trail[at.min(trail.len() - 1)], |event| event.previous_hash = before);
        longer.insert(at, copied);
        assert_ne!(check(&longer, &head), "intact", "at {at}");
        assert_ne!(check(&rechained(&longer), &head), "intact", "at {at}, rechained");
    }
}

#[test]
fn swapped_events_are_detected() {
    let world = world();
    let (trail, head) = (world.state.audit(), world.audit_head());
    for at in 1..trail.len() {
        let mut swapped = trail.to_vec();
        swapped.swap(at - 1, at);
        assert_eq!(check(&swapped, &head), "broken", "event {at}");
        let relinked = rechained(&swapped);
        let head = AuditHead {
            count: relinked.len() as u64,
            hash: relinked.last().expect("there are events").hash,
            time: head.time,
        };
        assert_eq!(check(&relinked, &head), "out of order", "event {at}, new head");
    }
}

#[test]
fn wrong_event_count_in_head_is_detected() {
    let world = world();
    for count in [world.audit_head().count - 1, world.audit_head().count + 1] {
        let head = AuditHead {
            count,
            ..world.audit_head()
        };
        assert_eq!(check(world.state.audit(), &head), "truncated");
    }
}

type Forgery = fn(&mut AuditEvent);

#[test]
fn decreasing_index_term_or_time_is_detected() {
    let world = world();
    let trail = world.state.audit();
    let last = trail.len() - 1;
    let changes: [(&str, Forgery); 4] = [
        ("term", |event| event.position.term = 0),
        ("time", |event| event.time = Timestamp::from_millis(0)),
        ("index", |event| {
            event.position.index = 1;
            event.id = AuditEvent::format_id(1, event.seq);
        }),
        ("id", |event| event.id = "evt_1000_0".to_owned()),
    ];
    for (what, change) in changes {
        let mut trail = trail.to_vec();
        trail[last] = forged(&trail[last], change);
        let head = AuditHead {
            hash: trail[last].hash,
            ..world.audit_head()
        };
        assert_eq!(check(&trail, &head), "out of order", "{what}");
    }
}

#[test]
fn event_time_is_monotonic_despite_leader_clock_skew() {
    let mut world = world();
    let before = world.audit_head().time;
    world.now = seconds(1);
    world.submit("eve", "r9", "9").expect("a submission");
    assert_eq!(world.audit_head().time, before);
    assert_eq!(world.request("r9").expect("it exists").steps[0].at, before);
    assert_eq!(verify(world.state.audit(), &world.audit_head()), Ok(()));
}
