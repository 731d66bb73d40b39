//! The observe step: reads a `ConfigSet` and its requests, and has the cluster compare its values with the live ones.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::config_set::KeyValues;
use confman_api::ids::{ConfigKey, RequestId};
use confman_api::internal::{ManagedKeys, RequestState};
use confman_api::projection::{CompareRequest, CompareResponse};
use confman_crds::{CONFIG_SET_LABEL, ConfigNamespace, ConfigSet, PublishRequest};
use confman_translate::config_set;
use kube::api::ListParams;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource as _, ResourceExt as _};

use super::model::{Observed, Recovery, changed_keys, is_published};
use super::order::{Supplier, Tree};
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::connect::{self, ClusterConnection};
use crate::runtime::context::Context;
use crate::runtime::{conditions, pages};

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
    let is_earlier = |request: &RequestSummary| is_earlier_request(request, &set, desired_name.as_ref());
    let earlier_requests = context.stores.requests.state_filter(is_earlier);

    let desired = config_set::desired_values(&set.spec);
    let mut connection = connect::to_namespace(&namespace, &set.spec.namespace_ref.name, context).await?;
    let mut siblings = context.stores.sets.state_filter(|other| other.is_sibling_of(summary));
    siblings.sort_by_key(|other| other.name_any());
    let reference = ObjectRef::new(&set.spec.namespace_ref.name).within(&namespace);
    let target = context.stores.namespaces.get(&reference);
    if let Some(cause) = target.as_deref().and_then(find_deletion) {
        connection = Err(cause);
    }
    let mut observed = Observed {
        recovery: observe_recovery(target.as_deref(), connection.as_ref().ok()),
        path: connection.as_ref().ok().map(|connection| connection.path.clone()),
        cluster: target.as_deref().map(ClusterNames::referred_to_by),
        projections: target.iter().flat_map(|it| it.spec.projections.clone()).collect(),
        keys: desired
            .as_ref()
            .map(|values| values.keys().cloned().collect())
            .map_err(Clone::clone),
        set,
        desired_request,
        current_request,
        previous_request,
        earlier_requests,
        comparison: Ok(CompareResponse::default()),
        siblings,
        records: None,
        suppliers: Vec::new(),
        now: jiff::Timestamp::now(),
    };

    observed.comparison = match (&connection, &desired) {
        (Ok(connection), Ok(desired)) => match Box::pin(read_nodes(&mut observed, desired, connection)).await {
            Ok(compared) => Ok(compared),
            Err(error) if error.is_transient() => Err(Reason::ClusterUnavailable.with(with_causes(&error))),
            Err(error) => return Err(Error::node("compare with the live values")(error)),
        },
        (Err(cause), _) => Err(cause.clone()),
        (Ok(_), Err(error)) => Err(Reason::InvalidSpec.with(error.to_string())),
    };

    add_archived_requests(&mut observed, context).await?;
    let age = |request: &Arc<RequestSummary>| (request.creation_timestamp().map(|time| time.0), request.finished_at());
    observed.earlier_requests.sort_by_key(|request| Reverse(age(request)));
    if let Some(target) = target {
        observed.suppliers = find_suppliers(&observed, summary, &target, &context.stores);
    }
    Ok(Some((observed, connection.ok().map(|connection| connection.client))))
}

/// Returns why nothing can be published, if a recursive deletion has ended the path of `target`.
pub(super) fn find_deletion(target: &ConfigNamespace) -> Option<Cause> {
    let stalled = conditions::find(&target.status.as_ref()?.conditions, "Stalled", "True")?;
    (stalled.reason == Reason::NamespaceDeleted).then(|| {
        let path = &target.spec.path;
        Reason::NamespaceDeleted.with(format!("{path} was deleted; delete this ConfigSet, also from Git"))
    })
}

fn is_earlier_request(request: &RequestSummary, set: &ConfigSet, current: Option<&String>) -> bool {
    let owner = request.spec.config_set_ref.as_ref().map(|owner| &owner.name);
    owner == set.metadata.name.as_ref()
        && request.metadata.namespace == set.metadata.namespace
        && request.metadata.name.as_ref() != current
}

/// Adds the earlier requests that are archived, and so not cached. They matter only when a new edit may push one out of the
/// history, or when one may have made a write that looks like someone else's.
async fn add_archived_requests(observed: &mut Observed, context: &Context) -> Result<(), Error> {
    let seems_overtaken = !observed.was_live() && !observed.overtaken_keys().is_empty();
    if observed.previous_request.is_none() && !seems_overtaken {
        return Ok(());
    }
    let (set, requests) = (&observed.set, &mut observed.earlier_requests);
    let api = context.namespaced_api::<RequestSummary>(&set.namespace().unwrap_or_default());
    let label = format!("{CONFIG_SET_LABEL}={}", set.uid().unwrap_or_default());
    let listed = Box::pin(pages::list_all(&api, ListParams::default().labels(&label))).await;
    let listed = listed.map_err(Error::kubernetes("list the earlier requests"))?;

    let current = observed
        .desired_request
        .as_ref()
        .and_then(|it| it.metadata.name.as_ref());
    for request in listed {
        if request.status.archived && is_earlier_request(&request, set, current) {
            requests.retain(|cached| cached.metadata.uid != request.metadata.uid);
            requests.push(Arc::new(request));
        }
    }
    Ok(())
}

/// Adds what the nodes know about the set to `observed`, and returns the comparison with the live values.
async fn read_nodes(
    observed: &mut Observed,
    desired: &KeyValues,
    connection: &ClusterConnection,
) -> Result<CompareResponse, ClientError> {
    let (client, namespace) = (&connection.client, connection.path.clone());
    if config_set::is_permanent(&observed.set.spec) {
        observed.records = Some(client.list_managed_keys(&namespace).await?);
    }

    // The status of the request may still be that of an earlier cluster.
    let uid = observed.current_request.as_ref().and_then(PublishRequest::uid);
    let id = uid.and_then(|uid| RequestId::parse(&uid).ok());
    if let Some(id) = id.filter(|_| observed.earlier_cluster_id().is_some()) {
        let request = client.get_publish_request(&id).await?;
        observed.recovery.has_published_request = request.is_some_and(|it| it.state == RequestState::Published);
    }

    let mut expected: BTreeMap<_, _> = prunable_keys(observed).map(|key| (key, None)).collect();
    expected.extend(desired.iter().map(|(key, value)| (key.clone(), Some(value.digest()))));
    client.compare_values(&CompareRequest { namespace, expected }).await
}

/// The keys that the set may answer for. Each is expected to be absent unless it is listed, and so differs while it is live.
fn prunable_keys(observed: &Observed) -> impl Iterator<Item = ConfigKey> {
    let in_status = observed.set.status.iter().flat_map(|status| &status.published_keys);
    let newly_published = observed.previous_request.iter().filter(|request| is_published(request));
    let names = in_status
        .chain(observed.deletes())
        .cloned()
        .chain(newly_published.flat_map(changed_keys));

    let is_own = |record: &ManagedKeys| observed.set.metadata.name.as_ref() == Some(&record.set);
    let records = observed.records.iter().flatten();
    let records = records.filter(move |record| is_own(record) || observed.is_of_deleted_set(record));
    let recorded = records.flat_map(|record| record.keys.iter().cloned());
    names.filter_map(|key| ConfigKey::parse(&key).ok()).chain(recorded)
}

fn find_suppliers(
    observed: &Observed,
    summary: &ConfigSetSummary,
    target: &ConfigNamespace,
    stores: &Stores,
) -> Vec<Supplier> {
    let deletes = observed.live_deletes();
    if deletes.is_empty() || observed.was_live() {
        return Vec::new();
    }
    let sets = stores.sets.state();
    Tree::around(target, &stores.namespaces.state(), &sets).suppliers(summary, &deletes)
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
