//! `validate` must say what a real node says. `diff -f` gets the node's answer, and reads the same YAML with kubectl.

use std::collections::BTreeSet;

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::World;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::{Checkout, object, set};
use crate::cluster::Cluster;
use crate::reviews::assert_shows;

const NAMESPACES: usize = 8;
const CHANGES: usize = 24;

/// Returns names and specs below `payments`, parents first. A child is at least as strict as its parent.
fn random_tree(random: &mut SmallRng) -> Vec<(String, Value)> {
    let mut tree = vec![("payments".to_owned(), World::payments_spec())];
    for number in 0..NAMESPACES {
        let (_, parent) = &tree[random.random_range(0..tree.len())];
        let path = format!("{}/n{number}", parent["path"].as_str().expect("a path"));
        let approvers = parent["workflow"]["minApprovers"].as_u64().expect("a count");
        let mut workflow = json!({"requireApproval": true, "minApprovers": random.random_range(approvers..=2)});
        let rules = json!([{"keys": ["port"], "subjects": ["user:cleo"]}]);
        for (field, value) in [
            ("warnings", json!("deny")),
            ("protectInherited", json!(true)),
            ("approvers", rules),
        ] {
            if random.random_bool(0.3) {
                workflow[field] = value;
            }
        }
        let schemas = [
            json!({"port": {"maximum": 100}}),
            json!({"port": {"x-confman-immutable": true}}),
            json!({"mode": {"type": "string"}}),
            json!({"app.json": {"contentMediaType": "application/json", "contentSchema": {"type": "object"}}}),
        ];
        let properties = &schemas[random.random_range(0..schemas.len())];
        let schema = json!({"properties": properties}).to_string();
        let spec =
            json!({"clusterRef": {"name": "demo"}, "path": path, "workflow": workflow, "schema": {"inline": schema}});
        tree.push((format!("n{number}"), spec));
    }
    tree
}

fn random_set(random: &mut SmallRng) -> String {
    let mut values = vec!["note: hello"];
    for choices in [
        ["port: 50", "port: 0144", "port: 1_000", "port: '7'"],
        ["mode: fast", "mode: no", "mode: 2024-01-01", "mode: {on: 2.0}"],
        ["app.json: '{}'", "app.json: '[]'", "app.json: '{'", "other.json: '{'"],
    ] {
        if random.random_bool(0.5) {
            values.push(choices[random.random_range(0..choices.len())]);
        }
    }
    set(&format!("n{}", random.random_range(0..NAMESPACES)), &values)
}

/// Parses the JSON that precedes any error message.
pub(super) fn parse(screen: &str) -> Value {
    let mut values = serde_json::Deserializer::from_str(screen).into_iter::<Value>();
    values.next().and_then(Result::ok).expect(screen)
}

fn texts(list: &Value, text: impl Fn(&Value) -> Option<String>) -> BTreeSet<String> {
    list.as_array().into_iter().flatten().filter_map(text).collect()
}

fn messages(report: &Value, severity: &str) -> BTreeSet<String> {
    texts(&report["findings"], |finding| {
        let is_wanted = finding["severity"] == severity && finding["file"] == "set.yaml";
        finding["message"].as_str().filter(|_| is_wanted).map(str::to_owned)
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn validate_agrees_with_a_node_on_a_random_tree() {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut random = SmallRng::seed_from_u64(seed);
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    assert_shows(&terminal.capture("kubectl confman submit payments/port 5"), 0, &[]);
    assert_shows(
        &terminal.capture_confirmed("kubectl confman approve --context bob"),
        0,
        &["published"],
    );
    let checkout = Checkout::new();
    checkout.write("base/values.yaml", set("payments", &["port: 5"]));
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    for (name, spec) in random_tree(&mut random) {
        checkout.write(&format!("base/{name}.yaml"), object("ConfigNamespace", &name, &spec));
        if name != "payments" {
            cluster
                .world
                .create("platform", "confignamespaces", &name, spec)
                .await
                .expect("platform governs");
            namespaces.wait_condition(&name, "Ready", "True").await;
        }
    }
    let sets: Vec<_> = (0..CHANGES).map(|_| random_set(&mut random)).collect();
    checkout.write("all.yaml", sets.concat());
    let line = format!(
        "kubectl confman diff -o json -f '{}/all.yaml'",
        checkout.0.path().display()
    );
    let answers = parse(&terminal.capture(&line).0);

    let mut verdicts = BTreeSet::new();
    for (index, manifest) in sets.iter().enumerate() {
        checkout.write("set.yaml", manifest);
        let offline = parse(&checkout.run("-f base -f set.yaml --base base --as ada -o json").0);
        let online = &answers["items"][index];
        let context = format!("seed {seed}\n{manifest}\n{online:#}\n{offline:#}");
        let errors = texts(&online["errors"], |error| error.as_str().map(str::to_owned));
        assert_eq!(offline["valid"], errors.is_empty(), "{context}");
        assert_eq!(messages(&offline, "error"), errors, "{context}");
        verdicts.insert(errors.is_empty());
        if errors.is_empty() {
            let warnings = texts(&online["warnings"], |warning| {
                Some(format!(
                    "{}: {}",
                    warning["key"].as_str()?,
                    warning["message"].as_str()?
                ))
            });
            // A node sees values only after Kubernetes has retyped them.
            let mut shared = messages(&offline, "warning");
            shared.retain(|message| !message.contains("Kubernetes reads"));
            assert_eq!(shared, warnings, "{context}");
            for field in ["approvalsNeeded", "approverRules", "diff"] {
                assert_eq!(offline["items"][0][field], online[field], "{context}");
            }
        }
    }
    assert_eq!(verdicts.len(), 2, "seed {seed} tries only one verdict");
}
