//! What Kubernetes shows of a declared namespace beside its settings: numbers, and its `ConfigMap`s.

use confman_api::client::OperatorClient;
use confman_api::projection::{NamespaceStatus, PendingGovernance};
use confman_api::publish_request::PublishRequestView;
use confman_crds::{DELIVERED, RefusedReview};
use confman_translate as translate;
use confman_translate::terms::FROZEN;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;

use super::freeze;
use super::model::{Done, Known, Observed};
use super::projection::{self, PROJECTED};
use super::webhook::{self, SECRET_NOT_READABLE, WEBHOOKS_READY};
use crate::controllers::{delivery, governance};
use crate::error::Error;
use crate::runtime::conditions::{DeliveryReason, SCHEMA_VALID, Wanted};
use crate::runtime::context::Context;
use crate::runtime::signing::Signing;

/// Types of the conditions that are about it.
pub(super) const CONDITIONS: [&str; 7] = [
    PROJECTED,
    DELIVERED,
    SCHEMA_VALID,
    ROTATION_DUE,
    WEBHOOKS_READY,
    DELEGATED,
    FROZEN,
];
/// Types of those among them that are about what stays as it is while the cluster refuses the object.
pub(super) const LEFT_ALONE: [&str; 1] = [WEBHOOKS_READY];
const ROTATION_DUE: &str = "RotationDue";
/// Said only of a namespace whose delegation was taken away.
const DELEGATED: &str = "Delegated";
/// Keys that a condition names; it says how many more there are.
const NAMED_KEYS: usize = 10;

/// What the cluster says, and what came of the projections.
#[derive(Clone, Debug, Default)]
pub(super) struct Mirror {
    /// None where the cluster was not asked.
    pub standing: Option<NamespaceStatus>,
    /// The path is the object's only once others agree: until then it learns nothing of `standing` but what waits.
    pub is_adopting: bool,
    /// Whether the projections and the watch of the spec are in effect, rather than earlier ones.
    pub is_spec_in_effect: bool,
    /// None without projections.
    pub projected: Option<Wanted>,
    /// None without rollouts or a watch.
    pub delivered: Option<Wanted>,
    /// None without webhooks.
    pub webhooks: Option<Wanted>,
    /// Reviews of looser governance that the cluster refuses.
    pub refused_reviews: Vec<RefusedReview>,
    /// The request for looser governance, while it is open.
    pub request: Option<Box<PublishRequestView>>,
    /// Reviews could not be relayed, because admission does not sign.
    pub has_unsigned_reviews: bool,
}

/// Looks, and writes the `ConfigMap`s. Only for an object that has its path, or waits for others to let it have it.
pub(super) async fn mirror(
    observed: &Observed,
    done: &Done,
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<Mirror, Error> {
    let object = &observed.object;
    let (Some(courier), Ok(path)) = (courier, translate::path(&object.spec)) else {
        return Ok(Mirror::default());
    };
    let has_path = match (&observed.known, done) {
        (_, Done::Declared(_)) => true,
        (Known::Namespaces(namespaces, _), Done::Nothing | Done::Pending(_) | Done::Refused(..)) => {
            let uid = object.uid().unwrap_or_default();
            let claims = |claim: &confman_api::internal::Claim| claim.uid == uid;
            namespaces
                .iter()
                .any(|known| known.path == path && known.claim.as_ref().is_some_and(claims))
        }
        (Known::NotYet(..), Done::Nothing | Done::Pending(_) | Done::Refused(..)) => false,
    };
    if !has_path && !matches!(done, Done::Pending(_)) {
        return Ok(Mirror::default());
    }
    let stands = async || {
        courier
            .namespace_status(&path)
            .await
            .map_err(Error::node("read the namespace's status"))
    };
    let mut standing = stands().await?;
    let (mut refused_reviews, mut has_unsigned_reviews) = (Vec::new(), false);
    if let Some(pending) = &standing.governance {
        let uid = object.uid().unwrap_or_default();
        let status = object.status.as_ref();
        let reviews = status.map_or(&[][..], |status| &status.reviews);
        let seen_at = (uid.as_str(), status.and_then(|status| status.revision));
        let (to, signing) = ((courier, &context.answers), Signing::of(object, courier, context));
        refused_reviews = match governance::relay_reviews(seen_at, reviews, pending, to, Some(&signing)).await {
            // The object is tried again anyway, and its projections must not wait for admission.
            Err(Error::Unsigned { .. }) if matches!(done, Done::Refused(..)) => {
                has_unsigned_reviews = true;
                status.map(|status| status.refused_reviews.clone()).unwrap_or_default()
            }
            relayed => relayed?,
        };
        standing = stands().await?;
    }
    let request = match &standing.governance {
        Some(pending) => courier.publish_request(&pending.request_id).await,
        None => Ok(None),
    };
    let request = request
        .map_err(Error::node("read the governance request"))?
        .map(Box::new);
    if !has_path {
        return Ok(Mirror {
            request,
            ..Mirror::adopting(standing.governance, refused_reviews)
        });
    }
    // What the cluster refuses changes nothing: secrets stay as they are, and the ConfigMaps of before follow what is published.
    let is_refused = matches!(done, Done::Refused(..));
    let is_spec_in_effect = !is_refused && (matches!(done, Done::Declared(_)) || has_accepted_safeguards(observed));
    let projected = if is_spec_in_effect {
        projection::project(object, courier, context).await?
    } else {
        projection::project_in_force(object, courier, context).await?
    };
    let webhooks = if is_refused {
        None
    } else {
        webhook::provide(object, &standing.failing_webhooks, context).await?
    };
    Ok(Mirror {
        is_spec_in_effect,
        projected,
        delivered: object
            .status
            .as_ref()
            .and_then(delivery::of_namespace)
            .map(|report| report.condition()),
        webhooks,
        standing: Some(standing),
        is_adopting: false,
        request,
        has_unsigned_reviews,
        refused_reviews,
    })
}

/// Whether the rollouts and the watch of the spec are those that the nodes have. While a spec waits for approval, or for
/// anything else, it must not get around them.
fn has_accepted_safeguards(observed: &Observed) -> bool {
    let (spec, Known::Namespaces(namespaces, _)) = (&observed.object.spec, &observed.known) else {
        return false;
    };
    let in_force = namespaces.iter().find(|known| known.path.as_str() == spec.path);
    let in_force = in_force.map(|known| known.settings.safeguards()).unwrap_or_default();
    let Ok(wanted) = translate::rollout::safeguards(&spec.projections, spec.watch.as_ref()) else {
        return false;
    };
    // Before the nodes record them, stages that are in effect already stay so.
    let status = observed.object.status.as_ref();
    let is_in_effect =
        status.is_some_and(|it| translate::rollout::safeguards(&it.projections, None).as_ref() == Ok(&wanted));
    wanted == in_force || (in_force.admits_unstamped(&wanted) && (is_in_effect || !observed.governs_safeguards))
}

/// Whether `told` keeps values from pods, or webhooks from working, until somebody changes something.
pub(super) fn is_obstacle(told: &Condition) -> bool {
    (told.type_ == PROJECTED && told.status == "False")
        || told.reason == SECRET_NOT_READABLE
        || DeliveryReason::of(told).is_some_and(DeliveryReason::needs_attention)
}

impl Mirror {
    fn adopting(governance: Option<PendingGovernance>, refused_reviews: Vec<RefusedReview>) -> Self {
        Self {
            standing: Some(NamespaceStatus {
                governance,
                ..NamespaceStatus::default()
            }),
            is_adopting: true,
            refused_reviews,
            ..Self::default()
        }
    }

    /// Whether a `ConfigMap` or a Secret must change first, which nobody watches.
    pub(super) fn lacks_something(&self) -> bool {
        let mut told = [&self.projected, &self.webhooks].into_iter().flatten();
        told.any(|condition| condition.status == "False")
    }

    /// Its conditions.
    pub(super) fn conditions(&self) -> Vec<Wanted> {
        let Some(standing) = &self.standing else {
            return Vec::new();
        };
        let schema = standing.violations.as_ref().map(|violations| match violations.first() {
            None => Wanted::new(
                SCHEMA_VALID,
                "True",
                "ValuesHold",
                "every published value matches the schemas",
            ),
            Some(first) => {
                let (count, pointer, message) = (violations.len(), &first.pointer, &first.message);
                let message = format!("{count} violations by published values, the first: {pointer} {message}");
                Wanted::new(SCHEMA_VALID, "False", "ValuesBreakSchema", message)
            }
        });
        let due = &standing.rotation_due;
        let rotation = (!due.is_empty()).then(|| {
            let named: Vec<_> = due.iter().take(NAMED_KEYS).map(ToString::to_string).collect();
            let more = due.len() - named.len();
            let more = if more == 0 {
                String::new()
            } else {
                format!(" and {more} more")
            };
            let message = format!(
                "older than the schemas allow: {}{more}; publish new values",
                named.join(", ")
            );
            Wanted::new(ROTATION_DUE, "True", "ValuesTooOld", message)
        });
        let undelegated = standing.is_undelegated.then(|| {
            let message = "this Kubernetes namespace may not declare the path any more: the settings in force stay, and no change of \
                           this object counts until spec.delegations of the ConfmanCluster allows it again";
            Wanted::new(DELEGATED, "False", "DelegationRemoved", message)
        });
        let told = [&self.projected, &self.delivered, &self.webhooks]
            .into_iter()
            .flatten()
            .cloned();
        told.chain(schema)
            .chain(rotation)
            .chain(undelegated)
            .chain(freeze::condition(standing))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use confman_api::ids::ConfigKey;

    use super::*;

    #[test]
    fn values_that_are_too_old_are_named_until_they_are_replaced() {
        let told = |count: usize| {
            let key = |number| ConfigKey::parse(&format!("key-{number:02}")).expect("a key");
            let mirror = Mirror {
                standing: Some(NamespaceStatus {
                    rotation_due: (0..count).map(key).collect(),
                    ..NamespaceStatus::default()
                }),
                ..Mirror::default()
            };
            let due = mirror.conditions().into_iter().find(|told| told.type_ == ROTATION_DUE);
            due.map(|due| (due.status, due.message))
        };
        assert_eq!(told(0), None);
        let (status, message) = told(NAMED_KEYS + 2).expect("they are due");
        assert_eq!(status, "True");
        assert!(
            message.contains("key-00, key-01") && message.contains("key-09 and 2 more"),
            "{message}"
        );
    }
}
