//! Random histories of namespaces and values, in which only its owner changes what a Consul path returns.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::folder_owner::find_keeper;
use confman_core::ids::NamespacePath;
use confman_core::setting_name::to_stored;
use confman_core::snapshot::Snapshot;
use confman_core::state::StateView as _;
use confman_testing::builders::{key, path};
use confman_testing::seeds::{first_seed, seeded_rng};
use confman_testing::world::World;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::{Config, TestRunner};

use crate::scenario::ScenarioRunner;

const SETUP: &str = "operator initialises c1 admins=root,ruth; root makes /p; \
    root asks /p/db¦pool¦size called=g; ruth approves g http";
const CONSUL_PATH: &str = "p/db/pool/size";
/// The namespaces that can own the path, deepest first.
const OWNERS: [&str; 3] = ["/p/db/pool", "/p/db", "/p"];
const APPROVE: &str = "ruth approves g http";
const ACTIONS: [&str; 15] = [
    "root makes /p/db called=g",
    "root makes /p/db alone called=g",
    "root makes /p/db/pool called=g",
    "root removes /p/db called=g",
    "root removes /p/db/pool called=g",
    "root asks /p/db¦pool¦size value=2 called=g",
    "root asks /p/db¦pool¦size delete called=g",
    "root asks /p/db¦other called=g",
    "root asks /p/db/pool¦size value=3 called=g",
    "root asks /p/db/pool¦size delete called=g",
    "root asks /p/db/pool/size value=4 called=g",
    APPROVE,
    APPROVE,
    APPROVE,
    APPROVE,
];

fn stored_value(world: &World, namespace: &NamespacePath) -> Option<Digest> {
    let name = to_stored(&CONSUL_PATH[namespace.as_str().len()..]);
    let Ok(head) = world.state.live_head(namespace, &key(&name));
    head?.digest
}

fn owner(world: &World) -> NamespacePath {
    let Ok(keeper) = find_keeper(Snapshot::namespaces(&world.state), CONSUL_PATH, |holder, prefix| {
        world.state.has_key_with_prefix(holder, prefix)
    });
    let deepest = OWNERS.into_iter().find(|name| world.namespace(name).is_some());
    keeper.map_or_else(|| path(deepest.expect("/p exists")), |keeper| keeper.namespace)
}

#[test]
fn value_at_a_path_changes_only_by_a_review_in_its_owner() {
    let mut start = ScenarioRunner::new();
    for action in SETUP.split("; ") {
        assert!(!start.execute_line(action).starts_with("refused"), "{action}");
    }
    let histories = proptest::collection::vec(proptest::sample::select(ACTIONS.as_slice()), 20);
    let mut random = TestRunner::new_with_rng(Config::default(), seeded_rng(first_seed()));
    let mut providers = BTreeSet::new();
    for _ in 0..300 {
        let history = histories.new_tree(&mut random).expect("a history").current();
        let mut runner = start.clone();
        for action in &history {
            let old_owner = owner(&runner.world);
            let old_value = stored_value(&runner.world, &old_owner);
            let Ok(old_revision) = runner.world.state.content_revision(&old_owner);
            runner.execute_line(action);
            let world = &runner.world;
            let new_owner = owner(world);
            if stored_value(world, &new_owner) != old_value {
                let Ok(revision) = world.state.content_revision(&old_owner);
                assert!(
                    *action == APPROVE && revision > old_revision,
                    "{action} in {history:#?}"
                );
                providers.insert(new_owner.clone());
            }
            for above in new_owner.ancestors().filter(|above| !above.is_root()) {
                assert_eq!(stored_value(world, &above), None, "{above} is hidden in {history:#?}");
            }
        }
    }
    assert_eq!(providers, BTreeSet::from(OWNERS.map(path)));
}
