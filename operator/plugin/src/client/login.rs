//! Obtains a [Kubernetes login](confman_api::login) for the nodes: creates a `ConfmanLogin` with a new public key, then has
//! admission sign the stored object.

mod cache;

use std::fmt::Display;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::client::{ClientError, Login, LoginKey, LoginProvider, Session};
use confman_api::digest::Digest;
use confman_api::login::LoginStatement;
use confman_api::problem::{Problem, ProblemType};
use confman_api::stamp::Signed;
use confman_crds::{ClusterRef, ConfmanCluster, ConfmanLogin, ConfmanLoginSpec};
use futures::future::BoxFuture;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;

use self::cache::Cache;
use crate::client::connection::Connection;
use crate::client::memo::Memo;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::KUBECTL_CONFMAN;

/// Obtains and caches Kubernetes logins for one user and one cluster.
pub(crate) struct KubernetesLoginProvider {
    client: Client,
    /// Kubernetes namespaces in which to try creating the `ConfmanLogin`: the caller's own, then the cluster's.
    namespaces: Vec<String>,
    cluster: ClusterRef,
    username: String,
    cache: Cache,
    /// The latest renewal. Parallel requests learn one by one that their login is rejected, and share its replacement.
    renewed: Memo<Login>,
}

/// Returns a session for the user that the API server currently authenticates, reusing a cached login if possible.
pub(crate) async fn open_session(connection: &Connection, cluster: &ConfmanCluster) -> Result<Session, Failure> {
    // Each command looks up the user: one kubeconfig entry can map to different users, as with `AWS_PROFILE`.
    let user = KubernetesUser::current(connection).await?;
    let provider = KubernetesLoginProvider::new(connection, cluster, &user);
    let login = match provider.cache.load() {
        Some(login) => login,
        None => provider.issue().await?,
    };
    Ok(Session::new(login, provider))
}

impl KubernetesLoginProvider {
    pub(crate) fn new(connection: &Connection, cluster: &ConfmanCluster, user: &KubernetesUser) -> Self {
        let mut namespaces = vec![connection.namespace.clone()];
        namespaces.extend(cluster.namespace());
        namespaces.dedup();
        let mut groups = user.groups.clone();
        groups.sort();
        let key = json!({
            "server": connection.config.cluster_url.to_string(),
            "cluster": [cluster.uid(), cluster.status.as_ref().and_then(|status| status.cluster_id.clone())],
            "user": user.name,
            "groups": groups,
            "groupPatterns": cluster.spec.identity.as_ref().map(|identity| &identity.groups),
        });
        Self {
            client: connection.client.clone(),
            namespaces,
            cluster: ClusterRef {
                name: cluster.name_any(),
                namespace: cluster.namespace(),
            },
            username: user.name.clone(),
            cache: Cache::new(Digest::of_canonical(&key)),
            renewed: Memo::default(),
        }
    }

    pub(crate) fn build_object(&self, key: &LoginKey) -> ConfmanLogin {
        let public_key = key.public_key();
        let id: String = Digest::of(&public_key).hex().chars().take(20).collect();
        let spec = ConfmanLoginSpec {
            cluster_ref: self.cluster.clone(),
            public_key: STANDARD.encode(public_key),
            user: None,
        };
        ConfmanLogin::new(&format!("login-{id}"), spec)
    }

    /// Creates `object` in the first Kubernetes namespace where RBAC allows it.
    pub(crate) async fn create(&self, object: &ConfmanLogin, params: &PostParams) -> kube::Result<ConfmanLogin> {
        let mut namespaces = self.namespaces.iter();
        let first = namespaces.next().map_or("", String::as_str);
        let mut created = self.api(first).create(params, object).await;
        for namespace in namespaces {
            if matches!(&created, Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404)) {
                created = self.api(namespace).create(params, object).await;
            }
        }
        created
    }

    fn api(&self, namespace: &str) -> Api<ConfmanLogin> {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// Obtains a new login and caches it.
    async fn issue(&self) -> Result<Login, Failure> {
        let key = generate_key()?;
        let created = self.create(&self.build_object(&key), &PostParams::default()).await;
        let created = created.map_err(|error| login_failure(&error))?;
        let request = Patch::Merge(json!({"status": {"stamp": "requested"}}));
        let api = self.api(&created.namespace().unwrap_or_default());
        let signed = api
            .patch_status(&created.name_any(), &PatchParams::default(), &request)
            .await;
        let signed = signed.map_err(|error| login_failure(&error))?;
        let status = signed.status.unwrap_or_default();
        let stamp: Signed<LoginStatement> = serde_json::from_str(&status.stamp.unwrap_or_default())
            .map_err(|_| admission_failure("admission did not sign the ConfmanLogin"))?;
        let username = &stamp.statement.user.username;
        if *username != self.username {
            return Err(FailureKind::Rejected.with_message(format!(
                "your Kubernetes login changed from {} to {username}; run the command again",
                self.username
            )));
        }
        let login = Login::new(key, stamp);
        self.cache.store(&login);
        Ok(login)
    }
}

impl LoginProvider for KubernetesLoginProvider {
    fn login(&self) -> BoxFuture<'_, Result<Login, ClientError>> {
        Box::pin(async {
            let renewed = self.renewed.get("login", Box::pin(self.issue())).await;
            renewed.map_err(|Failure { kind, message }| match kind {
                FailureKind::Runtime => ClientError::Unreachable(message),
                FailureKind::BrokenPipe
                | FailureKind::Usage
                | FailureKind::Rejected
                | FailureKind::NotFound
                | FailureKind::Timeout
                | FailureKind::Integrity
                | FailureKind::DiffFound
                | FailureKind::Incomplete => {
                    ClientError::Problem(Box::new(Problem::new(ProblemType::Forbidden, message)))
                }
            })
        })
    }
}

pub(crate) fn generate_key() -> Result<LoginKey, Failure> {
    LoginKey::generate().map_err(|error| FailureKind::Runtime.with_message(format!("cannot generate a key: {error}")))
}

/// Converts the API server's rejection of a `ConfmanLogin` to a failure with advice.
pub(crate) fn login_failure(error: &kube::Error) -> Failure {
    let what = "create a ConfmanLogin";
    let kube::Error::Api(status) = error else {
        return kube_failure(what, error);
    };
    let message = &status.message;
    match status.code {
        404 if !message.contains("namespaces") => FailureKind::Rejected.with_message(
            "the CRD confmanlogins.confman.io is not installed.\nAsk an admin to upgrade the charts confman-crds and \
             confman",
        ),
        403 if message.contains(r#"resource "confmanlogins"#) => FailureKind::Rejected.with_message(format!(
            "{message}.\nAsk for the role confman-reach-nodes in the Kubernetes namespace of the cluster. If a role \
             was granted just now, try again in a minute"
        )),
        code if code >= 500 || message.contains("ValidatingAdmissionPolicy") => admission_failure(message),
        _ => kube_failure(what, error),
    }
}

fn admission_failure(what: impl Display) -> Failure {
    FailureKind::Runtime.with_message(format!(
        "{what}.\nAdmission is down, or older than the CRDs: `{KUBECTL_CONFMAN} doctor` says what to do"
    ))
}
