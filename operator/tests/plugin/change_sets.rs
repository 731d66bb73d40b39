//! A change set from its manifest to its revert, through admission, the operator and the plugin.

use crate::cluster::Cluster;
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn change_set_is_published_and_reverted_atomically() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let approve = || terminal.capture_confirmed("kubectl confman approve --context bob");
    let apply = |name: &str, spec: &str| {
        run(&format!(
            "echo '{{apiVersion: confman.io/v1alpha1, kind: PublishRequest, metadata: {{name: {name}}}, \
             spec: {{namespaceRef: {{name: payments}}, {spec}}}}}' | sed '1i ---' | kubectl apply -f - && \
             kubectl wait --for condition=Accepted --timeout 60s publishrequest/{name}"
        ))
    };
    let output = apply("twice", "changes: [{key: a, value: 1}, {key: a, value: 2}]");
    assert_shows(&output, 1, &["duplicate keys: a"]);
    let both = "key: a, operation: Put, value: 1, changes: [{key: b, value: 1}]";
    assert_shows(&apply("both", both), 1, &["either key"]);

    let output = apply("first", "changes: [{key: host, text: db-1}, {key: port, value: 5432}]");
    assert_shows(&output, 0, &[]);
    assert_shows(&approve(), 0, &["/host", "+\"db-1\"", "+5432", "2 keys"]);
    let output = run("kubectl confman history payments/host");
    assert_shows(&output, 0, &["user:ada", "user:bob"]);
    let second = "changes: [{key: host, text: db-1}, {key: port, operation: Delete}, {key: url, text: db-2}]";
    assert_shows(&apply("second", second), 0, &[]);
    let too_early = run("kubectl confman revert second");
    assert_shows(&too_early, 3, &["publish request second has not published any value"]);
    assert_shows(&approve(), 0, &["-5432", "+\"db-2\"", "2 keys"]);
    assert_shows(&run("kubectl confman get payments/port"), 4, &[]);

    assert_shows(&run("kubectl confman revert second"), 0, &["0 of 1 approvals"]);
    assert_shows(&approve(), 0, &["+5432", "-\"db-2\""]);
    assert_shows(&run("kubectl confman get payments/port"), 0, &["5432"]);

    let output = run("kubectl confman restore payments --to 2020-01-01T00:00:00Z");
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    // The restore must be superseded, because a key that it does not list would survive it.
    let (restore, _) = run("kubectl confman review --context bob -o json");
    let restore: serde_json::Value = serde_json::from_str(&restore).expect("JSON");
    let restore = restore["items"][0]["metadata"]["name"].as_str().expect("a name");
    assert_shows(&apply("later", "key: later, operation: Put, value: 1"), 0, &[]);
    let approve_named =
        |name: &str| terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
    assert_shows(&approve_named("later"), 0, &["published"]);
    assert_shows(&approve_named(restore), 3, &["other keys have changed since"]);
    let output = run("kubectl confman restore payments --to 2020-01-01T00:00:00Z");
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    assert_shows(&approve(), 0, &["-5432", "-\"db-1\"", "3 keys"]);
}
