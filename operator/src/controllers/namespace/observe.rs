//! The observe step: reads the related namespaces from the cluster, and the schema.

use std::collections::BTreeSet;

use confman_api::client::OperatorClient;
use confman_crds::ConfigNamespace;
use confman_translate as translate;
use kube::ResourceExt as _;

use super::connection::Offer;
use super::model::{ClusterView, Observed};
use super::{ancestors, first_values, schema};
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::Reason;
use crate::runtime::connect;
use crate::runtime::context::Context;

/// Reads the planner's input for `object`. Also returns a client for its cluster, unless that is missing or not ready.
pub(super) async fn observe(
    object: &ConfigNamespace,
    context: &Context,
) -> Result<(Observed, Option<OperatorClient>), Error> {
    let (view, client, cluster) = match connect::to_cluster(context, &ClusterNames::referred_to_by(object)).await? {
        Err(cause) => (ClusterView::Unavailable(cause), None, None),
        Ok(connected) => {
            let client = connected.client;
            // Skip the query for an invalid path, which the planner reports.
            let namespace = object.namespace().unwrap_or_default();
            let view = match translate::namespace_path(&object.spec) {
                Ok(path) => {
                    client
                        .list_namespaces_for_object(&path, (&namespace, &object.name_any()))
                        .await
                }
                Err(_) => Ok(Vec::new()),
            };

            let view = match view {
                Ok(namespaces) => match ancestors::find_wait(object, &namespaces, &context.stores.namespaces) {
                    Some(cause) => ClusterView::Unavailable(cause),
                    None => ClusterView::Namespaces(namespaces, connected.cluster_id),
                },
                Err(error) if error.is_transient() => {
                    ClusterView::Unavailable(Reason::ClusterUnavailable.with(with_causes(&error)))
                }
                Err(error) => return Err(Error::node("list the namespaces of the cluster")(error)),
            };
            (view, Some(client), Some(connected.cluster))
        }
    };

    let schema = schema::read(object, context).await?;
    let awaited = match (&view, &client) {
        (ClusterView::Namespaces(namespaces, id), Some(client)) => {
            Box::pin(first_values::find_awaited(
                object,
                namespaces,
                id,
                client,
                &context.stores,
            ))
            .await?
        }
        (ClusterView::Unavailable(_), _) | (_, None) => BTreeSet::new(),
    };
    let observed = Observed {
        awaited,
        object: object.clone(),
        view,
        schema,
        offer: cluster.as_deref().and_then(Offer::of),
    };
    Ok((observed, client))
}
