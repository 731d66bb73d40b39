//! Order, syntax and unnamed list items count in aborts, reviews, reverts and promotions.

use serde_json::{Value, json};

use super::places::{abort_beneath, assert_serves};
use super::promotion::plan;
use super::site::{PARENT, Site, assert_warns, items, way_back};
use crate::inheritance::tree::changes;

const TEAM: &str = "- source_labels: [team]\n  regex: shop\n  action: keep\n";
const ZONE: &str = "- source_labels: [zone]\n  regex: test\n  action: drop\n";
const PHASE: &str = "- source_labels: [phase]\n  regex: Failed\n  action: drop\n";

fn rules(rules: &[&str]) -> Value {
    json!({"prometheus.yml": format!("relabel_configs:\n{}", rules.concat())})
}

fn fluentd(level: &str, patterns: [&str; 2]) -> Value {
    let matches = patterns.map(|pattern| format!("<match {pattern}>\n  @type file\n</match>\n"));
    json!({"fluent.conf": format!("<system>\n  log_level {level}\n</system>\n{}", matches.concat())})
}

fn nginx(level: &str, last_line: &str) -> Value {
    json!({"nginx.conf": format!("error_log stderr {level};\nhttp {{\n  server {{\n    listen 80;\n  }}\n{last_line}")})
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_stops_edit_that_keeps_an_order_a_typo_or_a_removed_item() {
    let (right, wrong) = (["audit.**", "**"], ["**", "audit.**"]);
    for [good, bad, later] in [
        [fluentd("info", right), fluentd("info", wrong), fluentd("debug", wrong)],
        [nginx("info", "}\n"), nginx("info", ""), nginx("debug", "")],
        [rules(&[TEAM, PHASE]), rules(&[TEAM]), rules(&[TEAM, ZONE])],
    ] {
        let (site, request) = abort_beneath(&good, bad.clone(), later.clone()).await;
        assert_serves(&site, &good).await;
        let page = site.on_screen(&request).await;
        assert!(way_back(&page).is_some(), "{page}");

        let site = Site::staged(good, json!({})).await;
        site.publish_and_abort(PARENT, bad).await;
        assert_warns(&site.open(PARENT, changes(later)).await, "FailedBefore");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_of_a_new_first_item_is_not_held() {
    let (typo, fix) = (ZONE.replace("test", "tset"), rules(&[ZONE, TEAM, PHASE]));
    let (site, _) = abort_beneath(&rules(&[TEAM, PHASE]), rules(&[&typo, TEAM, PHASE]), fix.clone()).await;
    assert_serves(&site, &fix).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_with_an_inline_condition_does_not_repeat_another() {
    let haproxy = |paths: [&str; 4]| {
        let paths = paths.iter().filter(|path| !path.is_empty());
        let rules: Vec<_> = paths
            .map(|path| format!("  http-request deny if {{ path_beg /{path} }}\n"))
            .collect();
        json!({"haproxy.cfg": format!("frontend web\n  bind :80\n{}  default_backend shop\n", rules.concat())})
    };
    let site = Site::staged(haproxy(["", "b", "c", "d"]), json!({})).await;
    site.publish_and_abort(PARENT, haproxy(["a", "b", "c", "d"])).await;
    let shown = site.open(PARENT, changes(haproxy(["b", "x", "c", "d"]))).await;
    assert!(!shown["warnings"].to_string().contains("repeats"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_follows_an_item_that_has_shifted() {
    let harmed = PHASE.replace("Failed", "Running");
    let site = Site::with_values(rules(&[TEAM, PHASE])).await;
    let request = site.publish(PARENT, rules(&[TEAM, &harmed])).await;
    site.publish(PARENT, rules(&[ZONE, TEAM, &harmed])).await;
    site.publish_body(PARENT, json!({"reverts": request["id"]})).await;
    assert_serves(&site, &rules(&[ZONE, TEAM, PHASE])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_an_order_restores_it_or_shows_the_conflict() {
    let [reject, allow, added] = ["intern 0.0.0.0/0 reject", "all 10.0.0.0/8 md5", "ci 10.1.0.0/16 md5"];
    let hba = |rules: &[&str]| json!({"pg_hba.conf": format!("local all all peer\nhost all {}\n", rules.join("\nhost all "))});
    let site = Site::with_values(hba(&[reject, allow])).await;
    let request = site.publish(PARENT, hba(&[allow, reject])).await;
    site.publish(PARENT, hba(&[allow, added, reject])).await;
    assert_eq!(site.on_screen(&request).await["delivery"]["state"], "Delivered");
    if let Err(refusal) = site.try_publish(PARENT, json!({"reverts": request["id"]})).await {
        assert!(
            refusal["conflicts"][0]["text"].to_string().contains("<<<<<<<"),
            "{refusal}"
        );
        return;
    }
    let served = site.served("pg_hba.conf").await[1].to_string();
    assert!(
        served.find(reject) < served.find(allow) && served.contains(added),
        "{served}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn conflict_of_a_promotion_has_only_the_lines_of_the_request() {
    let spring = |site: &str, added: &str| {
        json!({"application.yml": format!(
            "db:\n  url: {site}-db\nupstreams:\n  - url: {site}-api\n    weight: 1\n{added}log: info\nmail:\n  host: {site}-mail\n"
        )})
    };
    let apache = |path: &str, rule: &str| json!({"httpd.conf": format!("Listen 80\n<Location /{path}>\nRequire all {rule}\n</Location>\n")});
    for ([before, after, target], line) in [
        (
            [
                spring("staging", ""),
                spring("staging", "    timeout: 5\n"),
                spring("prod", ""),
            ],
            "    timeout: 5",
        ),
        (
            [
                apache("staging", "denied"),
                apache("staging", "granted"),
                apache("admin", "denied"),
            ],
            "Require all granted",
        ),
    ] {
        let (staging, production) = (Site::with_values(before).await, Site::with_values(target).await);
        let request = staging.publish(PARENT, after).await;
        let planned = plan(&staging.tree, &request, &production.paths[PARENT]).await;
        assert!(items(&planned["changes"]).is_empty(), "{planned}");
        let marked = planned["conflicts"][0]["file"]["text"].as_str().expect("a file");
        assert!(
            marked.contains(&format!("=======\n{line}\n>>>>>>>")) && !marked.contains("staging"),
            "{marked}"
        );
    }
}
