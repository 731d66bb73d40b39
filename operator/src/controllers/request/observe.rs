//! The observe step: reads the full `PublishRequest`, resolves its cluster, and looks the request up there.

use confman_api::client::OperatorClient;
use confman_api::ids::RequestId;
use confman_api::internal::Operation;
use confman_crds::PublishRequest;
use confman_translate as translate;
use confman_translate::text::truncate;
use kube::ResourceExt as _;

use super::model::{Observed, RequestLookup};
use crate::controllers::config_set::find_premature_deletes;
use crate::error::{Error, with_causes};
use crate::reason::Reason;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::connect::{self, ClusterConnection};
use crate::runtime::context::Context;

pub(super) enum Observation {
    /// The object was deleted, or replaced by another of the same name.
    Deleted,
    /// The object cannot be deserialized; holds the parser's error.
    Unreadable(String),
    /// The planner's input, and a client unless the cluster is missing or not ready.
    Complete(Box<Observed>, Option<OperatorClient>),
}

pub(super) async fn observe(summary: &RequestSummary, context: &Context) -> Result<Observation, Error> {
    let namespace = summary.namespace().unwrap_or_default();
    let object = if let Some(object) = cached_object(summary, context) {
        object
    } else {
        let api = context.namespaced_api::<PublishRequest>(&namespace);
        match api.get_opt(&summary.name_any()).await {
            Ok(Some(object)) if object.uid() == summary.uid() => object,
            Ok(Some(_) | None) => return Ok(Observation::Deleted),
            Err(kube::Error::SerdeError(error)) => {
                return Ok(Observation::Unreadable(truncate(&error.to_string(), 512)));
            }
            Err(error) => return Err(Error::kubernetes("read the PublishRequest")(error)),
        }
    };
    let uid = object.uid().unwrap_or_default();
    let id = RequestId::parse(&uid).map_err(|_| Error::Incomplete("usable uid"))?;
    let connection = connect::to_namespace(&namespace, &object.spec.namespace_ref.name, context).await?;
    // The planner reports an invalid spec.
    let spec = translate::request_spec(&object.spec).ok();
    let connection = match spec.and_then(|spec| spec.newest_feature()) {
        Some((version, feature)) => connection.and_then(|connection| connection.require_version(version, feature)),
        None => connection,
    };
    let namespace_revision = connection.as_ref().ok().and_then(|connection| connection.revision);
    let path = connection.as_ref().ok().map(|connection| connection.path.clone());
    let (view, client) = match connection {
        Err(cause) => (RequestLookup::Unavailable(cause), None),
        Ok(ClusterConnection { client, cluster_id, .. }) => {
            let stamp = object.spec.requested_by.as_ref().filter(|by| !by.signature.is_empty());
            let view = match client.get_publish_request(&id).await {
                Ok(Some(request)) => RequestLookup::Found(Box::new(request)),
                Ok(None) if stamp.is_some_and(|stamp| stamp.cluster_id != cluster_id) => RequestLookup::Lost,
                Ok(None) => RequestLookup::NotSubmitted,
                Err(error) if error.is_transient() => {
                    RequestLookup::Unavailable(Reason::ClusterUnavailable.with(with_causes(&error)))
                }
                Err(error) => return Err(Error::node("read the request")(error)),
            };
            (view, Some(client))
        }
    };
    let observed = Observed {
        premature_deletes: find_premature_deletes(&object, reviewed_deletes(&object, &view), context.stores()).await,
        object,
        id,
        view,
        path,
        namespace_revision,
        cached_results: context.result_cache().for_object(&uid),
    };
    Ok(Observation::Complete(Box::new(observed), client))
}

/// The keys that relaying the reviews of `object` could delete.
fn reviewed_deletes(object: &PublishRequest, view: &RequestLookup) -> Vec<String> {
    let has_reviews = object.status.as_ref().is_some_and(|status| !status.reviews.is_empty());
    let RequestLookup::Found(request) = view else {
        return Vec::new();
    };
    if !has_reviews || request.state.is_final() {
        return Vec::new();
    }
    let changes = request.key_changes().into_iter();
    let deletes = changes.filter(|change| change.operation == Operation::Delete && !change.unchanged);
    deletes.map(|change| change.key.to_string()).collect()
}

/// Returns the full object from the watch cache. Returns `None`, so that the caller reads it from the API server, if
/// the cached copy is older than the operator's last write or the request is in backoff.
fn cached_object(summary: &RequestSummary, context: &Context) -> Option<PublishRequest> {
    let uid = summary.uid()?;
    let version = summary.resource_version()?;
    let is_up_to_date = context.synced_requests().is_not_older_than_last_write(&uid, &version);
    (is_up_to_date && context.backoffs.retry_count(&uid) == 0).then(|| summary.full_object())?
}
