//! Tests of the rollout and watch state machines against simulated nodes, Kubernetes and Prometheus.

mod activations;
mod checks;
mod health;
mod ordering;
mod outcomes;
mod properties;
mod simulation;
mod watch;
mod workloads;

use confman_crds::{StageStatus, WorkloadKind};

use self::simulation::World;

/// Writes per reconcile before the simulated operator is killed: one, two or unlimited.
const WRITE_LIMITS: [usize; 3] = [1, 2, usize::MAX];

fn world() -> World {
    World::new(WorkloadKind::Deployment, usize::MAX)
}

fn stage(world: &World, index: usize) -> &StageStatus {
    &world.status.as_ref().expect("it is adopted").stages[index]
}
