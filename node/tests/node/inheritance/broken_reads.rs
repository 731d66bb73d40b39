//! Whatever breaks a read that works is shown to the reviewer. The oracle reads before and after each step.

use std::collections::BTreeSet;

use proptest::prelude::RngExt as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use serde_json::{Value, json};

use super::tree::{Tree, changes, schema, warnings};

/// Keys and namespaces share these names.
const NAMES: [&str; 3] = ["app", "db", "eu"];
const SEEDS: u8 = 6;
const STEPS: usize = 24;

/// A route, a namespace and a key.
type Read = (&'static str, String, &'static str);

async fn working_reads(tree: &Tree, namespaces: &[String]) -> BTreeSet<Read> {
    let (client, mut working) = (tree.user("ada"), BTreeSet::new());
    for namespace in namespaces {
        for (route, key) in ["config", "effective"]
            .into_iter()
            .flat_map(|it| NAMES.map(|key| (it, key)))
        {
            let response = client.get(&format!("/{route}{namespace}/{key}")).await;
            if response.status == 200 && response.json().get("value").is_some() {
                working.insert((route, namespace.clone(), key));
            }
        }
    }
    working
}

/// Whether the diff of `request` shows a value that goes away, or a warning names the path of `read`.
fn announces(request: &Value, (_, namespace, key): &Read) -> bool {
    let mut entries = request["review"]["diff"]["entries"].as_array().into_iter().flatten();
    let path = format!("{namespace}/{key}");
    entries.any(|entry| entry["op"] == "remove") || request["warnings"].to_string().contains(&path)
}

/// Returns the number of reads that broke.
async fn run_history(seed: u8) -> usize {
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
    let tree = Tree::parent(json!({})).await;
    let (mut namespaces, mut before, mut broken) = (vec![tree.parent.clone()], BTreeSet::new(), 0);
    for step in 0..STEPS {
        let namespace = namespaces[random.random_range(0..namespaces.len())].clone();
        let name = NAMES[random.random_range(0..NAMES.len())];
        let is_own = before.contains(&("config", namespace.clone(), name));
        let mut reviewed = Value::Null;
        if !is_own && random.random_range(0..3) == 0 {
            let path = format!("{namespace}/{name}");
            if !namespaces.contains(&path) && tree.create(&path, json!({})).await.status == 200 {
                namespaces.push(path);
            }
        } else {
            // Equal values are the case in which the effective view hides a deletion.
            let value = if is_own { Value::Null } else { json!("same") };
            let submitted = tree.submit(&namespace, changes(json!({name: value}))).await;
            if submitted.status == 201 {
                reviewed = tree.read(&submitted.json()).await;
                tree.approve_by(&reviewed, &["pat"]).await;
            }
        }

        let after = working_reads(&tree, &namespaces).await;
        for read in before.difference(&after) {
            assert!(
                announces(&reviewed, read),
                "seed {seed}, step {step}: {read:?} broke after {reviewed}"
            );
            broken += 1;
        }
        before = after;
    }
    broken
}

#[tokio::test(flavor = "multi_thread")]
async fn no_read_breaks_unannounced_in_random_trees() {
    let broken = futures::future::join_all((0..SEEDS).map(run_history)).await;
    assert!(broken.iter().sum::<usize>() > usize::from(SEEDS), "{broken:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_an_equal_override_names_the_readers_of_own_keys() {
    let tree = Tree::new(json!({}), json!({"roles": {"viewer": ["key:reader"]}})).await;
    for namespace in [&tree.parent, &tree.child] {
        tree.publish(namespace, json!({"region": "eu"})).await;
    }
    let child = &tree.child;
    let application = tree.cluster().api(0);
    let read = async |route| {
        application
            .get(&format!("/{route}{child}/region"))
            .await
            .assert_status(200);
    };
    let readers_of = async |request: &Value| {
        let path = format!("/readers{child}?request={}", request["id"].as_str().expect("an ID"));
        tree.user("pat").get(&path).await.item_fields("principal")
    };

    let request = tree.open(child, changes(json!({"region": null}))).await;
    assert_eq!(warnings(&request), ["OwnKeyRemoved"]);
    read("effective").await;
    assert_eq!(readers_of(&request).await, [""; 0]);
    read("config").await;
    assert_eq!(readers_of(&request).await, ["key:reader"]);

    // Below a final key, the effective view does not even change its origin.
    tree.approve_if_pending(tree.set_final("region", true).await).await;
    let request = tree.open(child, changes(json!({"region": null}))).await;
    assert_eq!(warnings(&request), ["OwnKeyRemoved"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_and_namespace_of_one_path_are_noticed_in_either_order() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"db": "orders"})).await;
    let refused = tree.create(&format!("{}/db", tree.child), json!({})).await;
    refused.assert_contains("choose another name");
    assert_eq!(tree.effective(&tree.child, "db").await, "orders");

    let cache = format!("{}/cache", tree.child);
    tree.create(&cache, json!({})).await.assert_status(200);
    let request = tree.open(&tree.parent, changes(json!({"cache": "redis"}))).await;
    assert_eq!(warnings(&request), ["HiddenByNamespace"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewer_sees_that_a_new_key_is_one_letter_from_a_known_one() {
    let tree = Tree::new(schema(json!({"properties": {"rate-limit": {}}})), json!({})).await;
    tree.publish(&tree.parent, json!({"timeout": 5})).await;
    for (key, meant) in [("rate-limt", "rate-limit"), ("timeuot", "timeout")] {
        let request = tree.open(&tree.child, changes(json!({key: 7}))).await;
        assert_eq!(warnings(&request), ["SimilarKey"]);
        let message = request["warnings"][0]["message"].as_str().expect("a message");
        assert!(message.ends_with(&format!("did you mean {meant}?")), "{message}");
    }
    let renamed = changes(json!({"timeout": null, "timeouts": 5}));
    assert_eq!(warnings(&tree.open(&tree.parent, renamed).await), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn login_in_another_spelling_is_told_why_it_is_refused() {
    let roles = json!({"roles": {"publisher": ["user:corp/Eve"]}});
    let tree = Tree::parent(json!({})).await;
    tree.create(&tree.child, json!({})).await.assert_status(200);
    tree.govern(&tree.child, roles).await;
    let request = tree.open(&tree.child, changes(json!({"rate": 1}))).await;
    let approved = tree.decide("Eve", &request, "approve").await;
    approved.assert_contains("user:corp/Eve differs from user:corp/eve only in spelling");

    let path = format!("/effective{}/Rate", tree.child);
    let hidden = tree.user("PAT").get(&path).await;
    hidden.assert_status(404);
    hidden.assert_contains("A role names user:corp/pat");
    tree.user("stranger").get(&path).await.assert_omits("A role names");
}
