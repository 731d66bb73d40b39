//! Tests backups to S3, Google Cloud Storage and Azure Blob Storage. Every test passes credentials and a loopback
//! endpoint, so no client falls back to a cloud metadata service.

mod azurite;
mod gateway;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::cluster::{BackupView, BackupsView};
use reqwest::Method;
use serde_json::{Value, json};

use self::azurite::Azurite;
use self::gateway::Gateway;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::proxy::Proxy;
use crate::harness::s3::S3Server;
use crate::observability::metrics::metric;
use crate::replication::status::start_admin_cluster;
use crate::storage::recovery::{
    assert_succeeded, back_up, new_cluster, put, run_node_command, send_request, start, value,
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
#[ignore = "installs Azurite with npm: `make azure-backups`"]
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
#[ignore = "installs Azurite with npm: `make azure-backups`"]
async fn long_azure_works_with_aks_workload_identity() {
    let azurite = Azurite::start().await;
    let url = format!("az://backups@{}.blob.core.windows.net/confman", azurite::ACCOUNT);
    let mut environment = azurite.environment(&url);
    environment.extend(azurite.workload_identity());
    back_up_prune_and_restore(&environment).await;
}
