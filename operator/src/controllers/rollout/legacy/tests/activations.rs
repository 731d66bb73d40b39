//! How the rollout of a projection treats activations.

use super::simulation::BAKE;
use super::workloads::BAD;
use super::{stage, world};

#[test]
fn failed_activation_stays_in_its_stage_of_projection() {
    let mut world = world();
    world.activate("colour", BAD);
    world.run_until(|world| stage(world, 0).failure.is_some());
    world.run(BAKE);
    assert_eq!(world.values("shop-canary")["colour"], BAD);
    assert_eq!(world.values("shop")["colour"], "blue");
}
