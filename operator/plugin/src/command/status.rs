//! `status`: shows what is going on now, cluster health, config namespaces, open requests and unsettled changes.
//!
//! Published changes appear in several lists of `ChangeReport`. `now` is the nodes' own list of what needs attention,
//! such as failures and rollouts. `waiting` has the changes that have not reached all applications, and `expiring` the
//! temporary ones. Everything from the nodes is optional, so that `status` also works while they are down.

mod direct;
mod health;
mod now;
mod rollouts;

use std::collections::BTreeSet;

use confman_api::client::ClientError;
use confman_api::cluster::{ClusterMemberView, ClusterStatusView};
use confman_api::delivery::{NowItem, NowKind};
use confman_api::ids::NamespacePath;
use confman_api::publish_request::PublishRequestItem;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use serde::Serialize;

use crate::backend::{self, Target};
use crate::change::publishing;
use crate::client::cluster::refers_to;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::client::version;
use crate::failure::{Failure, FailureKind};
use crate::health::{Check, backups, node};
use crate::objects::held::{self, Hold};
use crate::objects::{conditions, deploys, ownership};
use crate::optional::or_warn;
use crate::output::log_time;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, DIM, ERROR, SUCCESS, Table, WARNING};
use crate::request::standby::approved_name;
use crate::request::view::{format_object_table, format_response_table};
use crate::request::{format_target, is_final, is_lost, waiting};
use crate::standby::{self, Standby};
use crate::text::{format_bytes, sanitize};
use crate::{concurrent, review_object};

const NODE_HEADINGS: [&str; 5] = ["NODE", "ROLE", "LAG", "DISK FREE", "VERSION"];

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusReport {
    clusters: Vec<ClusterReport>,
    namespaces: Vec<ConfigNamespace>,
    open_requests: Vec<PublishRequest>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    held: Vec<Hold>,
    #[serde(flatten)]
    changes: ChangeReport,
}

/// The open requests without an object, and the approved changes that wait for no reviewer but are not settled.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct ChangeReport {
    now: Vec<NowItem>,
    /// What each published change waits for.
    waiting: Vec<String>,
    /// The names of the changes whose wait the nodes have explained.
    #[serde(skip)]
    explained: BTreeSet<String>,
    /// When each temporary change ends.
    expiring: Vec<String>,
    standby: Vec<Standby>,
    /// The objects of the standby changes that the nodes did not list.
    standby_requests: Vec<PublishRequest>,
    without_object: Vec<PublishRequestItem>,
}

#[derive(Serialize)]
struct ClusterReport {
    object: ConfmanCluster,
    /// The nodes' own view of the cluster, if the caller may read it.
    nodes: Option<ClusterStatusView>,
    /// The reason why `nodes` is missing.
    note: Option<String>,
    /// On the operator, the certificates and the backups.
    checks: Vec<Check>,
    #[serde(skip)]
    is_reached: bool,
}

pub(crate) async fn run(options: &Options) -> Result<(), Failure> {
    if backend::is_direct_mode(options, Target::Any).await {
        return Box::pin(direct::run(options)).await;
    }
    Box::pin(run_in_kubernetes(&Connection::open(options)?)).await
}

async fn run_in_kubernetes(connection: &Connection) -> Result<(), Failure> {
    let (namespaces, objects, listed) = tokio::join!(
        Box::pin(connection.list::<ConfigNamespace>()),
        Box::pin(list_clusters(connection)),
        Box::pin(connection.list_active_requests()),
    );
    let (namespaces, mut objects) = (namespaces?, objects?);
    if connection.options.confman.is_none() {
        objects.extend(connection.fetch_external_clusters(&namespaces).await);
    }
    // A cluster that is too old is shown as its objects describe it, and then fails the command.
    let version_check = objects.iter().try_for_each(version::check_object);
    let mut open_requests = listed.map_err(|failure| version_check.clone().err().unwrap_or(failure))?;

    let known: Vec<_> = objects.iter().collect();
    let (clusters, held) = tokio::join!(
        concurrent::all(objects.iter().map(|it| fetch_cluster_report(connection, it.clone()))),
        Box::pin(held::list(connection, &known)),
    );
    let changes = Box::pin(collect_changes(connection, &clusters, &namespaces, &open_requests)).await;
    // `collect_changes` needs the published requests too, so they are dropped only now. Approved standby changes, which
    // `approved_name` recognizes, have their own list.
    open_requests.retain(|request| !is_final(request) && approved_name(request).is_none());
    if clusters.is_empty() && namespaces.is_empty() {
        return Err(FailureKind::NotFound.with_message(format!(
            "namespace {} has neither a ConfmanCluster nor a ConfigNamespace.\n{}",
            connection.namespace,
            connection.other_namespaces_hint().await
        )));
    }
    let status = StatusReport {
        clusters,
        namespaces,
        open_requests,
        held,
        changes,
    };
    connection.print(&status, || render_report(&status, Timestamp::now()))?;
    version_check
}

/// Returns the cluster that `--confman` names, or else those of this Kubernetes namespace.
async fn list_clusters(connection: &Connection) -> Result<Vec<ConfmanCluster>, Failure> {
    if connection.options.confman.is_some() {
        return Ok(vec![connection.find_cluster(None).await?]);
    }
    connection.list::<ConfmanCluster>().await
}

/// Asks the nodes that answer, and takes the rest from the objects.
async fn collect_changes(
    connection: &Connection,
    clusters: &[ClusterReport],
    namespaces: &[ConfigNamespace],
    requests: &[PublishRequest],
) -> ChangeReport {
    let mut report = ChangeReport::default();
    // The note of any other cluster says that it was not reached.
    let reached = clusters.iter().filter(|cluster| cluster.is_reached);
    for found in concurrent::all(reached.map(|cluster| fetch_changes(connection, cluster, namespaces))).await {
        report.now.extend(found.now);
        report.waiting.extend(found.waiting);
        report.explained.extend(found.explained);
        report.standby.extend(found.standby);
        report.without_object.extend(found.without_object);
    }

    // The objects' status fills in for the requests that the nodes have not explained.
    let queued = waiting::for_queued(namespaces, requests, &report.explained);
    report.waiting.extend(queued);

    for request in requests {
        if let Some(end) = crate::request::outcome::expires_at(request).filter(|end| *end > publishing::now()) {
            let target = format_target(&request.spec.namespace_ref.name, request);
            report
                .expiring
                .push(format!("{} changes {target} until {end}", request.name_any()));
        }
        let is_listed = |it: &Standby| request.metadata.uid.as_deref() == Some(it.id.as_str());
        if approved_name(request).is_some() && !report.standby.iter().any(is_listed) {
            report.standby_requests.push(request.clone());
        }
    }

    report
}

/// Returns the changes that the nodes of `cluster` know.
async fn fetch_changes(
    connection: &Connection,
    cluster: &ClusterReport,
    namespaces: &[ConfigNamespace],
) -> ChangeReport {
    let nodes = Box::pin(NodeConnection::for_cluster(connection, &cluster.object, None)).await;
    let Some(nodes) = or_warn("rollouts and standby changes", nodes) else {
        return ChangeReport::default();
    };
    let own = namespaces.iter().filter(|it| refers_to(it, &cluster.object));
    let paths: Vec<_> = own.filter_map(|it| NamespacePath::parse(&it.spec.path).ok()).collect();
    let unsettled = async {
        let view = now::fetch(&nodes, cluster.nodes.is_some()).await;
        let waiting = rollouts::fetch_notes(&nodes, &paths, view.as_ref()).await;
        (view, waiting)
    };
    let ((view, waiting), listed, mut without_object) = tokio::join!(
        Box::pin(unsettled),
        Box::pin(standby::list_with_details(&nodes, None)),
        Box::pin(review_object::list_open_without(&nodes, false)),
    );

    let listed = or_warn("standby changes", listed).unwrap_or_default();
    without_object.retain(|request| listed.iter().all(|it| it.id != request.id));
    ChangeReport {
        now: view.map_or_default(|view| view.items),
        explained: waiting.iter().map(|note| note.change.clone()).collect(),
        waiting: waiting.into_iter().map(|note| note.text).collect(),
        standby: listed,
        without_object,
        ..ChangeReport::default()
    }
}

async fn fetch_cluster_report(connection: &Connection, object: ConfmanCluster) -> ClusterReport {
    let root = ConfigLocation {
        namespace: NamespacePath::root(),
        key: None,
        object: None,
    };
    let nodes = NodeConnection::for_cluster(connection, &object, Some(&root)).await;
    let is_reached = nodes.is_ok();
    let (status, mut checks) = match nodes {
        Ok(nodes) => {
            let (status, probe) = tokio::join!(
                Box::pin(query_node_status(&nodes)),
                Box::pin(nodes.client.check_readiness(false)),
            );
            let checks = probe.map_or_else(
                |_| vec![node::unanswered()],
                |probe| node::check(&probe, Timestamp::now()),
            );
            (status, checks)
        }
        Err(failure) => {
            let note = format!("no node was reached, so this may be outdated: `{KUBECTL_CONFMAN} doctor` says why");
            (
                Err(note),
                Vec::from_iter((!failure.is_forbidden()).then(node::unanswered)),
            )
        }
    };

    let now = Timestamp::now();
    checks.push(backups::check(&object, status.as_ref().ok(), now));
    ClusterReport {
        object,
        note: status.as_ref().err().cloned(),
        nodes: status.ok(),
        checks,
        is_reached,
    }
}

/// Fetches the nodes' status, which only root admins may read. The error is a note to display with the rest of the
/// report.
async fn query_node_status(nodes: &NodeConnection) -> Result<ClusterStatusView, String> {
    let response = nodes.client.get_cluster_status().await;
    response.map_err(
        |error: ClientError| match error.problem().map(|problem| problem.status) {
            Some(403 | 404) => "lag and disks are shown to admins of /".to_owned(),
            Some(_) | None => sanitize(&nodes.to_failure("query the nodes", &error).message),
        },
    )
}

fn render_report(status: &StatusReport, now: Timestamp) -> String {
    let mut parts = Vec::new();
    parts.extend(render_holds(&status.held));
    parts.extend(deploys::render(status.namespaces.iter().flat_map(deploys::of)));

    // The objects have newer news of their own deploys than the nodes.
    let has_object = |item: &NowItem| {
        status
            .namespaces
            .iter()
            .any(|it| it.spec.path == item.namespace.as_str())
    };
    let mut items = status.changes.now.clone();
    items.retain(|item| item.kind != NowKind::Deploy || !has_object(item));
    // `true` selects the suggested commands for Kubernetes.
    parts.extend(now::render(&items, true));

    for cluster in &status.clusters {
        parts.push(cluster_table(&cluster.object, &cluster.checks));
        parts.push(node_table(cluster));
        parts.extend(health::render(&cluster.checks));
        parts.extend(cluster.nodes.as_ref().and_then(time_warning));
        parts.extend(ownership::owner(&cluster.object).map(ownership::render_notice));
    }
    if !status.namespaces.is_empty() {
        parts.push(namespace_table(&status.namespaces));
    }

    let changes = &status.changes;
    if !status.open_requests.is_empty() {
        parts.push(format_object_table(&status.open_requests, now));
    } else if changes.without_object.is_empty() {
        parts.push("No request is open.\n".to_owned());
    }
    if status.open_requests.iter().any(is_lost) {
        parts.push("Lost requests belong to an earlier cluster. Delete them once no ConfigMap is held.\n".to_owned());
    }
    if !changes.without_object.is_empty() {
        parts.push(format_response_table(&changes.without_object));
    }

    for (heading, notes) in [
        ("Published, but not everywhere yet:", &changes.waiting),
        ("Temporary:", &changes.expiring),
    ] {
        if !notes.is_empty() {
            let lines: Vec<_> = notes.iter().map(String::as_str).map(waiting::to_line).collect();
            parts.push(format!("{WARNING}{heading}{WARNING:#}\n  {}\n", lines.join("\n  ")));
        }
    }

    if !changes.standby.is_empty() {
        parts.push(standby::format_table(&changes.standby));
    }
    if !changes.standby_requests.is_empty() {
        parts.push(format!(
            "On standby:\n{}",
            format_object_table(&changes.standby_requests, now)
        ));
    }

    parts.join("\n")
}

fn render_holds(holds: &[Hold]) -> Option<String> {
    let mut lines: Vec<_> = holds.iter().map(Hold::describe).collect();
    let commands: BTreeSet<_> = holds.iter().map(|hold| &hold.command).collect();
    lines.extend(commands.iter().map(|command| format!("A root admin runs: {command}")));
    let text = sanitize(&lines.join("\n  "));
    (!holds.is_empty()).then(|| format!("{ERROR}Held, because this cluster lacks their values:{ERROR:#}\n  {text}\n"))
}

fn cluster_table(cluster: &ConfmanCluster, checks: &[Check]) -> String {
    let status = cluster.status.clone().unwrap_or_default();
    let mut table = Table::new(&["CLUSTER", "READY", "NODES", "LEADER", "TERM", "REASON"]);
    let says_ready = conditions::find(&status.conditions, "Ready").is_some_and(|ready| ready.status == "True");
    // The operator of a cluster that is too old may be as old, and call it ready.
    let [ready, reason] = match version::check_object(cluster) {
        Ok(()) => health::overruling_cells(checks, says_ready).unwrap_or_else(|| ready_cells(&status.conditions)),
        Err(_) => [Cell::styled("False", ERROR), version::TOO_OLD_REASON.into()],
    };
    let ready_replicas = status.ready_replicas.unwrap_or_default();
    table.add_row([
        cluster.name_any().into(),
        ready,
        format!("{ready_replicas} of {}", cluster.spec.replicas).into(),
        status.leader.unwrap_or_else(|| "none".to_owned()).into(),
        Cell::optional(status.term),
        reason,
    ]);
    table.to_string()
}

/// Returns the READY and REASON cells. For a ready object, REASON mentions a freeze or pending governance change.
fn ready_cells(conditions: &[Condition]) -> [Cell; 2] {
    let pending = conditions::find_true(conditions, "GovernancePending").map(|it| it.message.as_str());
    match conditions::find(conditions, "Ready") {
        Some(condition) if condition.status == "True" => {
            let frozen = conditions::find(conditions, "Frozen").map(|it| it.message.as_str());
            let notes: Vec<_> = frozen.into_iter().chain(pending).collect();
            [Cell::styled("True", SUCCESS), notes.join("; ").into()]
        }
        Some(condition) => [
            Cell::styled(&condition.status, ERROR),
            format!("{}: {}", condition.reason, condition.message).into(),
        ],
        None => [
            Cell::styled(if pending.is_some() { "Pending" } else { "Unknown" }, WARNING),
            pending.unwrap_or("the operator has not reported a status yet").into(),
        ],
    }
}

fn node_table(cluster: &ClusterReport) -> String {
    let mut table = Table::new(&NODE_HEADINGS);
    let status = cluster.object.status.as_ref();
    for member in status.iter().flat_map(|status| &status.members) {
        let mut views = cluster.nodes.iter().flat_map(|nodes| &nodes.members);
        let view = views.find(|view| view.node_id == member.id);
        let [lag, disk] = health_cells(view);
        table.add_row([
            member.name.as_str().into(),
            member.role.as_str().into(),
            lag,
            disk,
            member.version.clone().unwrap_or_default().into(),
        ]);
    }
    let note = cluster.note.as_ref().map(|note| format!("{DIM}{note}{DIM:#}\n"));
    table.to_string() + &note.unwrap_or_default()
}

fn time_warning(status: &ClusterStatusView) -> Option<String> {
    let (problem, fix) = log_time::describe_ahead(status.log_time_ahead_seconds)?;
    Some(format!("{WARNING}warning:{WARNING:#} {problem}; {fix}\n"))
}

/// Returns the LAG and DISK FREE cells.
fn health_cells(view: Option<&ClusterMemberView>) -> [Cell; 2] {
    let report = view.and_then(|view| view.report.as_ref());
    let lag = match report.map(|report| report.lag) {
        Some(0) => Cell::styled("0", SUCCESS),
        Some(lag) => Cell::styled(lag.to_string(), WARNING),
        None if view.is_some() => Cell::styled("does not answer", ERROR),
        None => "".into(),
    };
    [
        lag,
        Cell::optional(report.map(|report| format_bytes(report.disk.free_bytes))),
    ]
}

fn namespace_table(namespaces: &[ConfigNamespace]) -> String {
    let mut table = Table::new(&["NAMESPACE", "PATH", "CLUSTER", "READY", "REASON"]);
    for namespace in namespaces {
        let conditions = namespace.status.as_ref().map(|status| status.conditions.as_slice());
        let [ready, reason] = ready_cells(conditions.unwrap_or_default());
        table.add_row([
            namespace.name_any().into(),
            namespace.spec.path.as_str().into(),
            namespace.spec.cluster_ref.name.as_str().into(),
            ready,
            reason,
        ]);
    }
    table.to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn lost_request_is_not_listed_as_submitted() {
        let (mut request, _) = example(&json!({}));
        let status = json!({"conditions": [{"type": "Stalled", "status": "True", "reason": "OfAnotherCluster",
            "message": "", "lastTransitionTime": "2026-01-02T03:04:05Z"}]});
        request.status = serde_json::from_value(status).expect("a status");
        let text = format_object_table(&[request], "2026-01-02T05:04:05Z".parse().expect("a time"));
        assert!(text.contains("Lost") && !text.contains("0 of 0"), "{text}");
    }

    #[test]
    fn frozen_green_status_is_overruled_by_the_node() {
        let ready = json!({"type": "Ready", "status": "True", "reason": "Serving", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let object = json!({"metadata": {"name": "demo"}, "spec": {"rootAdmins": ["user:ada"]},
            "status": {"conditions": [ready]}});
        let object: ConfmanCluster = serde_json::from_value(object).expect("a cluster");
        for (silent_seconds, today, cell, line) in [
            (3, "2026-01-01", "True", "valid until 2026-02-05"),
            (
                172_800,
                "2026-01-03",
                "Unknown",
                "failed: the operator last called the node 2d ago",
            ),
            (3, "2026-02-06", "False", "readers cannot connect"),
        ] {
            let probe = json!({"status": "ready", "quorum": true, "operatorSilentSeconds": silent_seconds,
                "servingCertificateExpiresAt": "2026-02-05T00:00:00.000Z"});
            let now = format!("{today}T00:00:00Z").parse().expect("a time");
            let checks = node::check(&serde_json::from_value(probe).expect("a probe"), now);
            let text = cluster_table(&object, &checks) + &health::render(&checks).expect("lines");
            let text = anstream::adapter::strip_str(&text).to_string();
            assert!(text.contains(&format!("demo      {cell} ")), "{text}");
            assert!(text.contains(line), "{text}");
        }
    }

    #[test]
    fn degraded_cluster_shows_lagging_and_unreachable_nodes() {
        let condition = |status: &str, reason: &str, message: &str| {
            json!([{"type": "Ready", "status": status, "reason": reason, "message": message,
                "lastTransitionTime": "2026-01-02T03:04:05Z"}])
        };
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo"},
            "spec": {"image": "node", "rootAdmins": ["user:ada"]}, "status": {"leader": "demo-1", "term": 7, "readyReplicas": 2,
            "conditions": condition("False", "NodesNotReady", "2 of 3 nodes are ready"), "members": [
                {"name": "demo-0", "id": "1", "role": "Follower", "version": "0.1.0"},
                {"name": "demo-1", "id": "2", "role": "Leader", "version": "0.1.0"},
                {"name": "demo-2", "id": "3", "role": "Unknown"}]}});
        let report = |lag: u64| {
            json!({"version": "0.1.0", "term": 7, "lastLogIndex": 90, "lastAppliedIndex": 90 - lag, "snapshotIndex": 0, "lag": lag,
                "disk": {"logBytes": 1, "stateBytes": 1, "freeBytes": 9_000_000_000_u64, "totalBytes": 10_000_000_000_u64}})
        };
        let member = |id: &str, role: &str| json!({"nodeId": id, "address": "demo:8445", "role": role});
        let mut members = [member("1", "Follower"), member("2", "Leader"), member("3", "Unknown")];
        members[0]["report"] = report(12);
        members[1]["report"] = report(0);
        let nodes = json!({"clusterId": "c-1", "nodeId": "2", "term": 7, "leader": "2", "committedIndex": 90, "members": members});
        let (request, mut namespace) =
            example(&json!({"state": "PendingReview", "requiredApprovals": 1, "countedApprovals": 0}));
        namespace.status =
            serde_json::from_value(json!({"conditions": condition("True", "Declared", "")})).expect("a status");
        let mut loosened = namespace.clone();
        loosened.metadata.name = Some("orders".to_owned());
        loosened.status = serde_json::from_value(json!({"conditions": [{"type": "GovernancePending", "status": "True",
            "reason": "WaitingForReviews", "message": "another admin must agree",
            "lastTransitionTime": "2026-01-02T03:04:05Z"}]}))
        .expect("a status");
        let status = StatusReport {
            clusters: vec![ClusterReport {
                object: serde_json::from_value(object).expect("a cluster"),
                nodes: Some(serde_json::from_value(nodes).expect("a status")),
                note: None,
                checks: Vec::new(),
                is_reached: true,
            }],
            namespaces: vec![namespace, loosened],
            open_requests: vec![request],
            held: Vec::new(),
            changes: ChangeReport::default(),
        };
        let text = render_report(&status, "2026-01-02T05:04:05Z".parse().expect("a time"));
        insta::assert_snapshot!(anstream::adapter::strip_str(&text).to_string());
    }
}
