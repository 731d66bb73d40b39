//! `encryption-keys`: a plain secret is encrypted, and then its key is rotated and retired.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::core::v1::Secret;
use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

const OLD: &str = "old:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n";
const NEW: &str = "new:HxwdGhsYGRYXFBUSExAREA8ODQwLCgkIBwYFBAMCAQA=\n";

#[tokio::test(flavor = "multi_thread")]
async fn key_is_rotated_and_retired_without_losing_values() {
    let cluster = Cluster::with_encryption_keys(OLD).await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let keys = |line: &str| {
        let (screen, code) = run(&format!("encryption-keys {line} --context platform"));
        (screen.split_whitespace().collect::<Vec<_>>().join(" "), code)
    };
    let await_keys = async |is_done: fn(&str) -> bool| {
        eventually("the nodes report the change", async || {
            let (screen, _) = keys("");
            ensure(is_done(&screen), screen)
        })
        .await;
    };
    assert_shows(&run("submit payments/token hunter2 --credentials allow"), 0, &[]);
    assert_shows(&confirm("approve --context bob"), 0, &["published"]);
    let schema = json!({"properties": {"token": {"x-confman-encrypted": true}}}).to_string();
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let patch = json!({"spec": {"schema": {"inline": schema}, "roles": {"secretReader": ["user:ada"]}}});
    namespaces.merge("payments", &patch).await.expect("platform governs");
    eventually("the schema is in force", async || {
        // The role needs a second admin.
        confirm("approve namespace/payments --context bob");
        let (screen, _) = keys("payments");
        ensure(
            screen.contains("versions: 1") && screen.contains("reencrypt /teams/payments"),
            screen,
        )
    })
    .await;
    eventually("ada reads secrets", async || {
        confirm("approve namespace/payments --context bob");
        let (screen, code) = run("get payments/token --show-secrets");
        ensure(code == Some(0), screen)
    })
    .await;
    assert_shows(&keys("reencrypt /teams/payments"), 0, &["old yes 1"]);
    assert_shows(&keys("retire old"), 3, &["is the current key"]);

    let secrets = cluster.world.api::<Secret>("admin").await;
    let patch = json!({"stringData": {"keys": format!("{NEW}{OLD}")}});
    let both = secrets.merge("sealing", &patch).await.expect("it can be changed");
    cluster.nodes.mount(&both, "sealing");
    await_keys(|screen| screen.contains("new yes 0 0 old no 1")).await;
    assert_shows(&keys("retire old"), 3, &["still in use", "reencrypt /"]);
    assert_shows(&keys("retire other"), 4, &["they have new, old"]);
    assert_shows(&keys("reencrypt"), 0, &["new yes 1", "old no 0 0"]);

    let direct = run(&format!(
        "encryption-keys retire old --no-kubernetes --api-key {OPS_API_KEY}"
    ));
    assert_shows(&direct, 0, &["backups", "line that starts with `old:`"]);
    let denied = run("encryption-keys retire old --yes --context bob");
    assert_shows(&denied, 3, &["cannot remove the line `old:"]);
    assert_shows(&keys("retire old"), 2, &["add --yes"]);
    let retired = confirm("encryption-keys retire old --context platform");
    assert_shows(&retired, 0, &["Keep a copy", "Removed old from Secret sealing"]);
    assert!(
        !retired.0.contains("AAEC") && !retired.0.contains("Hxwd"),
        "{}",
        retired.0
    );
    let secret = secrets.must_get("sealing").await;
    assert_eq!(secret.data.as_ref().expect("entries")["keys"].0, NEW.as_bytes());
    cluster.nodes.mount(&secret, "sealing");
    await_keys(|screen| screen.contains("new yes 1") && !screen.contains("old")).await;
    assert_shows(&run("get payments/token --show-secrets"), 0, &["hunter2"]);
}
