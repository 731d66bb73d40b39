//! Sends the steps of one history to both twins.
//!
//! A history is `SETUP | STEP; STEP; …`. The setup lists what differs from one Deployment with two pods, which reads one
//! `ConfigMap` as variables and is deployed with `kubectl apply`.

use std::collections::BTreeSet;

use confman_crds::PAUSED_ANNOTATION;
use confman_translate::config_map::deploys::PENDING_ANNOTATION;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::application::{FILE, TYPO, with_line};
use super::confman::Confman;
use super::deployment::{Deployment, Spec};
use super::git::Git;
use super::oracle::{self, Expectations, Fault};
use super::pod::Template;
use super::twin::{Deployer, Twin};
use crate::controllers::rollout::tests::nodes::Publish;

/// How long nothing must change for the twins to count as settled, without and with a change in progress.
const QUIET_SECONDS: [usize; 2] = [25, 160];
const BUSY_STATES: [&str; 4] = ["Pending", "RollingOut", "Baking", "Blocked"];
const MAX_WAIT_SECONDS: usize = 900;

pub(super) struct History {
    adopted: Twin,
    plain: Twin,
    git: Git,
    commits: Vec<Git>,
    deployer: Deployer,
    /// The manifest of each Deployment, apart from its image.
    spec: Spec,
    expected: Expectations,
    /// The request of the active kill switch.
    switch_request: Option<String>,
    last_value: u32,
}

impl History {
    /// Returns the faults of the adopted twin, and all that Confman has written.
    pub(super) fn play(text: &str) -> (BTreeSet<Fault>, Vec<String>) {
        let (setup, steps) = text.split_once('|').expect("a setup and steps");
        let mut history = Self::new(&setup.split_whitespace().collect::<Vec<_>>());
        for step in steps.split(';') {
            history.step(&step.split_whitespace().collect::<Vec<_>>());
        }
        history.step(&["check"]);
        let writes = std::mem::take(&mut history.confman().writes);
        (history.expected.faults, writes)
    }

    fn new(setup: &[&str]) -> Self {
        let has = |word: &str| setup.contains(&word);
        let config_maps = &["cfg", "cfg2"][..=usize::from(has("two-maps"))];
        let workloads = &["web", "worker"][..=usize::from(has("two-workloads"))];
        let deployers = [
            ("server-side", Deployer::ServerSideApply),
            ("helm", Deployer::Helm3),
            ("replace", Deployer::Replace),
        ];
        let deployer = deployers.into_iter().find(|(word, _)| has(word));
        let mut history = Self {
            adopted: Twin::default(),
            plain: Twin::default(),
            git: Git::new(config_maps, workloads, if has("large") { 200 } else { 0 }),
            commits: Vec::new(),
            deployer: deployer.map_or(Deployer::Apply, |(_, deployer)| deployer),
            spec: Spec {
                template: Template {
                    config_maps: config_maps.iter().map(ToString::to_string).collect(),
                    is_mounted: has("mounted"),
                    ..Template::default()
                },
                replicas: if has("four-pods") { 4 } else { 2 },
                is_recreate: has("recreate"),
                is_paused: false,
            },
            expected: Expectations::default(),
            switch_request: None,
            last_value: 0,
        };
        let confman = Confman::new(&history.git, if has("long-bake") { "10m" } else { "10s" });
        history.both(|twin| twin.kubernetes.now = confman.now());
        history.deploy("maps-first", 0);
        history.wait(4);
        history.adopted.confman = Some(confman);
        history.wait(6);
        history.both(|twin| twin.seconds_without_ready_pod = 0);
        history
    }

    fn confman(&mut self) -> &mut Confman {
        self.adopted.confman.as_mut().expect("it is adopted")
    }

    fn both(&mut self, mut act: impl FnMut(&mut Twin)) {
        act(&mut self.adopted);
        act(&mut self.plain);
    }

    fn edit_web(&mut self, change: impl Fn(&mut Deployment)) {
        self.both(|twin| twin.kubernetes.deployments.get_mut("web").into_iter().for_each(&change));
    }

    fn edit_config_map(&mut self, manager: &str, change: impl Fn(&mut ConfigMap)) {
        self.both(|twin| twin.edit_config_map("cfg", manager, &change));
    }

    fn edit_line(&mut self, manager: &str, line: &str, value: &str) {
        self.edit_config_map(manager, |map| {
            let file = map.data.get_or_insert_default().entry(FILE.to_owned()).or_default();
            *file = with_line(file, line, value);
        });
    }

    fn step(&mut self, words: &[&str]) {
        self.last_value += 1;
        let fresh = self.last_value.to_string();
        let pods = oracle::describe(&self.adopted);
        self.confman().note(format!("* {} ({pods})", words.join(" ")));
        self.expected.changes += usize::from(matches!(words, ["deploy" | "hotfix" | "switch", ..]));
        if self.git.edit(words, &fresh) || self.edit_objects(words, &fresh) || self.use_confman(words, &fresh) {
            return;
        }
        let number = |text: &str| text.parse::<usize>().expect("a number");
        match *words {
            ["revert"] => self.git = self.commits[self.commits.len().saturating_sub(2)].clone(),
            ["deploy"] => self.deploy("maps-first", 0),
            ["deploy", parts] => self.deploy(parts, 0),
            ["deploy", parts, gap] => self.deploy(parts, number(gap)),
            ["wait", seconds] => self.wait(number(seconds)),
            ["until", state] => {
                self.wait_until(|history| history.confman_state().contains(state));
            }
            ["still-undone"] => {
                self.settle();
                oracle::judge_undone(&self.adopted, &mut self.expected);
            }
            ["within", seconds] => {
                self.wait(number(seconds));
                oracle::judge(&self.adopted, &self.plain, &mut self.expected);
            }
            ["settle"] => self.settle(),
            ["check"] => {
                self.settle();
                oracle::judge(&self.adopted, &self.plain, &mut self.expected);
            }
            _ => unreachable!("there is no step {words:?}"),
        }
    }

    /// Takes a step with `kubectl`, and returns false if `words` are none.
    fn edit_objects(&mut self, words: &[&str], fresh: &str) -> bool {
        let number = |text: &str| text.parse::<usize>().expect("a number");
        match *words {
            ["edit", line] => self.edit_line("kubectl-edit", line, fresh),
            ["edit-typo"] => self.edit_line("kubectl-edit", "c", TYPO),
            ["get-and-replace", line] => self.edit_line("kubectl-replace", line, fresh),
            ["get-and-apply", line] => self.edit_line("kubectl-client-side-apply", line, fresh),
            ["discard"] => self.edit_config_map("kubectl-annotate", |map| {
                map.annotations_mut().remove(PENDING_ANNOTATION);
            }),
            ["patch", value] => self.edit_config_map("kubectl-patch", |map| {
                map.data
                    .get_or_insert_default()
                    .insert("L".to_owned(), value.to_owned());
            }),
            ["label"] => self.edit_config_map("kubectl-label", |map| {
                map.labels_mut().insert("team".to_owned(), fresh.to_owned());
            }),
            ["pause-map"] => self.edit_config_map("kubectl-annotate", |map| {
                map.annotations_mut()
                    .insert(PAUSED_ANNOTATION.to_owned(), "true".to_owned());
            }),
            ["resume-map"] => self.edit_config_map("kubectl-annotate", |map| {
                map.annotations_mut().remove(PAUSED_ANNOTATION);
            }),
            ["delete-map"] => self.both(|twin| {
                twin.kubernetes.delete("cfg");
            }),
            ["create-map"] => {
                let manifest = self.git.manifest("cfg");
                self.both(|twin| twin.create(manifest.clone()));
            }
            ["delete-workloads"] => self.both(|twin| twin.kubernetes.deployments.clear()),
            ["delete-worker"] => {
                self.git.workloads.truncate(1);
                self.both(|twin| drop(twin.kubernetes.deployments.remove("worker")));
            }
            ["delete-pods"] => self.edit_web(|web| web.pods.clear()),
            ["restart"] => self.edit_web(|web| {
                let annotation = ("kubectl.kubernetes.io/restartedAt".to_owned(), fresh.to_owned());
                web.edit(|spec| spec.template.annotations.extend([annotation]));
            }),
            ["undo"] => self.edit_web(Deployment::undo),
            [verb @ ("pause" | "resume")] => self.edit_web(|web| web.edit(|spec| spec.is_paused = verb == "pause")),
            ["scale", replicas] => self.edit_web(|web| web.edit(|spec| spec.replicas = number(replicas))),
            ["budget", pods] => self.edit_web(|web| web.min_available = number(pods)),
            _ => return false,
        }
        true
    }

    /// Takes a step that the plain twin does not get, and returns false if `words` are none.
    fn use_confman(&mut self, words: &[&str], fresh: &str) -> bool {
        let (confman, kubernetes) = (self.adopted.confman.as_mut(), &mut self.adopted.kubernetes);
        let confman = confman.expect("it is adopted");
        match *words {
            ["hotfix"] => {
                if confman.publish_line(Publish::Ordinary, "hot", fresh).is_some() {
                    self.expected.hotfix = Some(fresh.to_owned());
                }
            }
            ["switch", "off"] => {
                if self.switch_request.take_if(|id| confman.end_switch(id)).is_some() {
                    self.expected.switch = None;
                }
            }
            ["switch", _] if self.switch_request.is_some() => {}
            ["switch", "line"] => {
                self.switch_request = confman.publish_line(Publish::Activation, "switch", "on");
                self.expected.switch = self.switch_request.as_ref().map(|_| "cfg.switch");
            }
            ["switch", "key"] => {
                self.switch_request = confman.publish(Publish::Activation, "cfg", "SWITCH", "on");
                self.expected.switch = self.switch_request.as_ref().map(|_| "cfg/SWITCH");
            }
            [state @ ("up" | "down"), part] => confman.set_running(part, state == "up"),
            ["back-up"] => confman.back_up(),
            ["restore"] => confman.restore(),
            ["recover"] => confman.recover(kubernetes),
            ["delete-owner"] => {
                confman.delete_owner(kubernetes);
                self.expected.hotfix = None;
            }
            _ => return false,
        }
        true
    }

    /// Sends the `parts` of the manifests, with `gap` seconds between the `ConfigMap`s and the workloads.
    fn deploy(&mut self, parts: &str, gap: usize) {
        let (git, deployer) = (self.git.clone(), self.deployer);
        let mut spec = self.spec.clone();
        spec.template.image.clone_from(&git.image);
        let groups = match parts {
            "maps-first" => vec!["maps", "workloads"],
            "workloads-first" => vec!["workloads", "maps"],
            part => vec![part],
        };
        for (position, group) in groups.into_iter().enumerate() {
            self.wait(gap * position);
            for name in git.config_maps.keys().filter(|name| group == "maps" || group == *name) {
                self.both(|twin| twin.deploy_config_map(deployer, git.manifest(name)));
            }
            for name in git.workloads.iter().filter(|_| group == "workloads") {
                self.both(|twin| twin.deploy_workload(name, spec.clone()));
            }
        }
        if self.commits.last() != Some(&git) {
            self.commits.push(git);
        }
    }

    fn wait(&mut self, seconds: usize) {
        for _ in 0..seconds {
            self.both(Twin::tick);
        }
    }

    fn wait_until(&mut self, mut is_done: impl FnMut(&Self) -> bool) {
        for _ in 0..MAX_WAIT_SECONDS {
            if is_done(self) {
                return;
            }
            self.wait(1);
        }
        unreachable!("timed out: {:#?}", self.confman().writes);
    }

    fn confman_state(&self) -> String {
        let confman = self.adopted.confman.as_ref().expect("it is adopted");
        confman.describe(&self.adopted.kubernetes)
    }

    fn settle(&mut self) {
        let (mut last, mut quiet_seconds) = (Default::default(), 0);
        self.wait_until(|history| {
            let events = history.adopted.kubernetes.config_map_events;
            let now = (events, [&history.adopted, &history.plain].map(oracle::describe));
            quiet_seconds = if now == last { quiet_seconds + 1 } else { 0 };
            last = now;
            let is_busy = || BUSY_STATES.iter().any(|word| history.confman_state().contains(word));
            quiet_seconds == QUIET_SECONDS[1] || (quiet_seconds == QUIET_SECONDS[0] && !is_busy())
        });
    }
}
