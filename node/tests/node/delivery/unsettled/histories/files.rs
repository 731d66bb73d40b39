//! Incidents inside one file. A good file gets a bad edit, and a later edit builds on that: it keeps, half fixes, fixes or
//! retunes the bad settings. Every check compares trees of settings, and never text.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;

use confman_testing::seeds::seeds;
use futures::FutureExt as _;
use futures::future::join_all;
use serde_json::{Value, json};

use super::command::Cases;
use super::document::{Document, Format, Settings, differences, kept};
use super::generator::Generator;
use crate::delivery::unsettled::promotion::plan;
use crate::delivery::unsettled::site::{PARENT, Site, assert_warns, items, shared_node, temporary, way_back};
use crate::inheritance::tree::{changes, field_values, users, warnings};

const DEFAULT_SEEDS: u64 = 12;
/// A value that no other edit writes.
const RETUNED: u64 = 7;

struct Story {
    format: Format,
    random: Generator,
    good: Document,
    bad: Document,
    later: Document,
    log: Vec<String>,
}

impl Story {
    fn new(seed: u64, format: Format) -> Self {
        let mut random = Generator::new(seed.wrapping_mul(8) + format as u64);
        let good = Document::new(&mut random);
        let bad = good.edited(&mut random, &BTreeSet::new());
        let harmed = differences(&good.settings, &bad.settings);
        let mut later = bad.edited(&mut random, &harmed);
        let repaired = random.pick(&[0, 0, harmed.len() / 2, harmed.len(), harmed.len()]);
        for path in harmed.iter().take(repaired) {
            let old = good.settings.get(path).copied();
            later.set(path, random.pick(&[old, old, Some(RETUNED)]));
        }
        if random.below(5) == 0 {
            later.move_first_block_to_end();
        }
        let log = vec![format!("seed {seed}, {format:?}: the bad edit changes {harmed:?}")];
        Self {
            format,
            random,
            good,
            bad,
            later,
            log,
        }
    }

    fn note(&mut self, title: &str, file: &Value) {
        let text = file.as_str().map_or_else(|| file.to_string(), str::to_owned);
        self.log.push(format!("--- {title}\n{text}"));
    }

    fn values(&self, document: &Document) -> Value {
        json!({self.format.key(): document.render(self.format)})
    }

    fn harm_in(&self, settings: &Settings) -> BTreeSet<String> {
        kept(&self.good.settings, &self.bad.settings, settings)
    }

    /// Makes a random choice, and logs `what` if it happens.
    fn happens(&mut self, what: &str) -> bool {
        let happens = self.random.below(2) == 0;
        self.log.extend(happens.then(|| what.to_owned()));
        happens
    }

    async fn served(&self, site: &Site) -> [Settings; 2] {
        site.served(self.format.key()).await.map(|file| self.format.read(&file))
    }

    async fn assert_delivered(&self, site: &Site, fix: &Document) {
        site.deliver_all(PARENT).await;
        for served in self.served(site).await {
            assert_eq!(served, fix.settings, "a true fix is held");
        }
    }

    /// Checks what the reviewers of the later edit are shown after the abort.
    fn check_review(&self, shown: &Value) {
        let (good, bad, later) = (&self.good.settings, &self.bad.settings, &self.later.settings);
        let (harmed, changed) = (differences(good, bad), differences(good, later));
        // An aborted setting that is gone, and turns up in another block, may warn or not. So may an aborted layout.
        let has_moved = |from: &String| {
            let is_same =
                |to: &String| to.rsplit('.').next() == from.rsplit('.').next() && later.get(to) == bad.get(from);
            !later.contains_key(from) && changed.iter().any(is_same)
        };
        if !harmed.is_disjoint(&changed) {
            assert_warns(shown, "FailedBefore");
        } else if !harmed.iter().any(has_moved) && self.bad.has_layout_of(&self.good) {
            assert!(!warnings(shown).contains(&"FailedBefore"), "a false warning: {shown}");
        }
        let entries = &shown["review"]["diff"]["entries"];
        let in_diff: BTreeSet<_> = if self.format == Format::JsonObject {
            field_values(entries, "path")
                .iter()
                .map(|pointer| pointer.trim_start_matches('/').replace('/', "."))
                .collect()
        } else {
            differences(&self.format.read(&entries[0]["before"]), later)
        };
        assert_eq!(in_diff, changed, "the diff is not against what applications have");
    }

    async fn abort(&mut self) -> &'static str {
        let site = Site::staged(self.values(&self.good), json!({})).await;
        let bad = site.publish(PARENT, self.values(&self.bad)).await;
        site.decide(PARENT, "promote", &bad).await;
        let is_announced = self.happens("the abort comes before the later edit");
        if is_announced {
            site.decide(PARENT, "abort", &bad).await;
            let shown = site.open(PARENT, changes(self.values(&self.later))).await;
            self.check_review(&shown);
            site.approve(shown).await.expect("the later edit is published");
        } else {
            site.publish(PARENT, self.values(&self.later)).await;
            site.decide(PARENT, "abort", &bad).await;
        }
        let harm = self.harm_in(&self.later.settings);
        if harm.is_empty() {
            self.assert_delivered(&site, &self.later).await;
            return "fixed";
        }

        site.deliver_all(PARENT).await;
        for served in self.served(&site).await {
            let aborted = self.harm_in(&served);
            assert!(is_announced || aborted.is_empty(), "{aborted:?} is served unannounced");
        }
        let mut fix = self.later.clone();
        for path in &harm {
            fix.set(path, self.good.settings.get(path).copied());
        }
        self.note("fix", &fix.render(self.format));
        site.publish(PARENT, self.values(&fix)).await;
        self.assert_delivered(&site, &fix).await;
        if is_announced { "announced" } else { "stopped" }
    }

    async fn approve_without_dba(&mut self) -> &'static str {
        let rule = json!({"keys": ["db.*", "shop.db.*"], "subjects": users(&["pia"])});
        let governance = json!({"workflow": {"minApprovers": 1, "approvers": [rule]}});
        let site = Site::staged(self.values(&self.good), governance).await;
        if self.happens("the bad edit is temporary instead of aborted") {
            site.publish_and_deliver(PARENT, temporary(self.values(&self.bad)))
                .await;
        } else {
            site.publish_and_abort(PARENT, self.values(&self.bad)).await;
        }
        let request = site.open(PARENT, changes(self.values(&self.later))).await;
        let request = site.tree.approve_by(&request, &["pat"]).await;
        let is_ruled = |document: &Document| {
            differences(&self.good.settings, &document.settings)
                .iter()
                .any(|path| path.starts_with("db."))
        };
        if is_ruled(&self.later) {
            assert_eq!(
                request["state"], "PendingReview",
                "a ruled setting changes without its approver"
            );
            assert_eq!(site.tree.approve_by(&request, &["pia"]).await["state"], "Published");
            "ruled"
        } else if is_ruled(&self.bad) {
            "back to the approved value"
        } else {
            assert_eq!(request["state"], "Published", "the rule applies to other settings");
            "not ruled"
        }
    }

    async fn promote(&mut self) -> &'static str {
        let staging = Site::staged(self.values(&self.good), json!({})).await;
        if self.happens("staging has aborted the bad edit") {
            staging.publish_and_abort(PARENT, self.values(&self.bad)).await;
        }
        let request = staging
            .publish_and_deliver(PARENT, changes(self.values(&self.later)))
            .await;
        let mut target = self.good.clone();
        if self.happens("production has edits of its own") {
            target = target.edited(&mut self.random, &BTreeSet::new());
        }
        if self.happens("production has another block") {
            target.rename_block(&mut self.random);
        }
        self.note("production", &target.render(self.format));
        let production = Site::with_values(self.values(&target)).await;

        let planned = plan(&staging.tree, &request, &production.paths[PARENT]).await;
        if !items(&planned["conflicts"]).is_empty() {
            assert!(target != self.good, "a copy of staging conflicts: {planned}");
            return "conflict";
        }
        let change = items(&planned["changes"]).first();
        let file = change.map_or_else(|| target.render(self.format), |change| change["after"]["value"].clone());
        self.note("promoted", &file);
        for path in differences(&self.good.settings, &self.later.settings) {
            let [old, new, own] = [&self.good, &self.later, &target].map(|side| side.settings.get(&path).copied());
            assert!(own == old || own == new, "production's own {path} is no conflict");
            target.set(&path, new);
        }
        let wrong = differences(&self.format.read(&file), &target.settings);
        assert!(wrong.is_empty(), "the promotion touches or leaves out {wrong:?}");
        "merged"
    }

    async fn revert(&mut self) -> &'static str {
        if self.harm_in(&self.later.settings).is_empty() {
            return "fixed";
        }
        let site = Site::with_values(self.values(&self.good)).await;
        let bad = site.publish(PARENT, self.values(&self.bad)).await;
        site.publish(PARENT, self.values(&self.later)).await;
        let page = site.on_screen(&bad).await;
        assert_ne!(
            page["delivery"]["state"], "Replaced",
            "applications still have the harm"
        );
        if let Err(refusal) = site.try_publish(PARENT, json!({"reverts": bad["id"]})).await {
            assert_eq!(refusal["status"], 409, "{refusal}");
            let can_resolve = !items(&refusal["conflicts"]).is_empty();
            assert!(
                can_resolve || self.format == Format::JsonObject,
                "no way out: {refusal}"
            );
            return "conflict";
        }
        assert!(way_back(&page).is_some(), "the revert is not offered: {page}");
        let [file, _] = site.served(self.format.key()).await;
        self.note("reverted", &file);
        let served = self.format.read(&file);
        assert_eq!(self.harm_in(&served), BTreeSet::new(), "the incident goes on");
        let lost = &differences(&self.later.settings, &served) - &differences(&self.good.settings, &self.bad.settings);
        assert!(lost.is_empty(), "the revert also changes {lost:?}");
        "reverted"
    }

    fn print(&mut self) {
        for (title, document) in [
            ("good", self.good.clone()),
            ("bad", self.bad.clone()),
            ("later", self.later.clone()),
        ] {
            self.note(title, &document.render(self.format));
        }
        eprintln!("{}\n", self.log.join("\n"));
    }
}

/// Plays every seed in every format, also after a failure, and checks that the `required` endings have occurred.
async fn play_seeds(formats: &[Format], play: impl AsyncFn(&mut Story) -> &'static str, required: &[&str]) {
    let _node = shared_node().await;
    let (mut endings, mut failed) = (Cases::default(), Vec::new());
    let seeds = seeds("CONFMAN_FILE_SEEDS", DEFAULT_SEEDS);
    for seed in seeds.clone() {
        let mut stories: Vec<_> = formats.iter().map(|format| Story::new(seed, *format)).collect();
        let plays = stories
            .iter_mut()
            .map(|story| AssertUnwindSafe(Box::pin(play(story))).catch_unwind());
        let outcomes = join_all(plays).await;
        for (story, outcome) in stories.iter_mut().zip(outcomes) {
            if let Ok(ending) = outcome {
                endings.add(ending);
            } else {
                story.print();
                failed.push((seed, story.format));
            }
        }
    }
    eprintln!("{endings:#?}");
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
    if seeds.count() as u64 >= DEFAULT_SEEDS {
        assert!(
            required.iter().all(|ending| endings.has(ending)),
            "one of {required:?} never occurs"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_aborted_setting_is_served_unannounced_and_no_fix_is_held() {
    play_seeds(&Format::ALL, Story::abort, &["fixed", "announced", "stopped"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_ruled_setting_changes_without_its_approver() {
    // Approver rules look inside Spring files and JSON objects only.
    let formats = [Format::Yaml, Format::Properties, Format::JsonObject];
    play_seeds(&formats, Story::approve_without_dba, &["ruled", "not ruled"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_touches_no_other_setting() {
    play_seeds(&Format::ALL, Story::promote, &["merged", "conflict"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_takes_back_the_harm_and_nothing_else() {
    play_seeds(&Format::ALL, Story::revert, &["reverted"]).await;
}
