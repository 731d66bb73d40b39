//! Looser governance of a config namespace or a cluster: it waits until other admins agree, in the status of its object.

use confman_api::ids::RequestId;
use confman_api::publish_request::PublishRequestView;
use confman_api::stamp::{GovernanceStatement, Signed, stamp_digest};
use confman_crds::{
    ClusterRef, ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP, PendingGovernance, RefusedReview, Review,
};
use confman_translate::inheritance;
use confman_translate::pending::is_truncated;
use confman_translate::terms::FROZEN;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use serde::Serialize;

use crate::connection::{Connection, Object};
use crate::difference::format_unified;
use crate::failure::{Failure, FailureKind};
use crate::nodes::NodeConnection;
use crate::request::{colorize_diff, effective_text, format_fields};
use crate::suggestion::KUBECTL_CONFMAN;
use crate::table::{Table, WAITING};
use crate::text::{excerpt, sanitize};
use crate::user::KubernetesUser;

/// A kind with governance: what loosens it waits in the status of the object.
pub(crate) trait Governed: Object + Serialize {
    /// What a command calls the kind.
    const PREFIX: &'static str;

    /// How its governance stands.
    fn governance_state(&self) -> GovernanceState<'_>;

    /// The cluster that decides.
    fn cluster(&self) -> ClusterRef;

    /// The object as a command names it, such as `namespace/payments`.
    fn qualified_name(&self) -> String {
        format!("{}/{}", Self::PREFIX, self.name_any())
    }

    /// Whether the nodes go by what the object says, in the name of whoever wrote that.
    fn is_applied(&self) -> bool {
        let stamp = self.annotations().get(GOVERNANCE_STAMP);
        let stamp = stamp.and_then(|text| serde_json::from_str::<Signed<GovernanceStatement>>(text).ok());
        stamp.is_some_and(|stamp| self.governance_state().stamp == Some(stamp_digest(&stamp).to_string().as_str()))
    }
}

/// How the governance of an object stands, as its status says it.
#[derive(Default)]
pub(crate) struct GovernanceState<'a> {
    /// Path that it governs.
    pub(crate) path: &'a str,
    /// What others have to agree to.
    pub(crate) pending: Option<&'a PendingGovernance>,
    /// What they have said.
    pub(crate) reviews: &'a [Review],
    /// What of that does not count.
    pub(crate) rejected: &'a [RefusedReview],
    /// How the object does.
    pub(crate) conditions: &'a [Condition],
    /// Digest of the stamp in force.
    stamp: Option<&'a str>,
}

impl<'a> GovernanceState<'a> {
    /// Why the pending change does not apply although it is approved.
    pub(crate) fn hold_reason(&self) -> Option<&'a str> {
        let mut conditions = self.conditions.iter();
        let held = conditions.find(|it| it.type_ == "GovernancePending" && it.reason == FROZEN)?;
        Some(&held.message)
    }
}

/// How the governance of `path` stands by a status: those of both kinds have the same fields for it.
macro_rules! standing {
    ($status:expr, $path:expr) => {
        $status
            .as_ref()
            .map_or_else(GovernanceState::default, |status| GovernanceState {
                path: $path,
                pending: status.governance.as_ref(),
                reviews: &status.reviews,
                rejected: &status.refused_reviews,
                conditions: &status.conditions,
                stamp: status.governance_stamp.as_deref(),
            })
    };
}

impl Governed for ConfigNamespace {
    const PREFIX: &'static str = "namespace";

    fn governance_state(&self) -> GovernanceState<'_> {
        standing!(self.status, &self.spec.path)
    }

    fn cluster(&self) -> ClusterRef {
        self.spec.cluster_ref.clone()
    }
}

impl Governed for ConfmanCluster {
    const PREFIX: &'static str = "cluster";

    fn governance_state(&self) -> GovernanceState<'_> {
        standing!(self.status, "/")
    }

    fn cluster(&self) -> ClusterRef {
        ClusterRef {
            name: self.name_any(),
            namespace: self.namespace(),
        }
    }
}

/// A governed object that a command names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GovernedRef {
    /// A `ConfigNamespace`.
    Namespace(String),
    /// A `ConfmanCluster`.
    Cluster(String),
}

impl GovernedRef {
    /// Reads `namespace/payments` or `cluster/demo`, also with the names that kubectl has for these kinds; none for a publish
    /// request, which has no slash in its name.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, Failure> {
        let Some((kind, name)) = text.split_once('/') else {
            return Ok(None);
        };
        match kind.trim_end_matches(".confman.io") {
            "namespace" | "confignamespace" | "cns" => Ok(Some(Self::Namespace(name.to_owned()))),
            "cluster" | "confmancluster" | "cmc" => Ok(Some(Self::Cluster(name.to_owned()))),
            _ => Err(FailureKind::Usage.with_message(format!(
                "{text} is neither a publish request, which is named without a slash, nor namespace/NAME or cluster/NAME, whose \
                 governance can be reviewed.\n`{KUBECTL_CONFMAN} review` lists what awaits your review"
            ))),
        }
    }
}

/// Looser governance in a list.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PendingLoosening {
    /// As a command names it.
    object: String,
    path: String,
    /// Why it does not apply although it is approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    held: Option<String>,
    #[serde(flatten)]
    pending: PendingGovernance,
}

/// What others have to agree to at `objects`; without `all` only what `person` may have a say in. The cluster has the last word.
pub(crate) fn pending_loosenings<K: Governed>(
    objects: &[K],
    user: &KubernetesUser,
    all: bool,
) -> Vec<PendingLoosening> {
    let to_item = |object: &K| {
        let state = object.governance_state();
        let (path, pending, held) = (state.path, state.pending?, state.hold_reason());
        let is_requester = user.is_among(std::slice::from_ref(&pending.requested_by));
        let has_approved = user.is_among(&pending.approved_by) || pending.accepted_reviews.contains_key(&user.name);
        let can_review = !is_requester && !has_approved && held.is_none();
        (all || can_review).then(|| PendingLoosening {
            object: object.qualified_name(),
            path: path.to_owned(),
            held: held.map(str::to_owned),
            pending: pending.clone(),
        })
    };
    objects.iter().filter_map(to_item).collect()
}

/// As a list, with how to go on; empty if nothing waits.
pub(crate) fn table(loosenings: &[PendingLoosening]) -> String {
    let Some(first) = loosenings.first() else {
        return String::new();
    };
    let mut table = Table::new(&["LOOSER GOVERNANCE", "PATH", "REQUESTED BY", "LOOSENS"]);
    for PendingLoosening {
        object,
        path,
        held,
        pending,
    } in loosenings
    {
        let state = if held.is_some() { "(approved, frozen) " } else { "" };
        table.add_row([
            object.into(),
            path.into(),
            pending.requested_by.as_str().into(),
            excerpt(&format!("{state}{}", pending.loosens), 60).into(),
        ]);
    }
    format!(
        "{table}\nRead all of it: {KUBECTL_CONFMAN} review {}\n",
        sanitize(&first.object)
    )
}

/// What others agree to.
#[derive(Debug, Default)]
pub(crate) struct GovernanceDiff {
    /// Everything that gets looser, a line each; as far as the status names it where the nodes were not asked.
    loosens: String,
    /// All that changes, also what does not loosen anything.
    difference: String,
    /// The effective values that it changes, a line each.
    effective: Vec<String>,
    /// Why a new namespace needs approval.
    reason: String,
    /// The count, if one approval is not enough.
    approvals: String,
    /// The freeze that it waits for.
    hold_reason: String,
    /// Why the nodes do not show it.
    fetch_error: Option<String>,
    /// Whether something that gets looser is not shown.
    pub(crate) is_truncated: bool,
}

impl GovernanceDiff {
    /// Asks the nodes, which know all of it. A status that speaks of something else than they do raises an alarm.
    pub(crate) async fn load<K: Governed>(
        connection: &Connection,
        object: &K,
        pending: &PendingGovernance,
    ) -> Result<Self, Failure> {
        match fetch_request(connection, object, pending).await {
            Ok(found) => Self::from_verified(&object.qualified_name(), pending, &found),
            Err(failure) => Ok(Self {
                loosens: pending.loosens.clone(),
                fetch_error: failure.message.lines().next().map(str::to_owned),
                // They know every request that waits: what the status says is of something else.
                is_truncated: is_truncated(pending) || failure.kind == FailureKind::NotFound,
                ..Self::default()
            }),
        }
    }

    fn from_verified(address: &str, pending: &PendingGovernance, found: &PublishRequestView) -> Result<Self, Failure> {
        if found.digest.to_string() != pending.digest {
            return Err(FailureKind::Integrity.with_message(format!(
                "{address}: its status requests approval of {}, but publish request {} is {}.\nSomebody or something has altered it. \
                 Approve nothing, and tell the cluster's administrators",
                pending.digest, pending.request_id, found.digest
            )));
        }
        let loosened = found.governance.as_ref().map(|change| {
            let named = change.loosened().iter().map(|each| each.what.as_str());
            named.collect::<Vec<_>>().join("\n")
        });
        let reason = found.governance.as_ref().and_then(|change| {
            // The request's reason lists what gets looser; for a new namespace it begins with why.
            let (why, _) = found.reason.as_ref()?.split_once(&change.loosened().first()?.what)?;
            why.strip_suffix(": ")
        });
        let review = found.review.as_ref();
        let difference = review.and_then(|review| review.diff.as_ref());
        let approvals = review.and_then(inheritance::governance_approvals);
        let held = review.and_then(|review| review.waiting.as_ref());
        Ok(Self {
            loosens: loosened.unwrap_or_default(),
            difference: difference.map(format_unified).unwrap_or_default(),
            effective: inheritance::effective_lines(found),
            reason: reason.unwrap_or_default().to_owned(),
            approvals: approvals.unwrap_or_default(),
            hold_reason: held.map(|held| held.message.clone()).unwrap_or_default(),
            fetch_error: None,
            is_truncated: false,
        })
    }

    /// Everything that a reviewer should read.
    pub(crate) fn describe(&self, address: &str, path: &str, pending: &PendingGovernance) -> String {
        let text = format_fields([
            ("Governance", address.to_owned()),
            ("Path", path.to_owned()),
            ("Requested by", pending.requested_by.clone()),
            ("Reason", self.reason.clone()),
            ("Loosens", self.loosens.clone()),
            ("Waiting", self.hold_reason.clone()),
            ("Approvals", self.approvals.clone()),
            ("Approved by", pending.approved_by.join(", ")),
            ("Request", pending.request_id.clone()),
            ("Digest", pending.digest.clone()),
        ]);
        let fetch_note = self.fetch_error.as_ref().map(|why| {
            let why = sanitize(why);
            format!("{WAITING}The nodes do not show what else changes: {why}{WAITING:#}\n")
        });
        text + "\n"
            + &colorize_diff(&self.difference)
            + &effective_text(&self.effective)
            + &fetch_note.unwrap_or_default()
    }
}

/// Why nobody can decide.
pub(crate) fn nothing_pending_error(address: &str) -> Failure {
    FailureKind::NotFound.with_message(format!(
        "{address} has no pending governance change: its spec is applied, or was rejected.\n`{KUBECTL_CONFMAN} status` says which"
    ))
}

/// The publish request that decides about it.
async fn fetch_request<K: Governed>(
    connection: &Connection,
    object: &K,
    pending: &PendingGovernance,
) -> Result<PublishRequestView, Failure> {
    let unknown = |error| FailureKind::Runtime.with_message(format!("status.governance.requestId: {error}"));
    let id = RequestId::parse(&pending.request_id).map_err(unknown)?;
    let nodes = NodeConnection::connect(connection, Some(&object.cluster())).await?;
    let what = format!("read publish request {id}");
    let found = nodes.client.publish_request(&id).await;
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
    fn loosening_is_hidden_from_requester_and_past_approvers() {
        let waits_for = |name: &str, all| {
            let (name, groups) = (name.to_owned(), Vec::new());
            !pending_loosenings(&[example()], &KubernetesUser { name, groups }, all).is_empty()
        };
        assert!(waits_for("bob", false) && !waits_for("ada", false) && !waits_for("cleo", false));
        assert!(waits_for("ada", true), "she sees that it still waits");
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
        let pending = object.governance_state().pending.expect("it waits");
        let found = |digest: &str| {
            let found = json!({"id": "pr-7", "namespace": "/payments", "operation": "Govern", "digest": digest, "baseVersion": 3,
                "state": "PendingReview", "requestedBy": "user:ada", "contributors": [], "requiredApprovals": 1, "approvers": [],
                "steps": [], "governance": {"settings": {"settings": {"governance": Governance::inherited()}, "claim": null, "governanceStamp": null, "loosens": "",
                    "loosened": [{"what": "minApprovers from 2 to 1"}]}}, "review": {"approvalsNeeded": 1, "approvalsCounted": [], "eligibleApprovers": [],
                    "diff": {"truncated": false, "masked": false, "entries": [{"op": "replace", "before": 2, "value": 1,
                        "path": "/governance/workflow/minApprovers"}]}}});
            let found: PublishRequestView = serde_json::from_str(&found.to_string()).expect("a request");
            GovernanceDiff::from_verified("namespace/payments", pending, &found)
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
