//! Lists and describes pending governance loosenings. A loosening of a `ConfigNamespace` or `ConfmanCluster` waits in
//! the object's status until other admins approve it. Used by `review`, `approve`, `reject` and `ui`.

pub(crate) mod stamp;

use confman_api::ids::RequestId;
use confman_api::publish_request::PublishRequestView;
use confman_api::stamp::{GovernanceStatement, Signed, stamp_digest};
use confman_crds::{
    ClusterRef, ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION, PendingGovernance, RefusedReview, Review,
};
use confman_translate::inheritance;
use confman_translate::pending::is_truncated;
use confman_translate::publishing::FROZEN;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use serde::Serialize;

use crate::client::connection::{Connection, NamespacedObject};
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Table, WARNING};
use crate::request::difference::{format_review_settings, format_unified};
use crate::request::inbox::Inbox;
use crate::request::{colorize_diff, format_effective_changes, format_fields};
use crate::text::{excerpt, sanitize};

/// A Kubernetes kind that declares governance: `ConfigNamespace` or `ConfmanCluster`.
pub(crate) trait Governed: NamespacedObject + Serialize {
    /// The kind's prefix on the command line, such as `namespace`.
    const PREFIX: &'static str;

    fn governance_state(&self) -> GovernanceState<'_>;

    /// The cluster that enforces this object's governance.
    fn cluster_ref(&self) -> ClusterRef;

    /// Returns the object's name as written on the command line, such as `namespace/payments`.
    fn qualified_name(&self) -> String {
        format!("{}/{}", Self::PREFIX, self.name_any())
    }

    /// Returns whether the nodes have applied the current spec: the status reports the digest of the object's own
    /// stamp.
    fn is_applied(&self) -> bool {
        let stamp = self.annotations().get(GOVERNANCE_STAMP_ANNOTATION);
        let stamp = stamp.and_then(|text| serde_json::from_str::<Signed<GovernanceStatement>>(text).ok());
        stamp.is_some_and(|stamp| {
            self.governance_state().applied_stamp_digest == Some(stamp_digest(&stamp).to_string().as_str())
        })
    }
}

/// The governance fields that the statuses of both governed kinds share.
#[derive(Default)]
pub(crate) struct GovernanceState<'a> {
    /// The config namespace that the object governs.
    pub(crate) path: &'a str,
    /// The loosening that awaits approval.
    pub(crate) pending: Option<&'a PendingGovernance>,
    pub(crate) reviews: &'a [Review],
    pub(crate) rejected_reviews: &'a [RefusedReview],
    pub(crate) conditions: &'a [Condition],
    /// Digest of the governance stamp that the nodes have applied.
    applied_stamp_digest: Option<&'a str>,
}

impl<'a> GovernanceState<'a> {
    /// Returns the freeze message if a freeze keeps an approved change from being applied.
    pub(crate) fn hold_reason(&self) -> Option<&'a str> {
        self.pending_message(FROZEN)
    }

    /// Returns why the change needs an approval. While review is off, it does if it carries someone else's edit.
    pub(crate) fn review_reason(&self) -> Option<&'a str> {
        self.pending_message("WaitingForReviews")
    }

    fn pending_message(&self, reason: &str) -> Option<&'a str> {
        let mut conditions = self.conditions.iter();
        let pending = conditions.find(|it| it.type_ == "GovernancePending" && it.reason == reason)?;
        Some(&pending.message)
    }
}

/// Builds a `GovernanceState` for `path` from the status of a `ConfigNamespace` or `ConfmanCluster`. This is a macro
/// because the two statuses have the same fields but no common type.
macro_rules! governance_state {
    ($status:expr, $path:expr) => {
        $status
            .as_ref()
            .map_or_else(GovernanceState::default, |status| GovernanceState {
                path: $path,
                pending: status.governance.as_ref(),
                reviews: &status.reviews,
                rejected_reviews: &status.refused_reviews,
                conditions: &status.conditions,
                applied_stamp_digest: status.governance_stamp.as_deref(),
            })
    };
}

impl Governed for ConfigNamespace {
    const PREFIX: &'static str = "namespace";

    fn governance_state(&self) -> GovernanceState<'_> {
        governance_state!(self.status, &self.spec.path)
    }

    fn cluster_ref(&self) -> ClusterRef {
        self.spec.cluster_ref.clone()
    }
}

impl Governed for ConfmanCluster {
    const PREFIX: &'static str = "cluster";

    fn governance_state(&self) -> GovernanceState<'_> {
        governance_state!(self.status, "/")
    }

    fn cluster_ref(&self) -> ClusterRef {
        ClusterRef {
            name: self.name_any(),
            namespace: self.namespace(),
        }
    }
}

/// A governed object, as named on the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GovernedRef {
    Namespace(String),
    Cluster(String),
}

impl GovernedRef {
    /// Parses `namespace/payments` or `cluster/demo`, also with kubectl's names for these kinds. Returns `None` for a
    /// name without a slash, which is a publish request.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, Failure> {
        let Some((kind, name)) = text.split_once('/') else {
            return Ok(None);
        };
        match kind.trim_end_matches(".confman.io") {
            "namespace" | "confignamespace" | "cns" => Ok(Some(Self::Namespace(name.to_owned()))),
            "cluster" | "confmancluster" | "cmc" => Ok(Some(Self::Cluster(name.to_owned()))),
            _ => Err(FailureKind::Usage.with_message(format!(
                "{text} is neither a publish request, which is named without a slash, nor namespace/NAME or \
                 cluster/NAME, whose governance can be reviewed.\n`{KUBECTL_CONFMAN} review` lists what awaits your \
                 review"
            ))),
        }
    }
}

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PendingLoosening {
    /// The object's qualified name, such as `namespace/payments`.
    pub(crate) object: String,
    path: String,
    /// The freeze message, if a freeze delays the approved change.
    #[serde(rename = "held", skip_serializing_if = "Option::is_none")]
    delay: Option<String>,
    #[serde(flatten)]
    pending: PendingGovernance,
}

/// Lists the pending loosenings of the objects of one kind; with an `inbox`, only those that await the caller.
pub(crate) async fn pending_loosenings<K: Governed>(
    connection: &Connection,
    mut inbox: Option<&mut Inbox<'_>>,
) -> Result<Vec<PendingLoosening>, Failure> {
    let mut loosenings = Vec::new();
    for object in connection.list::<K>().await? {
        let state = object.governance_state();
        let (Some(pending), delay) = (state.pending, state.hold_reason()) else {
            continue;
        };
        let may_await =
            |user: &KubernetesUser| delay.is_none() && !user.is_among(std::slice::from_ref(&pending.requested_by));
        if let Some(inbox) = &mut inbox
            && !inbox.has(&object.cluster_ref(), &pending.request_id, may_await).await
        {
            continue;
        }
        loosenings.push(PendingLoosening {
            object: object.qualified_name(),
            path: state.path.to_owned(),
            delay: delay.map(str::to_owned),
            pending: pending.clone(),
        });
    }
    Ok(loosenings)
}

pub(crate) fn format_table(loosenings: &[PendingLoosening]) -> String {
    let Some(first) = loosenings.first() else {
        return String::new();
    };
    let mut table = Table::new(&["LOOSER GOVERNANCE", "PATH", "REQUESTED BY", "LOOSENS"]);
    for loosening in loosenings {
        let (delay, pending) = (&loosening.delay, &loosening.pending);
        let state = if delay.is_some() { "(approved, frozen) " } else { "" };
        table.add_row([
            loosening.object.as_str().into(),
            loosening.path.as_str().into(),
            pending.requested_by.as_str().into(),
            excerpt(&format!("{state}{}", pending.loosens), 60).into(),
        ]);
    }
    let unmet = loosenings.iter().filter(|it| !it.pending.unmet_rules.is_empty());
    let unmet: Vec<_> = unmet
        .map(|it| format!("{}{}\n", it.object, unmet_clause(&it.pending)))
        .collect();
    format!(
        "{table}\n{}Read all of it: {KUBECTL_CONFMAN} review {}\n",
        sanitize(&unmet.concat()),
        sanitize(&first.object)
    )
}

/// Says whose approval `pending` still needs, in words that follow a name. Empty if any admin's will do.
pub(crate) fn unmet_clause(pending: &PendingGovernance) -> String {
    if pending.unmet_rules.is_empty() {
        return String::new();
    }
    sanitize(&format!(" (still needs {})", pending.unmet_rules.join(", and ")))
}

#[derive(Debug, Default)]
pub(crate) struct GovernanceDiff {
    /// One line per loosened setting. Taken from the status, and possibly truncated, if the nodes could not be read.
    loosened_settings: String,
    /// Diff of all changed settings, including those that loosen nothing.
    settings_diff: String,
    /// One line per effective value that changes.
    effective_changes: Vec<String>,
    /// Why a new namespace needs approval.
    reason: String,
    /// The counted and required approvals, such as `1 of 2 approvals`. Empty if one approval is enough.
    approvals: String,
    /// Message of the freeze that delays the change; empty if there is none.
    hold_reason: String,
    fetch_error: Option<String>,
    /// Whether `loosened_settings` may be incomplete.
    pub(crate) is_truncated: bool,
    /// The parts of the change that come from a newer release.
    pub(crate) unknown_content: std::collections::BTreeSet<String>,
}

impl GovernanceDiff {
    /// Fetches the full change from the nodes, falling back to the summary in the status. Fails with an integrity error
    /// if the nodes and the status report different digests.
    pub(crate) async fn load<K: Governed>(
        connection: &Connection,
        object: &K,
        pending: &PendingGovernance,
    ) -> Result<Self, Failure> {
        match fetch_request(connection, object, pending).await {
            Ok(found) => Self::verify_and_build(&object.qualified_name(), pending, &found),
            Err(failure) => Ok(Self {
                loosened_settings: pending.loosens.clone(),
                fetch_error: Some(failure.cause().to_owned()),
                // The nodes know every pending request, so "not found" means that the status describes something else.
                is_truncated: is_truncated(pending) || failure.kind == FailureKind::NotFound,
                ..Self::default()
            }),
        }
    }

    fn verify_and_build(
        qualified_name: &str,
        pending: &PendingGovernance,
        found: &PublishRequestView,
    ) -> Result<Self, Failure> {
        if found.digest.to_string() != pending.digest {
            return Err(FailureKind::Integrity.with_message(format!(
                "{qualified_name}: its status requests approval of {}, but publish request {} is {}.\nSomebody or \
                 something has altered it. Approve nothing, and tell the cluster's administrators",
                pending.digest, pending.request_id, found.digest
            )));
        }
        let loosened = found.governance.as_ref().map(|change| {
            let named = change.loosenings().iter().map(|each| each.what.as_str());
            named.collect::<Vec<_>>().join("\n")
        });
        let reason = found.governance.as_ref().and_then(|change| {
            // The request's reason lists the loosened settings. For a new namespace, an explanation precedes that list,
            // and is stored nowhere else.
            let (why, _) = found.reason.as_ref()?.split_once(&change.loosenings().first()?.what)?;
            why.strip_suffix(": ")
        });
        let review = found.review.as_ref();
        let by_meaning = review.and_then(|review| review.settings.as_ref()?.to_diff());
        let difference = by_meaning.as_ref().or(review.and_then(|review| review.diff.as_ref()));
        let approvals = review.and_then(inheritance::governance_approvals);
        let delay = review.and_then(|review| review.waiting.as_ref());
        Ok(Self {
            loosened_settings: loosened.unwrap_or_default(),
            settings_diff: difference.map_or_default(format_unified) + &format_review_settings(found),
            effective_changes: inheritance::effective_lines(found),
            reason: reason.unwrap_or_default().to_owned(),
            approvals: approvals.unwrap_or_default(),
            hold_reason: delay.map_or_default(|delay| delay.message.clone()),
            fetch_error: None,
            unknown_content: found.unknown_content.clone(),
            is_truncated: false,
        })
    }

    pub(crate) fn describe(&self, qualified_name: &str, path: &str, pending: &PendingGovernance) -> String {
        let text = format_fields([
            ("Governance", qualified_name.to_owned()),
            ("Path", path.to_owned()),
            ("Requested by", pending.requested_by.clone()),
            ("Reason", self.reason.clone()),
            ("Loosens", self.loosened_settings.clone()),
            ("Waiting", self.hold_reason.clone()),
            ("Approvals", self.approvals.clone()),
            ("Approved by", pending.approved_by.join(", ")),
            ("Request", pending.request_id.clone()),
            ("Digest", pending.digest.clone()),
        ]);
        let fetch_note = self.fetch_error.as_ref().map(|why| {
            let why = sanitize(why);
            format!("{WARNING}The nodes do not show what else changes: {why}{WARNING:#}\n")
        });
        text + "\n"
            + &colorize_diff(&self.settings_diff)
            + &format_effective_changes(&self.effective_changes)
            + &fetch_note.unwrap_or_default()
    }
}

pub(crate) fn nothing_pending_error(qualified_name: &str) -> Failure {
    FailureKind::NotFound.with_message(format!(
        "{qualified_name} has no pending governance change: its spec is applied, or was rejected.\n`{KUBECTL_CONFMAN} \
         status` says which"
    ))
}

async fn fetch_request<K: Governed>(
    connection: &Connection,
    object: &K,
    pending: &PendingGovernance,
) -> Result<PublishRequestView, Failure> {
    let unknown = |error| FailureKind::Runtime.with_message(format!("status.governance.requestId: {error}"));
    let id = RequestId::parse(&pending.request_id).map_err(unknown)?;
    let nodes = NodeConnection::connect(connection, Some(&object.cluster_ref())).await?;
    let what = format!("read publish request {id}");
    let found = nodes.client.get_publish_request(&id).await;
    let found = found.map_err(|error| nodes.to_failure(&what, &error))?;
    found.ok_or_else(|| FailureKind::NotFound.with_message(format!("cannot {what}: you hold no role there")))
}

#[cfg(test)]
mod tests {
    use confman_api::namespace::Governance;
    use serde_json::json;

    use super::*;

    fn example() -> ConfigNamespace {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "namespace": "config"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
            "status": {"governance": {"requestId": "pr-7", "digest": format!("sha256:{}", "a".repeat(64)),
                "requestedBy": "user:ada", "loosens": "minApprovers from 2 to 1", "approvedBy": ["user:cleo"]}}});
        serde_json::from_value(object).expect("a namespace")
    }

    #[test]
    fn governed_ref_accepts_short_and_kubectl_kind_names() {
        let parse = |text: &str| GovernedRef::parse(text).map_err(|failure| failure.kind);
        let payments = Ok(Some(GovernedRef::Namespace("payments".to_owned())));
        for kind in ["namespace", "confignamespace.confman.io", "cns"] {
            assert_eq!(parse(&format!("{kind}/payments")), payments);
        }
        assert_eq!(parse("cluster/demo"), Ok(Some(GovernedRef::Cluster("demo".to_owned()))));
        assert_eq!(parse("rate-limit-1"), Ok(None));
        assert_eq!(parse("payments/rate-limit"), Err(FailureKind::Usage));
    }

    #[test]
    fn status_digest_mismatch_is_integrity_failure() {
        let object = example();
        let pending = object.governance_state().pending.expect("a pending change");
        let found = |digest: &str| {
            let found = json!({"id": "pr-7", "namespace": "/payments", "operation": "Govern", "digest": digest, "baseVersion": 3,
                "state": "PendingReview", "requestedBy": "user:ada", "contributors": [], "requiredApprovals": 1, "approvers": [],
                "steps": [], "governance": {"settings": {"settings": {"governance": Governance::inherited()}, "claim": null, "governanceStamp": null, "loosens": "",
                    "loosened": [{"what": "minApprovers from 2 to 1"}]}}, "review": {"approvalsNeeded": 1, "approvalsCounted": [], "eligibleApprovers": [],
                    "diff": {"truncated": false, "masked": false, "entries": [{"op": "replace", "before": 2, "value": 1,
                        "path": "/governance/workflow/minApprovers"}]}}});
            let found: PublishRequestView = serde_json::from_str(&found.to_string()).expect("a request");
            GovernanceDiff::verify_and_build("namespace/payments", pending, &found)
        };
        let shown = found(&pending.digest).expect("it is the same");
        let shown = shown.describe("namespace/payments", "/payments", pending);
        assert!(
            shown.contains("minApprovers from 2 to 1") && shown.contains("+1"),
            "{shown}"
        );
        let alarm = found(&format!("sha256:{}", "b".repeat(64))).expect_err("it is another one");
        assert_eq!(alarm.kind, FailureKind::Integrity, "{alarm:?}");
    }
}
