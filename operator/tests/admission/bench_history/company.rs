//! The objects of the benchmark's company.

use std::fmt;

use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes::client;
use confman_operator_testing::world::World;
use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use kube::Api;
use serde_json::{Value, json};

use crate::bench_cost::team::Team;
use crate::bench_fanout::installation::{Installation, OPERATOR};

/// So many teams also have an adopted Deployment, and a request that is refused.
const MAX_ADOPTING_TEAMS: usize = 60;
const CONCURRENCY: usize = 16;

/// Each team is a Kubernetes namespace with two `ConfigNamespace`s, each of which is projected into a `ConfigMap`.
pub(super) struct Company {
    pub(super) teams: usize,
    /// The finished requests of all teams.
    pub(super) requests: usize,
}

impl fmt::Display for Company {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { teams, requests } = self;
        let namespaces = self.config_namespaces();
        write!(
            formatter,
            "{teams} teams, {namespaces} ConfigNamespaces, {requests} finished requests"
        )
    }
}

fn team_name(number: usize) -> String {
    format!("team-{number}")
}

pub(super) async fn wait_archived(installation: &Installation, name: &str) -> PublishRequest {
    let is_archived = |request: &PublishRequest| request.status.as_ref().is_some_and(|status| status.archived);
    let api = installation.world.api::<PublishRequest>("admin").await;
    api.wait_until(name, "it is archived", is_archived).await
}

fn request_json(name: &str) -> Value {
    json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": name},
        "spec": {"namespaceRef": {"name": "service-0"}, "key": "colour", "operation": "Put", "text": name}})
}

impl Company {
    pub(super) const fn config_namespaces(&self) -> usize {
        2 * self.teams
    }

    pub(super) fn delegations(&self) -> Vec<Value> {
        let delegate = |name| json!({"kubernetesNamespace": name, "paths": [format!("/{name}")]});
        (0..self.teams).map(team_name).map(delegate).collect()
    }

    pub(super) async fn create_teams(&self, installation: &Installation) {
        let binding = json!({"metadata": {"name": "bench-projector"}, "subjects": [{"kind": "User", "name": OPERATOR}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "confman-projector"}});
        let bindings = Api::<ClusterRoleBinding>::all(installation.admin.clone());
        bindings.must_create(binding).await;
        let creating = futures::stream::iter(0..self.teams);
        let create = async |number| Box::pin(create_team(number, installation)).await;
        creating.for_each_concurrent(CONCURRENCY, create).await;
        installation.wait_idle_among(self.config_namespaces()).await;
    }

    /// Gives the teams their history: copies of the request `name`, with its archived status. Publishing each would take
    /// an hour.
    pub(super) async fn copy_request(&self, installation: &Installation, name: &str) {
        let mut status = wait_archived(installation, name).await.status.expect("it is archived");
        // Only its reviewer may store a review.
        status.reviews.clear();
        let patch = json!({"status": status});
        let copy = async |number: usize| {
            let api = Api::<PublishRequest>::namespaced(installation.admin.clone(), &team_name(number % self.teams));
            let name = format!("old-{number}");
            api.must_create(request_json(&name)).await;
            api.merge_status(&name, &patch).await.expect("an admin may write it");
        };
        let numbers = futures::stream::iter(0..self.requests);
        numbers.for_each_concurrent(CONCURRENCY, copy).await;
    }
}

async fn create_team(number: usize, installation: &Installation) {
    let (name, cluster_namespace) = (team_name(number), &installation.world.namespace);
    let is_adopting = number < MAX_ADOPTING_TEAMS;
    if is_adopting {
        let team = Box::pin(Team::create(&name, true)).await;
        let workload = Box::pin(team.adopt(number, "5s", cluster_namespace)).await;
        Box::pin(workload.wait_settled()).await;
    } else {
        let namespaces = Api::<Namespace>::all(installation.admin.clone());
        namespaces.must_create(json!({"metadata": {"name": name}})).await;
    }

    let owners = Api::<ConfigNamespace>::namespaced(client("platform").await, &name);
    for service in (0..2 - usize::from(is_adopting)).map(|it| format!("service-{it}")) {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": service},
            "spec": {"clusterRef": {"name": "demo", "namespace": cluster_namespace}, "path": format!("/{name}/{service}"),
                "projections": [{"configMapName": service, "format": "keys", "effective": true}],
                "roles": {"viewer": ["key:reader"], "editor": ["user:cleo"], "publisher": ["user:bob"]}}});
        owners.must_create(object).await;
        owners.wait_condition(&service, "Ready", "True").await;
    }

    if is_adopting {
        let requests = World { namespace: name }.api::<PublishRequest>("ada").await;
        requests.must_create(request_json("refused")).await;
        requests.wait_reason("refused", "Forbidden").await;
    }
}
