//! The raise to cluster version 10 tightens who is a person and what is protected, but locks no root admin out and blocks
//! no accepted deploy.

use std::collections::BTreeSet;

use confman_core::cluster::NEWEST_VERSION;
use confman_core::identity::Identity;
use confman_core::namespace::Workflow;
use confman_core::ownership::admins_to_keep;
use confman_core::principal::Principal;
use confman_testing::builders::{initialise_at, subject};
use confman_testing::world::World;
use serde_json::json;

use crate::scenario::run_at;

fn subjects(names: &str) -> BTreeSet<Principal> {
    names.split_whitespace().map(subject).collect()
}

#[test]
fn root_admins_are_kept_only_without_two_certain_people() {
    let generic = json!({"preset": "Generic"});
    let named = json!({"preset": "Generic", "humans": {"include": ["user:*", "group:mtls/ops"]}});
    let aliased = json!({"aliases": {"user:masterclient": "user:ada"}});
    for (settings, admins, kept) in [
        (&generic, "ada bob user:mtls/ci", ""),
        (&generic, "ada user:mtls/bob", "user:mtls/bob"),
        (&generic, "ada user:corp/bob user:mtls/cy", "user:mtls/cy"),
        (&generic, "group:ops", ""),
        (&generic, "group:ops group:mtls/ops", "group:mtls/ops"),
        (&named, "group:mtls/ops", ""),
        (&generic, "ipek İpek", "ipek İpek"),
        (&json!({}), "ada bob group:ops", ""),
        (&json!({}), "ada group:ops", "group:ops"),
        (&aliased, "ada bob", "ada"),
    ] {
        let identity: Identity = serde_json::from_value(settings.clone()).expect("an identity");
        assert_eq!(admins_to_keep(&subjects(admins), &identity), subjects(kept), "{admins}");
    }
}

#[test]
fn kept_root_admins_approve_until_a_rule_names_them() {
    let steps = "operator initialises c1 admins=user:mtls/ann,user:mtls/amy
        user:mtls/ann makes /p publisher=user:mtls/web; operator raises 10
        user:mtls/ann identifies / anonymous called=g; user:mtls/amy approves g http => Published *
        user:mtls/ann asks /p/rate called=r; user:mtls/web approves r http => refused NotHuman
        user:mtls/amy approves r http => Published *
        user:mtls/ann identifies / humans=user:*,user:mtls/ann called=h; user:mtls/amy approves h http => Published *";
    let world = run_at(9, "kept", steps).expect("the admins can still govern");
    assert_eq!(world.cluster().identity.rules.kept_admins, subjects("user:mtls/amy"));
}

#[test]
fn only_root_admins_with_like_names_stay_two_people() {
    let steps = "operator initialises c1 admins=ipek,İpek; operator raises 10
        ipek identifies / anonymous called=g; İpek approves g http => Published *";
    run_at(9, "namesakes", steps).expect("the admins can still govern");
}

#[test]
fn new_cluster_refuses_root_admins_whose_certificates_no_rule_names() {
    for admin in ["user:mtls/ada", "group:mtls/ops"] {
        let command = initialise_at(NEWEST_VERSION, "c1", &[admin], Workflow::REVIEWED, None);
        let refusal = World::empty().apply(command).expect_err("nobody could approve");
        assert!(refusal.to_string().contains(&format!("\"{admin}\"]")), "{refusal}");
    }
}

#[test]
fn old_cluster_becomes_protected_except_below_accepted_deploys() {
    let steps = "operator initialises c1 admins=root,ruth version=2; operator raises 9
        root declares /pay as=pay admin=ann,amy accepts-deploys seconded => Published *
        ann declares /pay/api as=api; root makes /env editor=ada publisher=bob; root makes /env/prod min=2
        case At version 9, a parent bypasses its child
        ada asks /env/rate called=r; bob approves r http => Published *
        case Afterwards it does not
        operator raises 10; ada asks /env/rate called=r; bob approves r http => PendingReview *
        case Accepted deploys pass
        operator raises 10; operator deploys /pay => deploy recorded *
        case A later child is protected, as in any cluster
        operator raises 10; ann declares /pay/new as=new; operator deploys /pay => refused ApprovalRequired";
    run_at(9, "protection", steps).expect("every case holds");
}
