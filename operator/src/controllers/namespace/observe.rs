//! The observe step: reads the related namespaces from the cluster, and the schema.

use std::collections::BTreeSet;

use confman_api::client::OperatorClient;
use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::ConfigNamespace;
use confman_translate as translate;
use kube::{Resource as _, ResourceExt as _};

use super::connection::Offer;
use super::model::{ClusterView, Observed};
use super::{first_values, schema};
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::Reason;
use crate::runtime::conditions::is_true;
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
                Ok(namespaces) => match pending_ancestor_message(object, &namespaces, context) {
                    Some(message) => ClusterView::Unavailable(Reason::AncestorNotDeclared.with(message)),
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

/// If `object` is a new namespace and the `ConfigNamespace` of an ancestor is not declared yet, returns a message that
/// says so. A tree is best declared top down: the roles of an ancestor that is added later need a second
/// admin. The cache suffices, because it has every object that was created before `object`.
fn pending_ancestor_message(object: &ConfigNamespace, declared: &[Declared], context: &Context) -> Option<String> {
    let path = translate::namespace_path(&object.spec).ok()?;
    if declared.iter().any(|declared| declared.path == path) {
        return None;
    }
    let cluster = ClusterNames::referred_to_by(object);
    let is_pending_ancestor = |other: &ConfigNamespace| {
        let status = other.status.as_ref();
        // A stalled ancestor must not block its descendants.
        let is_stalled = status.is_some_and(|status| is_true(&status.conditions, "Stalled"));
        path.as_str().starts_with(&other.spec.path)
            && other.metadata.namespace == object.metadata.namespace
            && ClusterNames::referred_to_by(other) == cluster
            && translate::namespace_path(&other.spec).is_ok_and(|ancestor_path| path.is_below(&ancestor_path))
            && status.is_none_or(|status| status.revision.is_none())
            && other.meta().deletion_timestamp.is_none()
            && !is_stalled
    };
    let ancestor = context.stores.namespaces.find(is_pending_ancestor);
    ancestor.map(|ancestor| {
        let (name, ancestor_path) = (ancestor.name_any(), &ancestor.spec.path);
        format!("ConfigNamespace {name} declares {ancestor_path}, which comes first")
    })
}
