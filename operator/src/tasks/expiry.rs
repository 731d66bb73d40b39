//! Deletes finished `PublishRequest` objects after the TTL set in their cluster's spec. The cluster's log keeps the
//! record.

use std::time::Duration;

use confman_crds::{ConfmanCluster, Requests};
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Preconditions};

pub use crate::compat::in_tasks_expiry::*;
use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;

/// Maximum number of deletions per run, to limit the load on the API server. Later runs delete the rest.
const MAX_DELETES_PER_RUN: usize = 200;

/// Deletes up to `MAX_DELETES_PER_RUN` requests of `cluster` that finished longer ago than its TTL. Keeps requests that
/// can still be undone or that a deployment tool manages. Does nothing without a TTL.
pub async fn delete_expired_requests(context: &Context, cluster: &ConfmanCluster) -> Result<(), Error> {
    let Some(ttl) = cluster.spec.requests.as_ref().and_then(Requests::ttl) else {
        return Ok(());
    };
    let now = jiff::Timestamp::now();
    let (stores, names) = (context.stores(), Some(ClusterNames::for_cluster(cluster)));
    let expired = stores
        .requests
        .state_filter(|request| is_expired(request, ttl, now) && stores.cluster_of(request) == names);
    for request in expired.iter().take(MAX_DELETES_PER_RUN) {
        let params = DeleteParams::default().preconditions(Preconditions {
            uid: request.uid(),
            resource_version: request.resource_version(),
        });
        let (namespace, name) = (request.namespace().unwrap_or_default(), request.name_any());
        let api = context.namespaced_api::<RequestSummary>(&namespace);
        match api.delete(&name, &params).await {
            Ok(_) => tracing::info!(namespace, name, "deleted an expired request"),
            // Already deleted, or modified since it was cached; the next run checks again.
            Err(kube::Error::Api(status)) if [404, 409].contains(&status.code) => {}
            Err(error) => return Err(Error::kubernetes("remove a decided request")(error)),
        }
    }
    Ok(())
}

fn is_expired(request: &RequestSummary, ttl: Duration, now: jiff::Timestamp) -> bool {
    let finished = request.finished_at();
    let is_old = finished.is_some_and(|at| now.duration_since(at).unsigned_abs() >= ttl && at <= now);
    is_old && !request.is_managed_by_deploy_tool() && !request.is_undoable(now)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn undoable_request_outlives_its_ttl() {
        let expired = |now: &str, undone: Option<serde_json::Value>| {
            let status = json!({
                "state": "Published",
                "recorded": [{"time": "2030-01-01T10:00:00Z"}],
                "undoUntil": "2030-01-01T11:00:00Z",
                "undone": undone,
            });
            let object = json!({"metadata": {"name": "workers"}, "status": status});
            let request = serde_json::from_str(&object.to_string()).expect("a request");
            is_expired(&request, Duration::from_mins(1), now.parse().expect("a time"))
        };
        assert!(!expired("2030-01-01T10:30:00Z", None));
        assert!(expired("2030-01-01T10:30:00Z", Some(json!({}))));
        assert!(!expired("2030-01-01T10:00:30Z", Some(json!({}))));
        assert!(expired("2030-01-01T11:00:01Z", None));
    }
}
