//! `enable-review`: adds root admins to a cluster that one owner runs, which makes the nodes turn review on for good.
//!
//! The roles are bound before `spec.rootAdmins` changes, so an interrupted run never leaves admins who cannot approve.
//! Once review is on, a run only brings the roles up to date.

mod admins;
mod report;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use confman_api::principal::Principal;
use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;

use super::onboard::{AdminBinding, Write, admin_bindings_in, write_all};
use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::governance::Governed as _;
use crate::objects::conditions::find_true;
use crate::objects::held::list_all_namespaces;
use crate::objects::ownership::is_review_off;
use crate::output::{confirm, print_notice, write};
use crate::request::outcome::{TimeoutArgs, WaitStep, watch_until};

/// A write conflicts whenever the operator updates the cluster's status.
const MAX_ATTEMPTS: usize = 5;

/// Arguments of `enable-review`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct EnableReview {
    /// The root admins to add, as `kubectl auth whoami` prints their names, or `group:NAME`. Name two people if the owner
    /// is a shared login. Once review is on, leave this out to update the root admins' Kubernetes roles.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = admins::parse)]
    admins: Vec<Principal>,
    /// Do not prompt.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    wait: TimeoutArgs,
}

pub(crate) async fn run(connection: &Connection, args: &EnableReview) -> Result<(), Failure> {
    if connection.options.output.is_machine_readable() {
        return Err(FailureKind::Usage.with_message("enable-review prints text only; leave out -o"));
    }
    let mut cluster = Box::new(connection.select_cluster(None).await?);
    // The condition `ReviewOff` is also absent while a new cluster starts, so the nodes are asked.
    let nodes = Box::pin(NodeConnection::for_cluster(connection, &cluster, None)).await?;
    let owner = nodes.whoami().await?.cluster_owner;
    if let Some(owner) = &owner {
        check_caller(connection, &cluster, owner).await?;
        admins::check_enough(&cluster, &args.admins)?;
    } else {
        admins::check_none_is_new(&cluster, &args.admins)?;
        admins::check_in_effect(&cluster)?;
    }
    let mut objects = list_all_namespaces(connection).await?;
    objects.retain(|object| refers_to(object, &cluster) && object.metadata.deletion_timestamp.is_none());
    let mut home = Box::new(connection.clone());
    home.namespace = cluster.namespace().unwrap_or_default();
    let mut teams: BTreeSet<_> = objects.iter().filter_map(kube::ResourceExt::namespace).collect();
    teams.remove(&home.namespace);

    if owner.is_some() {
        *cluster = Box::pin(turn_on(&home, &cluster, &teams, args)).await?;
    } else {
        Box::pin(add_admins(&home, &cluster, &teams, &[])).await?;
    }
    write(&report::render_result(&cluster, &objects))
}

async fn check_caller(connection: &Connection, cluster: &ConfmanCluster, owner: &Principal) -> Result<(), Failure> {
    if KubernetesUser::current(connection)
        .await?
        .is_among(&cluster.spec.all_root_admins())
    {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "you are not a root admin.\nAsk the owner, {owner}, to run this"
    )))
}

/// Asks, adds the admins, and returns the cluster once review is on.
async fn turn_on(
    home: &Connection,
    cluster: &ConfmanCluster,
    teams: &BTreeSet<String>,
    args: &EnableReview,
) -> Result<ConfmanCluster, Failure> {
    let name = cluster.name_any();
    print_notice(&report::render_plan(cluster, &args.admins, teams));
    if !args.yes && !confirm("Turn review on, for good?", "Check the names above, then add --yes")? {
        return Err(FailureKind::Rejected.with_message("nothing was changed, and review is still off"));
    }
    Box::pin(add_admins(home, cluster, teams, &args.admins)).await?;

    let generation = home.get::<ConfmanCluster>(&name).await?.metadata.generation;
    let inspect = |current: &ConfmanCluster| inspect_cluster(current, generation);
    let outcome = Box::pin(watch_until(home, &name, "status", Some(args.wait.timeout), inspect)).await?;
    Ok(outcome.object)
}

/// Binds the roles of all root admins, including `added`, and then lists those in the spec.
async fn add_admins(
    home: &Connection,
    confirmed: &ConfmanCluster,
    teams: &BTreeSet<String>,
    added: &[Principal],
) -> Result<(), Failure> {
    let name = confirmed.name_any();
    let mut desired = Box::new(confirmed.clone());
    desired.spec.root_admins = admins::listed_with(confirmed, added);
    for _ in 0..MAX_ATTEMPTS {
        let mut writes = Vec::new();
        for namespace in std::iter::once(&home.namespace).chain(teams) {
            let bindings = Box::pin(admin_bindings_in(home, namespace, &desired)).await?;
            writes.extend(bindings.iter().filter_map(AdminBinding::write));
        }
        let current = Box::new(home.get::<ConfmanCluster>(&name).await?);
        // Another edit may have turned review on, and would be stamped in the caller's name.
        if current.metadata.generation != confirmed.metadata.generation {
            break;
        }
        writes.extend(admins::patch(&current, added).map(Write::Patch));
        if Box::pin(write_all(home, &writes)).await? {
            return Ok(());
        }
    }
    Err(FailureKind::Runtime.with_message(format!("ConfmanCluster {name} changed meanwhile.\nRun this again")))
}

/// Ends the wait once the nodes have applied or refused the spec of `generation`.
fn inspect_cluster(cluster: &ConfmanCluster, generation: Option<i64>) -> WaitStep {
    let is_applied = cluster.metadata.generation >= generation && cluster.is_applied();
    if is_applied && !is_review_off(cluster) {
        return ControlFlow::Break(Ok(String::new()));
    }
    let conditions = cluster.governance_state().conditions;
    let current = |type_: &str| find_true(conditions, type_).filter(|it| it.observed_generation >= generation);
    if let Some(stalled) = current("Stalled").filter(|_| !is_applied) {
        return ControlFlow::Break(Err(FailureKind::Rejected.with_message(format!(
            "review is still off: {}\nThe admins stay in spec.rootAdmins. Resolve that, then run this again",
            stalled.message
        ))));
    }
    let obstacle = current("GovernancePending").or_else(|| current("GovernanceDiffers"));
    let why = obstacle.map_or("the operator has yet to relay the change", |it| it.message.as_str());
    ControlFlow::Continue(format!("review is still off: {why}"))
}
