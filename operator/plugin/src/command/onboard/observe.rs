//! Reads what `onboard` plans from.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::access::Role;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Period};
use confman_api::whoami::CredentialKind;
use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, PublishRequest};
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::bindings;
use super::input::{ExistingPath, Input, Onboard, parse_name};
use crate::change::view::EffectiveView;
use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::objects::delegation::is_within;
use crate::objects::{installation, pod_template};
use crate::output::print_notice;
use crate::output::suggestion::shell_quote;

/// Outlasts the default soak and bake, with time for restarts and an earlier rollout.
pub(super) const MIN_UNDO_WINDOW: Period = Period::from_secs(3600);

/// The objects that change during an onboarding.
pub(super) struct State {
    pub(super) cluster: ConfmanCluster,
    pub(super) bindings: Vec<RoleBinding>,
    pub(super) config_namespace: Option<ConfigNamespace>,
    pub(super) config_set: Option<ConfigSet>,
    /// The request for the last edit of the `ConfigSet`.
    pub(super) request: Option<PublishRequest>,
    pub(super) deployment: Option<Deployment>,
    /// The kind of the workload that has the name, if no Deployment has.
    pub(super) other_kind: Option<&'static str>,
    /// The `Rollout` of Argo Rollouts that runs the Deployment's pod template.
    pub(super) argo_rollout: Option<String>,
    /// The Deployment's `ConfigMap`s and the projected one, as far as they exist.
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
}

pub(super) async fn input(connection: &Connection, args: &Onboard) -> Result<Input, Failure> {
    require_namespace(connection).await?;
    let user = KubernetesUser::current(connection).await?;
    let cluster = connection.select_cluster(None).await?;
    let all = Api::<ConfigNamespace>::all(connection.client.clone());
    let objects = match all.list(&ListParams::default()).await {
        Ok(list) => list.items,
        Err(_) => connection.list().await?,
    };
    let objects = objects.iter().filter(|object| refers_to(object, &cluster));
    let declared = objects.filter_map(|object| {
        Some(ExistingPath {
            path: NamespacePath::parse(&object.spec.path).ok()?,
            owner: Some((object.namespace()?, object.name_any())),
        })
    });
    let mut existing_paths: Vec<_> = declared.collect();
    let name = choose_name(args, &connection.namespace, &existing_paths)?;
    let mut admin_paths = Vec::from_iter(user.is_among(&cluster.spec.root_admins).then(NamespacePath::root));
    let (mut live_digests, mut undo_window) = (BTreeMap::new(), Some(MIN_UNDO_WINDOW));
    match Box::pin(read_from_nodes(connection, &cluster, args)).await {
        Ok(stored) => {
            existing_paths.extend(stored.paths);
            admin_paths.extend(stored.admin_paths);
            (live_digests, undo_window) = (stored.live_digests, stored.undo_window);
        }
        // Without this list, applying could replace the settings of a namespace that is managed over HTTP.
        Err(failure) if args.apply => return Err(failure),
        Err(_) if args.approve => undo_window = None,
        Err(_) => print_notice("note: the nodes cannot be read, so the path may already be in use over HTTP"),
    }
    Ok(Input {
        args: args.clone(),
        namespace: connection.namespace.clone(),
        name,
        cluster_name: cluster.name_any(),
        cluster_namespace: cluster.namespace().unwrap_or_default(),
        operator_namespace: operator_namespace(connection, args).await?,
        user,
        admin_paths,
        existing_paths,
        live_digests,
        undo_window,
    })
}

pub(super) async fn state(connection: &Connection, input: &Input) -> Result<State, Failure> {
    let mut state = State {
        cluster: connection.select_cluster(Some(&input.cluster_ref())).await?,
        bindings: Vec::new(),
        config_namespace: connection.find(&input.name).await?,
        config_set: None,
        request: None,
        deployment: None,
        other_kind: None,
        argo_rollout: None,
        config_maps: BTreeMap::new(),
    };
    for (role, _) in bindings::subjects_by_role(input) {
        state.bindings.extend(connection.find(role).await?);
    }
    let Some(name) = &input.args.deployment else {
        return Ok(state);
    };
    state.deployment = connection.find(name).await?;
    if state.deployment.is_some() {
        state.argo_rollout = Box::pin(find_argo_rollout(connection, name)).await;
    } else {
        state.other_kind = Box::pin(find_other_kind(connection, name)).await;
    }
    state.config_set = connection.find(&input.name).await?;
    if let Some(request) = state
        .config_set
        .as_ref()
        .and_then(|set| set.status.as_ref()?.request.as_ref())
    {
        state.request = connection.find(request).await?;
    }
    let used = pod_template::config_maps(&json!(state.deployment)).into_iter();
    let names: BTreeSet<_> = used.map(|it| it.name).chain([input.projection_name()]).collect();
    // Kubernetes does not validate the name of a volume's ConfigMap, and an invalid one must not reach a URL.
    for name in names.into_iter().filter(|name| parse_name(name).is_ok()) {
        if let Some(found) = connection.find(&name).await? {
            state.config_maps.insert(name, found);
        }
    }
    Ok(state)
}

/// Also returns `None` if Argo Rollouts is not installed, or its objects cannot be listed.
async fn find_argo_rollout(connection: &Connection, deployment: &str) -> Option<String> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout"));
    let api = Api::<DynamicObject>::namespaced_with(connection.client.clone(), &connection.namespace, &resource);
    let rollouts = api.list(&ListParams::default()).await.ok()?.items;
    let found = rollouts.iter().find(|rollout| {
        let workload = &rollout.data["spec"]["workloadRef"];
        workload["kind"] == "Deployment" && workload["name"] == deployment
    })?;
    Some(found.name_any())
}

async fn find_other_kind(connection: &Connection, name: &str) -> Option<&'static str> {
    let stateful_sets = Api::<StatefulSet>::namespaced(connection.client.clone(), &connection.namespace);
    if stateful_sets.get_metadata(name).await.is_ok() {
        return Some("StatefulSet");
    }
    let daemon_sets = Api::<DaemonSet>::namespaced(connection.client.clone(), &connection.namespace);
    daemon_sets.get_metadata(name).await.is_ok().then_some("DaemonSet")
}

async fn require_namespace(connection: &Connection) -> Result<(), Failure> {
    let name = &connection.namespace;
    parse_name(name).map_err(|why| FailureKind::Usage.with_message(format!("-n {}: {why}", shell_quote(name))))?;
    match Api::<Namespace>::all(connection.client.clone()).get_opt(name).await {
        Ok(None) => Err(FailureKind::NotFound.with_message(format!(
            "there is no Kubernetes namespace {name}.\nChoose the team's with -n, or create it: kubectl create namespace {name}"
        ))),
        // Not everyone may read Namespaces.
        Ok(Some(_)) | Err(_) => Ok(()),
    }
}

fn choose_name(args: &Onboard, namespace: &str, existing: &[ExistingPath]) -> Result<String, Failure> {
    let owners = existing.iter().filter(|it| it.path == args.path);
    let own = owners.flat_map(|it| &it.owner).find(|(owner, _)| owner == namespace);
    if let Some(name) = args.name.as_ref().or(own.map(|(_, name)| name)) {
        return Ok(name.clone());
    }
    let derived = args.path.segments().last().unwrap_or_default().replace('_', "-");
    parse_name(&derived)
        .map_err(|_| FailureKind::Usage.with_message(format!("{derived} cannot name an object; give --name")))
}

/// What only the nodes know. The fields are those of `Input`.
struct Stored {
    paths: Vec<ExistingPath>,
    admin_paths: Vec<NamespacePath>,
    live_digests: BTreeMap<String, Digest>,
    undo_window: Option<Period>,
}

async fn read_from_nodes(connection: &Connection, cluster: &ConfmanCluster, args: &Onboard) -> Result<Stored, Failure> {
    let nodes = NodeConnection::for_cluster(connection, cluster, None).await?;
    let caller = nodes.whoami().await?;
    let listed = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    let listed = listed.map_err(|error| nodes.to_failure("list the config namespaces", &error))?;
    let mut live_digests = BTreeMap::new();
    if args.deployment.is_some() && listed.iter().any(|view| view.path == args.path) {
        let view = EffectiveView::from_nodes(&nodes, args.path.clone()).await?;
        live_digests.extend(view.own_values().map(|live| (live.key.to_string(), live.digest)));
    }
    let lineage = listed.iter().filter(|view| is_within(&args.path, &view.path));
    let workflows: Vec<_> = lineage.filter_map(|view| view.settings.governance.workflow).collect();
    let defaults = workflows.iter().filter_map(|it| it.default_undo_window);
    let limits = workflows.iter().filter_map(|it| it.max_undo_window);
    let window = limits.fold(defaults.fold(MIN_UNDO_WINDOW, Ord::max), Ord::min);
    let undo_window = (window >= MIN_UNDO_WINDOW).then_some(window);
    let existing = listed.into_iter().map(|view| ExistingPath {
        path: view.path,
        owner: view.managed_by.map(|claim| (claim.kubernetes_namespace, claim.name)),
    });
    // Objects are stamped with the Kubernetes user, so the roles of an API key do not count.
    let is_own = matches!(
        caller.credential,
        CredentialKind::KubernetesLogin | CredentialKind::BearerToken
    );
    let grants = caller.roles.into_iter().filter(|it| is_own && it.role == Role::Admin);
    Ok(Stored {
        paths: existing.collect(),
        admin_paths: grants.map(|it| it.namespace).collect(),
        live_digests,
        undo_window,
    })
}

async fn operator_namespace(connection: &Connection, args: &Onboard) -> Result<String, Failure> {
    if args.approve || args.operator_namespace.is_some() {
        return Ok(args.operator_namespace.clone().unwrap_or_default());
    }
    // The operator's roles are bound to the result, so never choose between candidates.
    match installation::operator_namespaces(connection).await.as_slice() {
        [only] => Ok(only.clone()),
        [] => {
            let assumed = installation::DEFAULT_NAMESPACE;
            print_notice(&format!(
                "note: you see no operator, so it is assumed to run in {assumed}; --operator-namespace changes that"
            ));
            Ok(assumed.to_owned())
        }
        several => Err(FailureKind::Usage.with_message(format!(
            "there is a Deployment {} in each of {}.\nName the real one with --operator-namespace",
            installation::OPERATOR,
            several.join(", ")
        ))),
    }
}
