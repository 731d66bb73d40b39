//! The observe step: reads the full `PublishRequest`, resolves its cluster, and looks the request up there.

use confman_api::client::OperatorClient;
use confman_api::ids::{NamespacePath, RequestId};
use confman_api::internal::Operation;
use confman_crds::PublishRequest;
use confman_translate::text::truncate;
use kube::ResourceExt as _;

use super::model::{Observed, RequestLookup};
use crate::controllers::config_set::find_premature_deletes;
use crate::error::{Error, with_causes};
use crate::names::{ClusterNames, has_recorded_id};
use crate::reason::Reason;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::connect::{self, ClusterClient};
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
    let found = look_up(summary, &id, context).await?;
    let Lookup {
        view,
        client,
        path,
        namespace_revision,
    } = found;
    let observed = Observed {
        premature_deletes: find_premature_deletes(&object, reviewed_deletes(&object, &view), &context.stores).await,
        object,
        id,
        view,
        path,
        namespace_revision,
        cached_results: context.result_cache.for_object(&uid),
    };
    Ok(Observation::Complete(Box::new(observed), client))
}

/// What the request's cluster says about it.
pub(super) struct Lookup {
    pub(super) view: RequestLookup,
    client: Option<OperatorClient>,
    /// The path and revision of its `ConfigNamespace`, if the cluster was reached through that.
    pub(super) path: Option<NamespacePath>,
    namespace_revision: Option<i64>,
}

impl Lookup {
    const fn without_namespace(view: RequestLookup, client: Option<OperatorClient>) -> Self {
        Self {
            view,
            client,
            path: None,
            namespace_revision: None,
        }
    }
}

/// Asks the request's cluster about it.
pub(super) async fn look_up(summary: &RequestSummary, id: &RequestId, context: &Context) -> Result<Lookup, Error> {
    if summary.is_final() && is_orphan(summary, &context.stores).await {
        return look_up_orphan(summary, id, context).await;
    }

    let namespace = summary.namespace().unwrap_or_default();
    let connection = connect::to_namespace(&namespace, &summary.spec.namespace_ref.name, context).await?;
    let connection = match connection {
        Ok(connection) => connection,
        Err(cause) => return Ok(Lookup::without_namespace(RequestLookup::Unavailable(cause), None)),
    };

    let is_for_another = summary.stamped_cluster_id.iter().any(|id| *id != connection.cluster_id);
    let view = read_request(&connection.client, id).await?;
    let is_lost = is_for_another && matches!(view, RequestLookup::NotSubmitted);
    Ok(Lookup {
        view: if is_lost { RequestLookup::Lost } else { view },
        client: Some(connection.client),
        path: Some(connection.path),
        namespace_revision: connection.revision,
    })
}

async fn is_orphan(summary: &RequestSummary, stores: &Stores) -> bool {
    stores.wait_until_ready().await && stores.namespace_of(summary).is_none()
}

/// Finds a finished request whose `ConfigNamespace` is gone. If no cluster has the ID in its stamp, each is asked.
async fn look_up_orphan(summary: &RequestSummary, id: &RequestId, context: &Context) -> Result<Lookup, Error> {
    let stores = &context.stores;
    let mut cause = Reason::NamespaceMissing.with("its ConfigNamespace is gone, and no cluster has the request");
    for cluster in stores.clusters.state_filter(has_recorded_id) {
        let names = ClusterNames::for_cluster(&cluster);
        if !stores.may_target(summary, &names) {
            continue;
        }
        match connect::to_cluster(context, &names).await? {
            Err(unreachable) => cause = unreachable,
            Ok(ClusterClient { client, .. }) => match read_request(&client, id).await? {
                view @ RequestLookup::Found(_) => return Ok(Lookup::without_namespace(view, Some(client))),
                RequestLookup::Unavailable(unreachable) => cause = unreachable,
                RequestLookup::NotSubmitted | RequestLookup::Lost => {}
            },
        }
    }
    Ok(Lookup::without_namespace(RequestLookup::Unavailable(cause), None))
}

async fn read_request(client: &OperatorClient, id: &RequestId) -> Result<RequestLookup, Error> {
    match client.get_publish_request(id).await {
        Ok(Some(request)) => Ok(RequestLookup::Found(Box::new(request))),
        Ok(None) => Ok(RequestLookup::NotSubmitted),
        Err(error) if error.is_transient() => Ok(RequestLookup::Unavailable(
            Reason::ClusterUnavailable.with(with_causes(&error)),
        )),
        Err(error) => Err(Error::node("read the request")(error)),
    }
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
    let is_up_to_date = context.synced_requests.is_not_older_than_last_write(&uid, &version);
    (is_up_to_date && context.backoffs.retry_count(&uid) == 0).then(|| summary.full_object())?
}
