//! Tests a namespace that has reached a backlog limit, over HTTP.

use confman_api::limits;
use serde_json::{Value, json};

use crate::delivery::temporary::with_options;
use crate::inheritance::tree::{Tree, reviewed};

#[tokio::test(flavor = "multi_thread")]
async fn temporary_values_are_refused_at_their_limit_until_some_end() {
    let tree = Tree::new(reviewed(1), json!({})).await;
    let temporary = |values| with_options(values, json!({"expiresAfter": "1h"}));
    let earlier = tree.open(&tree.parent, temporary(json!({"earlier": 1}))).await;
    let values: Value = (1..limits::TEMPORARY_VALUES.value)
        .map(|number| (format!("k{number}"), 1))
        .collect();
    let many = tree.publish_body(&tree.parent, temporary(values)).await;

    let refused = tree.submit(&tree.parent, temporary(json!({"more": 1}))).await;
    refused.assert_status(409);
    assert!(refused.text.contains(limits::TEMPORARY_VALUES.name), "{}", refused.text);

    tree.open(&tree.child, temporary(json!({"other": 1}))).await;
    let urgent = with_options(json!({"fix": 1}), json!({"expiresAfter": "1h", "urgent": true}));
    tree.publish_body(&tree.parent, urgent).await;
    tree.approve_by(&earlier, &["pat"]).await;
    assert_eq!(tree.effective(&tree.parent, "earlier").await, 1);

    tree.undo(&many).await.assert_status(200);
    tree.publish_body(&tree.parent, temporary(json!({"more": 1}))).await;
    assert_eq!(tree.effective(&tree.parent, "more").await, 1);
}
