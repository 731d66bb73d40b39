//! The sync step, which follows the declaration: reads the namespace's live status from the cluster, relays governance
//! reviews, and writes the projected `ConfigMap`s, the webhook secrets and the cluster's CA.

use std::collections::BTreeSet;

use confman_api::access::Role;
use confman_api::client::OperatorClient;
use confman_api::projection::{NamespaceStatus, PendingGovernance};
use confman_api::publish_request::PublishRequestView;
use confman_api::setting_name::show_keys;
use confman_api::warning::Warning;
use confman_crds::{ConfigNamespace, Connection, DELIVERED, RefusedReview};
use confman_translate as translate;
use confman_translate::publishing::FROZEN;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;

use super::adoption::{self, Adoptions, DRIFTED};
use super::connection::{self, CA_PUBLISHED};
use super::freeze;
use super::inventory::Inventory;
use super::model::{ClusterView, DeclareResult, Observed};
use super::projection::{self, PROJECTED};
use super::webhook::{self, WEBHOOKS_READY};
use crate::controllers::{delivery, governance};
use crate::error::Error;
use crate::reason::Reason;
use crate::runtime::conditions::{ConditionSpec, DeliveryReason, SCHEMA_VALID};
use crate::runtime::context::Context;
use crate::runtime::signing::StampSigner;
use crate::uid_map::Forget as _;

/// The condition types that the sync step computes.
pub(super) const SYNC_CONDITIONS: [&str; 10] = [
    DRIFTED,
    DEPLOYS_BLOCKED,
    CA_PUBLISHED,
    PROJECTED,
    DELIVERED,
    SCHEMA_VALID,
    ROTATION_DUE,
    WEBHOOKS_READY,
    DELEGATED,
    FROZEN,
];
/// Condition types that keep their previous value while the cluster rejects the spec, because the sync step skips them
/// then.
pub(super) const CONDITIONS_KEPT_ON_REJECTION: [&str; 1] = [WEBHOOKS_READY];
const ROTATION_DUE: &str = "RotationDue";
const DEPLOYS_BLOCKED: &str = Warning::DEPLOYS_BLOCKED;
/// Condition type: `False` once the cluster's `spec.delegations` no longer lets this Kubernetes namespace declare the
/// path, and absent otherwise.
const DELEGATED: &str = "Delegated";
const MAX_KEYS_IN_MESSAGE: usize = 10;
const MAX_VIOLATIONS_IN_MESSAGE: usize = 3;

#[derive(Clone, Debug, Default)]
pub(super) struct SyncResult {
    /// The namespace's status in the cluster; `None` if it was not read.
    pub live: Option<NamespaceStatus>,
    /// Whether the object awaits approval to claim an existing path. Until then `live` has only the pending change.
    pub is_adopting: bool,
    /// Whether the spec's projections and watch are in effect. If not, the last accepted ones from the status apply.
    pub is_spec_in_effect: bool,
    /// The `Projected` condition; `None` if there are no projections.
    pub projected: Option<ConditionSpec>,
    pub adoptions: Adoptions,
    /// `None` if the `ConfigMap`s were not read.
    pub inventory: Option<Inventory>,
    /// The `Delivered` condition; `None` if there are no rollouts and no watch.
    pub delivered: Option<ConditionSpec>,
    /// The `WebhooksReady` condition; `None` without webhooks.
    pub webhooks: Option<ConditionSpec>,
    pub connection: Option<Connection>,
    /// The `CaPublished` condition; `None` unless it is false.
    pub ca_failure: Option<ConditionSpec>,
    pub refused_reviews: Vec<RefusedReview>,
    /// The open publish request for a governance loosening, if any.
    pub request: Option<Box<PublishRequestView>>,
    /// Whether reviews could not be relayed because admission cannot sign.
    pub has_unsigned_reviews: bool,
}

/// Runs the sync step. Does nothing unless the object has claimed its path or is waiting for approval to do so.
pub(super) async fn sync_namespace(
    observed: &Observed,
    result: &DeclareResult,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<SyncResult, Error> {
    let object = &observed.object;
    let (Some(client), Ok(path)) = (client, translate::namespace_path(&object.spec)) else {
        return Ok(SyncResult::default());
    };
    let ClusterView::Namespaces(namespaces, cluster_id) = &observed.view else {
        return Ok(SyncResult::default());
    };

    let uid = object.uid().unwrap_or_default();
    let has_claimed_path = matches!(result, DeclareResult::Declared(_))
        || namespaces
            .iter()
            .any(|it| it.path == path && it.claim.as_ref().is_some_and(|claim| claim.uid == uid));
    if !has_claimed_path {
        context.projections.active.forget(&uid);
    }
    if !has_claimed_path && !matches!(result, DeclareResult::Pending(_)) {
        return Ok(SyncResult::default());
    }

    let read_live = async || {
        let status = client.get_namespace_status(&path).await;
        status.map_err(Error::node("read the namespace's status"))
    };
    let mut live = read_live().await?;

    let (mut refused_reviews, mut has_unsigned_reviews) = (Vec::new(), false);
    if let Some(pending) = &live.governance {
        let status = object.status.as_ref();
        let reviews = status.map_or(&[][..], |status| &status.reviews);
        let revision = status.and_then(|status| status.revision);
        let (cache, signer) = (&context.result_cache, StampSigner::new(object, client, context));
        let relayed = governance::relay_reviews(&uid, revision, reviews, pending, client, cache, Some(&signer));
        refused_reviews = match relayed.await {
            // Ignore the signing failure: after a rejection the object is retried anyway, and its projections must not
            // wait for admission.
            Err(Error::Unsigned { .. }) if matches!(result, DeclareResult::Rejected(..)) => {
                has_unsigned_reviews = true;
                status.map_or_default(|status| status.refused_reviews.clone())
            }
            relayed => relayed?,
        };
        live = read_live().await?;
    }

    let request = match &live.governance {
        Some(pending) => client.get_publish_request(&pending.request_id).await,
        None => Ok(None),
    };
    let request = request
        .map_err(Error::node("read the governance request"))?
        .map(Box::new);

    if !has_claimed_path {
        return Ok(SyncResult {
            request,
            ..SyncResult::for_pending_adoption(live.governance, refused_reviews)
        });
    }

    // A rejected spec changes nothing: webhook secrets stay, and the previous projections keep being updated.
    let is_rejected = matches!(result, DeclareResult::Rejected(..));
    let is_spec_in_effect =
        !is_rejected && (matches!(result, DeclareResult::Declared(_)) || has_accepted_rollout_settings(observed));
    let projected = if is_spec_in_effect {
        projection::sync_projections(object, cluster_id, client, context).await?
    } else {
        projection::sync_accepted_projections(object, cluster_id, client, context).await?
    };
    let webhooks = if is_rejected {
        None
    } else {
        webhook::sync_webhook_secrets(object, &live.failing_webhooks, context).await?
    };

    let accepted = namespaces.iter().find(|declared| declared.path == path);
    let viewers = accepted.map(|declared| {
        let lists = [Role::Viewer, Role::SecretReader].map(|role| declared.settings.governance.roles.get(&role));
        lists.into_iter().flatten().flatten().cloned().collect::<BTreeSet<_>>()
    });
    let connecting = connection::sync(object, viewers.as_ref(), observed.offer.as_ref(), context);
    let (connection, ca_failure) = Box::pin(connecting).await?;

    let delivery_report = object.status.as_ref().and_then(delivery::namespace_report);
    Ok(SyncResult {
        is_spec_in_effect,
        projected,
        adoptions: Adoptions::default(),
        delivered: delivery_report.map(|report| report.condition()),
        webhooks,
        connection,
        ca_failure,
        live: Some(live),
        is_adopting: false,
        inventory: None,
        request,
        has_unsigned_reviews,
        refused_reviews,
    })
}

/// Whether the nodes have accepted the spec's rollout and watch settings. While the spec is
/// still waiting, for approval or anything else, the previously accepted settings must stay in effect.
fn has_accepted_rollout_settings(observed: &Observed) -> bool {
    let (spec, ClusterView::Namespaces(namespaces, _)) = (&observed.object.spec, &observed.view) else {
        return false;
    };
    let accepted = namespaces.iter().find(|declared| declared.path.as_str() == spec.path);
    let accepted = accepted.map_or_default(|declared| declared.settings.rollout_settings());
    let Ok(desired) = translate::reader_rollout::rollout_settings(spec) else {
        return false;
    };
    // Stages from before cluster version 3 are not recorded by the nodes. They count as accepted if they are already in
    // effect.
    let status = observed.object.status.as_ref();
    let is_in_effect = status
        .is_some_and(|it| translate::rollout::convert_rollout_settings(&it.projections, None).as_ref() == Ok(&desired));
    desired == accepted || (accepted.allows_unstamped_change(&desired) && is_in_effect)
}

/// Whether `condition` reports a projection, rollout or webhook failure that a user must fix, which stalls the object.
pub(super) fn is_stalling_condition(condition: &Condition) -> bool {
    (condition.type_ == PROJECTED && condition.status == "False")
        || condition.reason == Reason::SecretNotReadable
        || DeliveryReason::from_condition(condition).is_some_and(DeliveryReason::needs_attention)
}

impl SyncResult {
    pub(super) fn record_inventory(&mut self, object: &ConfigNamespace, inventory: Inventory) {
        if !self.is_adopting {
            self.adoptions = adoption::describe(object, self.is_spec_in_effect, &inventory);
        }
        self.inventory = Some(inventory);
    }

    /// The result for an object that awaits approval to claim an existing path.
    fn for_pending_adoption(governance: Option<PendingGovernance>, refused_reviews: Vec<RefusedReview>) -> Self {
        Self {
            live: Some(NamespaceStatus {
                governance,
                ..NamespaceStatus::default()
            }),
            is_adopting: true,
            refused_reviews,
            ..Self::default()
        }
    }

    /// Whether the `Projected`, `WebhooksReady` or `CaPublished` condition is not true. The caller then polls, because the
    /// fix is usually made in a `ConfigMap` or Secret that is not watched.
    pub(super) fn needs_polling(&self) -> bool {
        let mut conditions = [&self.projected, &self.webhooks, &self.ca_failure]
            .into_iter()
            .flatten();
        conditions.any(|condition| condition.status != "True")
    }

    pub(super) fn conditions(&self) -> Vec<ConditionSpec> {
        let Some(live) = &self.live else {
            return Vec::new();
        };

        let warnings = if live.schema_warnings.is_empty() {
            String::new()
        } else {
            format!(". Warning: {}", Warning::summarize(&live.schema_warnings))
        };
        let schema = live.violations.as_ref().map(|violations| {
            if violations.is_empty() {
                let message = format!("every published value matches the schemas{warnings}");
                return Reason::ValuesHold.with(message).condition(SCHEMA_VALID, "True");
            }
            let first = violations.iter().take(MAX_VIOLATIONS_IN_MESSAGE);
            let first: Vec<_> = first.map(|it| format!("{} {}", it.pointer, it.message)).collect();
            let (count, first) = (violations.len(), show_keys(first.join(", ")));
            let message = format!("{count} violations by published values, the first: {first}{warnings}");
            Reason::ValuesBreakSchema.with(message).condition(SCHEMA_VALID, "False")
        });

        let overdue_keys = &live.rotation_due;
        let rotation = (!overdue_keys.is_empty()).then(|| {
            let listed: Vec<_> = overdue_keys
                .iter()
                .take(MAX_KEYS_IN_MESSAGE)
                .map(ToString::to_string)
                .collect();
            let more = overdue_keys.len() - listed.len();
            let more = if more == 0 {
                String::new()
            } else {
                format!(" and {more} more")
            };
            let message = format!(
                "older than the schemas allow: {}{more}; publish new values",
                listed.join(", ")
            );
            Reason::ValuesTooOld.with(message).condition(ROTATION_DUE, "True")
        });

        let undelegated = live.is_undelegated.then(|| {
            let message = "this Kubernetes namespace may not declare the path any more: the settings in force stay, \
                           and no change of this object counts until spec.delegations of the ConfmanCluster allows it \
                           again";
            Reason::DelegationRemoved.with(message).condition(DELEGATED, "False")
        });

        let delivered = self
            .delivered
            .as_ref()
            .map(|of_rollout| self.adoptions.delivered(of_rollout));
        let drifted = self.adoptions.drifted();
        let synced = [&self.projected, &delivered, &self.webhooks, &self.ca_failure, &drifted].map(Option::clone);
        let blocked = deploys_blocked_condition(&live.deploy_warnings);
        let observed = [schema, rotation, undelegated, freeze::frozen_condition(live), blocked];
        synced.into_iter().chain(observed).flatten().collect()
    }
}

/// Returns the `DeploysBlocked` condition. It is `False` while only turning review on would block them.
fn deploys_blocked_condition(warnings: &[Warning]) -> Option<ConditionSpec> {
    if warnings.is_empty() {
        return None;
    }
    let message = Warning::summarize(warnings);
    Some(if warnings.iter().any(|it| it.code == Warning::DEPLOYS_BLOCKED) {
        Reason::ProtectedDescendant
            .with(message)
            .condition(DEPLOYS_BLOCKED, "True")
    } else {
        Reason::HasOwner.with(message).condition(DEPLOYS_BLOCKED, "False")
    })
}

#[cfg(test)]
mod tests {
    use confman_api::ids::ConfigKey;

    use super::*;

    #[test]
    fn schema_warning_shows_in_a_true_condition() {
        let key = ConfigKey::parse("rate").expect("a key");
        let warning = Warning::new(Warning::INEFFECTIVE_KEYWORD, &key, "is text".to_owned());
        let synced = SyncResult {
            live: Some(NamespaceStatus {
                violations: Some(Vec::new()),
                schema_warnings: vec![warning],
                ..NamespaceStatus::default()
            }),
            ..SyncResult::default()
        };
        let found = synced
            .conditions()
            .into_iter()
            .find(|condition| condition.type_ == SCHEMA_VALID);
        let found = found.expect("a schema applies");
        assert!(found.status == "True" && found.message.ends_with("Warning: rate: is text"));
    }

    #[test]
    fn blocked_deploys_are_a_condition_that_is_false_while_review_is_off() {
        let key = ConfigKey::parse("acceptDeploys").expect("a key");
        for (codes, expected) in [
            (vec![], None),
            (vec![Warning::DEPLOYS_BLOCKED_BY_REVIEW], Some("False")),
            (
                vec![Warning::DEPLOYS_BLOCKED_BY_REVIEW, Warning::DEPLOYS_BLOCKED],
                Some("True"),
            ),
        ] {
            let warnings = codes
                .iter()
                .map(|code| Warning::new(code, &key, "by /shop/api".to_owned()));
            let synced = SyncResult {
                live: Some(NamespaceStatus {
                    deploy_warnings: warnings.collect(),
                    ..NamespaceStatus::default()
                }),
                ..SyncResult::default()
            };
            let found = synced.conditions().into_iter().find(|it| it.type_ == DEPLOYS_BLOCKED);
            assert_eq!(found.as_ref().map(|it| it.status), expected);
            assert!(found.is_none_or(|it| it.message.contains("/shop/api")));
        }
    }

    #[test]
    fn rotation_due_condition_lists_overdue_keys() {
        let rotation_condition = |count: usize| {
            let key = |number| ConfigKey::parse(&format!("key-{number:02}")).expect("a key");
            let synced = SyncResult {
                live: Some(NamespaceStatus {
                    rotation_due: (0..count).map(key).collect(),
                    ..NamespaceStatus::default()
                }),
                ..SyncResult::default()
            };
            let due = synced.conditions().into_iter().find(|it| it.type_ == ROTATION_DUE);
            due.map(|due| (due.status, due.message))
        };
        assert_eq!(rotation_condition(0), None);
        let (status, message) = rotation_condition(MAX_KEYS_IN_MESSAGE + 2).expect("they are due");
        assert_eq!(status, "True");
        assert!(
            message.contains("key-00, key-01") && message.contains("key-09 and 2 more"),
            "{message}"
        );
    }
}
