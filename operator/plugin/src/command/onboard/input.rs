//! The arguments of `onboard`, and the facts that stay the same during a run.

use std::collections::BTreeMap;

use confman_api::access::Role;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Period};
use confman_api::principal::Principal;
use confman_crds::ClusterRef;

use crate::client::user::KubernetesUser;
use crate::output::suggestion::shell_quote;
use crate::request::outcome::TimeoutArgs;

/// Arguments of `onboard`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Onboard {
    /// Path of the team's config namespace, such as /teams/shop. -n names the team's Kubernetes namespace.
    #[arg(value_parser = parse_path)]
    pub(super) path: NamespacePath,
    /// Kubernetes group that submits changes; can be repeated.
    #[arg(long, value_name = "GROUP", value_parser = parse_group)]
    editors: Vec<String>,
    /// Kubernetes group that also approves the changes of others; can be repeated.
    #[arg(long, value_name = "GROUP", value_parser = parse_group)]
    reviewers: Vec<String>,
    /// Kubernetes group that also manages roles and workflow; can be repeated.
    #[arg(long, value_name = "GROUP", value_parser = parse_group)]
    admins: Vec<String>,
    /// The Deployment to move from its `ConfigMap`s to Confman.
    #[arg(long, value_name = "NAME", value_parser = parse_name)]
    pub(super) deployment: Option<String>,
    /// Move only this `ConfigMap` of the Deployment; can be repeated.
    #[arg(long = "configmap", value_name = "NAME", value_parser = parse_name, requires = "deployment")]
    pub(super) config_maps: Vec<String>,
    /// Also move values that look like credentials.
    #[arg(long, requires = "deployment")]
    pub(super) allow_credentials: bool,
    /// Name of the `ConfigNamespace` and the `ConfigSet`. Default: the last segment of the path.
    #[arg(long, value_parser = parse_name)]
    pub(super) name: Option<String>,
    /// Kubernetes namespace of the operator. Default: that of its Deployment.
    #[arg(long, value_name = "NAMESPACE", value_parser = parse_name)]
    pub(super) operator_namespace: Option<String>,
    /// Make the changes instead of printing them.
    #[arg(long)]
    pub(super) apply: bool,
    /// As the second root admin: review what --apply has submitted, then switch the Deployment.
    #[arg(long, conflicts_with_all = ["apply", "editors", "reviewers", "admins"])]
    pub(super) approve: bool,
    #[command(flatten)]
    pub(super) wait: TimeoutArgs,
}

impl Onboard {
    pub(super) fn has_reviewers(&self) -> bool {
        self.groups().any(|(role, _)| role >= Role::Publisher)
    }

    /// Returns each of the team's groups with its Confman role, strongest role first.
    pub(super) fn groups(&self) -> impl Iterator<Item = (Role, &str)> {
        let lists = [
            (Role::Admin, &self.admins),
            (Role::Publisher, &self.reviewers),
            (Role::Editor, &self.editors),
        ];
        let lists = lists.into_iter();
        lists.flat_map(|(role, groups)| groups.iter().map(move |group| (role, group.as_str())))
    }
}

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
    /// The paths where the user is an admin.
    pub(super) admin_paths: Vec<NamespacePath>,
    /// The cluster's config namespaces, as far as the user can see them.
    pub(super) existing_paths: Vec<ExistingPath>,
    /// The digests of the path's own values, by key.
    pub(super) live_digests: BTreeMap<String, Digest>,
    /// The undo window for the team's edits; `None` if the workflow may not allow it.
    pub(super) undo_window: Option<Period>,
}

pub(super) struct ExistingPath {
    pub(super) path: NamespacePath,
    /// Kubernetes namespace and name of its `ConfigNamespace`; `None` if it is managed over HTTP.
    pub(super) owner: Option<(String, String)>,
}

impl Input {
    pub(super) fn cluster_ref(&self) -> ClusterRef {
        ClusterRef {
            name: self.cluster_name.clone(),
            namespace: Some(self.cluster_namespace.clone()).filter(|namespace| *namespace != self.namespace),
        }
    }

    pub(super) fn projection_name(&self) -> String {
        projection_name(&self.name)
    }

    /// Returns the command that continues this onboarding with `flag`, whatever the context of the user who runs it.
    pub(super) fn command(&self, flag: &str) -> String {
        let deployment = self.args.deployment.iter().map(|name| format!(" --deployment {name}"));
        let config_maps = self.args.config_maps.iter().map(|name| format!(" --configmap {name}"));
        format!(
            "kubectl confman -n {} --confman {}/{} onboard {}{} {flag}",
            shell_quote(&self.namespace),
            self.cluster_namespace,
            self.cluster_name,
            self.args.path,
            deployment.chain(config_maps).collect::<Vec<_>>().concat()
        )
    }
}

/// Returns the name of the projected `ConfigMap`. It must be a new one, because the operator adopts none.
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

fn parse_group(text: &str) -> Result<String, String> {
    if !Principal::group(text).round_trips() {
        return Err("a group's name has 1 to 256 bytes and no control characters".to_owned());
    }
    Ok(text.to_owned())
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
