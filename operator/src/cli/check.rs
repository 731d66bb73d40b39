//! `confman-operator check`, which `helm test` runs: verifies that the webhook, the admission policies and the operator
//! work, and that every cluster accepts changes. It uses only reads and dry runs, so it leaves nothing behind.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use confman_crds::{ConfmanCluster, PublishRequest};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{ListParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use super::args::CheckArgs;
use crate::error::with_causes;
use crate::floor;
use crate::reason::Reason;
use crate::runtime::conditions::{self, STAMP_KEY_EXPIRES};
use crate::runtime::lease;
use crate::stamp_keys;

/// How long each check is retried. Allows for a leader failover (up to 15 s), and for a Service that becomes reachable
/// slightly after its pods.
const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
/// Helm 3 does not wait for a `ConfmanCluster`, so its nodes may still be starting.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(90);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The description of a check, and its result with the reason for a failure.
pub type CheckResult = (&'static str, Result<(), String>);

/// Runs the three checks of the installation in `namespace` concurrently, retrying each for up to `timeout`.
pub async fn check_installation(client: &Client, namespace: &str, timeout: Duration) -> [CheckResult; 3] {
    let initial_renew_time = read_lease_renew_time(client, namespace).await;
    let checks = (
        retry_until_ok(timeout, async || check_webhook(client, namespace).await),
        retry_until_ok(timeout, async || check_policies(client, namespace).await),
        retry_until_ok(timeout, async || {
            check_leader(client, namespace, &initial_renew_time).await
        }),
    );
    let (admission, policies, operator) = tokio::join!(checks.0, checks.1, checks.2);
    [
        ("admission answers the API server", admission),
        ("the policies are in force", policies),
        ("an operator leads", operator),
    ]
}

async fn retry_until_ok(timeout: Duration, attempt: impl AsyncFn() -> Result<(), String>) -> Result<(), String> {
    let started = Instant::now();
    loop {
        match attempt().await {
            Err(_) if started.elapsed() < timeout => tokio::time::sleep(RETRY_INTERVAL).await,
            result => return result,
        }
    }
}

/// Runs the `check` subcommand: prints one line for each check, and fails if any check failed.
pub async fn run_with_args(args: &CheckArgs) -> anyhow::Result<()> {
    let client = Client::try_from(crate::runtime::kube_config::load().await?)?;
    let mut results = Vec::from(Box::pin(check_installation(&client, &args.namespace, CHECK_TIMEOUT)).await);
    let clusters = retry_until_ok(CLUSTER_TIMEOUT, async || check_clusters(&client).await).await;
    results.push(("every cluster accepts changes", clusters));
    if let Some(address) = &args.expect_blocked {
        // Retry, because a new pod's traffic may pass until the network plugin has applied the policy.
        let result = retry_until_ok(CHECK_TIMEOUT, async || check_port_blocked(address).await).await;
        results.push(("the network policy closes admission's port", result));
    }
    let lines = results.iter().map(|(description, result)| match result {
        Ok(()) => format!("ok      {description}\n"),
        Err(why) => format!("FAILED  {description}: {why}\n"),
    });
    std::io::Write::write_all(&mut std::io::stdout(), lines.collect::<Vec<_>>().concat().as_bytes())?;
    anyhow::ensure!(results.iter().all(|(_, result)| result.is_ok()), "not everything works");
    Ok(())
}

async fn check_clusters(client: &Client) -> Result<(), String> {
    let listed = Api::<ConfmanCluster>::all(client.clone())
        .list(&ListParams::default())
        .await;
    for cluster in listed.map_err(|error| with_causes(&error))? {
        if let Some(why) = why_changes_are_refused(&cluster) {
            let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
            return Err(format!("{namespace}/{name}: {why}"));
        }
    }
    Ok(())
}

/// Returns `None` also for a cluster that is paused or being deleted, since someone chose that.
fn why_changes_are_refused(cluster: &ConfmanCluster) -> Option<String> {
    if cluster.spec.paused || cluster.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let all = cluster.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let find = |type_, status| conditions::find(all, type_, status);
    let with_reason = |type_, reason: Reason| find(type_, "True").filter(|found| found.reason == reason);
    let obstacle = if conditions::is_true(all, "Available") && !floor::is_reported_below(cluster) {
        find("AdmissionEnforced", "False")
            .or_else(|| with_reason("Stalled", Reason::StampKeysNotTrusted))
            .or_else(|| with_reason(STAMP_KEY_EXPIRES, Reason::Expired))?
    } else if let Some(not_ready) = find("Ready", "False") {
        not_ready
    } else {
        return Some("the operator has not reconciled it".to_owned());
    };
    Some(format!("{}: {}", obstacle.reason, obstacle.message))
}

/// Succeeds if no TCP connection to `address` can be opened. `check_webhook` separately proves that admission is
/// running.
async fn check_port_blocked(address: &str) -> Result<(), String> {
    let resolved = tokio::net::lookup_host(address).await;
    for socket in resolved.map_err(|error| format!("resolve {address}: {error}"))? {
        if let Ok(Ok(_)) = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(socket)).await {
            return Err(format!(
                "this pod reaches {address}. Either the network plugin does not enforce NetworkPolicies (on EKS it must be \
                 enabled), or networkPolicy.apiServers includes the pod network"
            ));
        }
    }
    Ok(())
}

/// Checks that the webhook is called, by dry-running a `PublishRequest` without a name, which only the webhook denies.
async fn check_webhook(client: &Client, namespace: &str) -> Result<(), String> {
    let request = json!({"metadata": {"generateName": "confman-check-"},
        "spec": {"namespaceRef": {"name": "confman-check"}, "key": "check", "operation": "Put", "text": "check"}});
    let denial = expect_denial::<PublishRequest>(client, namespace, request).await?;
    let is_from_webhook = denial.contains("admission webhook") && denial.contains("denied the request");
    if is_from_webhook { Ok(()) } else { Err(denial) }
}

/// Checks that the admission policies are enforced, by dry-running a write of the stamp key `ConfigMap`. A policy lets
/// only the admission service write that `ConfigMap`.
async fn check_policies(client: &Client, namespace: &str) -> Result<(), String> {
    let keys = json!({"metadata": {"name": stamp_keys::NAME}});
    let denial = expect_denial::<ConfigMap>(client, namespace, keys).await?;
    let is_from_policy = denial.contains("ValidatingAdmissionPolicy");
    if is_from_policy { Ok(()) } else { Err(denial) }
}

/// Creates `object` as a dry run and returns the API server's denial message. Fails if the object is accepted.
async fn expect_denial<K>(client: &Client, namespace: &str, object: Value) -> Result<String, String>
where
    K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    K: Clone + Debug + DeserializeOwned + Serialize,
{
    let object: K = serde_json::from_value(object).map_err(|error| error.to_string())?;
    let params = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let api = Api::<K>::namespaced(client.clone(), namespace);
    match api.create(&params, &object).await {
        Err(kube::Error::Api(status)) => Ok(status.message),
        Err(error) => Err(with_causes(&error)),
        Ok(_) => Err("the API server accepts an object that admission must deny; is everything installed?".to_owned()),
    }
}

/// Succeeds once the Lease's renewal time differs from `initial_renew_time`, which shows that a leader is running.
async fn check_leader(client: &Client, namespace: &str, initial_renew_time: &LeaseRenewTime) -> Result<(), String> {
    let renew_time = read_lease_renew_time(client, namespace).await;
    if renew_time.as_ref().is_ok_and(Option::is_some) && renew_time != *initial_renew_time {
        return Ok(());
    }
    renew_time.and(Err(format!("nobody renews Lease {namespace}/{}", lease::NAME)))
}

/// When the Lease was last renewed; `None` if there is no Lease.
type LeaseRenewTime = Result<Option<MicroTime>, String>;

async fn read_lease_renew_time(client: &Client, namespace: &str) -> LeaseRenewTime {
    let api = Api::<Lease>::namespaced(client.clone(), namespace);
    let found = api.get_opt(lease::NAME).await.map_err(|error| with_causes(&error))?;
    Ok(found.and_then(|lease| lease.spec?.renew_time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn port_is_blocked_only_if_connection_fails() {
        let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let address = socket.local_addr().expect("it is bound").to_string();
        assert_eq!(check_port_blocked(&address).await, Ok(()));
        let _listener = socket.listen(1).expect("it listens");
        for (address, expected) in [(address.as_str(), "does not enforce"), ("no-port", "resolve no-port")] {
            let error = check_port_blocked(address).await.expect_err(address);
            assert!(error.contains(expected), "{error}");
        }
    }
}
