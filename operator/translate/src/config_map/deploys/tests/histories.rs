//! Seeded histories of one `ConfigMap`, compared with a model that knows settings, and nothing of lines or merges.

use std::collections::BTreeMap;

use confman_api::deploy::FileContent;
use k8s_openapi::api::core::v1::ConfigMap;

use super::super::files::{content_of, digest_of};
use super::super::{Content, Deploys, Event, MAX_UNRECORDED};
use super::{Arrival, adopted, apply, project, store};

const SEEDS: u64 = 40;
const STEPS: usize = 40;
const FILES: [&str; 2] = ["app.conf", "db.conf"];
const NAMES: [&str; 3] = ["limit", "port", "timeout"];

/// Values by file and name. Each value is the number of the step that first set it.
type Settings = BTreeMap<(&'static str, &'static str), usize>;

fn overlay(lower: &Settings, upper: &Settings) -> Settings {
    lower.clone().into_iter().chain(upper.clone()).collect()
}

fn render(settings: &Settings) -> Content {
    let text = |file: &'static str| {
        NAMES
            .map(|name| format!("{name} = {}\n", settings[&(file, name)]))
            .concat()
    };
    FILES
        .map(|file| (file.to_owned(), FileContent::Text(text(file))))
        .into()
}

struct History {
    random: u64,
    /// The seed and the steps so far, for the message of a failure.
    trace: Vec<String>,
    map: ConfigMap,
    /// The newest manifest, and the one before it.
    newest: Settings,
    previous: Settings,
    /// The last manifest that has reached the content.
    arrived: Settings,
    /// What the pending deploy sets.
    pending: Settings,
    published: Settings,
    /// The published settings with the unrecorded deploys.
    permanent: Settings,
    switches: Settings,
}

impl History {
    fn new(seed: u64) -> Self {
        let first: Settings = FILES
            .into_iter()
            .flat_map(|file| NAMES.map(|name| ((file, name), 0)))
            .collect();
        Self {
            random: seed,
            trace: vec![format!("seed {seed}")],
            map: adopted(&render(&first)),
            newest: first.clone(),
            previous: first.clone(),
            arrived: first.clone(),
            pending: Settings::new(),
            published: first.clone(),
            permanent: first,
            switches: Settings::new(),
        }
    }

    /// Draws from a linear congruential generator.
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        usize::from(self.random.to_be_bytes()[0]) % bound
    }

    fn step(&mut self, number: usize) {
        let count = 1 + self.below(2);
        let change: Settings = (0..count)
            .map(|_| ((FILES[self.below(FILES.len())], NAMES[self.below(NAMES.len())]), number))
            .collect();
        // Deploys that are joined no longer know the hotfixes between them.
        if Deploys::read(&self.map).expect("it is readable").unrecorded.len() == MAX_UNRECORDED {
            self.set_switches(Settings::new());
            self.record();
        }
        match self.below(10) {
            0..=2 => self.deploy(overlay(&self.newest, &change)),
            3 => self.deploy(self.newest.clone()),
            4 => self.deploy(self.previous.clone()),
            5 => self.finish_pending(),
            6 => self.hotfix(&change),
            7 => self.set_switches(change),
            _ if self.switches.is_empty() => self.record(),
            _ => self.set_switches(Settings::new()),
        }
        self.check();
        self.project();
        self.check();
    }

    fn deploy(&mut self, manifest: Settings) {
        let arrival = [Arrival::AtOnce, Arrival::Pending][self.below(2)];
        self.trace.push(format!("deploy {arrival:?} {manifest:?}"));
        let admitted = apply(&mut self.map, &render(&manifest), arrival);
        assert_eq!(admitted.is_none(), manifest == self.newest, "{:#?}", self.trace);
        if admitted.is_none() {
            return;
        }
        self.pending.clone_from(&manifest);
        self.pending
            .retain(|name, value| *value != self.arrived[name] && *value != self.permanent[name]);
        self.previous = std::mem::replace(&mut self.newest, manifest);
        if matches!(arrival, Arrival::AtOnce) || self.pending.is_empty() {
            self.expect_arrival();
        }
    }

    fn expect_arrival(&mut self) {
        self.permanent.append(&mut self.pending);
        self.arrived.clone_from(&self.newest);
    }

    fn finish_pending(&mut self) {
        self.trace.push("finish".to_owned());
        let mut deploys = Deploys::read(&self.map).expect("it is readable");
        if let Some(pending) = deploys.pending.clone() {
            deploys.on(Event::Finished(pending));
        }
        store(deploys, &mut self.map);
        self.expect_arrival();
    }

    fn hotfix(&mut self, change: &Settings) {
        self.trace.push(format!("hotfix {change:?}"));
        self.published.extend(change);
        self.permanent.extend(change);
        self.project();
    }

    fn set_switches(&mut self, switches: Settings) {
        self.trace.push(format!("switches {switches:?}"));
        self.switches = switches;
        self.project();
    }

    fn project(&mut self) {
        let served = overlay(&self.published, &self.switches);
        project(&mut self.map, &render(&served), &render(&self.published));
    }

    fn record(&mut self) {
        self.trace.push("record".to_owned());
        let mut deploys = Deploys::read(&self.map).expect("it is readable");
        let mut files = render(&self.published);
        for (key, file) in deploys
            .record_for(files.clone())
            .into_iter()
            .flat_map(|record| record.files)
        {
            assert_eq!(file.before, files.get(&key).map(digest_of), "{:#?}", self.trace);
            files.insert(key, file.content.expect("no file is removed"));
        }
        assert_eq!(files, render(&self.permanent), "{:#?}", self.trace);
        self.published.clone_from(&self.permanent);
        deploys.on(Event::Recorded);
        store(deploys, &mut self.map);
    }

    /// Checks the content, and that of the copy for the pods of a new template.
    fn check(&self) {
        let expected = overlay(&self.permanent, &self.switches);
        assert_eq!(content_of(&self.map), render(&expected), "{:#?}", self.trace);
        let (mut deploys, mut copy) = (Deploys::read(&self.map).expect("it is readable"), self.map.clone());
        assert_eq!(deploys.pending.is_none(), self.pending.is_empty(), "{:#?}", self.trace);
        if let Some(pending) = deploys.pending.clone() {
            deploys.fill_with(&pending, &mut copy);
        }
        let expected = overlay(&overlay(&self.permanent, &self.pending), &self.switches);
        assert_eq!(content_of(&copy), render(&expected), "{:#?}", self.trace);
    }
}

#[test]
fn each_setting_has_its_switch_or_else_its_last_deploy_or_hotfix() {
    for seed in 0..SEEDS {
        let mut history = History::new(seed);
        for number in 1..=STEPS {
            history.step(number);
        }
    }
}
