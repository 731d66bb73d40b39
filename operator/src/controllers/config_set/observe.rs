//! The observe step: reads a `ConfigSet` and its requests, and has the cluster compare its values with the live ones.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use confman_api::client::OperatorClient;
use confman_api::ids::{ConfigKey, RequestId};
use confman_api::internal::{PublishRequestView, RequestState};
use confman_api::projection::{CompareRequest, CompareResponse};
use confman_api::setting_name::to_stored;
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_translate::config_set;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource as _, ResourceExt as _};

use super::model::{Observed, Recovery, changed_keys, is_final, is_published};
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::connect::{self, ClusterConnection};
use crate::runtime::context::Context;

/// Returns `None` if the set is deleted or terminating. The client is `None` if the cluster cannot be reached yet.
pub(super) async fn observe(
    summary: &ConfigSetSummary,
    context: &Context,
) -> Result<Option<(Observed, Option<OperatorClient>)>, Error> {
    let (namespace, name) = (summary.namespace().unwrap_or_default(), summary.name_any());
    let set = context.namespaced_api::<ConfigSet>(&namespace).get_opt(&name).await;
    let set = set.map_err(Error::kubernetes("read the ConfigSet"))?;
    let Some(set) = set.filter(|set| set.uid() == summary.uid() && set.meta().deletion_timestamp.is_none()) else {
        return Ok(None);
    };
    let desired_request = config_set::build_request(&set);
    let desired_name = desired_request.as_ref().map(PublishRequest::name_any);
    let status_request = set.status.as_ref().and_then(|status| status.request.clone());
    let previous_name = status_request.filter(|name| Some(name) != desired_name.as_ref());
    let previous_request = get_request(previous_name, &set, context).await?;
    // Read the request before the live values, so that if it is `Published`, the comparison already includes its
    // change.
    let current_request = get_request(desired_name.clone(), &set, context).await?;
    let mut earlier_requests = context.stores().requests.state_filter(|request| {
        let is_of_set = request.spec.config_set_ref.as_ref().is_some_and(|set| set.name == name);
        is_of_set && request.metadata.namespace == set.metadata.namespace && request.metadata.name != desired_name
    });
    earlier_requests
        .sort_by_key(|request| Reverse((request.creation_timestamp().map(|time| time.0), request.finished_at())));

    let desired = config_set::desired_values(&set.spec);
    let connection = connect::to_namespace(&namespace, &set.spec.namespace_ref.name, context).await?;
    let connection = connection.and_then(|connection| connection.require_version(2, "a ConfigSet"));
    let comparison = match (&connection, &desired) {
        (Ok(connection), Ok(desired)) => {
            compare_live_values(&set, previous_request.as_ref(), desired, connection).await?
        }
        (Err(cause), _) => Err(cause.clone()),
        (Ok(_), Err(error)) => Err(Reason::InvalidSpec.with(error.to_string())),
    };
    let mut keys_of_other_sets = BTreeMap::new();
    let mut siblings = context.stores().sets.state_filter(|other| other.is_sibling_of(summary));
    siblings.sort_by_key(|other| other.name_any());
    for other in siblings {
        keys_of_other_sets.extend(other.keys().map(|key| (to_stored(key).into_owned(), other.name_any())));
    }
    let reference = ObjectRef::new(&set.spec.namespace_ref.name).within(&namespace);
    let target = context.stores().namespaces.get(&reference);
    let mut observed = Observed {
        recovery: observe_recovery(target.as_deref(), connection.as_ref().ok()),
        path: connection.as_ref().ok().map(|connection| connection.path.to_string()),
        projections: target.map(|it| it.spec.projections.clone()).unwrap_or_default(),
        outdated_keys: Vec::new(),
        keys: desired.map(|values| values.into_keys().collect()),
        set,
        desired_request,
        current_request,
        previous_request,
        earlier_requests,
        comparison,
        keys_of_other_sets,
        now: jiff::Timestamp::now(),
    };
    if observed.comparison.is_ok()
        && let (Ok(connection), Some(request)) = (&connection, &observed.current_request)
        && (observed.earlier_cluster_id().is_some() || !is_final(request))
        && let Some(view) = Box::pin(read_from_nodes(connection, request)).await?
    {
        observed.recovery.has_published_request = view.state == RequestState::Published;
        observed.outdated_keys = outdated_keys(view);
    }
    Ok(Some((observed, connection.ok().map(|connection| connection.client))))
}

fn observe_recovery(target: Option<&ConfigNamespace>, connection: Option<&ClusterConnection>) -> Recovery {
    let status = target.and_then(|target| target.status.as_ref());
    let is_held = status.is_some_and(|status| !status.held_config_maps.is_empty());
    let connected_id = connection.map(|connection| connection.cluster_id.clone());
    let cluster = target.map(ClusterNames::referred_to_by);
    Recovery {
        cluster_id: connected_id.or_else(|| status?.cluster_id.clone()),
        has_published_request: false,
        command: cluster.filter(|_| is_held).map(|cluster| cluster.recover_command()),
    }
}

/// The status of `request` does not list its outdated keys, and may still be that of an earlier cluster.
async fn read_from_nodes(
    connection: &ClusterConnection,
    request: &PublishRequest,
) -> Result<Option<PublishRequestView>, Error> {
    let uid = request.uid().unwrap_or_default();
    let id = RequestId::parse(&uid).map_err(|_| Error::Incomplete("usable uid"))?;
    let found = connection.client.get_publish_request(&id).await;
    found.map_err(Error::node("read the request"))
}

fn outdated_keys(view: PublishRequestView) -> Vec<ConfigKey> {
    let Some(review) = view.review.filter(|_| !view.state.is_final()) else {
        return Vec::new();
    };
    let has_newer_version = review.last_version.is_some_and(|last| last != view.base_version);
    let single_key = view.key.filter(|_| has_newer_version);
    review.outdated_keys.into_iter().chain(single_key).collect()
}

async fn get_request(
    name: Option<String>,
    set: &ConfigSet,
    context: &Context,
) -> Result<Option<PublishRequest>, Error> {
    let Some(name) = name else {
        return Ok(None);
    };
    let api = context.namespaced_api::<PublishRequest>(&set.namespace().unwrap_or_default());
    let found = api.get_opt(&name).await;
    let found = found.map_err(Error::kubernetes("read the PublishRequest"))?;
    // Ignore a request that does not refer to this set. Anyone can create a request with this name, but only the
    // operator can set `configSetRef`.
    Ok(found.filter(|found| found.spec.config_set_ref.as_ref().map(|set| &set.name) == set.metadata.name.as_ref()))
}

/// Has the cluster compare the digests of the `desired` values with the live ones. A key that the set published earlier
/// but no longer lists is expected to be absent, so it differs for as long as it is live.
async fn compare_live_values(
    set: &ConfigSet,
    previous_request: Option<&PublishRequest>,
    desired: &BTreeMap<ConfigKey, ConfigValue>,
    connection: &ClusterConnection,
) -> Result<Result<CompareResponse, Cause>, Error> {
    let published = set.status.iter().flat_map(|status| &status.published_keys);
    let deletes = set.spec.edit.iter().flat_map(|edit| &edit.deletes);
    let newly_published = previous_request
        .filter(|request| is_published(request))
        .map(changed_keys);
    let unlisted = published
        .chain(deletes)
        .chain(newly_published.iter().flatten())
        .filter_map(|key| ConfigKey::parse(key).ok());
    let mut expected: BTreeMap<_, _> = unlisted.map(|key| (key, None)).collect();
    expected.extend(desired.iter().map(|(key, value)| (key.clone(), Some(value.digest()))));
    let body = CompareRequest {
        namespace: connection.path.clone(),
        expected,
    };
    match connection.client.compare_values(&body).await {
        Ok(compared) => Ok(Ok(compared)),
        Err(error) if error.is_transient() => Ok(Err(Reason::ClusterUnavailable.with(with_causes(&error)))),
        Err(error) => Err(Error::node("compare with the live values")(error)),
    }
}
