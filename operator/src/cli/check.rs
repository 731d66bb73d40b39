//! Asks Kubernetes whether what is installed does its work, without leaving anything behind: what `helm test` runs.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use confman_crds::PublishRequest;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::PostParams;
use kube::{Api, Client};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use super::args::CheckArgs;
use crate::error::with_causes;
use crate::runtime::lease;
use crate::stamp_keys;

/// An operator that has just ended is replaced within 15 s, and a Service may answer a moment later than its pods do.
const PATIENCE: Duration = Duration::from_secs(30);
const LOOK_AGAIN: Duration = Duration::from_secs(1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Something that must be so, and why it is not.
pub type Finding = (&'static str, Result<(), String>);

/// Looks at everything that is installed in `namespace`, for `patience` each where it is not as it must be; three findings.
pub async fn check(client: &Client, namespace: &str, patience: Duration) -> [Finding; 3] {
    let before = renewed(client, namespace).await;
    let looks = (
        patiently(patience, async || admission(client, namespace).await),
        patiently(patience, async || policies(client, namespace).await),
        patiently(patience, async || operator(client, namespace, &before).await),
    );
    let (admission, policies, operator) = tokio::join!(looks.0, looks.1, looks.2);
    [
        ("admission answers the API server", admission),
        ("the policies are in force", policies),
        ("an operator leads", operator),
    ]
}

async fn patiently(patience: Duration, look: impl AsyncFn() -> Result<(), String>) -> Result<(), String> {
    let started = Instant::now();
    loop {
        match look().await {
            Err(_) if started.elapsed() < patience => tokio::time::sleep(LOOK_AGAIN).await,
            found => return found,
        }
    }
}

/// Prints the findings.
///
/// # Errors
/// When one of them is bad.
pub async fn run(namespace: &str) -> anyhow::Result<()> {
    let args = CheckArgs {
        namespace: namespace.to_owned(),
        expect_blocked: None,
    };
    run_with(&args).await
}

/// The same with every option.
///
/// # Errors
/// When one of the findings is bad.
pub async fn run_with(args: &CheckArgs) -> anyhow::Result<()> {
    let client = Client::try_from(crate::runtime::kube_config::infer().await?)?;
    let mut findings = Vec::from(Box::pin(check(&client, &args.namespace, PATIENCE)).await);
    if let Some(address) = &args.expect_blocked {
        // A new pod's traffic may pass until the network plugin has caught up.
        let found = patiently(PATIENCE, async || blocked(address).await).await;
        findings.push(("the network policy closes admission's port", found));
    }
    let lines = findings.iter().map(|(what, found)| match found {
        Ok(()) => format!("ok      {what}\n"),
        Err(why) => format!("FAILED  {what}: {why}\n"),
    });
    std::io::Write::write_all(&mut std::io::stdout(), lines.collect::<Vec<_>>().concat().as_bytes())?;
    anyhow::ensure!(findings.iter().all(|(_, found)| found.is_ok()), "not everything works");
    Ok(())
}

/// Network plugins drop or reject what a policy forbids. That admission listens is a finding of its own.
async fn blocked(address: &str) -> Result<(), String> {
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

/// A request without a name: only admission refuses it.
async fn admission(client: &Client, namespace: &str) -> Result<(), String> {
    let request = json!({"metadata": {"generateName": "confman-check-"},
        "spec": {"namespaceRef": {"name": "confman-check"}, "key": "check", "operation": "Put", "text": "check"}});
    let refusal = refusal::<PublishRequest>(client, namespace, request).await?;
    let answered = refusal.contains("admission webhook") && refusal.contains("denied the request");
    if answered { Ok(()) } else { Err(refusal) }
}

/// The ConfigMap of public stamp keys may be written by admission only, and this is not admission.
async fn policies(client: &Client, namespace: &str) -> Result<(), String> {
    let keys = json!({"metadata": {"name": stamp_keys::NAME}});
    let refusal = refusal::<ConfigMap>(client, namespace, keys).await?;
    let refused = refusal.contains("ValidatingAdmissionPolicy");
    if refused { Ok(()) } else { Err(refusal) }
}

/// What the API server says against an object, which it would not store anyway.
async fn refusal<K>(client: &Client, namespace: &str, object: Value) -> Result<String, String>
where
    K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    K: Clone + Debug + DeserializeOwned + Serialize,
{
    let object: K = serde_json::from_value(object).map_err(|error| error.to_string())?;
    let only_try = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    match Api::<K>::namespaced(client.clone(), namespace)
        .create(&only_try, &object)
        .await
    {
        Err(kube::Error::Api(status)) => Ok(status.message),
        Err(error) => Err(with_causes(&error)),
        Ok(_) => Err("the API server accepts an object that admission must deny; is everything installed?".to_owned()),
    }
}

/// Who leads renews the Lease all the time.
async fn operator(client: &Client, namespace: &str, before: &Renewed) -> Result<(), String> {
    let now = renewed(client, namespace).await;
    if now.as_ref().is_ok_and(Option::is_some) && now != *before {
        return Ok(());
    }
    now.and(Err(format!("nobody renews Lease {namespace}/{}", lease::NAME)))
}

/// When the Lease was renewed last, if there is one.
type Renewed = Result<Option<MicroTime>, String>;

async fn renewed(client: &Client, namespace: &str) -> Renewed {
    let api = Api::<Lease>::namespaced(client.clone(), namespace);
    let found = api.get_opt(lease::NAME).await.map_err(|error| with_causes(&error))?;
    Ok(found.and_then(|lease| lease.spec?.renew_time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_counts_as_blocked_only_if_it_takes_no_connection() {
        let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let address = socket.local_addr().expect("it is bound").to_string();
        assert_eq!(blocked(&address).await, Ok(()));
        let _listener = socket.listen(1).expect("it listens");
        assert!(
            blocked(&address)
                .await
                .is_err_and(|why| why.contains("does not enforce"))
        );
        assert!(blocked("no-port").await.is_err_and(|why| why.starts_with("resolve")));
    }
}
