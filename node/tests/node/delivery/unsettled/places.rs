//! A change is an edit at a place, measured from the last good value: for aborts, reviews, reverts and promotions alike.

use serde_json::{Value, json};

use super::promotion::{assert_refused, plan};
use super::site::{PARENT, Site, assert_warns, diff_replaces, items, way_back};
use crate::inheritance::tree::{changes, field_values, merged, warnings};

const YAML: &str = "application.yml";
const PROPERTIES: &str = "application.properties";
const NGINX: &str = "nginx.conf";

fn weights(blue: u8, green: u8, level: &str) -> Value {
    json!({YAML: format!(
        "blue:\n  host: blue.shop\n  weight: {blue}\ngreen:\n  host: green.shop\n  weight: {green}\n\
         log:\n  format: json\n  level: {level}\n"
    )})
}

fn flags(payments: bool, newsletter: bool) -> Value {
    json!({YAML: format!(
        "payments:\n  enabled: {payments}\n  retries: 3\nnewsletter:\n  sender: shop\n  enabled: {newsletter}\n"
    )})
}

fn properties(first: &str, last: &str) -> Value {
    json!({PROPERTIES: format!("{first}\nserver.port=8080\nshop.name=corner\nshop.currency=EUR\n{last}\n")})
}

/// Lists good files, each with a bad edit, a later edit that keeps it, and the later edit alone.
fn kept_edits() -> [[Value; 4]; 2] {
    [
        [
            weights(100, 0, "info"),
            weights(0, 100, "info"),
            weights(0, 100, "debug"),
            weights(100, 0, "debug"),
        ],
        [
            flags(true, false),
            flags(false, false),
            flags(false, true),
            flags(true, true),
        ],
    ]
}

/// Lists good values, half of a change and all of it: as keys, and as a file.
fn completed_changes() -> [[Value; 3]; 2] {
    let steps = [("old", 1), ("new", 1), ("new", 2)];
    [
        steps.map(|(host, port)| json!({"host": host, "port": port})),
        steps.map(|(host, port)| properties(&format!("host={host}"), &format!("port={port}"))),
    ]
}

pub(super) async fn assert_serves(site: &Site, values: &Value) {
    assert_eq!(json!(site.views(PARENT).await), json!([values, values]));
}

/// Publishes `later` while the canary has `bad`, aborts that, and promotes what is queued. Returns the request of `bad`.
pub(super) async fn abort_beneath(good: &Value, bad: Value, later: Value) -> (Site, Value) {
    let site = Site::staged(good.clone(), json!({})).await;
    let request = site.publish(PARENT, bad).await;
    site.decide(PARENT, "promote", &request).await;
    site.publish(PARENT, later).await;
    site.decide(PARENT, "abort", &request).await;
    site.deliver_all(PARENT).await;
    (site, request)
}

/// Publishes three versions without a rollout, and returns the request of the second.
async fn publish_in_turn(good: Value, bad: Value, later: Value) -> (Site, Value) {
    let site = Site::with_values(good).await;
    let request = site.publish(PARENT, bad).await;
    site.publish(PARENT, later).await;
    (site, request)
}

/// Returns the values that promoting `request` would submit.
async fn promoted(from: &Site, request: &Value, to: &Site) -> Value {
    let planned = plan(&from.tree, request, &to.paths[PARENT]).await;
    assert_eq!(planned["conflicts"], json!([]));
    let mut values = json!({});
    for change in items(&planned["changes"]) {
        values[change["key"].as_str().expect("a key")] = change["after"]["value"].clone();
    }
    values
}

/// Reverts `request`, and returns the file that is then served. If it still has the line `left`, author and reviewer must
/// have been told.
async fn revert_file(site: &Site, request: &Value, key: &str, left: &str) -> String {
    let response = site
        .tree
        .submit(&site.paths[PARENT], json!({"reverts": request["id"]}))
        .await;
    let submitted = response.json();
    response.assert_status(201);
    let shown = site.on_screen(&submitted).await;
    site.approve(shown.clone()).await.expect("the revert is published");
    let file = site.served(key).await[1].as_str().expect("text").to_owned();
    if file.contains(left) {
        for page in [submitted, shown] {
            assert!(
                page["warnings"].to_string().contains(key),
                "{left} stays unannounced: {page}"
            );
        }
    }
    file
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_stops_edit_that_keeps_swapped_or_repeated_values() {
    for [good, bad, later, _] in kept_edits() {
        let (site, request) = abort_beneath(&good, bad, later).await;
        assert_serves(&site, &good).await;
        let page = site.on_screen(&request).await;
        assert!(way_back(&page).is_some(), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn review_shows_aborted_swap_and_is_silent_without_it() {
    for [good, bad, later, clean] in kept_edits() {
        let site = Site::staged(good.clone(), json!({})).await;
        site.publish_and_abort(PARENT, bad).await;
        let shown = site.open(PARENT, changes(later)).await;
        assert_warns(&shown, "FailedBefore");
        assert!(diff_replaces(&shown, &good[YAML]), "{shown}");
        let shown = site.open(PARENT, changes(clean)).await;
        assert!(!warnings(&shown).contains(&"FailedBefore"), "{shown}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_line_in_another_section_is_no_failure() {
    let site = Site::staged(flags(true, true), json!({})).await;
    let bad = site.publish_and_abort(PARENT, flags(false, true)).await;
    site.publish_and_deliver(PARENT, json!({"reverts": bad["id"]})).await;
    let shown = site.open(PARENT, changes(flags(true, false))).await;
    assert!(!warnings(&shown).contains(&"FailedBefore"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn kept_swap_is_delivered_and_can_be_reverted() {
    for [good, bad, later, clean] in kept_edits() {
        let (site, request) = publish_in_turn(good, bad, later).await;
        let page = site.on_screen(&request).await;
        assert_eq!(page["delivery"]["state"], "Delivered");
        site.take(way_back(&page).expect("a revert is offered"))
            .await
            .expect("it is published");
        assert_serves(&site, &clean).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn review_shows_aborted_removal_when_the_rest_is_taken_back() {
    let good = properties("db.pool=50\nauth=on", "level=info");
    let site = Site::staged(good.clone(), json!({})).await;
    site.publish_and_abort(PARENT, properties("db.pool=50", "level=debug"))
        .await;
    let shown = site.open(PARENT, changes(properties("db.pool=50", "level=info"))).await;
    assert_warns(&shown, "FailedBefore");
    assert!(diff_replaces(&shown, &good[PROPERTIES]), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_two_keys_does_not_forget_removed_line() {
    let nginx = [("  deny all;\n", 10), ("", 20), ("", 30)].map(|(deny, timeout)| {
        json!({NGINX: format!("location /admin {{\n  allow 10.0.0.0/8;\n{deny}}}\ngzip on;\nkeepalive_timeout \
                               {timeout};\n")})
    });
    let spring = [
        properties("db.pool=50\nauth=on", "level=info"),
        properties("db.pool=50", "level=debug"),
        properties("db.pool=50", "level=warn"),
    ];
    for (key, [good, bad, later], removed, left) in [
        (NGINX, nginx, "deny all;", "keepalive_timeout 30;"),
        (PROPERTIES, spring, "auth=on", "level=warn"),
    ] {
        let (good, bad) = (merged(good, json!({"workers": 4})), merged(bad, json!({"workers": 8})));
        let (site, request) = publish_in_turn(good, bad, later).await;
        let file = revert_file(&site, &request, key, left).await;
        assert!(file.contains(removed), "{file}");
        assert_eq!(site.served("workers").await, [4, 4]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_names_the_edited_value_that_it_leaves() {
    let (site, request) = publish_in_turn(
        properties("db.pool=50", "log.level=info"),
        properties("db.pool=2", "log.level=debug"),
        properties("db.pool=3", "log.level=debug"),
    )
    .await;
    let file = revert_file(&site, &request, PROPERTIES, "db.pool=3").await;
    assert_eq!(properties("db.pool=3", "log.level=info")[PROPERTIES], file);
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_line_that_has_moved_is_a_conflict_at_its_new_place() {
    let (site, request) = publish_in_turn(
        properties("db.pool=50", "log.level=info"),
        properties("db.schema=recreate\ndb.pool=50", "log.level=info"),
        properties("db.pool=50", "log.level=info\ndb.schema=recreate"),
    )
    .await;
    let refusal = site.try_publish(PARENT, json!({"reverts": request["id"]})).await;
    let conflicts = &refusal.expect_err("somebody must choose the lines")["conflicts"];
    assert_eq!(field_values(conflicts, "key"), [PROPERTIES]);
    let marked = "log.level=info\n<<<<<<< ours\ndb.schema=recreate\n=======\n>>>>>>> theirs";
    assert_eq!(conflicts[0]["text"], properties("db.pool=50", marked)[PROPERTIES]);
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_into_another_block_is_a_conflict() {
    let file = |path: &str, rule: &str| json!({NGINX: format!("gzip on;\nlocation {path} {{\n  {rule} all;\n}}\n")});
    let staging = Site::with_values(file("/preview", "deny")).await;
    let production = Site::with_values(file("/admin", "deny")).await;
    let request = staging.publish(PARENT, file("/preview", "allow")).await;
    let planned = plan(&staging.tree, &request, &production.paths[PARENT]).await;
    assert_eq!(planned["changes"], json!([]));
    assert_eq!(field_values(&planned["conflicts"], "key"), [NGINX]);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_stays_reverted_when_another_line_takes_its_place() {
    let file = |last: &str| properties("db.pool=50", &format!("log.level=info{last}"));
    let site = Site::with_values(file("")).await;
    let request = site.publish(PARENT, file("\ndb.schema=recreate")).await;
    site.publish_body(PARENT, json!({"reverts": request["id"]})).await;
    site.publish(PARENT, file("\ncache.ttl=60")).await;
    assert_refused(&site.tree, &request, "was reverted").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_carries_all_of_a_fix() {
    let pools = [5, 500, 50].map(|pool| json!({"pool": pool}));
    for [good, bad, fixed] in completed_changes().into_iter().chain([pools]) {
        let staging = Site::staged(good.clone(), json!({})).await;
        staging.publish_and_abort(PARENT, bad).await;
        let fix = staging.publish_and_deliver(PARENT, changes(fixed.clone())).await;
        let production = Site::with_values(good).await;
        assert_eq!(promoted(&staging, &fix, &production).await, fixed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_includes_value_that_the_target_has_aborted() {
    for [good, half, whole] in completed_changes() {
        let staging = Site::with_values(good.clone()).await;
        let request = staging.publish(PARENT, whole.clone()).await;
        let production = Site::staged(good, json!({})).await;
        production.publish_and_abort(PARENT, half).await;
        assert_eq!(promoted(&staging, &request, &production).await, whole);
        assert_warns(&production.open(PARENT, changes(whole)).await, "FailedBefore");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_fix_returns_to_what_applications_had() {
    for [good, half, whole] in completed_changes() {
        let site = Site::staged(good.clone(), json!({})).await;
        site.publish_and_abort(PARENT, half).await;
        let fix = site.publish_and_deliver(PARENT, changes(whole)).await;
        site.publish_and_deliver(PARENT, json!({"reverts": fix["id"]})).await;
        assert_serves(&site, &good).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_that_adds_what_was_missing_does_not_erase_the_failure() {
    for [good, half, whole] in completed_changes() {
        let site = Site::staged(good, json!({})).await;
        let bad = site.publish_and_abort(PARENT, half).await;
        site.publish_and_deliver(PARENT, changes(whole)).await;
        assert_ne!(site.on_screen(&bad).await["delivery"]["state"], "Delivered");
        assert_refused(&site.tree, &bad, "failed or was aborted").await;
    }
}
