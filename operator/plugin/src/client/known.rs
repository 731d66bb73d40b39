//! What a command has already learned or opened through one login to an API server.

use std::sync::Arc;

use confman_api::client::{Client, Credential, Session};
use confman_api::whoami::WhoamiView;
use confman_crds::{ConfigSet, ConfmanCluster};
use k8s_openapi::api::authentication::v1::{SelfSubjectReview, UserInfo};
use kube::Api;
use kube::api::PostParams;

use crate::client::memo::Memo;
use crate::client::port_forward::PortForward;

#[derive(Default)]
pub(super) struct Known {
    user: Memo<UserInfo, Arc<kube::Error>>,
    /// The JSON of objects, by their URL. The error of a missing one is `None`, so that it is looked for again.
    pub(super) objects: Memo<String, Option<Arc<kube::Error>>>,
    pub(super) config_sets: Memo<Vec<ConfigSet>>,
    pub(super) clusters: Memo<Box<ConfmanCluster>>,
    pub(super) nodes: KnownNodes,
}

/// The way to each cluster's nodes, and the credentials for them.
#[derive(Default)]
pub(super) struct KnownNodes {
    /// An anonymous client, whose clones share their connections, and the port-forward that it uses.
    pub(super) routes: Memo<(Client, Option<Arc<PortForward>>)>,
    pub(super) fallbacks: Memo<Option<Credential>>,
    pub(super) sessions: Memo<Session>,
    /// Who the nodes take the caller for, with the kubeconfig's token and with the Kubernetes login.
    pub(super) token_callers: Memo<WhoamiView>,
    pub(super) login_callers: Memo<WhoamiView>,
    /// The warnings that were printed.
    pub(super) warnings: Memo<()>,
}

impl Known {
    /// Looks up the caller with a `SelfSubjectReview`. Only the API server knows who a credential belongs to.
    pub(super) async fn user(&self, client: kube::Client) -> Result<UserInfo, Arc<kube::Error>> {
        self.user.get("", Box::pin(review_self(client))).await
    }

    pub(super) fn forget_reads(&self) {
        self.user.clear();
        self.objects.clear();
        self.config_sets.clear();
        self.clusters.clear();
    }
}

impl KnownNodes {
    pub(super) fn forget(&self) {
        self.routes.clear();
        self.fallbacks.clear();
        self.sessions.clear();
        self.token_callers.clear();
        self.login_callers.clear();
    }
}

async fn review_self(client: kube::Client) -> Result<UserInfo, Arc<kube::Error>> {
    let api = Api::<SelfSubjectReview>::all(client);
    let review = api.create(&PostParams::default(), &SelfSubjectReview::default()).await;
    let status = review.map_err(Arc::new)?.status;
    Ok(status.and_then(|status| status.user_info).unwrap_or_default())
}
