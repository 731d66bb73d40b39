//! Searches and lists of readers describe what applications get.

use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site};
use crate::inheritance::tree::field_values;
use crate::observability::activity::all_items;

#[tokio::test(flavor = "multi_thread")]
async fn search_finds_the_value_beneath_a_withheld_one() {
    let site = Site::staged(json!({"a": "db-old", "b": "db-old", "c": "db-old"}), json!({})).await;
    let change = site
        .publish_and_abort(PARENT, json!({"a": "db-new", "c": "db-new"}))
        .await;
    let search = async |level: usize, text: &str| {
        let path = format!("/search{}?limit=1&q={text}", site.paths[level]);
        Value::from(all_items(&site.tree.user("ada"), &path).await)
    };
    for level in [PARENT, PROD] {
        let found = search(level, "db-old").await;
        assert_eq!(field_values(&found, "key"), ["a", "b", "c"]);
        assert_eq!(found[0]["stillServed"], true);
        assert_eq!(found[1]["stillServed"], Value::Null);
        assert_eq!(
            field_values(&search(level, "db-").await, "excerpt"),
            ["db-new", "db-old", "db-new"]
        );
    }
    site.decide(PARENT, "retry", &change).await;
    site.deliver(PARENT, &change).await;
    assert_eq!(field_values(&search(PARENT, "db-old").await, "key"), ["b"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn people_are_not_counted_as_readers() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    site.published(PARENT).await;
    site.views(PARENT).await;
    for (route, member) in [("readers", "items"), ("rollouts", "readers")] {
        let listed = site
            .tree
            .user("ada")
            .get(&format!("/{route}{}", site.paths[PARENT]))
            .await
            .json();
        let mut readers = field_values(&listed[member], "principal");
        readers.sort_unstable();
        assert_eq!(readers, ["key:reader", "key:stranger"], "{route}");
    }
}
