//! What is there: the object, and the namespaces that the cluster knows.

use confman_api::client::OperatorClient;
use confman_api::internal::ConfigNamespace as Declared;
use confman_api::safeguards::GOVERNED_SAFEGUARDS;
use confman_crds::ConfigNamespace;
use confman_translate as translate;
use kube::api::ListParams;
use kube::{Resource as _, ResourceExt as _};

use super::model::{Known, Observed};
use super::schema;
use crate::error::{Error, with_causes};
use crate::names::Names;
use crate::runtime::conditions::is_true;
use crate::runtime::context::Context;
use crate::runtime::reach::{self, CLUSTER_UNAVAILABLE, Reach};

/// Looks.
pub(super) async fn observe(
    object: &ConfigNamespace,
    context: &Context,
) -> Result<(Observed, Option<OperatorClient>), Error> {
    let (known, courier) = match reach::cluster(context, &Names::referred_to_by(object)).await? {
        Reach::NotYet(reason, message) => (Known::NotYet(reason, message), None),
        Reach::Ready(courier, id) => {
            // Nobody is asked about a path that is none.
            let namespace = object.namespace().unwrap_or_default();
            let known = match translate::path(&object.spec) {
                Ok(path) => courier.namespaces_of(&path, (&namespace, &object.name_any())).await,
                Err(_) => Ok(Vec::new()),
            };
            let known = match known {
                Ok(namespaces) => match ancestor_to_come(object, &namespaces, context).await? {
                    Some(message) => Known::NotYet("AncestorNotDeclared", message),
                    None => Known::Namespaces(namespaces, id),
                },
                Err(error) if error.is_transient() => Known::NotYet(CLUSTER_UNAVAILABLE, with_causes(&error)),
                Err(error) => return Err(Error::node("list the namespaces of the cluster")(error)),
            };
            (known, Some(*courier))
        }
    };
    let schema = schema::read(object, context).await?;
    let version = reach::version_of(context, &Names::referred_to_by(object)).await?;
    let observed = Observed {
        object: object.clone(),
        known,
        schema,
        governs_safeguards: version >= GOVERNED_SAFEGUARDS,
    };
    Ok((observed, courier))
}

/// Why a new namespace waits for another object. Of a tree that is applied at once, the topmost comes first: put above others
/// later, it would loosen what holds for them, and be refused.
async fn ancestor_to_come(
    object: &ConfigNamespace,
    known: &[Declared],
    context: &Context,
) -> Result<Option<String>, Error> {
    let Ok(path) = translate::path(&object.spec) else {
        return Ok(None);
    };
    if known.iter().any(|known| known.path == path) {
        return Ok(None);
    }
    let api = context.api::<ConfigNamespace>(&object.namespace().unwrap_or_default());
    let others = api.list(&ListParams::default()).await;
    let others = others.map_err(Error::kubernetes("list the sibling ConfigNamespaces"))?;
    let cluster = Names::referred_to_by(object);
    let comes_first = |other: &&ConfigNamespace| {
        let status = other.status.as_ref();
        Names::referred_to_by(other) == cluster
            && translate::path(&other.spec).is_ok_and(|above| path.is_below(&above))
            && status.is_none_or(|status| status.revision.is_none())
            && other.meta().deletion_timestamp.is_none()
            // What is refused for good holds nobody up.
            && !status.is_some_and(|status| is_true(&status.conditions, "Stalled"))
    };
    let first = others.items.iter().find(comes_first);
    Ok(first.map(|first| {
        let (name, above) = (first.name_any(), &first.spec.path);
        format!("ConfigNamespace {name} declares {above}, which comes first")
    }))
}
