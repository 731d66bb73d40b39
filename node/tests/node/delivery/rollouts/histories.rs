//! Seeded random histories. After each step, every protocol must serve each reader exactly the whole requests that have
//! reached its stage, and that view must satisfy the schema.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::rollout::{RolloutChangeState, RolloutStep};
use confman_testing::seeds::{seeded_rng, seeds};
use proptest::prelude::Rng as _;
use proptest::test_runner::TestRng;
use serde_json::{Value, json};

use super::{Staged, canary_stage, fail, roles};
use crate::harness::http::{ApiClient, HttpResponse};
use crate::inheritance::tree::{Tree, merged, schema, undoable};

const KEYS: [&str; 3] = ["a", "b", "c"];
const STEPS: u64 = 60;

/// Each value is the number of the step that first published it.
type View = BTreeMap<String, u64>;

/// How far a publish has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Nobody,
    Canary,
    Baking,
    Good,
}

#[derive(Debug)]
struct Publish {
    request: Value,
    index: u64,
    is_in_child: bool,
    is_urgent: bool,
    values: BTreeMap<String, Option<u64>>,
    reach: Reach,
}

struct History {
    staged: Staged,
    random: TestRng,
    publishes: Vec<Publish>,
    /// How far the current step may take a change.
    stage: Reach,
    log: Vec<String>,
}

fn stored(publishes: &[Publish], is_in_child: bool, at_least: Reach) -> View {
    let included = publishes
        .iter()
        .filter(|it| it.is_in_child == is_in_child && it.reach >= at_least);
    let last: BTreeMap<_, _> = included.flat_map(|it| it.values.clone()).collect();
    last.into_iter()
        .filter_map(|(key, value)| Some((key, value?)))
        .collect()
}

fn effective(publishes: &[Publish], at_least: Reach) -> View {
    [false, true]
        .into_iter()
        .flat_map(|it| stored(publishes, it, at_least))
        .collect()
}

fn number(value: &Value) -> u64 {
    let parsed = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    parsed.expect("a number")
}

fn from_items(items: &Value, key: &str, value: impl Fn(&Value) -> u64) -> View {
    let name = |item: &Value| {
        item[key]
            .as_str()
            .and_then(|it| it.rsplit('/').next())
            .map(str::to_owned)
    };
    let items = items.as_array().into_iter().flatten();
    items.map(|item| (name(item).expect("a key"), value(item))).collect()
}

/// Reads the child by every protocol. Also returns Consul's index.
async fn read_views(tree: &Tree, reader: &ApiClient) -> ([View; 5], u64) {
    let (parent, child) = (&tree.parent, &tree.child);
    let list = reader.get(&format!("/effective{child}")).await.json();
    let mut single = View::new();
    for key in KEYS {
        let response = reader.get(&format!("/effective{child}/{key}")).await;
        single.extend((response.status != 404).then(|| (key.to_owned(), number(&response.json()["value"]))));
    }
    let consul = reader.get_from_root(&format!("/v1/kv{child}/?recurse")).await;
    let entries: Value = serde_json::from_str(&consul.text).unwrap_or_default();
    let decode = |item: &Value| {
        let bytes = STANDARD.decode(item["Value"].as_str().expect("text")).expect("Base64");
        serde_json::from_slice(&bytes).expect("a number")
    };
    let spring = reader.get_from_root(&format!("/spring/-{parent}-child.json")).await;
    let azure = reader.get_from_root(&format!("/azure{parent}/kv?label=child")).await;
    let views = [
        from_items(&list["items"], "key", |it| number(&it["value"])),
        single,
        from_items(&entries, "Key", decode),
        serde_json::from_str(&spring.text).expect("an object"),
        from_items(&azure.json()["items"], "key", |it| number(&it["value"])),
    ];
    (views, consul.header("x-consul-index").parse().expect("an index"))
}

impl History {
    fn pick(&mut self, among: usize) -> usize {
        self.random.next_u32() as usize % among
    }

    async fn publish(&mut self, step: u64) {
        let (is_in_child, keys) = (self.pick(2) == 0, 1 + self.pick(7));
        let is_urgent = self.pick(4) == 0;
        if is_urgent {
            self.stage = Reach::Canary;
        }
        let live = stored(&self.publishes, is_in_child, Reach::Nobody);
        let mut values = BTreeMap::new();
        for (_, key) in KEYS.iter().enumerate().filter(|(bit, _)| keys >> bit & 1 == 1) {
            let is_deleted = live.contains_key(*key) && self.pick(3) == 0;
            values.insert((*key).to_owned(), (!is_deleted).then_some(step));
        }
        let tree = &self.staged.tree;
        let namespace = if is_in_child { &tree.child } else { &tree.parent };
        let submitted = tree
            .submit(namespace, merged(undoable(json!(values)), json!({"urgent": is_urgent})))
            .await;
        self.log.push(format!(
            "{step}: {values:?} in {namespace}, urgent {is_urgent}: {}",
            submitted.status
        ));
        if submitted.status != 201 {
            return;
        }
        let request = tree.read(&submitted.json()).await;
        let approved = tree.decide("pat", &request, "approve").await;
        assert_eq!(approved.json()["state"], "Published", "{}", approved.text);
        let is_listed = self.is_listed(&approved).await;
        let overrides = stored(&self.publishes, true, Reach::Good);
        let is_exempt = if is_in_child {
            self.staged.path == tree.parent
        } else {
            values.keys().all(|key| overrides.contains_key(key))
        };
        assert!(is_listed || is_exempt, "it skips the stages: {:#?}", self.log);
        self.publishes.push(Publish {
            request,
            index: approved.index(),
            is_in_child,
            is_urgent,
            values,
            reach: if is_listed { Reach::Nobody } else { Reach::Good },
        });
    }

    async fn is_listed(&self, published: &HttpResponse) -> bool {
        let changes = self.staged.state().await.view.changes;
        changes.iter().any(|it| it.index == published.index())
    }

    async fn undo(&mut self) {
        let back = 1 + self.pick(3);
        let at = self.publishes.len().checked_sub(back);
        let Some(at) = at else {
            return;
        };
        let response = self.staged.tree.undo(&self.publishes[at].request).await;
        self.log
            .push(format!("undo {:?}: {}", self.publishes[at].values, response.status));
        if response.status == 200 {
            self.publishes.remove(at);
        }
    }

    async fn move_rollout(&mut self, step: RolloutStep) {
        let result = self.staged.try_step_in(&self.staged.path, step.clone()).await;
        self.log.push(format!("{step:?}: {}", result.is_ok()));
        if result.is_err() {
            return;
        }
        let after = self.staged.state().await.view;
        if step == RolloutStep::Advance && after.attempt.is_none() {
            // A change that no reader has had, because others in its batch overwrite it, is not good.
            for position in 0..self.publishes.len() {
                let (publish, later) = self.publishes[position..].split_first_mut().expect("a publish");
                let hides = |other: &&Publish| {
                    other.is_in_child == publish.is_in_child
                        && (other.reach == Reach::Good || (other.reach == Reach::Baking && !other.is_urgent))
                };
                let is_hidden = |key| later.iter().filter(hides).any(|other| other.values.contains_key(key));
                if publish.reach == Reach::Baking && !publish.values.keys().all(is_hidden) {
                    publish.reach = Reach::Good;
                }
            }
        }
        if step == RolloutStep::Advance {
            self.stage = Reach::Baking;
        } else if step == RolloutStep::Start {
            self.stage = Reach::Canary;
        }
    }

    /// Takes from the nodes which changes are running, and checks that they are no further than the steps allow.
    async fn follow_running(&mut self) {
        let changes = self.staged.state().await.view.changes;
        for publish in self.publishes.iter_mut().filter(|it| it.reach < Reach::Good) {
            let allowed = match (self.stage, publish.reach) {
                (Reach::Baking, Reach::Nobody) => Reach::Nobody,
                (stage, before) => stage.max(before),
            };
            publish.reach = match changes.iter().find(|it| it.index == publish.index).map(|it| it.state) {
                Some(RolloutChangeState::RollingOut) => Reach::Canary,
                Some(RolloutChangeState::Baking) => Reach::Baking,
                Some(RolloutChangeState::Queued | RolloutChangeState::Failed | RolloutChangeState::Unknown) | None => {
                    Reach::Nobody
                }
            };
            assert!(publish.reach <= allowed, "{:#?}", self.log);
        }
    }
}

async fn run(seed: u64) {
    let has_schema = seed & 1 == 1;
    let rules = schema(json!({"dependentRequired": {"b": ["a"]}}));
    let governance = merged(roles(), json!({"workflow": {"minApprovers": 1}}));
    let tree = Tree::new(
        merged(governance, if has_schema { rules } else { json!({}) }),
        json!({}),
    )
    .await;
    let path = if seed & 2 == 2 { &tree.child } else { &tree.parent }.clone();
    let mut history = History {
        staged: Staged::enable(tree, path, canary_stage()).await,
        random: seeded_rng(seed),
        publishes: Vec::new(),
        stage: Reach::Nobody,
        log: vec![format!("seed {seed}")],
    };
    let mut last = [(View::new(), 0), (View::new(), 0)];
    for step in 1..=STEPS {
        history.stage = Reach::Nobody;
        match history.pick(12) {
            0..3 => history.publish(step).await,
            3..5 => history.undo().await,
            5..7 => history.move_rollout(RolloutStep::Start).await,
            7..10 => history.move_rollout(RolloutStep::Advance).await,
            10 => history.move_rollout(fail()).await,
            _ => history.move_rollout(RolloutStep::Retry).await,
        }
        history.follow_running().await;
        let (staged, log) = (&history.staged, &history.log);
        let readers = [(staged.canary(), Reach::Canary), (staged.other(), Reach::Baking)];
        for ((reader, reach), (last_view, last_index)) in readers.into_iter().zip(&mut last) {
            let (expected, (views, index)) = (
                effective(&history.publishes, reach),
                read_views(&staged.tree, &reader).await,
            );
            assert!(
                views.iter().all(|it| *it == expected),
                "{reach:?}: {views:?}, not {expected:?}: {log:#?}"
            );
            let is_valid = !has_schema || !expected.contains_key("b") || expected.contains_key("a");
            assert!(is_valid, "{reach:?} gets the invalid {expected:?}: {log:#?}");
            assert!(
                index >= *last_index + u64::from(expected != *last_view),
                "{reach:?}: the index stays: {log:#?}"
            );
            (*last_view, *last_index) = (expected, index);
        }
    }
}

/// `CONFMAN_READER_SEEDS` sets the number of histories.
#[tokio::test(flavor = "multi_thread")]
async fn every_read_is_valid_view_of_whole_requests_that_reached_its_stage() {
    let _shared_node = Tree::parent(json!({})).await;
    for seed in seeds("CONFMAN_READER_SEEDS", 8) {
        run(seed).await;
    }
}
