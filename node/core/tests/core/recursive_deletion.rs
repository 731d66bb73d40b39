//! Tests what `scenarios/recursive-deletion.txt` cannot: the dry run, the size limit and the audit's exceptions.

use confman_core::apply::plan_recursive_deletion;
use confman_core::exception::Exception;
use confman_core::outcome::Rejection;
use confman_core::publish_request::Subtree;
use confman_testing::builders::{caller, path, reason, subject};
use confman_testing::world::World;

use crate::scenario::ScenarioRunner;

const READABLE: &str = "memory is always readable";
const START: &str = "operator initialises c1 admins=root,ruth unreviewed; root makes /shop admin=ann";

fn dry_run(world: &World, admin: &str) -> Result<Subtree, Rejection> {
    plan_recursive_deletion(&world.state, world.now, &caller(admin), &path("/shop")).expect(READABLE)
}

#[test]
fn dry_run_lists_temporary_roles_and_hides_another_team() {
    let mut runner = ScenarioRunner::new();
    runner.play(START);
    runner.play("root makes /shop/pay temporary=editor@carl@9000");
    let listed = dry_run(&runner.world, "ann").expect("ann is an admin of all of it");
    let grants = listed.namespaces.iter().flat_map(|it| &it.temporary_roles);
    assert_eq!(grants.map(|it| &it.subject).collect::<Vec<_>>(), [&subject("carl")]);

    runner.play("root makes /shop/pay admin=nia own-roles seconded");
    let refusal = dry_run(&runner.world, "ann").expect_err("ann has no role in /shop/pay");
    assert!(!refusal.to_string().contains("pay"), "{refusal}");
    assert_eq!(dry_run(&runner.world, "root").map(|it| it.namespaces.len()), Ok(2));
}

#[test]
fn subtree_may_have_up_to_the_limit_of_namespaces() {
    let mut runner = ScenarioRunner::new();
    runner.play(START);
    for number in 1..Subtree::MAX_NAMESPACES {
        runner.play(&format!("root makes /shop/n{number}"));
    }
    let asked = runner.play("ann removes /shop recursive called=d");
    assert_eq!(asked, "pending [request.submitted]");

    runner.play("root makes /shop/more");
    let refusal = dry_run(&runner.world, "ann").expect_err("it is too large");
    assert_eq!(reason(&refusal), "InvalidField");
    assert!(runner.play("ruth approves d http").starts_with("Superseded"));
}

#[test]
fn deletion_is_an_exception_only_without_a_second_person() {
    let cases = [
        ("admins=root,ruth unreviewed", "ruth approves d http", 0),
        // The key, and both namespaces.
        ("admins=root owner=root", "leader triggers d", 3),
    ];
    for (cluster, last_step, count) in cases {
        let mut runner = ScenarioRunner::new();
        runner.play(&format!("operator initialises c1 {cluster}"));
        runner.play("root makes /shop; root makes /shop/eu; root writes /shop/eu/rate");
        let earlier = runner.world.state.audit().len();
        let result = runner.play(&format!("root removes /shop recursive called=d; {last_step}"));
        assert!(result.starts_with("Published"), "{result}");

        let state = &runner.world.state;
        let events = state.audit().iter().skip(earlier);
        let listed: Vec<_> = events.filter_map(|it| it.exception(state).expect(READABLE)).collect();
        assert_eq!(listed, vec![Exception::UnreviewedRequest; count], "{cluster}");
    }
}
