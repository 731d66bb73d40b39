//! What is there: the whole object, its namespace, and the cluster's view of the request.

use std::sync::Arc;

use confman_api::client::CourierClient;
use confman_api::ids::RequestId;
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_translate::text::cut;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use super::model::{NAMESPACE_MISSING, Observed, View};
use crate::error::{Error, with_causes};
use crate::names::Names;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;
use crate::runtime::reach::{self, CLUSTER_UNAVAILABLE, Reach};

/// What looking brought.
pub(super) enum Looked {
    /// The object is gone, or another has its name.
    Gone,
    /// Nobody can read it: why.
    Unreadable(String),
    /// All of it, and a courier where the cluster can be reached.
    Seen(Box<Observed>, Option<CourierClient>),
}

/// Looks.
pub(super) async fn observe(seen: &RequestSummary, context: &Context) -> Result<Looked, Error> {
    let namespace = seen.namespace().unwrap_or_default();
    let object = if let Some(object) = as_seen(seen, context) {
        object
    } else {
        let api = context.api::<PublishRequest>(&namespace);
        match api.get_opt(&seen.name_any()).await {
            Ok(Some(object)) if object.uid() == seen.uid() => object,
            Ok(Some(_) | None) => return Ok(Looked::Gone),
            Err(kube::Error::SerdeError(error)) => return Ok(Looked::Unreadable(cut(&error.to_string(), 512))),
            Err(error) => return Err(Error::kubernetes("read the PublishRequest")(error)),
        }
    };
    let uid = object.uid().unwrap_or_default();
    let id = RequestId::parse(&uid).map_err(|_| Error::Incomplete("usable uid"))?;
    let way = way(&namespace, &object.spec.namespace_ref.name, context).await?;
    let revision = way.as_ref().ok().and_then(|way| way.revision);
    let (view, courier) = match way {
        Err((reason, message)) => (View::NotYet(reason, message), None),
        Ok(Way {
            courier,
            cluster_id,
            revision: _,
        }) => {
            let stamp = object.spec.requested_by.as_ref().filter(|by| !by.signature.is_empty());
            let view = match courier.publish_request(&id).await {
                Ok(Some(known)) => View::Known(Box::new(known)),
                Ok(None) if stamp.is_some_and(|stamp| stamp.cluster_id != cluster_id) => View::Lost,
                Ok(None) => View::Unknown,
                Err(error) if error.is_transient() => View::NotYet(CLUSTER_UNAVAILABLE, with_causes(&error)),
                Err(error) => return Err(Error::node("read the request")(error)),
            };
            (view, Some(courier))
        }
    };
    let observed = Observed {
        object,
        id,
        view,
        revision,
        answers: context.answers.of(&uid),
    };
    Ok(Looked::Seen(Box::new(observed), courier))
}

/// The object as the watch brought it, where that is good enough: not if it is known to have changed since, nor after a failure.
fn as_seen(seen: &RequestSummary, context: &Context) -> Option<PublishRequest> {
    let uid = seen.uid()?;
    let is_newest = context.settled.is_reached(&uid, &seen.resource_version()?);
    (is_newest && context.backoffs.count(&uid) == 0).then(|| seen.whole())?
}

/// The way to the cluster of a request.
pub(super) struct Way {
    /// Speaks with the cluster.
    pub courier: CourierClient,
    cluster_id: String,
    /// Revision of the config namespace, as last reported.
    revision: Option<i64>,
}

/// The way from a request in `namespace` that is for the config namespace `name`, or why there is none yet: reason and message.
pub(super) async fn way(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Result<Way, (&'static str, String)>, Error> {
    let Some(found) = declared(namespace, name, context).await? else {
        let message =
            format!("spec.namespaceRef.name: there is no ConfigNamespace {name} in Kubernetes namespace {namespace}");
        return Ok(Err((NAMESPACE_MISSING, message)));
    };
    let revision = revision(&found);
    if revision.is_none() {
        let message = format!("ConfigNamespace {name} is not declared in its cluster yet; its conditions say why");
        return Ok(Err(("NamespaceNotReady", message)));
    }
    Ok(match reach::cluster(context, &Names::referred_to_by(&found)).await? {
        Reach::NotYet(reason, message) => Err((reason, message)),
        Reach::Ready(courier, cluster_id) => Ok(Way {
            courier: *courier,
            cluster_id,
            revision,
        }),
    })
}

fn revision(config_namespace: &ConfigNamespace) -> Option<i64> {
    config_namespace.status.as_ref().and_then(|status| status.revision)
}

/// The config namespace as it was last seen if it is declared, else as it is now: bad news must be true.
async fn declared(namespace: &str, name: &str, context: &Context) -> Result<Option<Arc<ConfigNamespace>>, Error> {
    let seen = context.known.namespaces.get(&ObjectRef::new(name).within(namespace));
    if let Some(seen) = seen.filter(|seen| revision(seen).is_some()) {
        return Ok(Some(seen));
    }
    let api = context.api::<ConfigNamespace>(namespace);
    let found = api.get_opt(name).await;
    Ok(found
        .map_err(Error::kubernetes("read the ConfigNamespace"))?
        .map(Arc::new))
}
