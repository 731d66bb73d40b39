//! Reads what `offboard` plans from.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::principal::Principal;
use confman_api::readers::ReaderScope;
use confman_api::rollout::RolloutView;
use confman_crds::{
    CA_CLUSTER_ANNOTATION, CANARY_LABEL, ClusterRef, ConfigNamespace, ConfigSet, ConfmanCluster,
    PROJECTION_DIGEST_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION,
};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::standing::Marks;
use confman_translate::users;
use futures::future::join4;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{ApiResource, DynamicObject};
use kube::{Api, ResourceExt as _};

use crate::change::view::EffectiveView;
use crate::client::cluster::refers_to;
use crate::client::connection::{Connection, NAMESPACE_FIELD};
use crate::client::nodes::NodeConnection;
use crate::command::onboard::{approver_role_name, config_map_role_name};
use crate::concurrent;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::governance::Governed as _;
use crate::objects::workloads;
use crate::output::suggestion::shell_quote;

/// The facts that stay the same during a run, also once the `ConfigNamespace` is gone.
pub(super) struct Team {
    pub(super) path: NamespacePath,
    pub(super) namespace: String,
    /// Name of the `ConfigNamespace`.
    pub(super) name: String,
    pub(super) cluster: ClusterRef,
    /// Why the approver must leave the cleanup to another. If set, only Confman's own objects are read.
    pub(super) cleanup_refusal: Option<Failure>,
}

impl Team {
    /// Returns the names of the `Role`s that `onboard` may have added, which are also those of their bindings.
    pub(super) fn role_names(&self) -> [String; 2] {
        [config_map_role_name(&self.name), approver_role_name(&self.name)]
    }

    /// Returns the command that continues the offboarding at any point, for any admin.
    pub(super) fn command(&self, flag: &str) -> String {
        let home = self.cluster.namespace.as_ref().unwrap_or(&self.namespace);
        let name = if self.name == default_name(&self.path) {
            String::new()
        } else {
            format!(" --name {}", shell_quote(&self.name))
        };
        format!(
            "kubectl confman -n {} --confman {home}/{} offboard {}{name} {flag}",
            self.namespace, self.cluster.name, self.path
        )
    }
}

/// What only the nodes know about the path.
#[derive(Default)]
pub(super) struct Stored {
    pub(super) exists: bool,
    /// The Kubernetes namespace and the name of the object that manages it.
    pub(super) owner: Option<(String, String)>,
    pub(super) has_descendants: bool,
    pub(super) rollout: Option<RolloutView>,
    /// The permanent values.
    pub(super) values: BTreeMap<ConfigKey, EffectiveValueView>,
    pub(super) temporary_keys: Vec<ConfigKey>,
}

pub(super) struct State {
    pub(super) cluster: ConfmanCluster,
    pub(super) stored: Stored,
    pub(super) config_namespace: Option<ConfigNamespace>,
    /// The other `ConfigNamespace`s in the Kubernetes namespace.
    pub(super) neighbours: Vec<ConfigNamespace>,
    pub(super) config_sets: Vec<ConfigSet>,
    /// The `ConfigMap`s to hand back.
    pub(super) config_maps: Vec<ConfigMap>,
    /// The copies for the pods of canaries and deploys.
    pub(super) copies: Vec<ConfigMap>,
    /// The backups of the marks of adopted `ConfigMap`s.
    pub(super) backups: Vec<ConfigMap>,
    /// The copies of clusters' CAs, which outlive their `ConfigNamespace`s.
    pub(super) ca_copies: Vec<ConfigMap>,
    /// The workloads that have opted in to the team's rollouts.
    pub(super) workloads: Vec<(ApiResource, DynamicObject)>,
    /// The names of the `ConfigMap`s to which any pod or workload refers.
    pub(super) used_config_maps: BTreeSet<String>,
    pub(super) pods: Vec<users::User>,
    pub(super) roles: Vec<Role>,
    pub(super) bindings: Vec<RoleBinding>,
    pub(super) has_canary_label: bool,
}

impl State {
    pub(super) fn new(cluster: ConfmanCluster, stored: Stored) -> Self {
        Self {
            cluster,
            stored,
            config_namespace: None,
            neighbours: Vec::new(),
            config_sets: Vec::new(),
            config_maps: Vec::new(),
            copies: Vec::new(),
            backups: Vec::new(),
            ca_copies: Vec::new(),
            workloads: Vec::new(),
            used_config_maps: BTreeSet::new(),
            pods: Vec::new(),
            roles: Vec::new(),
            bindings: Vec::new(),
            has_canary_label: false,
        }
    }

    /// Returns the `ConfigNamespace` if the nodes have accepted it. Any other has no settings to take back.
    pub(super) fn governing_object(&self, team: &Team) -> Option<&ConfigNamespace> {
        let (namespace, name) = self.stored.owner.as_ref()?;
        let is_owner = *namespace == team.namespace && *name == team.name;
        self.config_namespace.as_ref().filter(|_| is_owner)
    }

    /// Returns the name of the CA's `ConfigMap`, if readers mount it.
    pub(super) fn used_ca(&self) -> Option<&String> {
        let status = self.config_namespace.as_ref()?.status.as_ref()?;
        self.used_config_maps
            .get(status.connection.as_ref()?.ca_config_map.as_ref()?)
    }

    /// Sorts a `ConfigMap` of the team into `copies`, `backups` or `config_maps`.
    ///
    /// The first two are recognised by their names, and get deleted. A projected or adopted `ConfigMap` may happen to
    /// have such a name, and is handed back all the same.
    pub(super) fn add_config_map(&mut self, map: ConfigMap) {
        let name = map.name_any();
        let kind = CopyKind::of(&name);
        let mut projections = self.config_namespace.iter().flat_map(|object| &object.spec.projections);
        let is_projection = projections.any(|projection| projection.config_map_name == name);
        let is_of_team = is_projection || Marks::of(&map.metadata).is_adopted();
        let has_values =
            map.annotations().contains_key(PROJECTION_DIGEST_ANNOTATION) || Marks::of(&map.metadata).consent.is_some();
        if !is_of_team && matches!(kind, Some(CopyKind::Canary | CopyKind::Deploy)) {
            self.copies.push(map);
        } else if !is_of_team && kind == Some(CopyKind::Backup) && !has_values {
            self.backups.push(map);
        } else {
            self.config_maps.push(map);
        }
    }
}

fn default_name(path: &NamespacePath) -> String {
    path.segments().last().unwrap_or_default().replace('_', "-")
}

pub(super) async fn connect(
    connection: &Connection,
    path: &NamespacePath,
    former_name: Option<&str>,
) -> Result<(Team, NodeConnection), Failure> {
    let mut objects = connection
        .list_where::<ConfigNamespace>("spec.path", path.as_str(), usize::MAX)
        .await?;
    objects.retain(|object| object.spec.path == path.as_str());
    let reference = match objects.as_slice() {
        [only] => Some(&only.spec.cluster_ref),
        _ => None,
    };
    let cluster = connection.select_cluster(reference).await?;
    let name = match objects.iter().find(|object| refers_to(object, &cluster)) {
        Some(object) => object.name_any(),
        None => former_name.map_or_else(|| default_name(path), str::to_owned),
    };
    let team = Team {
        path: path.clone(),
        namespace: connection.namespace.clone(),
        name,
        cluster: cluster.cluster_ref(),
        cleanup_refusal: None,
    };
    let nodes = Box::pin(NodeConnection::for_cluster(connection, &cluster, None)).await?;
    Ok((team, nodes))
}

pub(super) async fn state(connection: &Connection, nodes: &NodeConnection, team: &Team) -> Result<State, Failure> {
    // The ConfigMaps are read before the nodes, so that the nodes know of any change that is in them.
    let maps = if team.cleanup_refusal.is_some() {
        Vec::new()
    } else {
        connection.list::<ConfigMap>().await?
    };
    let stored = Box::pin(read_from_nodes(nodes, &team.path)).await?;
    let mut state = State::new(Box::pin(connection.select_cluster(Some(&team.cluster))).await?, stored);

    for object in connection.list::<ConfigNamespace>().await? {
        if object.name_any() == team.name
            && object.spec.path == team.path.as_str()
            && refers_to(&object, &state.cluster)
        {
            state.config_namespace = Some(object);
        } else {
            state.neighbours.push(object);
        }
    }

    // The marks hold only a name, which may be that of another path's object.
    if state.neighbours.iter().any(|object| object.name_any() == team.name) {
        return Ok(state);
    }

    for map in maps {
        if owner_of(&map) == Some(team.name.as_str()) {
            state.add_config_map(map);
        } else if map.annotations().contains_key(CA_CLUSTER_ANNOTATION) {
            state.ca_copies.push(map);
        }
    }

    state.config_sets = connection.list_where(NAMESPACE_FIELD, &team.name, usize::MAX).await?;
    state.config_sets.retain(|set| set.spec.namespace_ref.name == team.name);
    if team.cleanup_refusal.is_some() {
        return Ok(state);
    }

    let (role_names, namespaces) = (team.role_names(), Api::<Namespace>::all(connection.client.clone()));
    let (bindings, roles, workloads_read, found) = Box::pin(join4(
        Box::pin(connection.list::<RoleBinding>()),
        concurrent::all(role_names.iter().map(|name| connection.find::<Role>(name))),
        Box::pin(read_workloads(connection, team, &mut state)),
        Box::pin(namespaces.get(&team.namespace)),
    ))
    .await;

    state.bindings = bindings?;
    for role in roles {
        state.roles.extend(role?);
    }
    workloads_read?;
    let found = found.map_err(|error| kube_failure(&format!("read namespace {}", team.namespace), &error))?;
    state.has_canary_label = found.labels().contains_key(CANARY_LABEL);
    Ok(state)
}

/// Returns the name of the `ConfigNamespace` to which `map` belongs.
fn owner_of(map: &ConfigMap) -> Option<&str> {
    if matches!(CopyKind::of(&map.name_any()), Some(CopyKind::Backup | CopyKind::Deploy))
        && let Some(owner) = map.owner_references().iter().find(|it| it.kind == "ConfigNamespace")
    {
        return Some(&owner.name);
    }
    Marks::of(&map.metadata).claimant()
}

async fn read_workloads(connection: &Connection, team: &Team, state: &mut State) -> Result<(), Failure> {
    for (resource, listed) in users::list_by_kind(&connection.client, &team.namespace).await {
        if listed.is_err() && workloads::is_uninstalled(&connection.client, &resource).await {
            continue;
        }
        for user in listed.map_err(|error| kube_failure(&format!("list {}", resource.plural), &error))? {
            state.used_config_maps.extend(user.config_maps.iter().cloned());
            if user.kind == "Pod" {
                state.pods.push(user);
            } else if user.object.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) == Some(&team.name) {
                state.workloads.push((resource.clone(), user.object));
            }
        }
    }
    Ok(())
}

async fn read_from_nodes(nodes: &NodeConnection, path: &NamespacePath) -> Result<Stored, Failure> {
    let listed = nodes.list_namespaces_within(path).await;
    let listed = listed.map_err(|error| nodes.to_failure("list the config namespaces", &error))?;
    let has_descendants = listed.iter().any(|view| view.path.is_below(path));
    let Some(own) = listed.into_iter().find(|view| view.path == *path) else {
        return Ok(Stored::default());
    };
    let live = Box::pin(EffectiveView::from_nodes(nodes, path.clone())).await?;
    let permanent = Box::pin(live.into_permanent()).await?;
    let rollout = match nodes.client.rollout(path).await {
        Ok(view) => Some(view),
        Err(error) if error.is_not_found() => None,
        Err(error) => return Err(nodes.to_failure(&format!("read the rollout of {path}"), &error)),
    };
    Ok(Stored {
        exists: true,
        owner: own.managed_by.map(|claim| (claim.kubernetes_namespace, claim.name)),
        has_descendants,
        rollout,
        temporary_keys: permanent.temporary_keys(),
        values: permanent.values,
    })
}

/// Returns who has recently read at or below the path over HTTP. A refusal, as for a path that the nodes lack, counts as
/// nobody.
pub(super) async fn http_readers(nodes: &NodeConnection, team: &Team) -> Result<BTreeSet<String>, Failure> {
    let readers = match nodes.client.readers(&team.path, ReaderScope::Descendants).await {
        Ok(readers) => readers,
        Err(error) if error.is_transient() => {
            return Err(nodes.to_failure(&format!("list the readers of {}", team.path), &error));
        }
        Err(_) => return Ok(BTreeSet::new()),
    };
    if readers.unreachable_nodes > 0 {
        return Err(FailureKind::Runtime.with_message(format!(
            "cannot list the readers of {}, because a node did not report its own. Try again when \
             `kubectl confman status` shows every node as ready",
            team.path
        )));
    }

    let mut principals: BTreeSet<String> = readers.items.into_iter().map(|reader| reader.principal).collect();
    principals.remove(&Principal::operator().to_string());
    Ok(principals)
}
