//! The arguments of `onboard`, and the facts that stay the same during a run.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_api::access::Role;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Period};
use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::{ClusterRef, ConfigNamespace, ConfigSet, WorkloadKind};
use kube::ResourceExt as _;

use crate::client::user::KubernetesUser;
use crate::objects::delegation::is_within;
use crate::output::suggestion::shell_quote;
use crate::request::outcome::TimeoutArgs;

/// Starting a cluster or finishing a rollout takes this many times `--timeout`, which suits an answer of the operator.
const POD_TIMEOUT_FACTOR: u32 = 30;

/// Arguments of `onboard`.
#[derive(Clone, Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Onboard {
    /// Path of the team's config namespace, such as /teams/shop. -n names the team's Kubernetes namespace.
    #[arg(value_parser = parse_path)]
    pub(super) path: NamespacePath,
    /// The workload to move from its `ConfigMap`s to Confman: deployment/NAME, statefulset/NAME, or a name that only one
    /// of them has.
    #[arg(value_parser = parse_workload, group = "target")]
    workload: Option<WorkloadName>,
    /// Take the `ConfigMap`s over under their own names, so that no pod template changes and deploys keep the published
    /// values. Also accepts daemonset/NAME and rollout/NAME, labels the Kubernetes namespace for canaries, and
    /// reconnects a workload that a deploy has pointed at its old `ConfigMap`. With a new path below its present one, it
    /// moves an adopted workload there.
    #[arg(long, requires = "target", conflicts_with = "reader")]
    pub(super) adopt: bool,
    /// Keep the `ConfigMap`s in Git: publish what a deploy changes in them, without a review in Confman. Default: true while
    /// review is off. Otherwise false, but ask at a terminal if a deployer applies them.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", requires = "adopt", conflicts_with = "reader")]
    pub(super) accept_deploys: Option<bool>,
    /// The program reloads a mounted directory, so a change replaces only its canary, and never a single replica.
    #[arg(long, requires = "adopt", conflicts_with = "reader")]
    pub(super) reload: bool,
    /// Let the workload read over HTTP instead: grant its own ServiceAccount viewer, and give its pods a token, the CA and
    /// the address.
    #[arg(long, requires = "target", conflicts_with_all = ["config_maps", "allow_credentials"])]
    pub(super) reader: bool,
    /// The application reads only at start-up, so each change replaces its pods. Implied without --reader, unless a restart
    /// means downtime.
    #[arg(long, requires = "target")]
    pub(super) restart: bool,
    /// How long the canary must stay healthy, if its stage is new. Default: 2m, or longer for slow liveness probes.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse, requires = "target")]
    pub(super) soak: Option<Period>,
    /// How long a change can still fail once all pods have it, if the rollout is new. Default: 10m.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse, requires = "target")]
    pub(super) bake: Option<Period>,
    /// With --reader, set up only this container; can be repeated.
    #[arg(long = "container", value_name = "NAME", value_parser = parse_name, requires = "reader")]
    pub(super) containers: Vec<String>,
    /// Who submits changes: user:NAME, group:NAME, or the name of a Kubernetes group; can be repeated.
    #[arg(long, value_name = "SUBJECT", value_parser = parse_member)]
    editors: Vec<Principal>,
    /// Who also approves the changes of others; can be repeated.
    #[arg(long, value_name = "SUBJECT", value_parser = parse_member)]
    reviewers: Vec<Principal>,
    /// Who also manages roles and workflow; can be repeated.
    #[arg(long, value_name = "SUBJECT", value_parser = parse_member)]
    admins: Vec<Principal>,
    /// The same as the workload deployment/NAME.
    #[arg(long, value_name = "NAME", value_parser = parse_name, group = "target")]
    deployment: Option<String>,
    /// Move only this `ConfigMap` of the workload; can be repeated.
    #[arg(long = "configmap", value_name = "NAME", value_parser = parse_name, requires = "target")]
    pub(super) config_maps: Vec<String>,
    /// Also move values that look like credentials.
    #[arg(long, requires = "target")]
    pub(super) allow_credentials: bool,
    /// Name of the `ConfigNamespace` and the `ConfigSet`. Default: the last segment of the path.
    #[arg(long, value_parser = parse_name)]
    pub(super) name: Option<String>,
    /// Kubernetes namespace of the operator. Default: that of its Deployment.
    #[arg(long, value_name = "NAMESPACE", value_parser = parse_name)]
    pub(super) operator_namespace: Option<String>,
    /// Also print the roles that this ServiceAccount of Argo CD or Flux needs to apply the manifests to a new cluster.
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = parse_account, conflicts_with_all = ["apply", "approve"])]
    pub(super) gitops: Option<ServiceAccountName>,
    /// Make the changes instead of printing them.
    #[arg(long)]
    pub(super) apply: bool,
    /// As the second admin: review what --apply has submitted, then switch the workload if you may.
    #[arg(long, conflicts_with_all = ["apply", "editors", "reviewers", "admins"])]
    pub(super) approve: bool,
    #[command(flatten)]
    pub(super) wait: TimeoutArgs,
}

#[derive(Clone, Debug)]
pub(super) struct ServiceAccountName {
    pub(super) namespace: String,
    pub(super) name: String,
}

impl ServiceAccountName {
    pub(super) fn principal(&self) -> Principal {
        Principal::from_kubernetes_username(&format!("system:serviceaccount:{}:{}", self.namespace, self.name))
    }
}

/// A workload as the command line names it.
#[derive(Clone, Debug)]
pub(super) struct WorkloadName {
    pub(super) kind: Option<WorkloadKind>,
    pub(super) name: String,
}

impl WorkloadName {
    /// Only adoption works for a `DaemonSet` or a `Rollout`.
    pub(super) fn covers(&self, kind: WorkloadKind, adopts: bool) -> bool {
        self.kind.is_none_or(|own| own == kind)
            && (adopts || matches!(kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet))
    }
}

impl Onboard {
    pub(super) fn workload(&self) -> Option<WorkloadName> {
        let kind = Some(WorkloadKind::Deployment);
        let deployment = self.deployment.clone().map(|name| WorkloadName { kind, name });
        deployment.or_else(|| self.workload.clone())
    }

    /// The second admin binds nothing, nor does a team that only adds a reader.
    pub(super) fn binds_roles(&self) -> bool {
        !self.approve && (!self.reader || self.members().next().is_some())
    }

    /// Whether the workload gets a change only through new pods.
    pub(super) fn restarts(&self) -> bool {
        self.restart || !self.reader
    }

    pub(super) fn pod_timeout(&self) -> Duration {
        self.wait.timeout.saturating_mul(POD_TIMEOUT_FACTOR)
    }

    pub(super) fn has_rollout_flag(&self) -> bool {
        self.restart || self.soak.is_some() || self.bake.is_some()
    }

    /// A root admin also binds what the operator needs for the canary of a reader.
    pub(super) fn binds_operator(&self, admin_paths: &[NamespacePath]) -> bool {
        self.binds_roles() || (!self.approve && admin_paths.contains(&NamespacePath::root()))
    }

    pub(super) fn has_reviewers(&self) -> bool {
        self.members().any(|(role, _)| role >= Role::Publisher)
    }

    /// Returns each of the team's users and groups with its Confman role, strongest role first.
    pub(super) fn members(&self) -> impl Iterator<Item = (Role, &Principal)> {
        let lists = [
            (Role::Admin, &self.admins),
            (Role::Publisher, &self.reviewers),
            (Role::Editor, &self.editors),
        ];
        let lists = lists.into_iter();
        lists.flat_map(|(role, members)| members.iter().map(move |member| (role, member)))
    }
}

#[derive(Clone)]
pub(super) struct Input {
    pub(super) args: Onboard,
    /// The team's Kubernetes namespace.
    pub(super) namespace: String,
    /// Name of the `ConfigNamespace` and the `ConfigSet`.
    pub(super) name: String,
    pub(super) cluster_name: String,
    pub(super) cluster_namespace: String,
    pub(super) operator_namespace: String,
    pub(super) user: KubernetesUser,
    /// Whether review is off and the user is a root admin, so that nothing waits for an approval.
    pub(super) is_unreviewed: bool,
    /// The paths where the user is an admin.
    pub(super) admin_paths: Vec<NamespacePath>,
    /// The cluster's config namespaces, as far as the user can see them.
    pub(super) existing_paths: Vec<ExistingPath>,
    /// The digests of the path's own values, by key.
    pub(super) live_digests: BTreeMap<String, Digest>,
    /// The path's own keys, without its temporary changes.
    pub(super) permanent_keys: Vec<String>,
    /// The undo window for the team's edits; `None` if the workflow may not allow it.
    pub(super) undo_window: Option<Period>,
    /// Whether the path or an ancestor sets `workflow.protectInherited: true`.
    pub(super) must_protect_inherited: bool,
    /// The nearest namespace above whose deploys the path inherits.
    pub(super) deploying_ancestor: Option<NamespacePath>,
    pub(super) token_issuer: TokenIssuer,
}

/// What the API server tells this user about the issuer of its ServiceAccount tokens.
#[derive(Clone)]
pub(super) enum TokenIssuer {
    Url(String),
    Unpublished,
    Unknown,
}

#[derive(Clone)]
pub(super) struct ExistingPath {
    pub(super) path: NamespacePath,
    /// Kubernetes namespace and name of its `ConfigNamespace`; `None` if it is managed over HTTP.
    pub(super) owner: Option<(String, String)>,
    /// Whether its settings are only those that every offboarding leaves, so that a new `ConfigNamespace` loses none.
    pub(super) is_offboarded: bool,
}

/// Whether the values of `set` expire or take effect later, so that it must not get a workload's keys.
pub(super) fn is_timed(set: &ConfigSet) -> bool {
    set.spec.expires_after.is_some() || set.spec.standby.is_some() || set.spec.publish_at.is_some()
}

impl Input {
    pub(super) fn cluster_ref(&self) -> ClusterRef {
        ClusterRef {
            name: self.cluster_name.clone(),
            namespace: Some(self.cluster_namespace.clone()).filter(|namespace| *namespace != self.namespace),
        }
    }

    pub(super) fn is_admin_of(&self, path: &NamespacePath) -> bool {
        self.admin_paths.iter().any(|root| is_within(path, root))
    }

    pub(super) fn is_cluster_of(&self, object: &ConfigNamespace) -> bool {
        let (namespace, name) = cluster_of(object);
        namespace == self.cluster_namespace && name == self.cluster_name
    }

    /// Whether `set` is one of the team's `ConfigSet`s that an onboarding fills: `NAME`, `NAME-2`, and so on.
    pub(super) fn fills(&self, set: &ConfigSet) -> bool {
        let name = set.name_any();
        let suffix = name.strip_prefix(&format!("{}-", self.name));
        let is_numbered = suffix.is_some_and(|suffix| suffix.parse::<u16>().is_ok());
        set.spec.namespace_ref.name == self.name && (name == self.name || (is_numbered && !is_timed(set)))
    }

    /// Returns how the names of the requests begin that `--accept-deploys` submits.
    pub(super) fn first_request_prefix(&self) -> String {
        format!("{}-first-values-", self.name)
    }

    pub(super) fn resubmit_advice(&self, request: &str) -> String {
        format!(
            "To submit the present content instead, its requester runs:\n  kubectl -n {} delete publishrequest {request}\n  {}",
            self.namespace,
            self.command("--apply")
        )
    }

    pub(super) fn projection_name(&self) -> String {
        projection_name(&self.name)
    }

    /// Returns the command that begins this onboarding with `flag`, which also needs the team's name and members.
    pub(super) fn first_command(&self, flag: &str) -> String {
        let args = &self.args;
        let mut words = Vec::new();
        for (option, members) in [
            ("editors", &args.editors),
            ("reviewers", &args.reviewers),
            ("admins", &args.admins),
        ] {
            words.extend(
                members
                    .iter()
                    .map(|it| format!("--{option} {}", shell_quote(&member_argument(it)))),
            );
        }
        words.extend(args.name.iter().map(|name| format!("--name {name}")));
        words.extend(
            args.operator_namespace
                .iter()
                .map(|name| format!("--operator-namespace {name}")),
        );
        words.extend(args.allow_credentials.then(|| "--allow-credentials".to_owned()));
        words.push(flag.to_owned());
        self.command(&words.join(" "))
    }

    /// Returns the command that continues this onboarding with `flag`, whatever the context of the user who runs it.
    pub(super) fn command(&self, flag: &str) -> String {
        let (args, mut words) = (&self.args, Vec::new());
        words.extend(args.workload.iter().map(|WorkloadName { kind, name }| match kind {
            Some(kind) => format!(" {kind:?}/{name}").to_lowercase(),
            None => format!(" {name}"),
        }));
        words.extend(args.deployment.iter().map(|name| format!(" --deployment {name}")));
        words.extend(args.config_maps.iter().map(|name| format!(" --configmap {name}")));
        words.extend(args.adopt.then(|| " --adopt".to_owned()));
        words.extend(
            args.accept_deploys
                .map(|accepts| format!(" --accept-deploys{}", if accepts { "" } else { "=false" })),
        );
        words.extend(args.reload.then(|| " --reload".to_owned()));
        words.extend(args.reader.then(|| " --reader".to_owned()));
        words.extend(args.containers.iter().map(|name| format!(" --container {name}")));
        words.extend(args.restart.then(|| " --restart".to_owned()));
        words.extend(args.soak.map(|soak| format!(" --soak {soak}")));
        words.extend(args.bake.map(|bake| format!(" --bake {bake}")));
        format!(
            "kubectl confman -n {} --confman {}/{} onboard {}{} {flag}",
            shell_quote(&self.namespace),
            self.cluster_namespace,
            self.cluster_name,
            self.args.path,
            words.concat()
        )
    }
}

/// Returns the Kubernetes namespace and name of the `ConfmanCluster` that `object` refers to.
pub(super) fn cluster_of(object: &ConfigNamespace) -> (String, String) {
    let ClusterRef { name, namespace } = object.spec.cluster_ref.clone();
    (namespace.or_else(|| object.namespace()).unwrap_or_default(), name)
}

/// Returns the name of the projected `ConfigMap` of a team that is onboarded without `--adopt`.
pub(crate) fn projection_name(config_namespace: &str) -> String {
    format!("{config_namespace}-live")
}

fn parse_path(text: &str) -> Result<NamespacePath, String> {
    let path = NamespacePath::parse(text).map_err(|error| error.to_string())?;
    if path.is_root() {
        return Err("/ cannot be delegated; choose a path below it, such as /teams/shop".to_owned());
    }
    Ok(path)
}

/// Accepts the names that kubectl has for these kinds.
fn parse_workload(text: &str) -> Result<WorkloadName, String> {
    let Some((kind, name)) = text.split_once('/') else {
        return parse_name(text).map(|name| WorkloadName { kind: None, name });
    };
    let kind = match kind.to_lowercase().trim_end_matches(".apps") {
        "deployment" | "deployments" | "deploy" => Some(WorkloadKind::Deployment),
        "statefulset" | "statefulsets" | "sts" => Some(WorkloadKind::StatefulSet),
        "daemonset" | "daemonsets" | "ds" => Some(WorkloadKind::DaemonSet),
        "rollout" | "rollouts" | "ro" | "rollout.argoproj.io" | "rollouts.argoproj.io" => Some(WorkloadKind::Rollout),
        _ => {
            return Err(
                "a workload is deployment/NAME, statefulset/NAME, daemonset/NAME, rollout/NAME or NAME".to_owned(),
            );
        }
    };
    parse_name(name).map(|name| WorkloadName { kind, name })
}

fn parse_account(text: &str) -> Result<ServiceAccountName, String> {
    let (namespace, name) = text
        .split_once('/')
        .ok_or("a ServiceAccount is NAMESPACE/NAME, such as flux-system/kustomize-controller")?;
    Ok(ServiceAccountName {
        namespace: parse_name(namespace)?,
        name: parse_name(name)?,
    })
}

fn parse_member(text: &str) -> Result<Principal, String> {
    let member = match text.strip_prefix("user:") {
        Some(name) if name.starts_with("system:") => {
            return Err("name a person or a group; a machine gets its role in spec.roles".to_owned());
        }
        Some(name) => Principal::user(name),
        None => Principal::group(text.strip_prefix("group:").unwrap_or(text)),
    };
    if !member.round_trips() {
        return Err("a name has 1 to 256 bytes and no control characters".to_owned());
    }
    Ok(member)
}

/// The inverse of `parse_member`.
fn member_argument(member: &Principal) -> String {
    let name = member.name.as_str();
    if member.kind == PrincipalKind::User {
        format!("user:{name}")
    } else if name.contains(':') {
        format!("group:{name}")
    } else {
        name.to_owned()
    }
}

/// Accepts only a DNS subdomain, so that the name is safe in a URL and in a printed command.
pub(super) fn parse_name(text: &str) -> Result<String, String> {
    let is_label = |label: &str| {
        let is_allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
        !label.is_empty() && label.chars().all(is_allowed) && !label.starts_with('-') && !label.ends_with('-')
    };
    if text.len() > 253 || !text.split('.').all(is_label) {
        return Err(
            "a Kubernetes name has only a-z, 0-9, - and ., and starts and ends with a letter or digit".to_owned(),
        );
    }
    Ok(text.to_owned())
}
