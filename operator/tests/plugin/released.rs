//! Runs the plugin and both audit verifiers of the release in `CONFMAN_RELEASED` against a node of this build.
//!
//! Early tools already fail on some of what 0.4.0 writes. Each history therefore also runs on a node of that release, from
//! `CONFMAN_BASELINE`, and a tool may complain only as it does there. Each gets new clusters, so that a known complaint
//! about one history cannot hide a new one about another.

mod histories;
mod shop;
mod unreviewed;

use std::collections::BTreeSet;
use std::path::PathBuf;

use reqwest::Method;
use serde_json::json;

use self::shop::Shop;
use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

const PLUGIN: &str = r#""$CONFMAN_RELEASED"/kubectl-confman"#;
const PLUGIN_READS: [&str; 6] = [
    "get /shop/colour",
    "history /shop/colour",
    "tree /",
    "audit / --limit 1000",
    "audit / --verify",
    "status",
];
const VERIFIERS: [&str; 2] = ["confman-node audit verify", "audit-verifier"];

/// What a released tool has printed, and its exit code.
#[derive(Debug)]
struct ToolRun {
    command: String,
    screen: String,
    code: Option<i32>,
}

impl ToolRun {
    /// Returns the independent verifier's objections, without the words that differ between clusters, such as IDs.
    fn objections(&self) -> Vec<String> {
        let mut objections = Vec::new();
        for line in self.screen.lines().filter(|line| line.starts_with("line ")) {
            let words: Vec<_> = line
                .split(' ')
                .filter(|word| !word.contains(char::is_numeric))
                .collect();
            objections.push(words.join(" "));
        }
        objections
    }

    /// Counts the events to which the independent verifier has no objection. The same commands can write more events
    /// than on the baseline, such as one ending for each activation, which verifiers before 0.4.0 never understood.
    fn accepted_events(&self) -> usize {
        let total = self
            .screen
            .lines()
            .find_map(|line| line.strip_prefix("events: ")?.split(',').next()?.parse().ok());
        let objected: BTreeSet<_> = self
            .screen
            .lines()
            .filter_map(|line| line.strip_prefix("line ")?.split(':').next())
            .collect();
        total.unwrap_or(objected.len()).saturating_sub(objected.len())
    }

    fn is_no_worse_than(&self, baseline: &Self) -> bool {
        let known = baseline.objections();
        let found = self.objections();
        let are_known = self.accepted_events() >= baseline.accepted_events()
            && found.iter().all(|objection| known.contains(objection));
        self.code == Some(0) || (self.code == baseline.code && are_known)
    }
}

async fn run_tools(shop: &Shop) -> Vec<ToolRun> {
    let export = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&export, shop.export_audit().await).expect("the export can be written");
    let path = export.path().display();
    let reads = PLUGIN_READS.map(|read| format!("{PLUGIN} {read} --api-key {OPS_API_KEY}"));
    let verifications = VERIFIERS.map(|verifier| format!(r#""$CONFMAN_RELEASED"/{verifier} '{path}'"#));
    let terminal = shop.cluster.terminal();
    let mut runs = Vec::new();
    for command in reads.into_iter().chain(verifications) {
        let (screen, code) = terminal.capture(&command);
        assert_ne!(code, Some(127), "{screen}");
        runs.push(ToolRun { command, screen, code });
    }
    runs
}

async fn assert_no_new_complaint(history: impl AsyncFn(&Shop)) {
    assert_no_new_complaint_about(async |binary| {
        let shop = Shop::start(binary).await;
        Box::pin(history(&shop)).await;
        shop
    })
    .await;
}

/// For a history that starts its own shop from the given node binary.
async fn assert_no_new_complaint_about(history: impl AsyncFn(Option<PathBuf>) -> Shop) {
    let directory = PathBuf::from(std::env::var_os("CONFMAN_BASELINE").expect("CONFMAN_BASELINE is set"));
    let baseline = Box::pin(history(Some(directory.join("confman-node")))).await;
    let current = Box::pin(history(None)).await;
    let known = run_tools(&baseline).await;
    for (run, known) in run_tools(&current).await.iter().zip(&known) {
        assert!(run.is_no_worse_than(known), "{run:#?}\nOn the baseline: {known:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn every_tool_accepts_plain_history() {
    let shop = Shop::start(None).await;
    for run in run_tools(&shop).await {
        assert_eq!(run.code, Some(0), "{}: {}", run.command, run.screen);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn plugin_submits_and_approves() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    assert_shows(
        &terminal.capture(&format!("{PLUGIN} submit payments/colour red")),
        0,
        &[],
    );
    let approved = terminal.capture_confirmed(&format!("{PLUGIN} approve --context bob"));
    assert_shows(&approved, 0, &["published"]);
    assert_shows(&terminal.capture("kubectl confman get payments/colour"), 0, &["red"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn update_by_released_client_keeps_rollout_rules() {
    let shop = Shop::start(None).await;
    shop.enable_rollout().await;
    let mut expected = shop.settings().await;
    assert_eq!(expected["rollout"]["stages"][0]["name"], "canary");
    let terminal = shop.cluster.terminal();

    // Of the plugin's commands, only those for freezes write settings back, and they came with 0.4.0.
    if terminal.capture(&format!("{PLUGIN} freeze --help")).1 == Some(0) {
        let freeze = format!("{PLUGIN} freeze /shop -m sale --no-kubernetes --api-key {OPS_API_KEY}");
        assert_shows(&terminal.capture(&freeze), 0, &["is frozen"]);
        expected["governance"]["freeze"] = json!({"reason": "sale"});
        assert_eq!(shop.settings().await, expected);
    }

    // A program that uses the release's Rust client fails on unknown settings, and writes back those that it has read.
    let (printed, _) = terminal.capture(&format!("{PLUGIN} --version"));
    let version = printed.split_whitespace().last().expect("a version");
    let client = shop.ada.with_client_of(version);
    let mut settings = client.get("/namespaces/shop").await["settings"].take();
    let knows_rollout = !["0.1.0", "0.2.0", "0.3.0", "0.4.0"].contains(&version);
    assert_eq!(settings.get("rollout").is_some(), knows_rollout);
    settings["description"] = json!("the shop");
    client.send(Method::PUT, "/namespaces/shop", settings).await;
    expected["description"] = json!("the shop");
    assert_eq!(shop.settings().await, expected);
    let pending = shop.ada.get("/publish-requests?state=PendingReview").await;
    assert_eq!(pending["items"], json!([]), "no removal waits for approval");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_full_exports_and_current_clients_get_rests_on() {
    let shop = Shop::start(None).await;
    let earlier = shop
        .submit_and_approve(json!({"value": "red", "undoWindow": "1h"}))
        .await;
    let later = shop
        .submit_and_approve(json!({"value": "green", "undoWindow": "1h"}))
        .await;
    shop.ada.decide(&later, "undo").await;
    assert!(shop.export_audit().await.contains(r#""filtered":false"#));
    shop.ada.decide(&earlier, "undo").await;

    let default = shop.export_audit().await;
    assert!(
        default.contains(r#""filtered":true"#) && !default.contains("restsOn"),
        "{default}"
    );
    let full = shop.export("/audit?full=true").await;
    assert!(
        full.contains(r#""filtered":false"#) && full.contains(r#""restsOn":1"#),
        "{full}"
    );
    for (version, is_shown) in [("0.1.0", false), ("0.4.0", false), ("0.5.0", true)] {
        for path in ["/audit/shop", "/audit/shop?values=true"] {
            let page = shop.ada.with_client_of(version).get(path).await;
            let change = &page["items"][0]["change"];
            assert_eq!(change["newVersion"], 5, "{version} {path}");
            assert_eq!(change.get("restsOn").is_some(), is_shown, "{version} {path}");
        }
    }
    let verify = format!("kubectl confman audit / --verify --api-key {OPS_API_KEY}");
    assert_shows(&shop.cluster.terminal().capture(&verify), 0, &[", 0 of them not shown"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_beneath_a_temporary_value_is_exported_so_that_released_verifiers_accept_it() {
    let shop = Shop::start(None).await;
    let harmful = shop
        .submit_and_approve(json!({"value": "red", "undoWindow": "1h"}))
        .await;
    shop.submit_and_approve(json!({"value": "green", "expiresAfter": "1h"}))
        .await;
    shop.ada.decide(&harmful, "undo").await;

    let default = shop.export_audit().await;
    assert!(
        default.contains(r#""filtered":true}"#) && !default.contains("undoes"),
        "{default}"
    );
    for (path, flags) in [
        ("/audit?full=true", r#""filtered":true,"allVersions":true}"#),
        ("/audit?full=true&action=config.published", r#""filtered":true}"#),
    ] {
        let export = shop.export(path).await;
        assert!(export.contains(flags) && export.contains(r#""undoes":2"#), "{export}");
    }
    let page = shop.ada.with_client_of("0.4.0").get("/audit/shop").await;
    assert_eq!(page["items"][0]["change"].get("undoes"), None);
}
