//! What the operator reads: the values of projected namespaces and of no other, numbers, and every change.

use confman_api::client::WatchEvent;
use confman_api::problem::{Problem, ProblemType};
use confman_api::projection::{ProjectionFormat, ProjectionQuery};
use confman_core::access::Role;
use confman_core::ids::NamespacePath;

use crate::cluster::{Cluster, Settings};
use crate::workflow::{declare_apps, publish};

fn query(path: &str, effective: bool) -> ProjectionQuery {
    ProjectionQuery {
        namespace: NamespacePath::parse(path).expect("a path"),
        format: ProjectionFormat::Keys,
        effective,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_courier_reads_the_values_of_projected_namespaces_only() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let courier = cluster.courier(0);
    publish(&cluster, &courier, "request-1", "colour", "\"blue\"").await;
    let refused = courier.projection(&query("/apps", false)).await;
    let refused = refused.expect_err("nobody has agreed to it");
    assert_eq!(refused.problem().and_then(Problem::kind), Some(ProblemType::Forbidden));
    // A role above does not open what is below.
    let readers = [(Role::Viewer, "user:system:confman-courier")];
    let below = cluster.stamper.declare("web", "/apps/web", &readers, None);
    courier.declare_namespace(&below).await.expect("root may declare it");
    let own = courier
        .projection(&query("/apps/web", false))
        .await
        .expect("it is projected");
    assert_eq!(own.data.len(), 0);
    let seen = courier
        .projection(&query("/apps/web", true))
        .await
        .expect("it is projected");
    assert_eq!(seen.data["colour"], "blue");
    assert!(seen.index > 0);
    assert!(courier.projection(&query("/apps", true)).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_courier_sees_every_change_and_how_a_namespace_stands() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let courier = cluster.courier(0);
    let mut watch = courier.watch(None);
    let first = watch.next().await.expect("it connects");
    assert!(matches!(first, WatchEvent::Ready(_)), "{first:?}");
    publish(&cluster, &courier, "request-1", "colour", "\"blue\"").await;
    let submission = cluster
        .stamper
        .submit("request-2", "ada", crate::workflow::APPS, "size", "1");
    courier.submit(&submission).await.expect("ada may submit");
    let mut told = Vec::new();
    while told.len() < 4 {
        if let WatchEvent::Change(_, change) = watch.next().await.expect("it goes on") {
            assert!(change.value.is_none());
            told.push(serde_json::to_value(change.action).expect("an action is a text"));
        }
    }
    assert_eq!(
        told,
        [
            "request.submitted",
            "request.approved",
            "config.published",
            "request.submitted"
        ]
    );
    let path = NamespacePath::parse("/apps").expect("a path");
    let standing = courier.namespace_status(&path).await.expect("it is known");
    assert_eq!(
        (standing.keys, standing.pending_requests, standing.violations),
        (1, 1, None)
    );
}
