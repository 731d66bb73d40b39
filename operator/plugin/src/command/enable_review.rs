//! `enable-review`: adds root admins to a cluster that one owner runs, which turns review on for good once they approve.
//!
//! The roles are bound before `spec.rootAdmins` changes, so an interrupted run never leaves admins who cannot approve.
//! Once review is on, a run only brings the roles up to date.
//!
//! For example, the owner runs `enable-review --admins ada,bob`. Review stays off until the new admins have approved
//! that edit, which proves that they can. With `is_immediate`, it turns on without that proof. `home` is a connection
//! to the Kubernetes namespace of the `ConfmanCluster`, and `teams` are the other namespaces that have a
//! `ConfigNamespace` of that cluster.

mod admins;
mod deploys;
mod report;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use confman_api::access::Role;
use confman_api::ids::NamespacePath;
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
use crate::output::{print_notice, write};
use crate::request::outcome::{TimeoutArgs, WaitStep, watch_until};

/// A write conflicts whenever the operator updates the cluster's status.
const MAX_ATTEMPTS: usize = 5;

/// Arguments of `enable-review`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct EnableReview {
    /// The root admins to add, as `kubectl auth whoami` prints their names, or `group:NAME`. Name two people if the owner
    /// is a shared login. They replace any whose approval is still awaited. Once review is on, leave this out to update the root admins' Kubernetes roles.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = admins::parse)]
    admins: Vec<Principal>,
    /// Turn review on at once, without waiting for the new admins to approve. If one of them then cannot approve, nothing
    /// can be published until `confman-node recover-admins` has run its three days.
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
    let mut desired = cluster.clone();
    // The nodes name an owner only while review is off.
    if let Some(owner) = &owner {
        check_caller(connection, &cluster, owner).await?;
        // New names replace those that an earlier run has listed, and that still await approval.
        if !args.admins.is_empty() {
            let in_force = read_root_admins(&nodes).await?;
            let is_in_force = |subject: &String| Principal::parse(subject).is_ok_and(|admin| in_force.contains(&admin));
            desired.spec.root_admins.retain(is_in_force);
        }
        admins::check_enough(&desired, &args.admins)?;
        desired.spec.root_admins = admins::listed_with(&desired, &args.admins);
    } else {
        // Review is on, so only the `RoleBinding`s are updated, and only from a spec that is in effect.
        admins::check_none_is_new(&cluster, &args.admins)?;
        admins::check_in_effect(&cluster)?;
    }
    let mut objects = list_all_namespaces(connection).await?;
    objects.retain(|object| refers_to(object, &cluster) && object.metadata.deletion_timestamp.is_none());
    let mut home = Box::new(connection.clone());
    home.namespace = cluster.namespace().unwrap_or_default();
    let mut teams: BTreeSet<_> = objects.iter().filter_map(kube::ResourceExt::namespace).collect();
    teams.remove(&home.namespace);

    // These are warnings about the deploys that a protected descendant blocks once review is on.
    let blocked = Box::pin(deploys::describe_blocked(&nodes)).await;
    if owner.is_some() {
        blocked.lines().for_each(print_notice);
        *cluster = Box::pin(turn_on(&home, &desired, &teams, args)).await?;
    } else {
        // `desired` equals the stored spec here, so without `is_immediate` the cluster itself is not patched.
        Box::pin(write_admins(&home, &desired, &teams, false)).await?;
    }
    write(&(report::render_result(&cluster, &objects) + &blocked))
}

async fn read_root_admins(nodes: &NodeConnection) -> Result<BTreeSet<Principal>, Failure> {
    let roles = nodes.client.get_roles(&NamespacePath::root()).await;
    let roles = roles.map_err(|error| nodes.to_failure("read the root admins", &error))?;
    Ok(roles
        .and_then(|mut roles| roles.remove(&Role::Admin))
        .unwrap_or_default())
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

/// Lists the admins, and returns the cluster once review is on or waits for their approval.
async fn turn_on(
    home: &Connection,
    desired: &ConfmanCluster,
    teams: &BTreeSet<String>,
    args: &EnableReview,
) -> Result<ConfmanCluster, Failure> {
    let name = desired.name_any();
    let is_immediate = args.yes;
    print_notice(&report::render_plan(desired, teams, is_immediate));
    Box::pin(write_admins(home, desired, teams, is_immediate)).await?;

    let generation = home.get::<ConfmanCluster>(&name).await?.metadata.generation;
    let inspect = |current: &ConfmanCluster| inspect_cluster(current, generation, is_immediate);
    let outcome = Box::pin(watch_until(home, &name, "status", Some(args.wait.timeout), inspect)).await?;
    Ok(outcome.object)
}

/// Binds the roles of the `desired` root admins, and then lists them in the spec.
async fn write_admins(
    home: &Connection,
    desired: &ConfmanCluster,
    teams: &BTreeSet<String>,
    is_immediate: bool,
) -> Result<(), Failure> {
    let name = desired.name_any();
    for _ in 0..MAX_ATTEMPTS {
        let mut writes = Vec::new();
        for namespace in std::iter::once(&home.namespace).chain(teams) {
            let bindings = Box::pin(admin_bindings_in(home, namespace, desired)).await?;
            writes.extend(bindings.iter().filter_map(AdminBinding::write));
        }
        let current = Box::new(home.get::<ConfmanCluster>(&name).await?);
        // Another edit may have turned review on, and would be stamped in the caller's name.
        if current.metadata.generation != desired.metadata.generation {
            break;
        }
        writes.extend(admins::patch(&current, &desired.spec.root_admins, is_immediate).map(Write::Patch));
        // `write_all` returns false on a conflict, after which the objects are read again.
        if Box::pin(write_all(home, &writes)).await? {
            return Ok(());
        }
    }
    Err(FailureKind::Runtime.with_message(format!("ConfmanCluster {name} changed meanwhile.\nRun this again")))
}

/// Ends the wait once the nodes have applied or refused the spec of `generation`, or wait for the new admins.
fn inspect_cluster(cluster: &ConfmanCluster, generation: Option<i64>, is_immediate: bool) -> WaitStep {
    let is_applied = cluster.metadata.generation >= generation && cluster.is_applied();
    if is_applied && !is_review_off(cluster) {
        return ControlFlow::Break(Ok(String::new()));
    }
    let state = cluster.governance_state();
    let current = |type_: &str| find_true(state.conditions, type_).filter(|it| it.observed_generation >= generation);
    if let Some(stalled) = current("Stalled").filter(|_| !is_applied) {
        return ControlFlow::Break(Err(FailureKind::Rejected.with_message(format!(
            "review is still off: {}\nThe admins stay in spec.rootAdmins. Resolve that, then run this again",
            stalled.message
        ))));
    }
    let pending = current("GovernancePending");
    // The edit awaits the new admins, so this run is done. The message is empty, since `run` prints the result.
    if !is_immediate && pending.is_some() && state.review_reason().is_some() {
        return ControlFlow::Break(Ok(String::new()));
    }
    let obstacle = pending.or_else(|| current("GovernanceDiffers"));
    let why = obstacle.map_or("the operator has yet to relay the change", |it| it.message.as_str());
    ControlFlow::Continue(format!("review is still off: {why}"))
}
