//! Reads what `onboard` plans from.
//!
//! `input` runs once, and reads who the user is and what the nodes have. `state` runs before each step, and reads the
//! Kubernetes objects that change. Several reads tolerate a refusal, because a team that only adds a reader
//! (`--reader`) and the second admin (`--approve`) have few permissions. A new read that the second admin needs also
//! belongs in `approvers::read_rules`.

pub(super) mod origin;

use std::collections::{BTreeMap, BTreeSet};

use confman_api::access::Role;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Period};
use confman_api::internal::{Governance, NamespaceSettings};
use confman_api::principal::Principal;
use confman_api::projection::formats_label;
use confman_api::whoami::CredentialKind;
use confman_crds::{ClusterRef, ConfigNamespace, ConfigSet, ConfmanCluster, Projection, PublishRequest, WorkloadKind};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::workload::{KINDS, resource};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::rbac::v1::{self as rbac, RoleBinding};
use kube::api::{DynamicObject, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::Value;

use self::origin::Origin;
use super::bindings;
use super::consumers::Consumers;
use super::input::{ExistingPath, Input, Onboard, TokenIssuer, WorkloadName, cluster_of, parse_name};
use super::pod_admission::PodAdmission;
use super::workload::{self, Workload};
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, NAMESPACE_FIELD};
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::client::user::KubernetesUser;
use crate::concurrent;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::objects::delegation::{self, is_within};
use crate::objects::deploys::find_deploying_ancestor;
use crate::objects::installation;
use crate::objects::json_patch::JsonPatch;
use crate::objects::ownership::is_review_off;
use crate::objects::workloads::is_uninstalled;
use crate::output::print_notice;
use crate::output::suggestion::shell_quote;

/// Outlasts the default soak and bake, with time for restarts and an earlier rollout.
pub(super) const MIN_UNDO_WINDOW: Period = Period::from_secs(3600);

/// The objects that change during an onboarding.
#[derive(Default)]
pub(super) struct State {
    /// `None` if the user only adds a reader, and may not read it.
    pub(super) cluster: Option<ConfmanCluster>,
    pub(super) bindings: Vec<RoleBinding>,
    /// With `--adopt`, the role that reads the adopted `ConfigMap`s.
    pub(super) config_map_role: Option<rbac::Role>,
    /// The requests that `--accept-deploys` has submitted.
    pub(super) first_requests: Vec<PublishRequest>,
    pub(super) config_namespace: Option<ConfigNamespace>,
    /// With `--adopt`, the objects of this Kubernetes namespace that declare a path above.
    pub(super) ancestors: Vec<ConfigNamespace>,
    /// The ancestor from which the workload moves.
    pub(super) origin: Option<Box<Origin>>,
    pub(super) config_set: Option<ConfigSet>,
    /// The request for the last edit of the `ConfigSet`.
    pub(super) request: Option<PublishRequest>,
    /// The other `ConfigSet`s of the Kubernetes namespace. Those that it fills have their last request.
    pub(super) other_sets: Vec<(ConfigSet, Option<PublishRequest>)>,
    pub(super) consumers: Consumers,
    pub(super) pod_admission: PodAdmission,
    /// The workloads of any kind that have the given name.
    pub(super) workloads: Vec<Workload>,
    /// Without `--adopt`, the `Rollout` of Argo Rollouts that runs the Deployment's pod template.
    pub(super) argo_rollout: Option<String>,
    /// The workload's `ConfigMap`s and the projected one, or for a reader that of the CA, as far as they exist.
    /// If `--adopt` may have to reconnect the workload, all of the Kubernetes namespace.
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
}

impl State {
    pub(super) fn workload(&self, input: &Input) -> Result<Option<&Workload>, Failure> {
        let Some(wanted) = input.args.workload() else {
            return Ok(None);
        };
        let named = workload::select(&wanted, &self.workloads, &input.namespace, input.args.adopt)?;
        if input.args.adopt
            && let Some(rollout) = self.consumers.rollout_for(named)
        {
            return Ok(Some(rollout));
        }
        if named.lacks_template() {
            return Err(FailureKind::NotFound.with_message(format!(
                "the workloadRef of {named} names no Deployment that you can list.\nCorrect it, or give the Rollout a \
                 template"
            )));
        }
        Ok(Some(named))
    }

    /// Returns each `ConfigSet` that was read, with the request for its last edit.
    pub(super) fn config_sets(&self) -> impl Iterator<Item = (&ConfigSet, Option<&PublishRequest>)> {
        let first = self.config_set.iter().map(|set| (set, self.request.as_ref()));
        first.chain(self.other_sets.iter().map(|(set, request)| (set, request.as_ref())))
    }

    pub(super) fn stored_set(&self, planned: &ConfigSet) -> Option<&ConfigSet> {
        self.config_sets()
            .map(|(set, _)| set)
            .find(|it| it.metadata.name == planned.metadata.name)
    }

    pub(super) fn projections(&self) -> &[Projection] {
        match &self.config_namespace {
            Some(object) => &object.spec.projections,
            None => &[],
        }
    }

    pub(super) fn projection(&self, config_map: &str) -> Option<&Projection> {
        self.projections().iter().find(|it| it.config_map_name == config_map)
    }

    /// Whether any projection accepts deploys, or is about to.
    pub(super) fn accepts_deploys(&self, input: &Input) -> bool {
        input.args.accept_deploys.unwrap_or(input.is_unreviewed)
            || self.projections().iter().any(|it| it.accept_deploys == Some(true))
    }

    /// Returns the patch that delegates the path, if the cluster is known to need it.
    pub(super) fn delegation(&self, input: &Input) -> Option<JsonPatch> {
        delegation::patch(self.cluster.as_ref()?, &input.namespace, &input.args.path)
    }

    pub(super) fn connection(&self) -> Option<&confman_crds::Connection> {
        self.config_namespace.as_ref()?.status.as_ref()?.connection.as_ref()
    }
}

pub(super) async fn input(connection: &Connection, args: &Onboard) -> Result<Input, Failure> {
    require_namespace(connection).await?;
    let user = KubernetesUser::current(connection).await?;

    // Other teams' objects show which paths are taken. A user who cannot list them gets those of this namespace.
    let all = Api::<ConfigNamespace>::all(connection.client.clone());
    let objects = match all.list(&ListParams::default()).await {
        Ok(list) => list.items,
        Err(_) => connection.list().await?,
    };

    let reference = cluster_of_reader(connection, args, &objects);
    let cluster = connection.select_cluster(reference.as_ref()).await;
    // `home` is the Kubernetes namespace and name of the `ConfmanCluster`. A reader's team need not be able to read it.
    let home = match (&cluster, reference) {
        (Ok(cluster), _) => (cluster.namespace().unwrap_or_default(), cluster.name_any()),
        (Err(failure), Some(ClusterRef { name, namespace })) if failure.is_forbidden() => {
            (namespace.unwrap_or_else(|| connection.namespace.clone()), name)
        }
        (Err(failure), _) => return Err(failure.clone()),
    };

    let objects = objects.iter().filter(|object| cluster_of(object) == home);
    let declared = objects.filter_map(|object| {
        Some(ExistingPath {
            path: NamespacePath::parse(&object.spec.path).ok()?,
            owner: Some((object.namespace()?, object.name_any())),
            is_offboarded: false,
        })
    });
    let mut existing_paths: Vec<_> = declared.collect();

    let name = choose_name(args, &connection.namespace, &existing_paths)?;
    let owner = Some((connection.namespace.clone(), name.clone()));
    // Whether the team's `ConfigNamespace` exists already.
    let is_declared = existing_paths.iter().any(|it| it.owner == owner);

    let is_root_admin = cluster
        .as_ref()
        .is_ok_and(|it| user.is_among(&it.spec.all_root_admins()));
    let is_unreviewed = is_root_admin && !args.approve && cluster.as_ref().is_ok_and(is_review_off);
    let mut admin_paths = Vec::from_iter(is_root_admin.then(NamespacePath::root));

    // These defaults stay if the nodes cannot be read.
    let (mut live_digests, mut undo_window) = (BTreeMap::new(), Some(MIN_UNDO_WINDOW));
    let (mut permanent_keys, mut must_protect_inherited, mut deploying_ancestor) = (Vec::new(), false, None);
    let stored = match cluster {
        Ok(cluster) => Box::pin(read_from_nodes(connection, &cluster, args)).await,
        Err(failure) => Err(failure),
    };
    match stored {
        Ok(stored) => {
            existing_paths.extend(stored.paths);
            admin_paths.extend(stored.admin_paths);
            (permanent_keys, must_protect_inherited) = (stored.permanent_keys, stored.must_protect_inherited);
            (live_digests, undo_window) = (stored.live_digests, stored.undo_window);
            deploying_ancestor = stored.deploying_ancestor;
        }
        // Whether the user is an admin is then left to the nodes, and the object's status gives their answer.
        Err(_) if args.reader && is_declared => admin_paths.push(args.path.clone()),
        // Without this list, applying could replace the settings of a namespace that is managed over HTTP.
        Err(failure) if args.apply => {
            return Err(failure.kind.with_message(format!(
                "{}\nIf you know that {} is not managed over HTTP, leave out --apply, and apply what is printed",
                failure.message, args.path
            )));
        }
        // The limit on undo windows is unknown, so the switch does not turn automatic undo on.
        Err(_) if args.approve => undo_window = None,
        Err(_) => print_notice("note: the nodes cannot be read, so the path may already be in use over HTTP"),
    }

    Ok(Input {
        args: args.clone(),
        namespace: connection.namespace.clone(),
        name,
        cluster_name: home.1,
        cluster_namespace: home.0,
        operator_namespace: operator_namespace(connection, args, &admin_paths).await?,
        user,
        is_unreviewed,
        admin_paths,
        existing_paths,
        live_digests,
        permanent_keys,
        undo_window,
        must_protect_inherited,
        deploying_ancestor,
        token_issuer: if args.reader {
            token_issuer(connection).await
        } else {
            TokenIssuer::Unknown
        },
    })
}

/// Returns the cluster of a reader, if it can be told without reading one: that of `--confman`, of the path's
/// `ConfigNamespace`, or of all those in the Kubernetes namespace.
fn cluster_of_reader(connection: &Connection, args: &Onboard, objects: &[ConfigNamespace]) -> Option<ClusterRef> {
    if !args.reader {
        return None;
    }
    let is_local = |object: &&ConfigNamespace| object.namespace().as_ref() == Some(&connection.namespace);
    let local: Vec<_> = objects.iter().filter(is_local).collect();
    let own = local.iter().find(|it| it.spec.path == args.path.as_str());
    let shared = local
        .first()
        .filter(|first| local.iter().all(|it| cluster_of(it) == cluster_of(first)));
    let declared = own.or(shared).map(|it| it.spec.cluster_ref.clone());
    connection.named_cluster().or(declared)
}

async fn token_issuer(connection: &Connection) -> TokenIssuer {
    let Ok(request) = http::Request::get("/.well-known/openid-configuration").body(Vec::new()) else {
        return TokenIssuer::Unknown;
    };
    match connection.client.request::<Value>(request).await {
        Ok(document) => document["issuer"]
            .as_str()
            .map_or(TokenIssuer::Unknown, |url| TokenIssuer::Url(url.to_owned())),
        Err(kube::Error::Api(status)) if status.code == 404 => TokenIssuer::Unpublished,
        Err(_) => TokenIssuer::Unknown,
    }
}

pub(super) async fn state(connection: &Connection, input: &Input) -> Result<State, Failure> {
    let cluster = match connection.select_cluster(Some(&input.cluster_ref())).await {
        Err(failure) if input.args.reader && failure.is_forbidden() => None,
        other => Some(other?),
    };
    let mut state = State {
        cluster,
        config_namespace: connection.find(&input.name).await?,
        ..State::default()
    };

    // Only the names of the roles matter here, which are also those of their bindings.
    let roles = bindings::subjects_by_role(input, &[]);
    let reads = roles.iter().map(|(role, _)| connection.find::<RoleBinding>(role));
    for binding in concurrent::all(reads).await {
        match binding {
            Err(failure) if !input.args.binds_roles() && failure.is_forbidden() => {}
            found => state.bindings.extend(found?),
        }
    }

    let Some(wanted) = input.args.workload() else {
        return Ok(state);
    };
    state.workloads = Box::pin(find_workloads(connection, &wanted, input.args.adopt)).await?;
    if !input.args.reader {
        state.consumers = Box::pin(Consumers::list(connection)).await?;
    }
    if input.args.approve {
        state.consumers.ignore_forbidden();
    }

    // `names` collects the `ConfigMap`s to read: the CA for a reader, and otherwise the workload's and `NAME-live`.
    let mut names = BTreeSet::<String>::new();
    if input.args.reader {
        names.extend(state.connection().and_then(|it| it.ca_config_map.clone()));
    } else if let Some(workload) = state.workload(input)?.cloned() {
        if workload.kind == WorkloadKind::Deployment {
            state.argo_rollout = state.consumers.rollout_for(&workload).map(|it| it.object.name_any());
        }
        state.config_set = connection.find(&input.name).await?;
        if let Some(set) = &state.config_set {
            state.request = Box::pin(find_request(connection, set)).await?;
        }
        Box::pin(read_other_sets(connection, input, &mut state)).await?;
        state.pod_admission = Box::pin(PodAdmission::read(connection)).await;
        if input.args.adopt {
            Box::pin(read_for_adoption(connection, input, &mut state)).await?;
        }
        let used = workload.config_maps().into_iter();
        names.extend(used.map(|it| it.name).chain([input.projection_name()]));
    }

    // Kubernetes does not validate the name of a volume's ConfigMap, and an invalid one must not reach a URL.
    names.retain(|name| parse_name(name).is_ok());
    let maps = concurrent::all(names.iter().map(|name| connection.find::<ConfigMap>(name))).await;
    for (name, map) in names.into_iter().zip(maps) {
        let found = match map {
            // The approver cannot read the CA, and relies on the status that names it.
            Err(failure) if input.args.reader && input.args.approve && failure.is_forbidden() => {
                Some(ConfigMap::default())
            }
            other => other?,
        };
        if let Some(found) = found {
            state.config_maps.insert(name, found);
        }
    }

    // This comes last, since it looks for an adopting ancestor in `state.ancestors` and `state.config_maps`.
    state.origin = Box::pin(Origin::read(connection, input, &state)).await?.map(Box::new);
    Ok(state)
}

/// Returns the path's published keys that a schema marks as sensitive.
pub(super) async fn sensitive_keys(connection: &Connection, input: &Input) -> Result<Vec<String>, Failure> {
    let nodes = NodeConnection::connect(connection, Some(&input.cluster_ref())).await?;
    let view = Box::pin(EffectiveView::from_nodes(&nodes, input.args.path.clone())).await?;
    let sensitive = view.values.values().filter(|live| live.sensitive);
    Ok(sensitive.map(|live| live.key.to_string()).collect())
}

/// Adding a reader needs no access to `ConfigSet`s, so a refusal is only noted.
pub(super) async fn visible_config_sets(connection: &Connection) -> Result<Vec<ConfigSet>, Failure> {
    match connection.list::<ConfigSet>().await {
        Err(failure) if failure.is_forbidden() => {
            print_notice("note: you cannot list ConfigSets, so the manifests may lack some of the team's values");
            Ok(Vec::new())
        }
        listed => listed,
    }
}

async fn find_request(connection: &Connection, set: &ConfigSet) -> Result<Option<PublishRequest>, Failure> {
    match set.status.as_ref().and_then(|status| status.request.as_ref()) {
        Some(name) => connection.find(name).await,
        None => Ok(None),
    }
}

async fn read_other_sets(connection: &Connection, input: &Input, state: &mut State) -> Result<(), Failure> {
    let mut sets = connection.list::<ConfigSet>().await?;
    sets.retain(|set| set.name_any() != input.name);
    for set in sets {
        let request = if input.fills(&set) {
            Box::pin(find_request(connection, &set)).await?
        } else {
            None
        };
        state.other_sets.push((set, request));
    }
    Ok(())
}

async fn read_for_adoption(connection: &Connection, input: &Input, state: &mut State) -> Result<(), Failure> {
    state.ancestors = connection.list().await?;
    state.ancestors.retain(|object| {
        input.is_cluster_of(object)
            && NamespacePath::parse(&object.spec.path).is_ok_and(|path| input.args.path.is_below(&path))
    });
    if input.args.binds_roles() {
        let name = bindings::config_map_role_name(&input.name);
        state.config_map_role = connection.find(&name).await?;
        state.bindings.extend(connection.find::<RoleBinding>(&name).await?);
    }
    if state.accepts_deploys(input) {
        let prefix = input.first_request_prefix();
        state.first_requests = connection.list_where(NAMESPACE_FIELD, &input.name, usize::MAX).await?;
        state
            .first_requests
            .retain(|it| it.spec.namespace_ref.name == input.name && it.name_any().starts_with(&prefix));
    }
    // The team was onboarded without `--adopt`, so `reconnect` must find all `ConfigMap`s whose keys have moved.
    if state.projection(&input.projection_name()).is_some() {
        for map in connection.list::<ConfigMap>().await? {
            let name = map.name_any();
            if !matches!(CopyKind::of(&name), Some(CopyKind::Deploy | CopyKind::Backup)) {
                state.config_maps.insert(name, map);
            }
        }
    }
    Ok(())
}

async fn find_workloads(
    connection: &Connection,
    wanted: &WorkloadName,
    adopts: bool,
) -> Result<Vec<Workload>, Failure> {
    let mut found = Vec::<Workload>::new();
    for kind in KINDS {
        let resource = resource(kind);
        if is_uninstalled(&connection.client, &resource).await {
            continue;
        }
        // Not everyone may read Rollouts, which must not keep a bare name from meaning another kind.
        let is_required =
            wanted.covers(kind, adopts) && (kind != WorkloadKind::Rollout || wanted.kind.is_some() || found.is_empty());
        let api = Api::<DynamicObject>::namespaced_with(connection.client.clone(), &connection.namespace, &resource);
        match api.get_opt(&wanted.name).await {
            Ok(object) => found.extend(object.map(|object| Workload { kind, object })),
            Err(error) if is_required => {
                return Err(kube_failure(&format!("read {kind:?} {}", wanted.name), &error));
            }
            // Other kinds only improve an error message.
            Err(_) => {}
        }
    }
    Ok(found)
}

async fn require_namespace(connection: &Connection) -> Result<(), Failure> {
    let name = &connection.namespace;
    parse_name(name).map_err(|why| FailureKind::Usage.with_message(format!("-n {}: {why}", shell_quote(name))))?;
    match Api::<Namespace>::all(connection.client.clone()).get_opt(name).await {
        Ok(None) => Err(FailureKind::NotFound.with_message(format!(
            "there is no Kubernetes namespace {name}.\nChoose the team's with -n, or create it: kubectl create \
             namespace {name}"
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
    permanent_keys: Vec<String>,
    undo_window: Option<Period>,
    must_protect_inherited: bool,
    deploying_ancestor: Option<NamespacePath>,
}

async fn read_from_nodes(connection: &Connection, cluster: &ConfmanCluster, args: &Onboard) -> Result<Stored, Failure> {
    let nodes = NodeConnection::for_cluster(connection, cluster, None).await?;
    let caller = nodes.whoami().await?;
    let listed = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    let listed = listed.map_err(|error| nodes.to_failure("list the config namespaces", &error))?;

    let (mut live_digests, mut permanent_keys) = (BTreeMap::new(), Vec::new());
    if args.workload().is_some() && !args.reader && listed.iter().any(|view| view.path == args.path) {
        let view = EffectiveView::from_nodes(&nodes, args.path.clone()).await?;
        live_digests.extend(view.own_values().map(|live| (live.key.to_string(), live.digest)));
        let permanent = Box::pin(view.into_permanent()).await?;
        permanent_keys.extend(permanent.own_values().map(|live| live.key.to_string()));
    }

    let lineage = listed.iter().filter(|view| is_within(&args.path, &view.path));
    // The effective settings also cover the ancestors that the user cannot read.
    let mut effective = lineage.clone().filter_map(|view| view.effective.as_ref());
    let must_protect_inherited = effective.any(|it| it.workflow.protect_inherited == Some(true));

    // The window starts from the longest default on the way to the root, and the shortest limit caps it.
    let workflows: Vec<_> = lineage.filter_map(|view| view.settings.governance.workflow).collect();
    let defaults = workflows.iter().filter_map(|it| it.default_undo_window);
    let limits = workflows.iter().filter_map(|it| it.max_undo_window);
    let wanted = defaults.fold(MIN_UNDO_WINDOW, Ord::max);
    let window = limits.fold(wanted, Ord::min);
    let undo_window = (window >= MIN_UNDO_WINDOW).then_some(window);

    let deploying_ancestor = find_deploying_ancestor(&listed, &args.path);
    let existing = listed.into_iter().map(|view| ExistingPath {
        path: view.path,
        owner: view.managed_by.map(|claim| (claim.kubernetes_namespace, claim.name)),
        is_offboarded: has_only_projection_settings(&view.settings),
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
        permanent_keys,
        undo_window,
        must_protect_inherited,
        deploying_ancestor,
    })
}

/// Projections give the operator a role and the namespace a label, and both outlive the `ConfigNamespace`. So does
/// `protectInherited: false`, which the deploys to the path above still need.
fn has_only_projection_settings(settings: &NamespaceSettings) -> bool {
    let mut expected = Governance::inherited();
    expected
        .roles
        .insert(Role::Viewer, BTreeSet::from([Principal::operator()]));
    let mut governance = settings.governance.clone();
    governance.roles.retain(|_, subjects| !subjects.is_empty());
    governance.workflow = governance.workflow.filter(|it| !it.only_turns_protection_off());
    let labels = [false, true].map(formats_label);
    governance == expected
        && settings.display_name.is_none()
        && settings.description.is_none()
        && settings.labels.keys().all(|name| labels.contains(&name.as_str()))
        && settings.webhooks.is_empty()
}

async fn operator_namespace(
    connection: &Connection,
    args: &Onboard,
    admin_paths: &[NamespacePath],
) -> Result<String, Failure> {
    if !args.binds_operator(admin_paths) || args.operator_namespace.is_some() {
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
