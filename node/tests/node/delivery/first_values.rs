//! What applications get while a new namespace awaits its first values.

use std::collections::BTreeSet;
use std::ops::Range;

use confman_core::first_values::{self, MAX_LABELS};
use confman_core::ids::ConfigKey;
use confman_core::proposal::DeclareNamespace;
use serde_json::{Value, json};

use super::rollouts::{parse, roles};
use crate::inheritance::tree::Tree;

/// Sends `command` as the operator does while the parent's sets with these numbers are unpublished.
async fn await_sets(tree: &Tree, command: &mut DeclareNamespace, numbers: Range<usize>) {
    let key = |number| ConfigKey::parse(&format!("key{number:02}")).expect("a key");
    let awaited: BTreeSet<_> = numbers.map(|number| (parse(&tree.parent), key(number))).collect();
    command.settings.labels = first_values::to_labels(&awaited).collect();
    let declared = tree.cluster().operator_client(0).declare_namespace(command).await;
    declared.expect("it is declared");
}

async fn publish_sets(tree: &Tree, numbers: Range<usize>) {
    let values: Value = numbers
        .map(|number| (format!("key{number:02}"), json!(number)))
        .collect();
    tree.publish(&tree.parent, values).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn view_waits_for_more_sets_than_its_labels_can_name() {
    let mut governance = roles();
    governance["roles"]["admin"] = json!(["user:root", "user:corp/amy", "user:corp/abe"]);
    let tree = Tree::parent(governance.clone()).await;
    governance["workflow"]["channels"] = json!({"kubernetes": true, "http": true});
    tree.govern(&tree.parent, governance).await;
    let (application, view) = (tree.cluster().api(0), format!("/effective{}", tree.child));
    let settings = serde_json::from_value(json!({"governance": {}})).expect("settings");
    let mut command = tree
        .cluster()
        .stamper
        .declare_settings(&tree.parent[1..], &tree.child, settings);
    let sets = MAX_LABELS + 1;

    Box::pin(await_sets(&tree, &mut command, 0..sets)).await;
    publish_sets(&tree, 0..MAX_LABELS).await;
    application.get(&view).await.assert_status(503);
    tree.user("pat").get(&view).await.assert_status(200);

    Box::pin(await_sets(&tree, &mut command, MAX_LABELS..sets)).await;
    application.get(&view).await.assert_status(503);
    publish_sets(&tree, MAX_LABELS..sets).await;
    application.get(&view).await.assert_status(200);
}
