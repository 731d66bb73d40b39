//! Finds the requests that several names, a label selector or `-A` stand for.
//!
//! The request of a `ConfigSet` has no label but the set's UID, so a selector goes by the labels of the set. It does not
//! also go by the request's own, or `env!=prod` would match the requests of production's sets.

use std::collections::BTreeSet;

use confman_api::client::RequestFilter;
use confman_crds::{CONFIG_SET_LABEL, ConfigSet, PublishRequest, UNARCHIVED_REQUESTS};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::{RequestName, Selection};
use crate::backend::Backend;
use crate::client::connection::{Connection, NamespacedObject};
use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::print_notice;
use crate::request::{inbox, is_final, is_lost, is_submission_rejected, named};
use crate::text::sanitize;

/// A request, with its object if finding it has read that already.
pub(super) type Wanted = (RequestName, Option<Box<PublishRequest>>);

pub(super) async fn find(backend: &Backend, selection: &Selection) -> Result<Vec<Wanted>, Failure> {
    if !selection.is_search() {
        let mut seen = BTreeSet::new();
        let distinct = selection.names.iter().filter(|name| seen.insert(*name));
        return Ok(distinct.map(|name| by_name(name)).collect());
    }
    let selector = selection.selector.as_deref();
    match backend {
        Backend::Kubernetes(connection) if selection.all_namespaces => {
            Box::pin(in_all_namespaces(connection, selector)).await
        }
        Backend::Kubernetes(connection) => Box::pin(list_open(connection, None, selector)).await,
        Backend::Direct(_) if selector.is_some() => Err(FailureKind::Usage.with_message(
            "labels are in Kubernetes, and this uses --url alone.\nName the requests, or take all with -A",
        )),
        Backend::Direct(nodes) => {
            let open = Box::pin(inbox::list_open(nodes, RequestFilter::default())).await?;
            Ok(open.iter().map(|item| by_name(item.id.as_str())).collect())
        }
    }
}

fn by_name(name: &str) -> Wanted {
    let name = RequestName {
        name: name.to_owned(),
        kubernetes_namespace: None,
    };
    (name, None)
}

async fn in_all_namespaces(connection: &Connection, selector: Option<&str>) -> Result<Vec<Wanted>, Failure> {
    let namespaces = Box::pin(namespaces_with_requests(connection)).await?;
    let lists = concurrent::all(
        namespaces
            .into_iter()
            .map(|it| list_open(connection, Some(it), selector)),
    )
    .await;

    let mut wanted = Vec::new();
    for list in lists {
        match list {
            Ok(open) => wanted.extend(open),
            // The caller has a role in Confman there, perhaps only to read, but could not review through Kubernetes.
            Err(failure) if failure.is_forbidden() => print_notice(&sanitize(&format!("skipped: {}", failure.message))),
            Err(failure) => return Err(failure),
        }
    }
    Ok(wanted)
}

/// Returns the Kubernetes namespaces to search. Most reviewers may not list across namespaces, so for them the nodes say
/// where the open requests are that they may read.
async fn namespaces_with_requests(connection: &Connection) -> Result<BTreeSet<String>, Failure> {
    let everywhere = Api::<PublishRequest>::all(connection.client.clone());
    let params = ListParams::default().fields(UNARCHIVED_REQUESTS);
    match everywhere.list_metadata(&params).await {
        Ok(list) => return Ok(list.items.iter().filter_map(kube::ResourceExt::namespace).collect()),
        Err(kube::Error::Api(status)) if status.code == 403 => {}
        Err(error) => return Err(kube_failure("list the publish requests of all namespaces", &error)),
    }

    let nodes = Box::pin(NodeConnection::connect(connection, None)).await?;
    let open = Box::pin(inbox::list_open(&nodes, RequestFilter::default())).await?;
    let objects = Box::pin(named::find_objects(
        &nodes,
        open.into_iter().map(|item| item.id).collect(),
    ))
    .await;
    Ok(objects.into_values().map(|it| it.kubernetes_namespace).collect())
}

/// Lists the open requests that match `selector`, oldest first, in `namespace` or else in that of `connection`.
async fn list_open(
    connection: &Connection,
    namespace: Option<String>,
    selector: Option<&str>,
) -> Result<Vec<Wanted>, Failure> {
    let connection = connection.in_namespace(namespace.as_deref());
    let mut open = Box::pin(connection.list_active_requests()).await?;
    open.retain(|request| !is_final(request) && !is_lost(request) && !is_submission_rejected(request));
    open.sort_by_key(|request| request.creation_timestamp().map(|created| created.0));

    if let Some(selector) = selector {
        let (mut matching, sets) = tokio::try_join!(
            Box::pin(matching_uids::<PublishRequest>(&connection, selector)),
            Box::pin(matching_uids::<ConfigSet>(&connection, selector)),
        )?;
        matching.extend(sets);
        open.retain(|request| {
            let labelled = request.labels().get(CONFIG_SET_LABEL).or(request.metadata.uid.as_ref());
            labelled.is_some_and(|uid| matching.contains(uid))
        });
    }

    let to_wanted = |request: PublishRequest| {
        let name = RequestName {
            name: request.name_any(),
            kubernetes_namespace: namespace.clone(),
        };
        (name, Some(Box::new(request)))
    };
    Ok(open.into_iter().map(to_wanted).collect())
}

/// The API server evaluates the selector, so that it means what it does in kubectl.
async fn matching_uids<K: NamespacedObject>(
    connection: &Connection,
    selector: &str,
) -> Result<BTreeSet<String>, Failure> {
    let (api, params) = (connection.api::<K>(), ListParams::default().labels(selector));
    match api.list_metadata(&params).await {
        Ok(list) => Ok(list.items.into_iter().filter_map(|it| it.metadata.uid).collect()),
        Err(kube::Error::Api(status)) if status.code == 400 => {
            Err(FailureKind::Usage.with_message(format!("--selector {selector}: {}", status.message)))
        }
        Err(error) => {
            let action = format!("list {} in namespace {}", K::plural(&()), connection.namespace);
            Err(kube_failure(&action, &error))
        }
    }
}
