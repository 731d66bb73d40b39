//! The arguments of `recover`, and what the steps of one run share.

use std::collections::BTreeSet;

use confman_api::principal::Principal;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate::cluster_roles::ON_CALL_ROLE;
use confman_translate::kubectl::bind_role_everywhere_command;
use kube::{Resource, ResourceExt as _};

use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::command::onboard::{self, Approval};
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::write;
use crate::request::outcome::TimeoutArgs;
use crate::text::sanitize;

/// Arguments of `recover`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Recover {
    /// Recover only these namespaces and their descendants. Default: all of the cluster.
    #[arg(value_name = "PATH")]
    pub(super) paths: Vec<String>,
    /// Declare lost namespaces again in your name, and submit the held values. Default: only show them.
    #[arg(long)]
    pub(super) apply: bool,
    /// Show and approve what another root admin submitted with --apply.
    #[arg(long, conflicts_with = "apply")]
    pub(super) approve: bool,
    /// Once the held values are published, return to those of the backup, through review and the rollout.
    #[arg(long)]
    pub(super) go_back: bool,
    #[command(flatten)]
    pub(super) wait: TimeoutArgs,
}

/// The result of looking at a namespace once.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Done,
    /// Something was written, so the namespace must be read again.
    Acted,
    /// The operator or the nodes have yet to act. `--apply` and `--approve` poll, and fail with the message after
    /// `--timeout`. A run without either flag prints it, and goes on to the next namespace.
    Wait(String),
    /// The next step is a write, which only a run with `--apply` makes.
    NeedsApply,
    /// A submitted change awaits another person's approval.
    NeedsApproval,
    /// Something must happen first that this run does not poll for, such as the end of a freeze. The reason has been
    /// printed, and the run goes on to the next namespace.
    Postponed,
}

/// The state of one run of `recover`, shared by all the namespaces that it visits.
pub(super) struct Recovery {
    connection: Box<Connection>,
    pub(super) args: Recover,
    pub(super) cluster: Box<ConfmanCluster>,
    pub(super) cluster_id: String,
    pub(super) user: KubernetesUser,
    /// The UIDs that this run has stamped, the requests it has submitted and the digests it has prompted for. None is
    /// tried twice, although a status may lag behind.
    pub(super) attempted: BTreeSet<String>,
    /// Whether the `ConfigNamespace`s are still as they were listed. Once the run may have written or waited, each is
    /// read again.
    pub(super) is_list_current: bool,
    printed: BTreeSet<String>,
}

impl Recovery {
    pub(super) async fn start(connection: &Connection, args: &Recover) -> Result<Self, Failure> {
        let cluster = Box::new(connection.select_cluster(None).await?);
        let Some(cluster_id) = cluster.status.as_ref().and_then(|status| status.cluster_id.clone()) else {
            return Err(FailureKind::Runtime.with_message(format!(
                "ConfmanCluster {} has not started yet.\n`{KUBECTL_CONFMAN} status` says why",
                cluster.name_any()
            )));
        };
        let user = KubernetesUser::current(connection).await?;
        Ok(Self {
            connection: Box::new(connection.clone()),
            args: args.clone(),
            cluster,
            cluster_id,
            user,
            attempted: BTreeSet::new(),
            is_list_current: true,
            printed: BTreeSet::new(),
        })
    }

    /// Returns a connection to the Kubernetes namespace of `object`.
    pub(super) fn connect_to(&self, object: &impl Resource) -> Box<Connection> {
        let mut connection = self.connection.clone();
        connection.namespace = object.namespace().unwrap_or_default();
        // `--confman NAME` would be looked up there, and each object names its cluster anyway.
        connection.options.confman = None;
        connection
    }

    /// Returns this command with `flag`, for a user who has another kubeconfig.
    pub(super) fn command(&self, flag: &str) -> String {
        let mut words = vec![format!(
            "kubectl confman -n {}",
            self.cluster.namespace().unwrap_or_default()
        )];
        if self.connection.options.confman.is_some() {
            words.push(format!("--confman {}", self.cluster.name_any()));
        }
        words.push("recover".to_owned());
        words.extend(self.args.paths.iter().map(|path| shell_quote(path)));
        words.extend(self.args.go_back.then(|| "--go-back".to_owned()));
        sanitize(&format!("{} {flag}", words.join(" ")))
    }

    /// If Kubernetes refused to show a team's objects, names the one role that covers every team.
    pub(super) fn with_role_advice(&self, failure: Failure) -> Failure {
        if !failure.is_forbidden() {
            return failure;
        }
        let command = bind_role_everywhere_command(ON_CALL_ROLE, &Principal::from_kubernetes_username(&self.user.name));
        failure.with_advice(&format!(
            "Both root admins need the role {ON_CALL_ROLE}. A Kubernetes cluster admin sets the chart's \
             cluster.adminsOnCall=true, or grants it with:\n  {command}"
        ))
    }

    pub(super) fn say(&mut self, object: &ConfigNamespace, text: &str) -> Result<(), Failure> {
        self.print_once(sanitize(&format!("{}: {text}", object.spec.path)))
    }

    /// Prints sanitized `text`, unless an earlier poll has.
    pub(super) fn print_once(&mut self, text: String) -> Result<(), Failure> {
        let lines = format!("{}\n", text.trim_end());
        if self.printed.insert(text) {
            write(&lines)
        } else {
            Ok(())
        }
    }

    /// Prompts for the approval with `--approve`, and otherwise names it.
    pub(super) async fn approve(&mut self, connection: &Connection, approval: &Approval) -> Result<Step, Failure> {
        let command = self.command("--approve");
        if self.args.approve && approval.is_own {
            return Err(FailureKind::Rejected.with_message(format!(
                "you submitted {}, so you cannot approve it.\nAnother root admin runs:\n  {command}",
                approval.target
            )));
        }
        if self.args.approve && self.attempted.insert(approval.digest.clone()) {
            Box::pin(onboard::approve(connection, approval, self.args.wait.timeout, &command)).await?;
            return Ok(Step::Acted);
        }
        self.print_once(sanitize(&format!(
            "Waiting for approval in {}: {}",
            approval.namespace, approval.description
        )))?;
        Ok(Step::NeedsApproval)
    }
}
