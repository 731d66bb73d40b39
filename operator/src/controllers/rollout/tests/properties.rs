//! Runs random histories, and checks the planner's decisions against what the pods really ran.

use std::collections::BTreeMap;

use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use confman_testing::seeds::seeds;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::nodes::{Publish, Values};
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload};
use super::{ENV_FROM, FORMS, WRITE_LIMITS, onboarded_with, projected};

struct RandomRun {
    world: World,
    random: StdRng,
    /// The key of each harmless change that no publisher has undone. Every change has a key of its own.
    harmless: BTreeMap<u64, String>,
    /// How many pods of the last workload may have a crashing value at once.
    canaries: usize,
}

impl RandomRun {
    fn new(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let kind = if random.random() { Deployment } else { StatefulSet };
        let form = FORMS.get(usize::try_from(seed % 4).expect("a position"));
        let mut world = match form {
            Some(reads) => onboarded_with(vec![FakeWorkload::new(kind, "web", *reads, 4)], &Value::Null),
            None => projected(kind),
        };
        world.seed = Some(seed);
        Self {
            world,
            random,
            harmless: BTreeMap::new(),
            canaries: usize::from(form.is_some()),
        }
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        *all.choose(&mut self.random).expect("there is a choice")
    }

    fn act(&mut self, key: String) {
        match self.random.random_range(0..8) {
            0 | 1 => {
                let how = self.pick(&[
                    Publish::Ordinary,
                    Publish::Ordinary,
                    Publish::WithoutAutoUndo,
                    Publish::InParent,
                ]);
                self.world.publish_as(how, &key, BAD);
            }
            2 | 3 => {
                let how = self.pick(&[Publish::Ordinary, Publish::Ordinary, Publish::Urgent]);
                self.harmless.insert(self.world.publish_as(how, &key, "fine"), key);
            }
            4 => {
                let first = self
                    .harmless
                    .keys()
                    .copied()
                    .find(|index| !self.world.undone.contains_key(index));
                if let Some(index) = first {
                    self.world.note(&format!("* undo {index}"));
                    self.world.nodes.undo(index);
                    self.harmless.remove(&index);
                }
            }
            5 => self.world.run_without_operator(self.random.random_range(1..40)),
            _ => self.add_or_replace_pod(),
        }
    }

    fn add_or_replace_pod(&mut self) {
        let workload = &mut self.world.workloads[0];
        // A pod that starts with a shared `ConfigMap` cannot be kept from the canary's values.
        self.canaries += usize::from(workload.reads == ENV_FROM);
        if self.random.random() {
            workload.spec.desired += 1;
            self.world.note("* scale up");
        } else {
            workload.delete(self.random.random_range(0..workload.pods.len()), self.world.now);
            self.world.note("* delete a pod");
        }
    }

    fn check_canary(world: &World, canaries: usize) {
        let pods = &world.workloads.last().expect("a workload").pods;
        assert!(
            pods.iter().filter(|pod| pod.has(BAD)).count() <= canaries,
            "a crashing value has spread"
        );
        let failure = world.progress().failure.as_deref();
        assert!(
            failure.is_none_or(|failure| failure.starts_with("stage canary")),
            "{failure:?}"
        );
    }

    /// A harmless change may be undone only if a pod ran it together with a crashing one, and its author is told so.
    fn check_end(&mut self) {
        let canaries = self.canaries;
        self.world.run_until(|world| {
            Self::check_canary(world, canaries);
            let mut changes = world.nodes.ledger.changes.iter();
            changes.all(confman_core::rollout::WithheldChange::has_failed) && world.progress().pending_undos.is_empty()
        });
        let mut expected = Values::from([("colour".to_owned(), "blue".to_owned())]);
        for (index, key) in &self.harmless {
            let Some(cause) = self.world.undone.get(index) else {
                expected.insert(key.clone(), "fine".to_owned());
                continue;
            };
            let mut runs = self.world.workloads[0].runs.iter().map(|(_, values)| values);
            let has_crashed = runs.any(|values| values.contains_key(key) && values.values().any(|value| value == BAD));
            assert!(has_crashed && cause.contains("failed together"), "{key}: {cause}");
        }
        self.world.run_until(|world| world.all_run(&expected));
    }
}

#[test]
fn harm_stops_at_canary_and_everything_else_arrives() {
    let mut undos = 0;
    for seed in seeds("CONFMAN_ROLLOUT_SEEDS", 16) {
        let mut run = RandomRun::new(seed);
        for step in 0..8 {
            run.act(format!("k{step}"));
            run.world.write_limit = run.pick(&WRITE_LIMITS);
            for _ in 0..run.pick(&[1, 3, 8, 20, 60]) {
                run.world.run(1);
                RandomRun::check_canary(&run.world, run.canaries);
            }
        }
        run.check_end();
        undos += run.world.undone.len();
    }
    assert!(undos > 0, "the histories reach an undo");
}
