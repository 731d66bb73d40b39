//! Property tests: runs random histories, and checks each decision against what the simulated pods actually did.

use confman_crds::RolloutStatus;
use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::simulation::{BAKE, OWN_PATH, PARENT_PATH, Prometheus, SOAK, World};
use super::workloads::{BAD, BAD_IN_MAIN, ERRORS, FLAPS, HANGS, LATE, SLOW, SchedulingFault, Values};
use crate::rollout_phase::last_good_revision;

const HARMLESS: [&str; 3] = ["red", "green", "blue"];
const HARMFUL: [&str; 7] = [BAD, BAD_IN_MAIN, SLOW, LATE, HANGS, FLAPS, ERRORS];

fn seeds() -> std::ops::Range<u64> {
    confman_testing::seeds::seeds("CONFMAN_ROLLOUT_SEEDS", 24)
}

/// One random history, with a record of the pods in each second.
struct RandomRun {
    world: World,
    random: StdRng,
    seed: u64,
    /// For each second and workload, the values of its ready pods.
    ready: Vec<[Vec<Values>; 2]>,
    last_change: u64,
}

impl RandomRun {
    fn new(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let main = if random.random() { Deployment } else { StatefulSet };
        Self {
            world: World::new(main, usize::MAX).with_checks(),
            random,
            seed,
            ready: Vec::new(),
            last_change: 1,
        }
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        *all.choose(&mut self.random).expect("there is a choice")
    }

    fn publish(&mut self, values: &[&'static str]) {
        let (key, value) = (self.pick(&["colour", "size"]), self.pick(values));
        self.last_change = match self.random.random_range(0..6) {
            0 => self.world.publish(PARENT_PATH, key, value),
            1 => self.world.publish_without_auto_undo(key, value),
            _ => self.world.publish(OWN_PATH, key, value),
        };
    }

    /// Injects a random event that is not caused by any change.
    fn disturb(&mut self) {
        let workload = self.random.random_range(0..2);
        match self.random.random_range(0..6) {
            0 => drop(self.world.workloads[workload].pods.pop()),
            1 => _ = self.world.undo(self.last_change),
            2 => self.world.workloads[workload].spec.desired = self.random.random_range(1..4),
            3 => {
                self.world.prometheus =
                    self.pick(&[Prometheus::Up, Prometheus::Up, Prometheus::Down, Prometheus::Empty]);
            }
            4 => {
                let obstacles = [None, None, Some(SchedulingFault::Quota), Some(SchedulingFault::NoNode)];
                self.world.workloads[workload].fault = self.pick(&obstacles);
            }
            _ => (0..self.random.random_range(0..80)).for_each(|_| self.tick()),
        }
        self.world.write_limit = self.pick(&[1, 2, 3, usize::MAX]);
    }

    fn tick(&mut self) {
        self.world.tick();
        self.ready.push(self.world.workloads.each_ref().map(|fake| {
            let ready = fake.pods.iter().filter(|pod| pod.is_ready);
            ready.map(|pod| pod.values.clone()).collect()
        }));
    }

    fn run(&mut self, seconds: usize) {
        for _ in 0..seconds {
            let (before, undone) = (self.world.status.clone().expect("it is adopted"), self.world.undone());
            self.world.reconcile();
            self.check_passes(&before);
            for index in self.world.undone().into_iter().filter(|index| !undone.contains(index)) {
                self.check_evidence(index);
            }
            self.tick();
        }
    }

    /// Whether, for the last `seconds`, `workload` always had a ready pod with `values` and no incident with them.
    fn was_continuously_healthy(&self, workload: usize, values: &Values, seconds: usize) -> bool {
        let since = self.world.now - i64::try_from(seconds).expect("a period");
        let mut incidents = self.world.workloads[workload].incidents.iter();
        let recent = &self.ready[self.ready.len().saturating_sub(seconds)..];
        recent.len() == seconds
            && recent.iter().all(|ready| ready[workload].contains(values))
            && !incidents.any(|(at, with)| *at > since && with == values)
    }

    /// Asserts that stages pass only after a full soak and bake, except for undos and reverts to good content.
    fn check_passes(&self, before: &RolloutStatus) {
        let (world, seed) = (&self.world, self.seed);
        let after = world.status.as_ref().expect("it is adopted");
        let rolled = world.publications(last_good_revision(before));
        let rolled = || rolled.iter().filter(|it| it.index <= after.revision.unsigned_abs());
        let is_undone = |id| rolled().any(|it| it.is_undo && it.request_id == id);
        let is_good = before.last_good.as_ref().is_some_and(|it| it.digest == after.digest);
        if is_good || rolled().all(|it| is_undone(it.request_id.clone())) {
            return;
        }
        for (index, (was, is)) in before.stages.iter().zip(&after.stages).enumerate() {
            let values = world.values(&is.config_map_name);
            if was.restart.is_some() && is.restart.is_none() && is.digest == after.digest {
                let was_healthy = self.was_continuously_healthy(index, &values, SOAK);
                assert!(was_healthy, "seed {seed}: {before:#?}");
                let has_errors = values.values().any(|value| value == ERRORS);
                assert!(!has_errors, "seed {seed}: {before:#?}");
            }
            if before.last_good != after.last_good {
                let was_healthy = self.was_continuously_healthy(index, &values, BAKE);
                assert!(was_healthy, "seed {seed}: {before:#?}");
            }
        }
    }

    /// Asserts that a pod ran the change at `index` after its publish, and had an incident or raised errors.
    fn check_evidence(&self, index: u64) {
        let (key, value, published) = self.world.change(index);
        let ran_it = |values: &Values| values.get(key).is_some_and(|found| found == value);
        let mut incidents = self.world.workloads.iter().flat_map(|fake| &fake.incidents);
        let mut ready = self.ready.iter().flatten().flatten();
        let has_evidence = incidents.any(|(at, values)| *at > published && ran_it(values))
            || ready.any(|values| ran_it(values) && values.values().any(|value| value == ERRORS));
        assert!(has_evidence, "seed {}: {:?}", self.seed, self.world.undone[&index]);
    }

    /// Asserts that harmless values reach every pod once all faults are removed.
    fn check_recovery(mut self) {
        self.world.prometheus = Prometheus::Up;
        self.world.workloads.iter_mut().for_each(|fake| fake.fault = None);
        self.world.publish_without_auto_undo("colour", "white");
        self.world.publish_without_auto_undo("size", "small");
        for _ in 0..40 {
            self.run(10);
            if self.world.is_delivered() {
                return;
            }
        }
        unreachable!("seed {}: {} {:#?}", self.seed, self.world.delivery(), self.world.status);
    }
}

#[test]
fn undo_needs_evidence_and_pass_needs_full_soak() {
    let mut undos = 0;
    for seed in seeds() {
        let mut run = RandomRun::new(seed);
        for _ in 0..14 {
            match run.random.random_range(0..7) {
                0 | 1 => run.publish(&HARMFUL),
                2 | 3 => run.publish(&HARMLESS),
                4 => {
                    let until = run.world.now + 3;
                    let pod = run.world.workloads[run.random.random_range(0..2)].pods.first_mut();
                    if let Some(pod) = pod {
                        pod.unready_until = until;
                    }
                }
                _ => run.disturb(),
            }
            let seconds = run.pick(&[1, 5, 12, 25, 60]);
            run.run(seconds);
        }
        undos += run.world.undone.len();
        run.check_recovery();
    }
    assert!(undos > 0, "the histories reach an undo");
}

#[test]
fn harmless_changes_never_fail_under_random_faults() {
    for seed in seeds() {
        let mut run = RandomRun::new(seed);
        for _ in 0..14 {
            if run.random.random_ratio(1, 3) {
                run.publish(&HARMLESS);
            }
            run.disturb();
            for _ in 0..run.pick(&[1, 5, 12, 40]) {
                run.run(1);
                let delivery = run.world.delivery();
                assert!(!delivery.starts_with("RolloutFailed"), "seed {seed}: {delivery}");
            }
        }
        assert!(run.world.undone.is_empty(), "seed {seed}");
        run.check_recovery();
    }
}
