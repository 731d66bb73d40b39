//! What is there: the whole object, its namespace, and the cluster's view of the request.

use confman_api::client::OperatorClient;
use confman_api::ids::RequestId;
use confman_api::publish_request::Terms;
use confman_crds::PublishRequest;
use confman_translate::terms;
use confman_translate::text::cut;
use kube::ResourceExt as _;

use super::model::{Observed, View};
use crate::error::{Error, with_causes};
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;
use crate::runtime::reach::{self, CLUSTER_UNAVAILABLE, Way};

/// What looking brought.
pub(super) enum Looked {
    /// The object is gone, or another has its name.
    Gone,
    /// Nobody can read it: why.
    Unreadable(String),
    /// All of it, and a courier where the cluster can be reached.
    Seen(Box<Observed>, Option<OperatorClient>),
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
    let way = reach::namespace(&namespace, &object.spec.namespace_ref.name, context).await?;
    let version = 1 + u16::from(object.spec.changes.len() > 1);
    let way = way.and_then(|way| way.needs_version(version, "a change set"));
    let has_terms = terms::of_request(&object.spec).is_ok_and(|terms| terms != Terms::default());
    let way = way.and_then(|way| way.needs_version(1 + u16::from(has_terms), "undoWindow, autoUndo or publishAt"));
    let version = object.spec.expected_revision.map_or(1, |_| 3);
    let way = way.and_then(|way| way.needs_version(version, "spec.expectedRevision"));
    let revision = way.as_ref().ok().and_then(|way| way.revision);
    let (view, courier) = match way {
        Err((reason, message)) => (View::NotYet(reason, message), None),
        Ok(Way {
            courier, cluster_id, ..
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
