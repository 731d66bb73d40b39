//! Builds a random history in which one change is harmful. Step N writes `vN` to a key or to a line of the file, and
//! people edit the file as they read it, with whatever it has from earlier steps.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::generator::Generator;
use crate::delivery::temporary::with_options;
use crate::delivery::unsettled::site::{PARENT, PROD, Site, Values, items};

pub(super) const HARM: &str = "HARM";
pub(super) const HARMFUL_STEP: usize = 4;
const LAST_STEP: usize = 9;
const FILE: &str = "application.yaml";
const LINES: [&str; 4] = ["pool", "level", "cache", "timeout"];
const KEYS: [&str; 2] = [
    "mode",
    "resilience4j.circuitbreaker.instances.payments.slidingWindowSize",
];

/// The values of the keys, and of the lines of the file.
pub(super) type Settings = BTreeMap<String, String>;

pub(super) fn settings(view: &Values) -> Settings {
    let text = |key: &str| view[key].as_str().expect("every value is text");
    let lines = text(FILE).lines().filter_map(|line| line.trim().split_once(": "));
    let all = lines.chain(KEYS.map(|key| (key, text(key))));
    all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn key_of(setting: &str) -> &str {
    if LINES.contains(&setting) { FILE } else { setting }
}

/// Renders the keys that hold the settings `written`.
fn render(all: &Settings, written: &Settings) -> Value {
    let file = LINES.map(|name| format!("  {name}: {}\n", all[name])).concat();
    let mut values = json!({});
    for (name, value) in written {
        values[key_of(name)] = if key_of(name) == FILE {
            json!(format!("server:\n{file}"))
        } else {
            json!(value)
        };
    }
    values
}

pub(super) struct Change {
    pub(super) request: Value,
    pub(super) level: usize,
    pub(super) is_temporary: bool,
    /// What its author still expects of it.
    pub(super) written: Settings,
}

pub(super) struct Incident {
    pub(super) site: Site,
    pub(super) staged: Vec<usize>,
    pub(super) changes: BTreeMap<usize, Change>,
    random: Generator,
    /// Where the harm is: a level's permanent values, or the temporary change of a step.
    places: BTreeSet<(usize, Option<usize>)>,
    log: Vec<String>,
}

impl Incident {
    pub(super) async fn new(seed: u64) -> Self {
        let mut random = Generator::new(seed);
        let site = Site::new(json!({}), json!({})).await;
        let first: Settings = LINES
            .iter()
            .chain(&KEYS)
            .map(|name| ((*name).to_owned(), "v0".to_owned()))
            .collect();
        site.publish(PARENT, render(&first, &first)).await;
        let staged: Vec<_> = [PARENT, PROD].into_iter().filter(|_| random.below(3) > 0).collect();
        for &level in &staged {
            site.add_rollout(level).await;
        }
        let log = vec![format!("seed {seed}, with rollouts at the levels {staged:?}")];
        let mut incident = Self {
            site,
            staged,
            changes: BTreeMap::new(),
            random,
            places: BTreeSet::new(),
            log,
        };
        for step in 1..=LAST_STEP {
            if step == HARMFUL_STEP || incident.random.below(3) > 0 {
                Box::pin(incident.edit(step)).await;
            } else {
                Box::pin(incident.act_on_another_change()).await;
            }
            for level in incident.staged.clone() {
                for _ in 0..incident.random.below(4) {
                    if incident.site.advance(level).await {
                        incident.note(format!("  level {level} advances"));
                    }
                }
            }
        }
        incident
    }

    pub(super) fn note(&mut self, line: String) {
        self.log.push(line);
    }

    pub(super) async fn take(&mut self, action: &Value) -> Value {
        self.note(action["command"].to_string());
        Box::pin(self.site.take(action))
            .await
            .expect("every offered action is accepted")
    }

    fn choose_options(&mut self, step: usize) -> Value {
        match self.random.below(8) {
            0 | 1 => json!({}),
            2 | 3 => json!({"undoWindow": "1h"}),
            4 => json!({"undoWindow": "1h", "urgent": true}),
            5 => json!({"expiresAfter": "1h"}),
            _ => json!({"expiresAfter": "1h", "standby": format!("switch-{step}")}),
        }
    }

    async fn edit(&mut self, step: usize) {
        let level = self.random.pick(&[PARENT, PARENT, PROD]);
        let options = self.choose_options(step);
        let is_temporary = options["expiresAfter"].is_string();
        let names = [&LINES[..], &KEYS[..]].concat();
        let own = format!("v{step}");
        let mut written = Settings::new();
        if self.random.below(2) == 0 {
            written.insert(self.random.pick(&names).to_owned(), own.clone());
        }
        let value = if step == HARMFUL_STEP { HARM } else { &own };
        written.insert(self.random.pick(&names).to_owned(), value.to_owned());
        let mut all = settings(&self.site.published(level).await);
        all.extend(written.clone());

        // Every independent copy takes a command of its own, so the harm is copied to one other place at most.
        let place = (level, is_temporary.then_some(step));
        if render(&all, &written).to_string().contains(HARM) && !self.places.contains(&place) {
            if self.places.len() < 2 {
                self.places.insert(place);
            } else {
                written.extend(
                    all.iter()
                        .filter(|(_, value)| *value == HARM)
                        .map(|(name, _)| (name.clone(), own.clone())),
                );
                all.extend(written.clone());
            }
        }

        let values = render(&all, &written);
        let body = with_options(values.clone(), options.clone());
        let mut request = self.site.try_publish(level, body).await.expect("the edit is approved");
        if options["standby"].is_string() {
            request = self.site.activate(&request).await;
        }
        self.note(format!(
            "{step}: {} at level {level}, {options}: {values}",
            request["id"]
        ));
        // A permanent change ends the temporary values of its keys.
        for earlier in self
            .changes
            .values_mut()
            .filter(|earlier| earlier.is_temporary && !is_temporary && earlier.level == level)
        {
            earlier.written.retain(|name, _| values.get(key_of(name)).is_none());
        }
        self.changes.insert(
            step,
            Change {
                request,
                level,
                is_temporary,
                written,
            },
        );
    }

    /// Takes any action that is offered for a harmless change.
    async fn act_on_another_change(&mut self) {
        let steps: Vec<_> = self
            .changes
            .keys()
            .rev()
            .copied()
            .filter(|step| *step != HARMFUL_STEP)
            .take(2)
            .collect();
        if steps.is_empty() {
            return;
        }
        let step = self.random.pick(&steps);
        let shown = self.site.on_screen(&self.changes[&step].request).await;
        let offered: Vec<_> = items(&shown["actions"]).iter().collect();
        if offered.is_empty() {
            return;
        }
        let action = self.random.pick(&offered);
        self.take(action).await;
        if action["action"] != "promote" && action["action"] != "retry" {
            self.changes.get_mut(&step).expect("the change exists").written.clear();
        }
    }
}

impl Drop for Incident {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}\n", self.log.join("\n"));
        }
    }
}
