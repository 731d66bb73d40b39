//! `dryRun` and `digest` of the actions that change what applications get.

use confman_api::rollout::RolloutStep;
use serde_json::{Value, json};

use super::{Staged, canary_stage, roles};
use crate::harness::bodies::schema;
use crate::harness::http::HttpResponse;
use crate::inheritance::tree::{Tree, changes, encrypted, merged, users};

async fn post(staged: &Staged, path: &str, query: &str, body: &Value) -> HttpResponse {
    staged
        .tree
        .user("pat")
        .post(&format!("{path}?{query}"), body.clone())
        .await
}

async fn dry_run(staged: &Staged, path: &str, body: &Value) -> Value {
    let response = post(staged, path, "dryRun=true", body).await;
    response.assert_status(200);
    response.json()
}

fn digest_of(dry_run: &Value) -> String {
    format!("digest={}", dry_run["digest"].as_str().expect("a digest"))
}

/// The values of the first key on one `side`, for the canary and the other application.
fn promised(dry_run: &Value, side: &str) -> [Value; 2] {
    let audiences = dry_run["applications"].as_array().expect("a list");
    [audiences.first(), audiences.last()].map(|it| it.expect("an audience")["keys"][0][side]["value"].clone())
}

/// Checks that the dry run changes nothing, and that readers get what it has promised. Returns the dry run.
async fn act_as_promised(staged: &Staged, path: &str, body: &Value) -> Value {
    let plan = dry_run(staged, path, body).await;
    assert_eq!(staged.served("colour").await, promised(&plan, "before"), "{plan}");
    post(staged, path, &digest_of(&plan), body).await.assert_status(200);
    assert_eq!(staged.served("colour").await, promised(&plan, "after"), "{plan}");
    plan
}

fn undo_of(request: &Value) -> (String, Value) {
    let path = format!("/publish-requests/{}/undo", request["id"].as_str().expect("an ID"));
    (path, json!({"digest": request["digest"]}))
}

#[tokio::test(flavor = "multi_thread")]
async fn decisions_on_a_rollout_tell_the_canary_from_the_others() {
    let staged = Staged::new(json!({})).await;
    staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    let path = format!("/rollouts{}", staged.path);

    let started = act_as_promised(&staged, &path, &json!({"action": "promote"})).await;
    assert_eq!(promised(&started, "after"), ["red", "blue"]);
    assert_eq!(started["applications"][0]["stages"], json!(["canary"]));
    assert_eq!([&started["needs"], &started["stage"]], ["nobody", "canary"]);

    let early = dry_run(&staged, &path, &json!({"action": "promote"})).await;
    assert_eq!(early["needs"], "secondPublisher");

    let aborted = act_as_promised(&staged, &path, &json!({"action": "abort"})).await;
    assert_eq!(promised(&aborted, "after"), ["blue", "blue"]);
    assert_eq!(aborted["delivery"], "Failed");
}

#[tokio::test(flavor = "multi_thread")]
async fn decision_shows_a_change_of_a_child_only_to_its_readers() {
    // The child's change joins the parent's rollout only if it may depend on a change that is withheld there.
    let staged = Staged::new(schema(json!({"dependentRequired": {"host": ["port"]}}))).await;
    let child = &staged.tree.child;
    staged.tree.publish(&staged.path, json!({"port": 80})).await;
    staged.tree.publish(child, json!({"shade": "dark"})).await;
    staged.step(RolloutStep::Start).await;
    staged.finish().await;
    staged.step(RolloutStep::Start).await;
    let (path, body) = (format!("/rollouts{}", staged.path), json!({"action": "abort"}));

    let plan = dry_run(&staged, &path, &body).await;
    let audiences = plan["applications"].as_array().expect("a list");
    let canary = audiences.iter().find(|it| it["namespace"] == child.as_str());
    let served = &canary.expect("the child's readers")["keys"][0];
    assert_eq!(served["before"]["value"], "dark", "{plan}");
    assert_eq!(served["after"], Value::Null, "{plan}");

    let own_roles = json!({"inheritRoles": false, "roles": {"admin": ["user:corp/amy", "user:corp/abe"]}});
    staged.tree.govern(child, own_roles).await;
    let plan = dry_run(&staged, &path, &body).await.to_string();
    assert!(!plan.contains("shade") && !plan.contains(child.as_str()), "{plan}");
    let rollout = staged.tree.user("pat").get(&path).await;
    rollout.assert_status(200);
    rollout.assert_omits("shade");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_of_a_temporary_value_uncovers_the_one_beneath() {
    let staged = Staged::new(json!({})).await;
    let mut last = Value::Null;
    for (colour, period) in [("debug", "2h"), ("trace", "1h")] {
        let body = merged(changes(json!({"colour": colour})), json!({"expiresAfter": period}));
        last = staged.tree.publish_body(&staged.path, body).await;
        staged.step(RolloutStep::Start).await;
        staged.finish().await;
    }
    let (path, body) = undo_of(&last);
    let plan = act_as_promised(&staged, &path, &body).await;
    assert_eq!(promised(&plan, "after"), ["debug", "debug"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_is_refused_after_an_unseen_version() {
    let staged = Staged::new(json!({})).await;
    let instant = json!({"workflow": {"rollback": "instant"}});
    staged.tree.govern(&staged.path, instant).await;
    staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    let (path, body) = (format!("/rollback{}/colour", staged.path), json!({"toVersion": 1}));
    let seen = dry_run(&staged, &path, &body).await;

    staged.tree.publish(&staged.path, json!({"colour": "green"})).await;
    post(&staged, &path, &digest_of(&seen), &body).await.assert_status(412);
    assert_eq!(staged.tree.effective(&staged.path, "colour").await, "green");
    act_as_promised(&staged, &path, &body).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn submission_shows_that_the_rollout_will_queue_it() {
    let staged = Staged::new(json!({})).await;
    let body = merged(changes(json!({"colour": "red"})), json!({"namespace": staged.path}));
    let response = post(&staged, "/publish-requests", "dryRun=true&readers=true", &body).await;
    response.assert_status(200);
    let plan = response.json();
    assert_eq!([&plan["needs"], &plan["delivery"]], ["approvals", "Queued"]);
    assert_eq!(promised(&plan, "after"), ["blue", "blue"]);
    assert_eq!(plan["published"]["keys"][0]["after"]["value"], "red");
}

#[tokio::test(flavor = "multi_thread")]
async fn editor_of_a_child_does_not_learn_the_names_of_the_parents_stages() {
    let tree = Tree::new(roles(), json!({"roles": {"editor": users(&["dry-run-editor"])}})).await;
    let path = tree.parent.clone();
    let staged = Staged::enable(tree, path, canary_stage()).await;
    staged.start(json!({"colour": "red"})).await;

    let body = merged(
        changes(json!({"colour": "green"})),
        json!({"namespace": staged.tree.child}),
    );
    let editor = staged.tree.user("dry-run-editor");
    let response = editor.post("/publish-requests?dryRun=true&readers=true", body).await;
    response.assert_status(200);
    assert_eq!(response.json()["applications"][0]["stages"], json!(["1"]));
    assert!(!response.text.contains("canary"), "{}", response.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_is_masked() {
    let staged = Staged::new(encrypted("colour")).await;
    staged.start(json!({"colour": "hunter2"})).await;
    let plan = dry_run(
        &staged,
        &format!("/rollouts{}", staged.path),
        &json!({"action": "abort"}),
    )
    .await;
    assert_eq!(plan["applications"][0]["keys"][0]["before"]["omitted"], "secret");
    assert!(!plan.to_string().contains("hunter2"));
}
