//! Relays cluster-wide governance (`rootAdmins`, `identity`, `delegations`) and its reviews from the `ConfmanCluster`
//! to the nodes, and reports the result in conditions and Events.

use std::collections::BTreeSet;

use confman_api::client::OperatorClient;
use confman_api::digest::Digest;
use confman_api::internal::{ClusterGovernance, ClusterGovernanceStatus, GovernCluster};
use confman_api::principal::Principal;
use confman_api::projection::PendingGovernance;
use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::{ConfmanCluster, ConfmanClusterStatus, RefusedReview, Review};
use confman_translate as translate;
use confman_translate::mac::{signed_digest, status_digests};
use confman_translate::pending::{accepted_approvals, to_status};
use kube::ResourceExt as _;
use serde_json::json;

use super::members::has_quorum;
use super::model::Observed;
use super::{former_admins, identity};
use crate::controllers::governance::{
    approve_hint, describe_new_admins, relay_reviews, restamp_hint, with_restamp_hint,
};
use crate::error::{Error, with_causes};
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::reason::{Cause, Reason};
use crate::runtime::conditions::{self, ConditionSpec};
use crate::runtime::context::{Context, EventSpec};
use crate::runtime::signing::StampSigner;

/// Condition type: a governance change is waiting for approval or for its signature.
pub(super) const GOVERNANCE_PENDING: &str = "GovernancePending";
/// Condition type: the governance in effect differs from the spec.
pub(super) const GOVERNANCE_DIFFERS: &str = "GovernanceDiffers";
/// Condition type: config namespaces still grant roles although their objects were deleted.
pub(super) const ORPHANED_PATHS: &str = "OrphanedPaths";

/// What to do about the governance fields of the spec.
#[derive(Clone, Debug, PartialEq)]
enum Plan {
    /// The spec is already in effect, or is invalid.
    NoChange,
    /// The named fields differ from the live governance, and there is no new stamp to submit.
    Drifted(String),
    /// The spec has a new stamp, and is submitted with this command.
    Submit(Box<GovernCluster>),
}

/// The outcome of reconciling cluster-wide governance, from which conditions, status fields and Events are built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GovernanceResult {
    /// The governance in effect on the nodes, and any change that awaits approval.
    live: ClusterGovernanceStatus,
    refused_reviews: Vec<RefusedReview>,
    /// The approvers of the pending change, as verified by the nodes.
    approvers: BTreeSet<Principal>,
    /// Set if the spec's governance was rejected.
    pub(super) rejection: Option<Cause>,
    /// Fields whose live value was changed outside this object.
    drifted_fields: Option<String>,
    /// Set if admission could not sign a stamp yet.
    signing_failure: Option<Cause>,
}

/// Submits the spec's governance if it is newly stamped, and relays reviews. Returns `None` if the cluster has no
/// quorum, is below the floor or is being deleted, if admission is not enforced, or after an error, which is logged.
pub(super) async fn reconcile_governance(observed: &Observed, context: &Context) -> Option<GovernanceResult> {
    let is_deleting = observed.cluster.metadata.deletion_timestamp.is_some();
    let is_reachable = observed.is_bootstrapped() && has_quorum(&observed.node_statuses) && !is_deleting;
    // Without the admission policies, a stamp proves nothing about its author.
    if !is_reachable || observed.is_below_floor() || context.guards.violation().is_some() {
        return None;
    }
    let client = context.node_clients.get(&observed.cluster).await.ok()?;
    match reconcile_with_client(&observed.cluster, &client, context).await {
        Ok(result) => Some(result),
        Err(error) => {
            let (cluster, error) = (observed.cluster.name_any(), with_causes(&error));
            tracing::warn!(cluster, error, "retrying cluster governance");
            None
        }
    }
}

async fn reconcile_with_client(
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    context: &Context,
) -> Result<GovernanceResult, Error> {
    let mut result = GovernanceResult {
        live: read_live_governance(client).await?,
        refused_reviews: Vec::new(),
        approvers: BTreeSet::new(),
        rejection: None,
        drifted_fields: None,
        signing_failure: None,
    };
    match relay_spec_and_reviews(cluster, client, context, &mut result).await {
        Err(Error::Unsigned { reason, message }) => result.signing_failure = Some(Cause::from_code(reason, message)),
        relayed => relayed?,
    }
    if let Err(error) = former_admins::unbind(cluster, &result.live.governance.root_admins, context).await {
        let (cluster, error) = (cluster.name_any(), with_causes(&error));
        tracing::warn!(cluster, error, "former admins keep their RoleBinding; retrying");
    }
    Ok(result)
}

async fn read_live_governance(client: &OperatorClient) -> Result<ClusterGovernanceStatus, Error> {
    let live = client.get_governance_status().await;
    live.map_err(Error::node("read the cluster's governance"))
}

async fn relay_spec_and_reviews(
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    context: &Context,
    result: &mut GovernanceResult,
) -> Result<(), Error> {
    let (uid, cache) = (cluster.uid().unwrap_or_default(), &context.result_cache);
    let signer = StampSigner::new(cluster, client, context);

    match plan(cluster, &result.live) {
        Plan::NoChange => {}
        Plan::Drifted(fields) => result.drifted_fields = Some(fields),
        Plan::Submit(mut command) => {
            let cache_key = Digest::of_canonical(&json!([command, result.live]));
            let cached = cache.for_object(&uid).get(cache_key).cloned();
            let response = if let Some(cached_result) = cached {
                cached_result
            } else {
                let mut response = signer.sign(&mut command.stamp).await?;
                if response == CommandResult::Accepted(()) {
                    response =
                        classify_response(client.set_governance(&command).await, "govern the cluster")?.map(drop);
                }
                cache.insert(&uid, cache_key, response.clone());
                result.live = read_live_governance(client).await?;
                response
            };

            if let CommandResult::Refused(reason, message) = response {
                let cause = with_restamp_hint(cluster, Cause::from_code(&reason, message));
                result.record_rejection(&command, cause);
            }
        }
    }

    if let Some(pending) = &result.live.pending {
        let relayed = relay_reviews(
            &uid,
            None,
            stored_reviews(cluster),
            pending,
            client,
            cache,
            Some(&signer),
        );
        result.refused_reviews = relayed.await?;
        result.approvers = collect_approvers(pending, stored_reviews(cluster), &result.refused_reviews);
        result.live = read_live_governance(client).await?;
    }
    Ok(())
}

/// Returns the approvers of `pending`: those that the nodes had already counted, plus the authors of the approvals in
/// `reviews` that were not `rejected`.
fn collect_approvers(
    pending: &PendingGovernance,
    reviews: &[Review],
    rejected: &[RefusedReview],
) -> BTreeSet<Principal> {
    let approvals = accepted_approvals(pending, reviews, rejected);
    let approvals = approvals.map(|review| Principal::from_kubernetes_username(&review.reviewer));
    pending.approved_by.iter().cloned().chain(approvals).collect()
}

fn stored_reviews(cluster: &ConfmanCluster) -> &[Review] {
    cluster.status.as_ref().map_or(&[][..], |status| &status.reviews)
}

fn plan(cluster: &ConfmanCluster, live: &ClusterGovernanceStatus) -> Plan {
    // An invalid spec is already reported as a stall by the cluster's plan.
    let Ok(governance) = translate::cluster_governance(&cluster.spec) else {
        return Plan::NoChange;
    };
    if differing_fields(&governance, &live.governance).is_empty() && live.pending.is_none() {
        return Plan::NoChange;
    }
    match stored_stamp(cluster).filter(|stamp| Some(signed_digest(stamp)) != live.governance_stamp) {
        Some(stamp) => Plan::Submit(Box::new(GovernCluster {
            governance,
            stamp,
            is_immediate: identity::wants_review_at_once(cluster),
        })),
        None => Plan::Drifted(differing_fields(&governance, &live.governance)),
    }
}

/// Returns the comma-separated names of the fields that differ, for a condition message.
fn differing_fields(desired: &ClusterGovernance, live: &ClusterGovernance) -> String {
    let admins: Vec<_> = live.root_admins.iter().map(ToString::to_string).collect();
    let admins = format!("rootAdmins ({} in force)", admins.join(", "));
    let identity = desired.identity.resolve_against(&live.identity);
    let fields = [
        (desired.root_admins != live.root_admins, admins),
        (identity != live.identity, "identity".to_owned()),
        (desired.delegations != live.delegations, "delegations".to_owned()),
    ];
    let fields = fields.into_iter().filter(|(differs, _)| *differs);
    fields.map(|(_, field)| field).collect::<Vec<_>>().join(", ")
}

impl GovernanceResult {
    fn record_rejection(&mut self, command: &GovernCluster, cause: Cause) {
        // If the stamp chains to the active one and is still rejected as stale, governance was changed elsewhere after
        // the stamp was made. Report that as drift.
        let chains_to_active_stamp = command.stamp.statement.previous == self.live.governance_stamp;
        if cause.reason == Reason::StaleGovernanceStamp && chains_to_active_stamp {
            self.drifted_fields = Some(differing_fields(&command.governance, &self.live.governance));
        } else {
            self.rejection = Some(cause);
        }
    }

    /// Writes the pending change, the stamp digests, the cluster version and the rejected reviews into `status`.
    pub(super) fn apply_to_status(&self, cluster: &ConfmanCluster, status: &mut ConfmanClusterStatus) {
        let pending = self.live.pending.as_ref();
        let relayed_reviews = if self.signing_failure.is_none() {
            status.reviews.as_slice()
        } else {
            &[]
        };
        status.governance = pending.map(|pending| to_status(pending, relayed_reviews, &self.refused_reviews));
        (status.governance_stamp, status.signed_governance_stamp) =
            status_digests(cluster.annotations(), self.live.governance_stamp);
        status.cluster_version = Some(self.live.cluster_version.into());
        if self.signing_failure.is_none() {
            status.refused_reviews.clone_from(&self.refused_reviews);
        }
    }

    /// Returns an Event for each change that the stored status does not show yet: a loosening that now awaits approval,
    /// or a governance change that took effect.
    pub(super) fn new_events(&self, cluster: &ConfmanCluster) -> Vec<EventSpec> {
        let old = cluster.status.clone().unwrap_or_default();
        let reported_digest = old.governance.map(|before| before.digest);
        let pending = self.live.pending.as_ref();
        let pending = pending.filter(|pending| reported_digest != Some(pending.digest.to_string()));
        let pending = pending.map(|pending| {
            let (requester, request_id, loosens) = (&pending.requested_by, &pending.request_id, &pending.loosens);
            let note = format!("{requester} requests looser governance, publish request {request_id}: {loosens}");
            EventSpec::normal(GOVERNANCE_PENDING, format!("Ask for {request_id} as {requester}"), note)
        });
        let active_stamp = self.live.governance_stamp;
        let is_new =
            active_stamp.map(|digest| digest.to_string()) != old.signed_governance_stamp.or(old.governance_stamp);
        let stamp = stored_stamp(cluster).filter(|stamp| is_new && active_stamp == Some(signed_digest(stamp)));
        let applied_event = stamp.map(|stamp| {
            let author = Principal::from_kubernetes_username(&stamp.statement.user.username);
            let approvers: Vec<_> = self.approvers.iter().map(ToString::to_string).collect();
            let approvers = if approvers.is_empty() {
                String::new()
            } else {
                format!("; approved by {}", approvers.join(", "))
            };
            let note = format!("{author} changed the cluster's governance{approvers}");
            let action = format!("Govern as {author} at {}", stamp.statement.time);
            EventSpec::normal("Governed", action, note)
        });
        pending.into_iter().chain(applied_event).collect()
    }

    pub(super) fn conditions(&self, cluster: &ConfmanCluster) -> impl Iterator<Item = ConditionSpec> {
        let identity_rules = identity::rules_condition(cluster, &self.live);
        self.pending_or_differs_condition(cluster)
            .into_iter()
            .chain([identity_rules])
            .chain(identity::review_off_condition(&self.live))
            .chain(self.orphaned_paths_condition())
    }

    fn orphaned_paths_condition(&self) -> Option<ConditionSpec> {
        let paths = conditions::format_list(self.live.orphaned_paths.iter().map(ToString::to_string));
        let message = format!(
            "these paths keep the roles of a ConfigNamespace that is missing since a restore, or since before cluster \
             version 10: {paths}. Apply one with that path and the roles that should stay, if any"
        );
        (!paths.is_empty()).then(|| Reason::ObjectDeleted.with(message).condition(ORPHANED_PATHS, "True"))
    }

    fn is_review_off(&self) -> bool {
        self.live.governance.identity.owner.is_some()
    }

    fn pending_or_differs_condition(&self, cluster: &ConfmanCluster) -> Option<ConditionSpec> {
        if let Some(cause) = &self.signing_failure {
            return Some(cause.condition(GOVERNANCE_PENDING, "True"));
        }
        if let Some(pending) = &self.live.pending {
            if let Some(message) = describe_new_admins(cluster, pending) {
                return Some(
                    Reason::WaitingForReviews
                        .with(message)
                        .condition(GOVERNANCE_PENDING, "True"),
                );
            }
            if self.is_review_off() {
                let message = format!(
                    "{}: this needs no approval, and applies once no freeze holds it",
                    pending.loosens
                );
                return Some(Reason::Pending.with(message).condition(GOVERNANCE_PENDING, "True"));
            }
            let message = format!(
                "{}: another admin of / must approve publish request {}, digest {}: {}; until then the current settings apply",
                pending.loosens,
                pending.request_id,
                pending.digest,
                approve_hint(cluster)
            );
            let cause = Reason::WaitingForReviews.with(message);
            return Some(cause.condition(GOVERNANCE_PENDING, "True"));
        }
        let fields = self.drifted_fields.as_deref().filter(|fields| !fields.is_empty())?;
        let message = format!(
            "the cluster's governance differs from the spec: {fields}. If someone has changed it on purpose, \
             update the spec. Otherwise, as after a restore, leave the spec as it is and resubmit it. {}",
            restamp_hint(cluster)
        );
        let cause = Reason::ChangedElsewhere.with(message);
        Some(cause.condition(GOVERNANCE_DIFFERS, "True"))
    }
}

fn stored_stamp(cluster: &ConfmanCluster) -> Option<Signed<GovernanceStatement>> {
    translate::mac::parse_governance_stamp(cluster.annotations())
}

#[cfg(test)]
mod tests {
    use confman_api::ids::{ClusterId, NamespacePath, Timestamp};
    use confman_api::internal::{Delegations, Identity};
    use confman_api::stamp::{StampedUser, stamp_digest};
    use confman_crds::GOVERNANCE_STAMP_ANNOTATION;

    use super::*;

    fn governance_with_admins(names: &[&str]) -> ClusterGovernance {
        ClusterGovernance {
            root_admins: names.iter().map(|name| Principal::user(name)).collect::<BTreeSet<_>>(),
            identity: Identity::default(),
            delegations: Delegations::default(),
        }
    }

    fn first_govern_command(governance: ClusterGovernance) -> GovernCluster {
        let statement = GovernanceStatement {
            cluster_id: ClusterId::parse("c1").expect("an id"),
            kubernetes_namespace: "config".to_owned(),
            name: "demo".to_owned(),
            path: NamespacePath::root(),
            governance_digest: governance.digest(),
            previous: None,
            user: StampedUser {
                username: "ann".to_owned(),
                uid: None,
                groups: Vec::new(),
            },
            time: Timestamp::from_millis(0),
        };
        let stamp = Signed {
            statement,
            key_id: "k1".to_owned(),
            signature: Vec::new(),
        };
        GovernCluster {
            governance,
            stamp,
            is_immediate: false,
        }
    }

    fn result_with_stamp(active_stamp: Option<Digest>) -> GovernanceResult {
        GovernanceResult {
            live: ClusterGovernanceStatus {
                orphaned_paths: Vec::new(),
                ending_grants: Vec::new(),
                governance: governance_with_admins(&["ann"]),
                governance_stamp: active_stamp,
                pending: None,
                cluster_version: confman_api::cluster_version::MIN_SERVING_VERSION,
                kept_admins: Vec::new(),
            },
            refused_reviews: Vec::new(),
            approvers: BTreeSet::new(),
            rejection: None,
            drifted_fields: None,
            signing_failure: None,
        }
    }

    #[test]
    fn identity_rules_name_kept_admins_and_the_way_out() {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo"},
            "spec": {"image": "node", "rootAdmins": []}});
        let cluster: ConfmanCluster = serde_json::from_value(object).expect("a cluster");
        let mut live = result_with_stamp(None).live;
        live.governance = governance_with_admins(&["ann", "amy"]);
        assert_eq!(identity::rules_condition(&cluster, &live).status, "True");

        live.kept_admins = vec![Principal::group("admins")];
        let ConditionSpec { reason, message, .. } = identity::rules_condition(&cluster, &live);
        assert_eq!(reason, "LegacyRules");
        assert!(
            message.contains("group:admins") && message.contains("choose a preset"),
            "{message}"
        );
    }

    #[test]
    fn governance_events_fire_once_and_name_verified_approvers() {
        let stamp = first_govern_command(governance_with_admins(&["ann", "amy"])).stamp;
        let digest = stamp_digest(&stamp);
        let cluster = |status: serde_json::Value| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo",
                "annotations": {GOVERNANCE_STAMP_ANNOTATION: json!(stamp).to_string()}}, "spec": {"image": "node", "rootAdmins": []},
                "status": status});
            serde_json::from_value::<ConfmanCluster>(object).expect("a cluster")
        };
        let notes = |governed: &GovernanceResult, status| {
            let events = governed.new_events(&cluster(status));
            events.into_iter().map(|event| event.note).collect::<Vec<_>>()
        };
        let pending = json!({"requestId": "pr-7", "digest": digest, "requestedBy": "user:ann", "loosens": "more", "approvedBy": []});
        let pending: PendingGovernance = serde_json::from_value(pending).expect("something pending");
        let mut awaiting_review = result_with_stamp(None);
        awaiting_review.live.pending = Some(pending.clone());
        let submitted = "user:ann requests looser governance, publish request pr-7: more";
        assert_eq!(notes(&awaiting_review, json!({})), [submitted]);
        let reported = json!({"governance": to_status(&pending, &[], &[])});
        assert_eq!(notes(&awaiting_review, reported), [""; 0]);

        let review = |reviewer: &str| json!({"reviewer": reviewer, "decision": "Approve", "reviewedDigest": digest});
        let reviews = json!([review("bob"), review("mallory")]);
        let reviews: Vec<Review> = serde_json::from_value(reviews).expect("reviews");
        let refused = crate::node_client::result_cache::to_refused_review(&reviews[1], "InvalidStamp", "forged");
        let mut approved = result_with_stamp(Some(digest));
        approved.approvers = collect_approvers(&pending, &reviews, &[refused]);
        let governed = "user:ann changed the cluster's governance; approved by user:bob";
        assert_eq!(notes(&approved, json!({})), [governed]);
        assert_eq!(notes(&approved, json!({"governanceStamp": digest})), [""; 0]);
        let changed_elsewhere = result_with_stamp(Some(Digest::of(b"others")));
        assert_eq!(notes(&changed_elsewhere, json!({})), [""; 0]);
    }

    #[test]
    fn stale_stamp_is_drift_or_rejection_by_predecessor() {
        let differs = "rootAdmins (user:ann in force)";
        let refused = Reason::StaleGovernanceStamp.with("why");
        for (active_stamp, drift, rejection) in [
            (None, Some(differs.to_owned()), None),
            (Some(Digest::of(b"later")), None, Some(refused.clone())),
        ] {
            let mut governed = result_with_stamp(active_stamp);
            let command = first_govern_command(governance_with_admins(&["ann", "amy"]));
            governed.record_rejection(&command, refused.clone());
            assert_eq!((governed.drifted_fields, governed.rejection), (drift, rejection));
        }
    }
}
