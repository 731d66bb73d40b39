//! `doctor`: checks the installation, the cluster's health, the caller's RBAC, admission, identity, inheritance,
//! storage, TLS and the objects in the Kubernetes namespace, and suggests a fix for each problem. It changes nothing
//! apart from logging in.

mod admission;
mod argo_cd;
mod bindings;
mod deploys;
mod finding;
mod folders;
mod former_admins;
mod health;
mod identity;
mod inheritance;
mod install;
mod namespace;
mod rbac;
mod rollouts;
mod schemas;
mod storage;
mod tls;
mod workloads;

use confman_crds::ConfmanCluster;
use serde_json::json;

use self::finding::{Finding, Section, Status};
use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};

/// Arguments of `doctor`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Doctor {
    /// Also exit with 1 if an object in the Kubernetes namespace lacks something, such as a delegation or a role.
    #[arg(long)]
    strict: bool,
}

pub(crate) async fn run(connection: &Connection, args: &Doctor) -> Result<(), Failure> {
    let (user, cluster) = tokio::join!(
        Box::pin(KubernetesUser::current(connection)),
        Box::pin(connection.select_cluster(None)),
    );
    // Without the API server nothing else can be checked.
    let user = user?;
    let found = cluster.as_ref().ok();

    let (install, mut rbac, former_admins, admission, from_nodes, namespace) = tokio::join!(
        Box::pin(install::check(connection, &cluster)),
        Box::pin(rbac::check(connection, found, &user)),
        Box::pin(former_admins::check(connection, found)),
        Box::pin(check_admission(connection, found, &user)),
        Box::pin(check_with_nodes(connection, found)),
        Box::pin(namespace::check(connection, found, args.strict)),
    );
    let [health, identity, inheritance, storage, tls, rollouts, schemas] = from_nodes;
    rbac.extend(former_admins);

    let has_missing_piece = namespace.iter().any(|finding| finding.status == Status::Warning);
    let sections = [
        ("Install", install),
        ("Health", health),
        ("RBAC", rbac),
        ("Admission", admission),
        ("Identity", identity),
        ("Inheritance", inheritance),
        ("Storage", storage),
        ("Namespace", namespace),
        ("TLS", tls),
        ("Rollouts", rollouts),
        ("Schemas", schemas),
    ]
    .map(|(name, checks)| Section { name, checks });

    let findings = sections.iter().flat_map(|section| &section.checks);
    let failed = findings.filter(|finding| finding.status == Status::Failed).count();
    let text = || sections.each_ref().map(Section::render).join("\n");
    connection.print(&json!({"failed": failed, "sections": sections}), text)?;

    match failed {
        0 if args.strict && has_missing_piece => {
            Err(FailureKind::Runtime.with_message("the section Namespace has warnings"))
        }
        0 => Ok(()),
        1 => Err(FailureKind::Runtime.with_message("1 check failed")),
        _ => Err(FailureKind::Runtime.with_message(format!("{failed} checks failed"))),
    }
}

async fn check_admission(
    connection: &Connection,
    cluster: Option<&ConfmanCluster>,
    user: &KubernetesUser,
) -> Vec<Finding> {
    match cluster {
        Some(cluster) => admission::check(connection, cluster, user).await,
        None => skipped_without_cluster(),
    }
}

/// Returns the findings on health, identity, inheritance, storage, TLS, rollouts and schemas, which share one login.
async fn check_with_nodes(connection: &Connection, cluster: Option<&ConfmanCluster>) -> [Vec<Finding>; 7] {
    let Some(cluster) = cluster else {
        return std::array::from_fn(|_| skipped_without_cluster());
    };
    let nodes = NodeConnection::for_cluster(connection, cluster, None).await;
    let reached = nodes.as_ref().ok();
    let (health, identity, storage, from_list) = tokio::join!(
        Box::pin(health::check(reached, cluster)),
        Box::pin(identity::check(nodes.as_ref(), cluster)),
        Box::pin(storage::check(reached)),
        Box::pin(check_with_namespaces(reached, cluster)),
    );
    let [inheritance, tls, rollouts, schemas] = from_list;
    [health, identity, inheritance, storage, tls, rollouts, schemas]
}

/// Returns the findings on inheritance, TLS, rollouts and schemas, which share one list of the config namespaces.
async fn check_with_namespaces(nodes: Option<&NodeConnection>, cluster: &ConfmanCluster) -> [Vec<Finding>; 4] {
    let skip = async |why: &'static str| {
        let skipped = |check: &'static str| vec![Finding::skipped(check, why)];
        [
            skipped(inheritance::CHECK_NAME),
            vec![Box::pin(tls::check(nodes, &[], cluster)).await],
            skipped(rollouts::CHECK_NAME),
            skipped(schemas::CHECK_NAME),
        ]
    };
    let Some(nodes) = nodes else {
        return skip("this check needs the nodes").await;
    };
    let Ok(namespaces) = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await else {
        return skip("the nodes do not list the config namespaces for you").await;
    };
    let (inheritance, tls, rollouts, schemas) = tokio::join!(
        Box::pin(inheritance::check(nodes, &namespaces)),
        Box::pin(tls::check(Some(nodes), &namespaces, cluster)),
        Box::pin(rollouts::check(nodes, &namespaces)),
        Box::pin(schemas::check(nodes, &namespaces)),
    );
    [inheritance, vec![tls], rollouts, schemas]
}

fn skipped_without_cluster() -> Vec<Finding> {
    vec![Finding::skipped("cluster", "these checks need a ConfmanCluster")]
}
