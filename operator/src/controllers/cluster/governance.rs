//! What governs the cluster as a whole: relays what admins of `/` have written into the object, and says what came of it.

use std::collections::BTreeSet;

use confman_api::client::OperatorClient;
use confman_api::digest::Digest;
use confman_api::internal::{ClusterGovernance, ClusterGovernanceStatus, GovernCluster, Rejection};
use confman_api::principal::Principal;
use confman_api::projection::PendingGovernance;
use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::{ConfmanCluster, ConfmanClusterStatus, RefusedReview, Review};
use confman_translate as translate;
use confman_translate::mac::{signed_digest, status_digests};
use confman_translate::pending::{accepted, shown};
use kube::ResourceExt as _;
use serde_json::json;

use super::identity;
use super::members::is_available;
use super::model::Observed;
use crate::controllers::governance::{advised, how_to_agree, how_to_stamp_again, relay_reviews};
use crate::error::{Error, with_causes};
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::conditions::Wanted;
use crate::runtime::context::{Context, Happened};
use crate::runtime::signing::Signing;

/// Type of the condition while others have to agree.
pub(super) const PENDING: &str = "GovernancePending";
/// Type of the condition where the cluster is governed by other words than those of the object.
pub(super) const DIFFERS: &str = "GovernanceDiffers";

/// Reason why the nodes do not count a stamp that is not the last word.
const STALE: &str = "StaleGovernanceStamp";

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
enum Plan {
    /// What the spec says is in force.
    Nothing,
    /// It is not, and nobody has asked for it since: the names of the fields that differ.
    Differ(String),
    /// It needs a cluster version that the nodes do not have yet.
    TooNew(Rejection),
    /// Somebody has asked for it.
    Ask(Box<GovernCluster>),
}

/// What came of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Governed {
    standing: ClusterGovernanceStatus,
    refused_reviews: Vec<RefusedReview>,
    /// Who has agreed to what waited, as the nodes have verified.
    agreed: BTreeSet<Principal>,
    /// Why what the spec asks for does not count: reason and message.
    pub(super) refused: Option<(String, String)>,
    /// Fields that differ though nobody has asked for them.
    differ: Option<String>,
    /// Why a stamp waits for its signature: reason and message.
    unsigned: Option<(&'static str, String)>,
}

/// Asks for what the spec says, if it is stamped and not in force, and relays reviews; none where the cluster could not be asked.
pub(super) async fn govern(observed: &Observed, context: &Context) -> Option<Governed> {
    let is_gone = observed.cluster.metadata.deletion_timestamp.is_some();
    let can_be_asked = observed.is_bootstrapped() && is_available(&observed.answers) && !is_gone;
    // Without the guards nobody knows whose words they are.
    if !can_be_asked || context.guards.wrong().is_some() {
        return None;
    }
    let courier = context.couriers.get(&observed.cluster).await.ok()?;
    match govern_by(&observed.cluster, &courier, context).await {
        Ok(governed) => Some(governed),
        Err(error) => {
            let (cluster, error) = (observed.cluster.name_any(), with_causes(&error));
            tracing::warn!(cluster, error, "retrying cluster governance");
            None
        }
    }
}

async fn govern_by(cluster: &ConfmanCluster, courier: &OperatorClient, context: &Context) -> Result<Governed, Error> {
    let mut governed = Governed {
        standing: standing(courier).await?,
        refused_reviews: Vec::new(),
        agreed: BTreeSet::new(),
        refused: None,
        differ: None,
        unsigned: None,
    };
    match relay(cluster, courier, context, &mut governed).await {
        Err(Error::Unsigned { reason, message }) => governed.unsigned = Some((reason, message)),
        relayed => relayed?,
    }
    Ok(governed)
}

async fn standing(courier: &OperatorClient) -> Result<ClusterGovernanceStatus, Error> {
    let standing = courier.governance_status().await;
    standing.map_err(Error::node("read the cluster's governance"))
}

/// Sends the spec and the reviews, and notes in `governed` what came of them.
async fn relay(
    cluster: &ConfmanCluster,
    courier: &OperatorClient,
    context: &Context,
    governed: &mut Governed,
) -> Result<(), Error> {
    let (uid, answers) = (cluster.uid().unwrap_or_default(), &context.answers);
    let signing = Signing::of(cluster, courier, context);
    match plan(cluster, &governed.standing) {
        Plan::Nothing => {}
        Plan::Differ(fields) => governed.differ = Some(fields),
        Plan::TooNew(rejection) => governed.refused = Some(("NewerClusterVersion".to_owned(), rejection.to_string())),
        Plan::Ask(mut command) => {
            let question = Digest::of_canonical(&json!([command, governed.standing]));
            let known = answers.of(&uid).to(question).cloned();
            let answer = if let Some(same) = known {
                same
            } else {
                let mut answer = signing.sign(&mut command.stamp).await?;
                if answer == Verdict::Accepted(()) {
                    answer = verdict(courier.set_governance(&command).await, "govern the cluster")?.map(drop);
                }
                answers.remember(&uid, question, answer.clone());
                governed.standing = standing(courier).await?;
                answer
            };
            if let Verdict::Refused(reason, message) = answer {
                let message = advised(cluster, &reason, &message);
                governed.refuse(&command, reason, message);
            }
        }
    }
    if let Some(pending) = &governed.standing.pending {
        let relayed = relay_reviews(
            (&uid, None),
            reviews(cluster),
            pending,
            (courier, answers),
            Some(&signing),
        );
        governed.refused_reviews = relayed.await?;
        governed.agreed = agreed(pending, reviews(cluster), &governed.refused_reviews);
        governed.standing = standing(courier).await?;
    }
    Ok(())
}

/// Who agrees to what is `pending`, after the nodes were given all `reviews` and have refused some.
fn agreed(pending: &PendingGovernance, reviews: &[Review], refused: &[RefusedReview]) -> BTreeSet<Principal> {
    let given = accepted(pending, reviews, refused);
    let given = given.map(|review| Principal::from_kubernetes_username(&review.reviewer));
    pending.approved_by.iter().cloned().chain(given).collect()
}

fn reviews(cluster: &ConfmanCluster) -> &[Review] {
    cluster.status.as_ref().map_or(&[][..], |status| &status.reviews)
}

fn plan(cluster: &ConfmanCluster, standing: &ClusterGovernanceStatus) -> Plan {
    // A spec that cannot be understood stalls the cluster as a whole.
    let Ok(governance) = translate::cluster_governance(&cluster.spec) else {
        return Plan::Nothing;
    };
    let (needed, version) = (governance.identity.cluster_version(), standing.cluster_version);
    if needed > version {
        return Plan::TooNew(Rejection::NewerClusterVersion { needed, version });
    }
    if differences(&governance, &standing.governance).is_empty() && standing.pending.is_none() {
        return Plan::Nothing;
    }
    match stamp_of(cluster).filter(|stamp| Some(signed_digest(stamp)) != standing.governance_stamp) {
        Some(stamp) => Plan::Ask(Box::new(GovernCluster { governance, stamp })),
        None => Plan::Differ(differences(&governance, &standing.governance)),
    }
}

/// What is in force, where the spec says something else.
fn differences(wanted: &ClusterGovernance, in_force: &ClusterGovernance) -> String {
    let admins: Vec<_> = in_force.root_admins.iter().map(ToString::to_string).collect();
    let admins = format!("rootAdmins ({} in force)", admins.join(", "));
    let fields = [
        (wanted.root_admins != in_force.root_admins, admins),
        (
            wanted.identity.replacing(&in_force.identity) != in_force.identity,
            "identity".to_owned(),
        ),
        (wanted.delegations != in_force.delegations, "delegations".to_owned()),
    ];
    let fields = fields.into_iter().filter(|(differs, _)| *differs);
    fields.map(|(_, field)| field).collect::<Vec<_>>().join(", ")
}

impl Governed {
    /// Keeps why the nodes refuse `command`.
    fn refuse(&mut self, command: &GovernCluster, reason: String, message: String) {
        // Words that follow the stamp in force are old only because others have spoken since.
        let others_spoke = reason == STALE && command.stamp.statement.previous == self.standing.governance_stamp;
        if others_spoke {
            self.differ = Some(differences(&command.governance, &self.standing.governance));
        } else {
            self.refused = Some((reason, message));
        }
    }

    /// Writes it into `status`.
    pub(super) fn show(&self, cluster: &ConfmanCluster, status: &mut ConfmanClusterStatus) {
        let pending = self.standing.pending.as_ref();
        let relayed = if self.unsigned.is_none() {
            status.reviews.as_slice()
        } else {
            &[]
        };
        status.governance = pending.map(|pending| shown(pending, relayed, &self.refused_reviews));
        (status.governance_stamp, status.signed_governance_stamp) =
            status_digests(cluster.annotations(), self.standing.governance_stamp);
        status.cluster_version = Some(self.standing.cluster_version.into());
        if self.unsigned.is_none() {
            status.refused_reviews.clone_from(&self.refused_reviews);
        }
    }

    /// What the status of `cluster` does not say yet: who asks for looser governance, and whose words have come into force.
    pub(super) fn news(&self, cluster: &ConfmanCluster) -> Vec<Happened> {
        let old = cluster.status.clone().unwrap_or_default();
        let known = old.governance.map(|before| before.digest);
        let asked = self.standing.pending.as_ref();
        let asked = asked
            .filter(|asked| known != Some(asked.digest.to_string()))
            .map(|asked| {
                let (who, request) = (&asked.requested_by, &asked.request_id);
                Happened {
                    is_warning: false,
                    reason: PENDING.to_owned(),
                    action: format!("Ask for {request} as {who}"),
                    note: format!(
                        "{who} requests looser governance, publish request {request}: {}",
                        asked.loosens
                    ),
                }
            });
        let in_force = self.standing.governance_stamp;
        let is_new = in_force.map(|digest| digest.to_string()) != old.signed_governance_stamp.or(old.governance_stamp);
        let stamp = stamp_of(cluster).filter(|stamp| is_new && in_force == Some(signed_digest(stamp)));
        let governed = stamp.map(|stamp| {
            let author = Principal::from_kubernetes_username(&stamp.statement.user.username);
            let agreed: Vec<_> = self.agreed.iter().map(ToString::to_string).collect();
            let agreed = if agreed.is_empty() {
                String::new()
            } else {
                format!("; approved by {}", agreed.join(", "))
            };
            Happened {
                is_warning: false,
                reason: "Governed".to_owned(),
                action: format!("Govern as {author} at {}", stamp.statement.time),
                note: format!("{author} changed the cluster's governance{agreed}"),
            }
        });
        asked.into_iter().chain(governed).collect()
    }

    /// Its conditions.
    pub(super) fn conditions(&self, cluster: &ConfmanCluster) -> impl Iterator<Item = Wanted> {
        let rules = identity::condition(cluster, &self.standing);
        self.condition(cluster).into_iter().chain([rules])
    }

    /// What somebody should know about it.
    fn condition(&self, cluster: &ConfmanCluster) -> Option<Wanted> {
        if let Some((reason, message)) = &self.unsigned {
            return Some(Wanted::new(PENDING, "True", reason, message.clone()));
        }
        if let Some(pending) = &self.standing.pending {
            let message = format!(
                "{}: another admin of / must approve publish request {}, digest {}: {}; until then the current settings apply",
                pending.loosens,
                pending.request_id,
                pending.digest,
                how_to_agree(cluster)
            );
            return Some(Wanted::new(PENDING, "True", "WaitingForReviews", message));
        }
        let fields = self.differ.as_deref().filter(|fields| !fields.is_empty())?;
        let message = format!(
            "the cluster's governance differs from the spec: {fields}. It was changed elsewhere, or restored. Copy \
             the live settings into the spec, or resubmit the spec. {}",
            how_to_stamp_again(cluster)
        );
        Some(Wanted::new(DIFFERS, "True", "ChangedElsewhere", message))
    }
}

/// The stamp of whoever has written what governs the cluster.
fn stamp_of(cluster: &ConfmanCluster) -> Option<Signed<GovernanceStatement>> {
    translate::mac::governance_stamp(cluster.annotations())
}

#[cfg(test)]
mod tests {
    use confman_api::ids::{ClusterId, NamespacePath, Timestamp};
    use confman_api::internal::{Delegations, Identity};
    use confman_api::stamp::{StampedUser, stamp_digest};
    use confman_crds::GOVERNANCE_STAMP;

    use super::*;

    fn admins(names: &[&str]) -> ClusterGovernance {
        ClusterGovernance {
            root_admins: names.iter().map(|name| Principal::user(name)).collect::<BTreeSet<_>>(),
            identity: Identity::default(),
            delegations: Delegations::default(),
        }
    }

    fn first_words(governance: ClusterGovernance) -> GovernCluster {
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
        GovernCluster { governance, stamp }
    }

    fn governed(in_force: Option<Digest>) -> Governed {
        Governed {
            standing: ClusterGovernanceStatus {
                governance: admins(&["ann"]),
                governance_stamp: in_force,
                pending: None,
                cluster_version: 2,
            },
            refused_reviews: Vec::new(),
            agreed: BTreeSet::new(),
            refused: None,
            differ: None,
            unsigned: None,
        }
    }

    #[test]
    fn who_governs_is_told_once_and_only_whom_the_nodes_have_verified() {
        let stamp = first_words(admins(&["ann", "amy"])).stamp;
        let digest = stamp_digest(&stamp);
        let cluster = |status: serde_json::Value| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo",
                "annotations": {GOVERNANCE_STAMP: json!(stamp).to_string()}}, "spec": {"image": "node", "rootAdmins": []},
                "status": status});
            serde_json::from_value::<ConfmanCluster>(object).expect("a cluster")
        };
        let told = |governed: &Governed, status| {
            let news = governed.news(&cluster(status));
            news.into_iter().map(|happened| happened.note).collect::<Vec<_>>()
        };
        let pending = json!({"requestId": "pr-7", "digest": digest, "requestedBy": "user:ann", "loosens": "more", "approvedBy": []});
        let pending: PendingGovernance = serde_json::from_value(pending).expect("something pending");
        let mut waits = governed(None);
        waits.standing.pending = Some(pending.clone());
        let asked = "user:ann requests looser governance, publish request pr-7: more";
        assert_eq!(told(&waits, json!({})), [asked]);
        assert_eq!(
            told(
                &waits,
                json!({"governance": confman_translate::pending::shown(&pending, &[], &[])})
            ),
            [""; 0]
        );

        let review = |reviewer: &str| json!({"reviewer": reviewer, "decision": "Approve", "reviewedDigest": digest});
        let reviews = json!([review("bob"), review("mallory")]);
        let reviews: Vec<Review> = serde_json::from_value(reviews).expect("reviews");
        let refused = crate::node_client::answers::refused(&reviews[1], "InvalidStamp", "forged");
        let mut counted = governed(Some(digest));
        counted.agreed = agreed(&pending, &reviews, &[refused]);
        assert_eq!(
            told(&counted, json!({})),
            ["user:ann changed the cluster's governance; approved by user:bob"]
        );
        assert_eq!(told(&counted, json!({"governanceStamp": digest})), [""; 0]);
        assert_eq!(told(&governed(Some(Digest::of(b"others"))), json!({})), [""; 0]);
    }

    #[test]
    fn what_others_have_changed_since_is_a_difference_and_words_of_the_past_are_refused() {
        let differs = "rootAdmins (user:ann in force)";
        let refused = (STALE.to_owned(), "why".to_owned());
        for (in_force, differ, told) in [
            (None, Some(differs.to_owned()), None),
            (Some(Digest::of(b"later")), None, Some(refused.clone())),
        ] {
            let mut governed = governed(in_force);
            let (reason, message) = refused.clone();
            governed.refuse(&first_words(admins(&["ann", "amy"])), reason, message);
            assert_eq!((governed.differ, governed.refused), (differ, told));
        }
    }
}
