//! Rolls out changes for two unrelated workloads in a randomly troubled cluster, and checks three laws against what the
//! pods did:
//!
//! 1. Evictions leave as many pods serving as the workload's strategy would, and never none.
//! 2. Harm adds up over pods: a harmful change is undone in bounded time, and does not pass once it has shown itself.
//! 3. A change that has harmed no pod is not undone, and arrives.

use confman_crds::WorkloadKind::{DaemonSet, Deployment, StatefulSet};
use confman_testing::seeds::seeds;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, HANGS, Reads};
use super::{DEADLINE, WRITE_LIMITS, unrelated};

const TROUBLE_SECONDS: usize = 150;
/// The autoscaler acts this often, so that no single canary reaches the deadline.
const SCALING_SECONDS: usize = 25;
/// Harm for this long cannot be mistaken for a start, or fall between two polls.
const EVIDENT_SECONDS: usize = 15;
/// The deadline, and as much again for what the operator misses between its polls.
const MAX_HARM_SECONDS: usize = 2 * DEADLINE;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    PendingPod,
    FullQuota,
    LostNode,
    SilentNode,
    ScalesDown,
    ScalesToZero,
    BeginsAtZero,
}

impl Trouble {
    fn choose(workload: &FakeWorkload, random: &mut StdRng) -> Self {
        let mut all = vec![Self::PendingPod, Self::FullQuota, Self::SilentNode];
        all.extend((workload.serving() > 1).then_some(Self::LostNode));
        if workload.name.kind == Deployment {
            all.extend([Self::ScalesDown, Self::ScalesToZero, Self::BeginsAtZero]);
        }
        pick(&all, random)
    }

    fn begin(self, workload: &mut FakeWorkload) {
        match self {
            Self::PendingPod => workload.add_pending_pod(),
            Self::FullQuota => workload.quota = Some(workload.pods.len()),
            Self::LostNode => workload.lose_node(0),
            Self::SilentNode => workload.has_silent_node = true,
            Self::ScalesDown => workload.spec.desired = 7,
            Self::ScalesToZero => {}
            Self::BeginsAtZero => workload.spec.desired = 0,
        }
    }

    fn autoscale(self, workload: &mut FakeWorkload) {
        if self == Self::ScalesDown {
            workload.spec.desired -= 1;
        } else if self == Self::ScalesToZero {
            workload.spec.desired = 0;
        }
    }
}

fn pick<T: Copy>(all: &[T], random: &mut StdRng) -> T {
    *all.choose(random).expect("there is a choice")
}

fn random_workload(name: &'static str, random: &mut StdRng) -> FakeWorkload {
    let kind = pick(&[Deployment, Deployment, Deployment, DaemonSet, StatefulSet], random);
    let (unavailable, surge) = if kind == Deployment {
        pick(&[(0, 1), (0, 2), (1, 0), (1, 1), (2, 1)], random)
    } else {
        (1, 0)
    };
    let mut workload = FakeWorkload::new(kind, name, Reads::EnvFrom(name), random.random_range(1..5));
    workload.shutdown_seconds = pick(&[2, 5], random);
    workload.with_strategy(unavailable, surge)
}

/// A change of the key that only one workload reads.
struct Change {
    index: u64,
    value: String,
    is_urgent: bool,
    /// For how long some pod has run a harmful value, until its undo.
    harm_seconds: usize,
    has_passed: bool,
}

impl Change {
    fn is_harmful(&self) -> bool {
        [BAD, HANGS].contains(&self.value.as_str())
    }

    fn check_evictions(&self, workload: &mut FakeWorkload) {
        let unavailable = workload.spec.max_unavailable.expect("a strategy").max(1);
        for disruption in std::mem::take(&mut workload.disruptions) {
            // Evicting a canary takes its values back, which is as pressing as an urgent change.
            let floor = if self.is_urgent || disruption.was_canary {
                1
            } else {
                disruption.replicas.saturating_sub(unavailable).max(1)
            };
            assert!(
                disruption.left_serving >= floor,
                "law 1: {} {disruption:?}",
                workload.name
            );
        }
    }

    fn check_verdict(&mut self, world: &World, workload: &FakeWorkload) {
        let index = self.index;
        if world.undone.contains_key(&index) {
            assert!(self.harm_seconds > 0, "law 3: {index} is undone, but harmed no pod");
            return;
        }
        self.harm_seconds += usize::from(self.is_harmful() && workload.pods.iter().any(|pod| pod.has(&self.value)));
        assert!(self.harm_seconds <= MAX_HARM_SECONDS, "law 2: {index} is not undone");
        if !self.has_passed && world.nodes.ledger.changes.iter().all(|change| change.index != index) {
            assert!(
                self.harm_seconds < EVIDENT_SECONDS,
                "law 2: {index} has passed despite its harm"
            );
            self.has_passed = true;
        }
    }
}

/// Runs for a second. `changes` has an entry for each workload.
fn run_checked(world: &mut World, changes: &mut [Change]) {
    world.run(1);
    for (position, change) in changes.iter_mut().enumerate() {
        change.check_evictions(&mut world.workloads[position]);
        change.check_verdict(world, &world.workloads[position]);
    }
}

/// Publishes a change for each workload. Only the first may be harmful.
fn publish(world: &mut World, random: &mut StdRng) -> [Change; 2] {
    let fine = format!("fine-{}", world.nodes.index);
    let first = pick(&[BAD, HANGS, HANGS, fine.as_str(), fine.as_str()], random);
    let is_urgent = first == fine && random.random_bool(0.5);
    let how = if is_urgent { Publish::Urgent } else { Publish::Ordinary };
    [("web", first), ("api", fine.as_str())].map(|(key, value)| Change {
        index: world.publish_as(how, key, value),
        value: value.to_owned(),
        is_urgent,
        harm_seconds: 0,
        has_passed: false,
    })
}

/// Takes a world at rest through trouble for one workload, and back to rest.
fn run_episode(world: &mut World, random: &mut StdRng) {
    let troubled = pick(&[0, 0, 0, 1], random);
    let trouble = Trouble::choose(&world.workloads[troubled], random);
    world.note(&format!("* {trouble:?} for {}", world.workloads[troubled].name));
    trouble.begin(&mut world.workloads[troubled]);
    world.run(8);
    let mut changes = publish(world, random);
    for second in 1..TROUBLE_SECONDS {
        run_checked(world, &mut changes);
        if second.is_multiple_of(SCALING_SECONDS) {
            trouble.autoscale(&mut world.workloads[troubled]);
        }
    }
    world.note(&format!("* the end of {trouble:?}"));
    let workload = &mut world.workloads[troubled];
    workload.repair_cluster();
    workload.spec.desired = workload.spec.desired.max(2);
    let end = world.now + 900;
    while !world.is_delivered() {
        assert!(world.now < end, "timed out: {}", world.delivery);
        run_checked(world, &mut changes);
    }
}

#[test]
fn canary_does_no_harm_and_blames_the_right_change() {
    for seed in seeds("CONFMAN_ROLLOUT_SEEDS", 24) {
        let mut random = StdRng::seed_from_u64(seed);
        let workloads = ["web", "api"].map(|name| random_workload(name, &mut random));
        let mut world = unrelated(workloads.into()).killed_after(pick(&WRITE_LIMITS, &mut random));
        world.seed = Some(seed);
        for _ in 0..2 {
            run_episode(&mut world, &mut random);
        }
    }
}
