//! Tests governance changes: tightening applies immediately, and loosening waits for approval.

use confman_core::access::Role;
use confman_core::namespace::{Governance, Workflow, effective_workflow};
use confman_core::outcome::Outcome;
use confman_core::publish_request::Decision;
use confman_testing::builders::{
    KEY, UNREVIEWED, governance, path, put_entry_command, result_label, sign, stamped_review_command, subject, workflow,
};
use confman_testing::world::{World, lineage};

/// Governance of `/payments` in [`World::with_payments`], with a workflow.
pub(crate) fn payments(own: Option<Workflow>) -> Governance {
    Governance {
        workflow: own,
        ..governance(&[
            (Role::Editor, &["ada", "eve"]),
            (Role::Publisher, &["bob", "carol", "dan"]),
            (Role::Admin, &["ann"]),
        ])
    }
}

/// Declares `/payments` as the user `root`.
fn declare_payments(world: &mut World, governance: Governance) -> String {
    result_label(&world.declare("root", "/payments", "payments", governance))
}

/// A world in which `/payments` requires two approvers and `/` requires one.
fn world() -> World {
    let mut world = World::new();
    assert_eq!(declare_payments(&mut world, payments(Some(workflow(2)))), "ok");
    world
}

pub(crate) fn payments_with(own: Option<Workflow>, change: impl FnOnce(&mut Governance)) -> Governance {
    let mut governance = payments(own);
    change(&mut governance);
    governance
}

fn grant_role(governance: &mut Governance, role: Role, name: &str) {
    governance.roles.entry(role).or_default().insert(subject(name));
}

pub(crate) fn revoke_role(governance: &mut Governance, role: Role, name: &str) {
    let held = governance.roles.get_mut(&role).expect("the role is held");
    assert!(held.remove(&subject(name)), "{name} holds it");
}

#[test]
fn loosening_by_any_admin_needs_approval() {
    let two = Some(workflow(2));
    let granting = |role, name: &str| payments_with(two, |new| grant_role(new, role, name));
    let looser = [
        ("fewer approvers", payments(Some(workflow(1)))),
        ("no workflow of its own", payments(None)),
        ("inherit is cut", payments_with(two, |new| new.inherit = false)),
        ("a new viewer", granting(Role::Viewer, "zoe")),
        ("a new group", granting(Role::Editor, "group:staff")),
        ("a stronger role", granting(Role::Publisher, "ada")),
        ("another realm's user", granting(Role::Editor, "user:oidc/ada")),
        ("a machine", granting(Role::Admin, "serviceaccount:ci/bot")),
    ];
    for (what, looser) in looser {
        for admin in ["root", "ann"] {
            let declared = world().declare(admin, "/payments", "payments", looser.clone());
            assert_eq!(result_label(&declared), "pending", "{what} by {admin}");
        }
    }
}

#[test]
fn request_reason_lists_every_loosening() {
    let mut world = world();
    let looser = payments_with(Some(workflow(1)), |new| {
        grant_role(new, Role::Viewer, "zoe");
        grant_role(new, Role::Admin, "mallory");
    });
    let declared = world.declare("ann", "/payments", "payments", looser);
    let Ok(Outcome::GovernancePending { request_id, .. }) = declared else {
        unreachable!("expected a governance request: {declared:?}")
    };
    let request = world.request(request_id.as_str()).expect("a request");
    assert_eq!(
        request.reason(),
        Some("user:mallory becomes admin; user:zoe becomes viewer; workflow.minApprovers goes from 2 to 1")
    );
}

#[test]
fn object_loosening_needs_another_admins_stamp() {
    let mut world = world();
    let looser = payments(Some(workflow(1)));
    let declared = world.declare("ann", "/payments", "payments", looser.clone());
    let Ok(Outcome::GovernancePending { request_id, .. }) = declared else {
        unreachable!("expected a governance request: {declared:?}")
    };
    let id = request_id.to_string();
    assert_eq!(result_label(&world.approve("ann", &id)), "SelfApproval");
    assert_eq!(result_label(&world.approve("bob", &id)), "Forbidden");
    // A stamp for another object must not count for this one.
    let mut other = world.review_statement("root", &id, Decision::Approve);
    other.object_uid = "orders-uid".to_owned();
    let result = world.apply(stamped_review_command(&id, sign(other, KEY)));
    assert_eq!(result_label(&result), "InvalidStamp");
    assert_eq!(result_label(&world.approve("root", &id)), "ok");
    let present = world.namespace("/payments");
    assert_eq!(present.expect("it exists").settings.governance, looser);
}

#[test]
fn restoring_inherit_also_needs_approval() {
    let mut world = World::new();
    let alone = payments_with(None, |new| new.inherit = false);
    assert_eq!(declare_payments(&mut world, alone), "ok");
    assert_eq!(declare_payments(&mut world, payments(None)), "pending");
}

#[test]
fn tightening_applies_immediately() {
    let two = Some(workflow(2));
    let revoking = |role, name: &str| payments_with(two, |new| revoke_role(new, role, name));
    let tighter = [
        ("more approvers", payments(Some(workflow(3)))),
        ("an editor less", revoking(Role::Editor, "eve")),
        ("no admin of its own", revoking(Role::Admin, "ann")),
        (
            "a weaker role",
            payments_with(two, |new| {
                revoke_role(new, Role::Publisher, "dan");
                grant_role(new, Role::Viewer, "dan");
            }),
        ),
        (
            "a contact",
            payments_with(two, |new| new.owner = Some("payments@example.com".to_owned())),
        ),
    ];
    for (what, tighter) in tighter {
        let mut world = world();
        let declared = world.declare("ann", "/payments", "payments", tighter.clone());
        assert_eq!(result_label(&declared), "ok", "{what}");
        let present = world.namespace("/payments");
        assert_eq!(present.expect("it exists").settings.governance, tighter, "{what}");
    }
}

#[test]
fn disabling_require_approval_needs_approval() {
    let mut world = World::with_floor(UNREVIEWED);
    assert_eq!(declare_payments(&mut world, payments(None)), "ok");
    let reviewed = payments(Some(workflow(1)));
    assert_eq!(declare_payments(&mut world, reviewed), "ok");
    for looser in [None, Some(UNREVIEWED)] {
        assert_eq!(declare_payments(&mut world, payments(looser)), "pending", "{looser:?}");
    }
}

/// Declares `/` with the workflow `own`, as the user `root` through the object `root`.
fn declare_root(world: &mut World, own: Option<Workflow>) -> String {
    let governance = Governance {
        workflow: own,
        ..governance(&[(Role::Admin, &["root", "ruth"])])
    };
    result_label(&world.declare("root", "/", "root", governance))
}

#[test]
fn disabling_approval_on_root_needs_approval() {
    let mut world = World::new();
    assert_eq!(declare_root(&mut world, Some(UNREVIEWED)), "pending");
    let written = world.apply(put_entry_command("root", "/", "rate", "1"));
    assert_eq!(result_label(&written), "ApprovalRequired");
}

#[test]
fn lowering_root_min_approvers_needs_approval() {
    let mut world = World::with_floor(workflow(2));
    assert_eq!(declare_root(&mut world, Some(workflow(1))), "pending");
    assert_eq!(declare_root(&mut world, None), "pending");
    assert_eq!(declare_root(&mut world, Some(workflow(2))), "ok");
    assert_eq!(declare_root(&mut world, Some(workflow(3))), "ok");
    assert_eq!(declare_root(&mut world, Some(workflow(2))), "pending");
}

#[test]
fn root_without_workflow_keeps_default_floor() {
    let mut world = World::new();
    assert_eq!(declare_root(&mut world, None), "ok");
    assert_eq!(declare_payments(&mut world, payments(Some(UNREVIEWED))), "BelowFloor");
}

#[test]
fn removing_root_workflow_keeps_descendants_reviewed() {
    let mut world = World::with_floor(UNREVIEWED);
    let unreviewed = payments(Some(UNREVIEWED));
    assert_eq!(declare_payments(&mut world, unreviewed), "ok");
    assert_eq!(declare_root(&mut world, Some(workflow(1))), "ok");
    assert_eq!(result_label(&world.put("bob", "1")), "ApprovalRequired");
    assert_eq!(declare_root(&mut world, None), "ok");
    assert_eq!(result_label(&world.put("bob", "1")), "ApprovalRequired");
}

#[test]
fn root_without_admin_is_rejected() {
    let mut world = World::new();
    let declared = world.declare("root", "/", "root", governance(&[(Role::Publisher, &["root"])]));
    assert_eq!(result_label(&declared), "InvalidField");
    assert_eq!(declare_root(&mut world, Some(workflow(1))), "ok");
}

#[test]
fn workflow_floor_applies_even_without_inherit() {
    let mut world = World::with_floor(workflow(2));
    let three = payments(Some(workflow(3)));
    assert_eq!(declare_payments(&mut world, three), "ok");
    let own = |own: Workflow, inherit: bool| Governance {
        inherit,
        workflow: Some(own),
        ..governance(&[])
    };
    for inherit in [true, false] {
        for (below, expected) in [
            (workflow(1), "BelowFloor"),
            (workflow(2), "BelowFloor"),
            (workflow(3), "ok"),
        ] {
            let mut world = world.clone();
            let declared = world.declare("root", "/payments/eu", "eu", own(below, inherit));
            assert_eq!(result_label(&declared), expected, "{below:?}, inherit: {inherit}");
        }
        let off = Workflow {
            require_approval: false,
            ..workflow(3)
        };
        let declared = world.declare("root", "/payments/eu", "eu", own(off, inherit));
        assert_eq!(result_label(&declared), "BelowFloor");
    }
    let result = world.declare("root", "/payments/eu", "eu", governance(&[]));
    assert_eq!(result_label(&result), "ok");
    let lineage = lineage(&world.state, &path("/payments/eu"));
    assert_eq!(effective_workflow(lineage.iter().map(AsRef::as_ref)), workflow(3));
}

#[test]
fn only_admins_may_declare_namespaces() {
    for (name, expected) in [
        ("root", "ok"),
        ("ann", "ok"),
        ("bob", "Forbidden"),
        ("ada", "Forbidden"),
        ("zoe", "Forbidden"),
        ("", "InvalidStamp"),
    ] {
        let declared =
            World::with_payments(workflow(1)).declare(name, "/payments", "payments", payments(Some(workflow(2))));
        assert_eq!(result_label(&declared), expected, "update by {name:?}");
        let declared = World::with_payments(workflow(1)).declare(name, "/payments/eu", "eu", governance(&[]));
        assert_eq!(result_label(&declared), expected, "creation by {name:?}");
    }
    let declared = World::with_payments(workflow(1)).declare("ann", "/orders", "orders", governance(&[]));
    assert_eq!(result_label(&declared), "Forbidden", "an admin of a sibling");
}

#[test]
fn inserted_intermediate_namespace_may_only_tighten_without_approval() {
    check_inserted_namespace(World::new(), "ok", "pending");
    // The log of cluster version 7 has refusals, which must replay.
    check_inserted_namespace(World::created_at(7, workflow(1)), "Forbidden", "LooseningNeedsApproval");
}

fn check_inserted_namespace(mut world: World, without_role_below: &str, loosening: &str) {
    world.add_namespace("/a", governance(&[(Role::Admin, &["ann"])]));
    let alone = Governance {
        inherit: false,
        ..governance(&[(Role::Admin, &["amy"])])
    };
    world.declare("ann", "/a/b/c", "c", alone).expect("a declaration");
    let stricter = Governance {
        workflow: Some(workflow(2)),
        ..governance(&[])
    };
    let cut = Governance {
        inherit: false,
        ..governance(&[])
    };
    let with_viewer = governance(&[(Role::Viewer, &["zoe"])]);
    let between = [
        ("root", governance(&[]), "ok"),
        ("root", stricter, "ok"),
        ("ann", governance(&[]), without_role_below),
        ("root", with_viewer, loosening),
        ("root", cut, loosening),
    ];
    for (name, governance, expected) in between {
        let declared = world.clone().declare(name, "/a/b", "b", governance.clone());
        assert_eq!(result_label(&declared), expected, "{name}: {governance:?}");
    }
}

#[test]
fn release_deletes_only_empty_opted_in_namespaces() {
    let mut world = World::with_floor(UNREVIEWED);
    for (name, goes_with_object) in [("stays", false), ("goes", true), ("full", true)] {
        let governance = Governance {
            goes_with_object,
            ..governance(&[])
        };
        let at = format!("/{name}");
        assert_eq!(result_label(&world.declare("root", &at, name, governance)), "ok");
    }
    let result = world.apply(put_entry_command("root", "/full", "rate", "1"));
    assert_eq!(result_label(&result), "ok");
    for (name, is_left) in [("stays", true), ("goes", false), ("full", true)] {
        world.release(name);
        let found = world.namespace(&format!("/{name}"));
        assert_eq!(found.is_some(), is_left, "{name}");
        assert_eq!(world.claimed_path(name), None);
    }
}
