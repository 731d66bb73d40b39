//! Tests backups to S3, Google Cloud Storage and Azure Blob Storage. Every test passes credentials and a loopback
//! endpoint, so no client falls back to a cloud metadata service.

mod azurite;
mod gateway;
mod total_loss;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::cluster::{BackupView, BackupsView};
use confman_launcher::wait::{ensure, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use self::azurite::Azurite;
use self::gateway::Gateway;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::proxy::Proxy;
use crate::harness::s3::{ACCESS_KEY_ID, S3Server, SECRET_ACCESS_KEY};
use crate::observability::metrics::{metric, wait_metric};
use crate::replication::status::start_admin_cluster;
use crate::storage::continuous::{await_error, await_shipped, continuous};
use crate::storage::recovery::{
    assert_output_contains, assert_succeeded, back_up, new_cluster, put, run_node_command, send_request, start, value,
};

type Environment = Vec<(&'static str, String)>;

/// Starts one node that takes backups only on demand and retains one.
async fn cluster(environment: &Environment) -> Cluster {
    let mut settings = Settings::nodes(1).direct_writes();
    settings.environment.clone_from(environment);
    let settings = settings.with_env("CONFMAN_BACKUP_INTERVAL_SECONDS", "0");
    start_admin_cluster(settings.with_env("CONFMAN_BACKUP_KEEP", "1")).await
}

async fn backups(cluster: &Cluster) -> Vec<BackupView> {
    let listed = cluster.api(0).get("/admin/backups").await;
    let listed: BackupsView = serde_json::from_str(&listed.text).expect("a list");
    listed.items
}

async fn prune_error(cluster: &Cluster) -> Option<String> {
    let status = cluster.status(0).await.expect("the node answers");
    status.backup.prune_failed.map(|failed| failed.error)
}

/// Takes a small backup, replaces it with one that needs a multipart upload, and restores that.
async fn back_up_prune_and_restore(environment: &Environment) {
    let old = cluster(environment).await;
    back_up(&old).await;
    let large = "v".repeat(1_000_000);
    for number in 0..9 {
        put(&old, "large", format!("{number}{large}")).await;
    }
    put(&old, "last", "kept").await;
    let second = back_up(&old).await;
    assert!(second.bytes > 9_000_000, "{second:?}");
    assert_eq!(prune_error(&old).await, None);
    assert_eq!(backups(&old).await, [second]);

    let mut new = new_cluster();
    assert_succeeded(&run_node_command(&new, &["restore"], environment));
    start(&mut new).await;
    assert_eq!(value(&new, "last").await, Some(json!("kept")));
}

#[tokio::test(flavor = "multi_thread")]
async fn s3_prunes_without_bulk_delete_and_reports_failures() {
    let gateway = Gateway::start().await;
    let cluster = cluster(&gateway.s3_environment()).await;
    let first = back_up(&cluster).await;
    gateway.deny(Some((Method::DELETE, &first.name)));
    back_up(&cluster).await;
    let error = prune_error(&cluster).await.expect("pruning failed");
    assert!(error.contains(&first.name) && error.contains("403"), "{error}");
    assert_eq!(metric(&cluster, 0, "confman_backup_prune_failures_total").await, Ok(1));
    assert_eq!(metric(&cluster, 0, "confman_backup_failures_total").await, Ok(0));

    let third = back_up(&cluster).await;
    assert_eq!(backups(&cluster).await, [first, third], "the second backup is pruned");

    gateway.deny(None);
    let fourth = back_up(&cluster).await;
    assert_eq!(prune_error(&cluster).await, None);
    assert_eq!(backups(&cluster).await, [fourth]);
}

#[tokio::test(flavor = "multi_thread")]
async fn incomplete_backup_is_deleted_before_next_upload() {
    let gateway = Gateway::start().await;
    let cluster = cluster(&gateway.s3_environment()).await;
    let leftover = format!("backups/confman/{}/20200101T000000000Z-1/log", cluster.id);
    assert_eq!(gateway.request_upstream(Method::PUT, &leftover).await, 200);
    // Reject uploads, like a bucket that is over its quota.
    gateway.deny(Some((Method::PUT, "")));
    let failed = send_request(&cluster, Method::POST, "/admin/backup", None).await;
    failed.assert_status(500);
    assert_eq!(gateway.request_upstream(Method::GET, &leftover).await, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_longer_than_the_log_ends_with_new_backup_and_idle_cluster_uploads_nothing() {
    let gateway = Gateway::start().await;
    let environment = gateway.s3_environment();
    let old = start_admin_cluster(continuous(Settings::nodes(1).early_snapshots(), &environment)).await;
    await_shipped(&old, put(&old, "last", "before").await).await;
    let first = backups(&old).await;

    gateway.deny(Some((Method::PUT, "")));
    put(&old, "last", "during").await;
    await_error(&old, "403").await;
    for number in 0..10 {
        put(&old, "filler", number).await;
    }
    send_request(&old, Method::POST, "/admin/snapshot", None)
        .await
        .assert_status(200);
    old.wait_logged(0, "the log no longer has the next entry to ship").await;
    wait_metric(&old, 0, "confman_backup_lag_seconds", |lag| lag > 0).await;

    gateway.deny(None);
    await_shipped(&old, put(&old, "last", "after").await).await;
    assert_eq!(backups(&old).await.len(), first.len() + 1);
    wait_metric(&old, 0, "confman_backup_lag_seconds", |lag| lag == 0).await;
    let uploads = gateway.uploads();

    let mut new = new_cluster();
    assert_succeeded(&run_node_command(&new, &["restore"], &environment));
    start(&mut new).await;
    assert_eq!(value(&new, "last").await, Some(json!("after")));
    // Longer than the pause between two uploads.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert_eq!(gateway.uploads(), uploads);
}

#[tokio::test(flavor = "multi_thread")]
async fn archived_backups_stop_neither_the_schedule_nor_pruning_nor_restores() {
    let gateway = Gateway::start().await;
    let environment = gateway.s3_environment();
    let mut old =
        start_admin_cluster(continuous(Settings::nodes(1), &environment).with_env("CONFMAN_BACKUP_KEEP", "2")).await;
    await_shipped(&old, put(&old, "last", "archived").await).await;
    let archived = backups(&old).await.remove(0);
    old.kill(0);
    gateway.deny(Some((Method::GET, &archived.name)));

    old.start_ready(0).await;
    await_shipped(&old, put(&old, "last", "kept").await).await;
    let newest = backups(&old).await.remove(0);
    assert_ne!(newest, archived);
    for arguments in [&["restore"][..], &["restore", "--backup", &newest.name]] {
        assert_succeeded(&run_node_command(&new_cluster(), arguments, &environment));
    }
    let refused = run_node_command(&new_cluster(), &["restore", "--backup", &archived.name], &environment);
    assert_output_contains(&refused, "403");

    back_up(&old).await;
    let manifest = format!("backups/confman/{}/{}/backup.json", old.id, archived.name);
    assert_eq!(gateway.request_upstream(Method::GET, &manifest).await, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_setting_is_named_and_changed_secret_applies_without_restart() {
    let (s3, secret) = (
        S3Server::start().await,
        tempfile::tempdir().expect("a temporary folder"),
    );
    let write = |name: &str, text: String| std::fs::write(secret.path().join(name), text).expect("it can be written");
    write("AWS_ENDPOINT", s3.address.clone());
    write("AWS_ACCESS_KEY_ID", format!("{ACCESS_KEY_ID}\n"));
    write("AWS_SECRET_ACCESS_KEY", "the old key\n".to_owned());
    // As for Object Lock.
    write("AWS_CHECKSUM_ALGORITHM", "sha256\r\n".to_owned());
    let mut environment = s3.environment("s3://backups/confman");
    environment.push(("CONFMAN_BACKUP_CREDENTIALS_DIR", secret.path().display().to_string()));
    let cluster = start_admin_cluster(continuous(Settings::nodes(1), &environment)).await;

    await_error(&cluster, "AWS_ENDPOINT must be a URL").await;
    let refused = send_request(&cluster, Method::POST, "/admin/backup", None).await;
    refused.assert_contains("AWS_ENDPOINT must be a URL");
    wait_metric(&cluster, 0, "confman_backup_failures_total", |failures| failures > 0).await;

    write("AWS_ENDPOINT", format!("http://{} \n", s3.address));
    await_error(&cluster, "SignatureDoesNotMatch").await;
    write("AWS_SECRET_ACCESS_KEY", format!("{SECRET_ACCESS_KEY}\n"));
    await_shipped(&cluster, put(&cluster, "last", "kept").await).await;
    eventually("the error is gone", async || {
        let status = cluster.status(0).await.expect("the node answers").backup;
        ensure(status.current_error().is_none(), status)
    })
    .await;

    // Another store has no backup that the log could continue.
    let other = S3Server::start().await;
    write("AWS_ENDPOINT", format!("http://{}", other.address));
    let environment = other.environment("s3://backups/confman");
    eventually("the other store has a backup", async || {
        let restored = run_node_command(&new_cluster(), &["restore"], &environment);
        ensure(restored.status.success(), restored)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_use_egress_proxy() {
    let s3 = S3Server::start().await;
    let proxy = Proxy::start("s3.test", s3.address.parse().expect("an address")).await;
    let mut environment = s3.environment("s3://backups/confman");
    environment.extend(proxy.environment());
    // Only the proxy can resolve this name.
    environment.push(("AWS_ENDPOINT", "http://s3.test".to_owned()));
    let cluster = cluster(&environment).await;
    let taken = back_up(&cluster).await;
    assert_eq!(backups(&cluster).await, [taken]);
    assert!(!proxy.requests().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn gcs_works_with_service_account_key() {
    let gateway = Gateway::start().await;
    let email = "backups@project.iam.gserviceaccount.com";
    let rsa = include_str!("../../../oidc-testing/rsa-key.base64").trim();
    let pem = format!("-----BEGIN RSA PRIVATE KEY-----\n{rsa}\n-----END RSA PRIVATE KEY-----\n");
    let key = json!({"type": "service_account", "client_email": email, "private_key_id": "1", "private_key": pem});
    let environment = vec![
        ("CONFMAN_BACKUP_URL", "gs://backups/confman".to_owned()),
        ("GOOGLE_SERVICE_ACCOUNT_KEY", key.to_string()),
        ("GOOGLE_BASE_URL", gateway.url.clone()),
        ("GOOGLE_ALLOW_HTTP", "true".to_owned()),
    ];
    back_up_prune_and_restore(&environment).await;
    let authorizations = gateway.authorizations();
    assert!(!authorizations.is_empty());
    for authorization in authorizations {
        let token = authorization.strip_prefix("Bearer ").expect("a bearer token");
        let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1).expect("a JWT"));
        let claims: Value = serde_json::from_slice(&claims.expect("base64")).expect("JSON");
        assert_eq!(claims["iss"], email);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "installs Azurite with npm: `make suite NAME=azure-backups`"]
async fn long_azure_works_with_account_key() {
    let azurite = Azurite::start().await;
    let mut environment = azurite.environment("az://backups/confman");
    environment.extend([
        ("AZURE_STORAGE_ACCOUNT_NAME", azurite::ACCOUNT.to_owned()),
        ("AZURE_STORAGE_ACCOUNT_KEY", azurite::KEY.to_owned()),
    ]);
    back_up_prune_and_restore(&environment).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "installs Azurite with npm: `make suite NAME=azure-backups`"]
async fn long_azure_works_with_aks_workload_identity() {
    let azurite = Azurite::start().await;
    let url = format!("az://backups@{}.blob.core.windows.net/confman", azurite::ACCOUNT);
    let mut environment = azurite.environment(&url);
    environment.extend(azurite.workload_identity());
    back_up_prune_and_restore(&environment).await;
}
