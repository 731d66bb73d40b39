//! Plays commits, reviews and incidents, and checks the laws with nothing but readers' views and the objects' status.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use confman_crds::ConfigSet;
use confman_operator_testing::wait::{ensure, eventually};
use kube::ResourceExt as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::folder::{Folder, PARENT, PLACES, Values, place_of};
use super::repository::{Repository, Views};
use crate::cluster::Cluster;

const STEPS: usize = 7;
/// How long a commit may take to become `Ready`, with values as in the manifests.
const PATIENCE: Duration = Duration::from_mins(2);

pub(super) struct History<'a> {
    cluster: &'a Cluster,
    repository: Repository,
    rng: StdRng,
    /// The folder after each commit.
    log: Vec<Folder>,
    /// What readers had before the last commit.
    before: Views,
    /// The values of plain requests, whose keys no set ever lists.
    unlisted: BTreeMap<&'static str, Values>,
    /// What has happened, for the message of a failure.
    story: Vec<String>,
}

/// The reason of `Ready`, if the status describes the present spec.
pub(super) fn reason(set: &ConfigSet) -> &str {
    let status = set
        .status
        .as_ref()
        .filter(|it| it.observed_generation == set.metadata.generation);
    let ready = status.and_then(|status| status.conditions.iter().find(|it| it.type_ == "Ready"));
    ready.map_or("", |ready| &ready.reason)
}

/// Moves in both directions may have no safe order. A set is continued only by one that keeps a key which it has published.
fn may_follow_unreviewed(first: &str, second: &str) -> bool {
    let may_drop_last_live_key =
        ["rename", "merge"].iter().any(|step| second.starts_with(step)) && second.contains("Some");
    let are_both_moves = first.starts_with("move") && second.starts_with("move");
    !may_drop_last_live_key && !are_both_moves
}

impl<'a> History<'a> {
    pub(super) async fn play(cluster: &'a Cluster, seed: u64) {
        let mut rng = StdRng::seed_from_u64(seed);
        let first = Folder::random(&mut rng);
        let mut history = Self {
            cluster,
            repository: Repository::new(cluster, format!("s{seed}")).await,
            rng,
            log: Vec::new(),
            before: Views::new(),
            unlisted: BTreeMap::new(),
            story: Vec::new(),
        };
        history.commit(first.clone(), format!("SEED={seed}: {first:?}")).await;
        history.review(false).await;
        for _ in 0..STEPS {
            Box::pin(history.step()).await;
        }
    }

    fn folder(&self) -> &Folder {
        self.log.last().expect("a first commit")
    }

    async fn step(&mut self) {
        let rejects = self.rng.random_bool(0.15);
        match self.rng.random_range(0..12) {
            0 => self.hotfix().await,
            1 => self.plain_requests().await,
            2 if self.log.len() > 1 => {
                let earlier = self.log[self.log.len() - 2].unchanged();
                self.commit(earlier, "revert".to_owned()).await;
            }
            // The second commit comes before the first is reviewed.
            3 | 4 => {
                let first = self.commit_any(|_| true).await;
                self.story.push("nobody reviews".to_owned());
                self.wait_until_calm().await;
                self.commit_any(|second| may_follow_unreviewed(&first, second)).await;
            }
            _ => _ = self.commit_any(|_| true).await,
        }
        self.review(rejects).await;
    }

    async fn commit_any(&mut self, is_allowed: impl Fn(&str) -> bool) -> String {
        let folder = self.folder().clone();
        let mut commits = std::iter::repeat_with(|| folder.commit(&mut self.rng)).flatten();
        let (next, step) = commits.find(|(_, step)| is_allowed(step)).expect("a step");
        self.commit(next, step.clone()).await;
        step
    }

    async fn commit(&mut self, folder: Folder, step: String) {
        self.story.push(step);
        self.before = self.repository.views().await;
        self.repository.sync(&folder, &mut self.rng).await;
        self.log.push(folder);
        if self.rng.random_bool(0.05) {
            self.story.push("the operator restarts".to_owned());
            self.cluster.restart_operator().await;
        }
    }

    async fn wait_until_calm(&self) {
        eventually("the operator has acted on each set", async || {
            let sets = self.repository.list_sets().await;
            ensure(
                sets.iter().all(|set| !["", "Submitting"].contains(&reason(set))),
                &self.story,
            )
        })
        .await;
    }

    /// Changes a listed key outside Git. The set must not stay `Ready`, until a commit has the new value.
    async fn hotfix(&mut self) {
        let mut next = self.folder().unchanged();
        let listed = next
            .sets
            .iter()
            .flat_map(|(set, values)| values.keys().map(move |key| (set.clone(), key.clone())));
        let Some((set, key)) = listed.choose(&mut self.rng) else {
            return;
        };
        let (name, value) = (
            format!("hotfix{}", self.story.len()),
            self.rng.random_range(100..1_000_000),
        );
        assert!(
            self.repository
                .request(&name, place_of(&set), json!({"key": key, "value": value}))
                .await
        );
        eventually("law 1: a hotfix is drift", async || {
            let sets = self.repository.list_sets().await;
            ensure(sets.iter().any(|set| reason(set) == "Drifted"), &self.story)
        })
        .await;
        next.set(&set).insert(key.clone(), value);
        self.commit(next, format!("hotfix of {key} in {set}, then the same in Git"))
            .await;
    }

    /// Applies requests of which some repeat an earlier name and spec, or delete a key that was never there.
    async fn plain_requests(&mut self) {
        let place = *PLACES.choose(&mut self.rng).expect("a place");
        let key = format!("quota-{place}");
        for _ in 0..3 {
            let value = Some(self.rng.random_range(0..3)).filter(|value| *value > 0);
            let spec = match value {
                Some(value) => json!({"key": key, "value": value}),
                None => json!({"key": key, "operation": "Delete"}),
            };
            self.story.push(format!("request {spec}"));
            let name = format!("{key}-{}", value.unwrap_or(0));
            let is_ready = self.repository.request(&name, place, spec).await;
            let read = self.repository.views().await[place].get(&key).copied();
            assert!(!is_ready || read == value, "law 4: {read:?} after {:#?}", self.story);
            self.unlisted
                .insert(place, read.map(|read| (key.clone(), read)).into_iter().collect());
        }
    }

    /// Approves whatever waits, in a random order, until everything is `Ready`. With `rejects`, the first request is
    /// rejected, and resubmitted once nothing else moves.
    async fn review(&mut self, mut rejects: bool) {
        let started = Instant::now();
        let mut rejected = None;
        loop {
            let sets = self.repository.list_sets().await;
            let views = self.repository.views().await;
            self.check_no_gap(&views);
            let Some(fault) = self.find_fault(&sets, &views) else {
                return;
            };
            let statuses: Vec<_> = sets
                .iter()
                .map(|set| json!([set.name_any(), set.status]).to_string())
                .collect();
            assert!(
                started.elapsed() < PATIENCE,
                "{fault}, after {:#?}: {statuses:#?}",
                self.story
            );

            let waiting = sets.iter().filter(|set| reason(set) == "WaitingForReviews");
            if let Some(set) = waiting.choose(&mut self.rng) {
                let request = set.status.as_ref().and_then(|status| status.request.as_deref());
                let decision = if rejects { "Reject" } else { "Approve" };
                if self.repository.review(request.expect("a request"), decision).await {
                    self.story.push(format!("{decision} {}", set.name_any()));
                    rejected = rejected.or_else(|| rejects.then(|| set.name_any()));
                    rejects = false;
                }
            } else if sets
                .iter()
                .all(|set| ["Published", "Rejected", "WaitingForKeys"].contains(&reason(set)))
                && let Some(set) = sets
                    .iter()
                    .find(|set| reason(set) == "Rejected" && set.metadata.name == rejected)
            {
                self.repository.resubmit(set).await;
                rejected = None;
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    fn check_no_gap(&self, now: &Views) {
        for place in PLACES {
            let mut listed = self.folder().own(PARENT);
            listed.extend(self.folder().own(place));
            for key in listed.keys().filter(|key| self.before[place].contains_key(*key)) {
                assert!(
                    now[place].contains_key(key),
                    "law 2: {place} lacks {key} after {:#?}",
                    self.story
                );
            }
        }
    }

    fn find_fault(&self, sets: &[ConfigSet], views: &Views) -> Option<String> {
        if let Some(set) = sets.iter().find(|set| reason(set) != "Published") {
            return Some(format!("law 3: {} is {}", set.name_any(), reason(set)));
        }
        for place in PLACES {
            // A child is compared with the parent's real view, which has been checked already.
            let mut wanted = if place == PARENT {
                Values::new()
            } else {
                views[PARENT].clone()
            };
            let own = self.folder().own(place);
            wanted.extend(own.clone());
            wanted.extend(self.unlisted.get(place).cloned().unwrap_or_default());
            for key in wanted.keys().chain(views[place].keys()).collect::<BTreeSet<_>>() {
                let is_excused = !self.folder().prune && !own.contains_key(key) && self.is_named(sets, place, key);
                if wanted.get(key) != views[place].get(key) && !is_excused {
                    return Some(format!("law 1: {place} reads {:?}, not {wanted:?}", views[place]));
                }
            }
        }
        None
    }

    fn is_named(&self, sets: &[ConfigSet], place: &str, key: &str) -> bool {
        let own = sets
            .iter()
            .filter(|set| set.spec.namespace_ref.name == self.repository.name(place));
        let mut conditions = own.flat_map(|set| &set.status).flat_map(|status| &status.conditions);
        conditions.any(|it| it.type_ == "Pruned" && it.message.split([' ', ',', '.']).any(|word| word == key))
    }
}
