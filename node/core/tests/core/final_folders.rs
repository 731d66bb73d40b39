//! Random histories of namespaces, inheritance and `final`, none of which may hide a final key from Consul's readers.

use std::collections::BTreeSet;

use confman_core::state::StateView as _;
use confman_testing::builders::{key, path};
use confman_testing::world::World;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;

use crate::scenario::ScenarioRunner;

const SETUP: &str = "operator initialises c1 admins=root,ruth; root makes /p; \
    root asks /p/db¦url called=g; ruth approves g http";

/// Each leaves a request, if any, under the name `g`, so that other actions can come before its approval.
const ACTIONS: [&str; 12] = [
    "root describes /p/db¦url final viewed",
    "root makes /p/db called=g",
    "root removes /p/db called=g",
    "root makes /p/app called=g",
    "root makes /p/app alone called=g",
    "root patches /p/app inherit=true called=g",
    "root removes /p/app called=g",
    "root makes /p/app/db called=g",
    "root removes /p/app/db called=g",
    "root asks /p/db¦url delete called=g",
    APPROVE,
    APPROVE,
];
const APPROVE: &str = "ruth approves g http";

fn hides_final_key(world: &World) -> bool {
    let entry = world.state.entry(&path("/p"), &key("db¦url"));
    let is_final = entry
        .expect("memory is always readable")
        .is_some_and(|it| it.meta.is_final);
    let app_inherits = world
        .namespace("/p/app")
        .is_some_and(|it| it.settings.governance.inherit);
    is_final && (world.namespace("/p/db").is_some() || (app_inherits && world.namespace("/p/app/db").is_some()))
}

#[test]
fn random_histories_hide_no_final_key() {
    let mut start = ScenarioRunner::new();
    for action in SETUP.split("; ") {
        assert!(!start.execute_line(action).starts_with("refused"), "{action}");
    }
    let histories = proptest::collection::vec(proptest::sample::select(ACTIONS.as_slice()), 12);
    let (mut random, mut refused_fields) = (TestRunner::deterministic(), BTreeSet::new());
    for _ in 0..500 {
        let history = histories.new_tree(&mut random).expect("a history").current();
        let mut runner = start.clone();
        for action in &history {
            runner.execute_line(action);
            assert!(!hides_final_key(&runner.world), "{action} in {history:#?}");
            if runner.refusal.contains("from Consul's readers") {
                refused_fields.extend(runner.refusal.split(' ').next().map(str::to_owned));
            }
        }
    }
    assert_eq!(
        refused_fields,
        BTreeSet::from(["final", "inherit", "path"].map(str::to_owned))
    );
}
