//! Tests the cluster status API, and provides clusters in which the reader key is a root admin.

use confman_api::cluster::{ClusterMemberView, ClusterStatusView};
use confman_api::internal::MemberRole;
use confman_core::principal::Principal;

use crate::approval::workflow::{declare_apps, publish_via_any_node, reader_client};
use crate::harness::cluster::{Cluster, Settings};

/// Starts a cluster in which the reader key is a root admin.
pub(crate) async fn start_admin_cluster(settings: Settings) -> Cluster {
    bootstrap_with_admin_key(Cluster::start(settings)).await
}

/// Like `start_admin_cluster`, with three nodes, direct writes and a consistency check every `seconds`.
pub(crate) async fn start_with_compare_interval(seconds: &str) -> Cluster {
    let settings = Settings::nodes(3).direct_writes();
    start_admin_cluster(settings.with_env("CONFMAN_COMPARE_INTERVAL_SECONDS", seconds)).await
}

pub(crate) async fn bootstrap_with_admin_key(cluster: Cluster) -> Cluster {
    let reader = Principal::api_key("reader");
    cluster.ready(|body| body.root_admins.push(reader)).await
}

pub(crate) fn member_at<'s>(status: &'s ClusterStatusView, address: &str) -> &'s ClusterMemberView {
    let member = status.members.iter().find(|member| member.address == address);
    member.expect("a member at this address")
}

#[tokio::test(flavor = "multi_thread")]
async fn status_reports_member_progress_and_unreachable_members() {
    let mut cluster = start_admin_cluster(Settings::nodes(3)).await;
    let admin = reader_client(&cluster, 0);
    declare_apps(&cluster).await;
    let index = publish_via_any_node(&cluster, "request-1", "colour", "\"blue\"").await;
    cluster.wait_all_applied(index).await;
    let status = admin.get_cluster_status().await.expect("the status is served");
    assert_eq!(status.cluster_id, cluster.id);
    assert!(status.table_bytes.contains_key("requests"), "{status:?}");
    assert!(status.committed_index >= index, "{status:?}");
    assert_eq!(status.node_id, member_at(&status, &cluster.peer_address(0)).node_id);
    for node in 0..3 {
        let member = member_at(&status, &cluster.peer_address(node));
        let is_leader = Some(&member.node_id) == status.leader.as_ref();
        assert_eq!(member.role == MemberRole::Leader, is_leader, "{status:?}");
        let report = member.report.as_ref().expect("it answers");
        assert_eq!(report.version.as_str(), env!("CARGO_PKG_VERSION"));
        assert_eq!(report.term, status.term);
        assert!(report.last_applied_index >= index && report.last_log_index >= report.last_applied_index);
        assert!(report.disk.free_bytes > 0 && report.disk.total_bytes >= report.disk.free_bytes);
    }

    cluster.kill(2);
    let status = admin.get_cluster_status().await.expect("the status is served");
    assert_eq!(member_at(&status, &cluster.peer_address(2)).report, None);
    assert!(member_at(&status, &cluster.peer_address(0)).report.is_some());
    assert!(member_at(&status, &cluster.peer_address(1)).report.is_some());
}
