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
use crate::difference::unified;
use crate::failure::{Failure, Kind};
use crate::nodes::Nodes;
use crate::person::Person;
use crate::request::{diff_lines, effective_text, labelled};
use crate::suggested::KUBECTL_CONFMAN;
use crate::table::{Table, WAITING};
use crate::text::{excerpt, plain};

/// A kind with governance: what loosens it waits in the status of the object.
pub(crate) trait Governed: Object + Serialize {
    /// What a command calls the kind.
    const WORD: &'static str;

    /// How its governance stands.
    fn standing(&self) -> Standing<'_>;

    /// The cluster that decides.
    fn cluster(&self) -> ClusterRef;

    /// The object as a command names it, such as `namespace/payments`.
    fn address(&self) -> String {
        format!("{}/{}", Self::WORD, self.name_any())
    }

    /// Whether the nodes go by what the object says, in the name of whoever wrote that.
    fn is_in_force(&self) -> bool {
        let stamp = self.annotations().get(GOVERNANCE_STAMP);
        let stamp = stamp.and_then(|text| serde_json::from_str::<Signed<GovernanceStatement>>(text).ok());
        stamp.is_some_and(|stamp| self.standing().stamp == Some(stamp_digest(&stamp).to_string().as_str()))
    }
}

/// How the governance of an object stands, as its status says it.
#[derive(Default)]
pub(crate) struct Standing<'a> {
    /// Path that it governs.
    pub(crate) path: &'a str,
    /// What others have to agree to.
    pub(crate) pending: Option<&'a PendingGovernance>,
    /// What they have said.
    pub(crate) reviews: &'a [Review],
    /// What of that does not count.
    pub(crate) refused: &'a [RefusedReview],
    /// How the object does.
    pub(crate) conditions: &'a [Condition],
    /// Digest of the stamp in force.
    stamp: Option<&'a str>,
}

impl<'a> Standing<'a> {
    /// Why the pending change does not apply although it is approved.
    pub(crate) fn held(&self) -> Option<&'a str> {
        let mut conditions = self.conditions.iter();
        let held = conditions.find(|it| it.type_ == "GovernancePending" && it.reason == FROZEN)?;
        Some(&held.message)
    }
}

/// How the governance of `path` stands by a status: those of both kinds have the same fields for it.
macro_rules! standing {
    ($status:expr, $path:expr) => {
        $status.as_ref().map_or_else(Standing::default, |status| Standing {
            path: $path,
            pending: status.governance.as_ref(),
            reviews: &status.reviews,
            refused: &status.refused_reviews,
            conditions: &status.conditions,
            stamp: status.governance_stamp.as_deref(),
        })
    };
}

impl Governed for ConfigNamespace {
    const WORD: &'static str = "namespace";

    fn standing(&self) -> Standing<'_> {
        standing!(self.status, &self.spec.path)
    }

    fn cluster(&self) -> ClusterRef {
        self.spec.cluster_ref.clone()
    }
}

impl Governed for ConfmanCluster {
    const WORD: &'static str = "cluster";

    fn standing(&self) -> Standing<'_> {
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
pub(crate) enum Address {
    /// A `ConfigNamespace`.
    Namespace(String),
    /// A `ConfmanCluster`.
    Cluster(String),
}

impl Address {
    /// Reads `namespace/payments` or `cluster/demo`, also with the names that kubectl has for these kinds; none for a publish
    /// request, which has no slash in its name.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, Failure> {
        let Some((kind, name)) = text.split_once('/') else {
            return Ok(None);
        };
        match kind.trim_end_matches(".confman.io") {
            "namespace" | "confignamespace" | "cns" => Ok(Some(Self::Namespace(name.to_owned()))),
            "cluster" | "confmancluster" | "cmc" => Ok(Some(Self::Cluster(name.to_owned()))),
            _ => Err(Kind::Usage.because(format!(
                "{text} is neither a publish request, which is named without a slash, nor namespace/NAME or cluster/NAME, whose \
                 governance can be reviewed.\n`{KUBECTL_CONFMAN} review` lists what awaits your review"
            ))),
        }
    }
}

/// Looser governance in a list.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Waiting {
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
pub(crate) fn waiting<K: Governed>(objects: &[K], person: &Person, all: bool) -> Vec<Waiting> {
    let waits = |object: &K| {
        let standing = object.standing();
        let (path, pending, held) = (standing.path, standing.pending?, standing.held());
        let has_a_hand = person.is_among(std::slice::from_ref(&pending.requested_by));
        let has_approved = person.is_among(&pending.approved_by) || pending.accepted_reviews.contains_key(&person.name);
        let is_their_turn = !has_a_hand && !has_approved && held.is_none();
        (all || is_their_turn).then(|| Waiting {
            object: object.address(),
            path: path.to_owned(),
            held: held.map(str::to_owned),
            pending: pending.clone(),
        })
    };
    objects.iter().filter_map(waits).collect()
}

/// As a list, with how to go on; empty if nothing waits.
pub(crate) fn table(waiting: &[Waiting]) -> String {
    let Some(first) = waiting.first() else {
        return String::new();
    };
    let mut table = Table::new(&["LOOSER GOVERNANCE", "PATH", "REQUESTED BY", "LOOSENS"]);
    for Waiting {
        object,
        path,
        held,
        pending,
    } in waiting
    {
        let state = if held.is_some() { "(approved, frozen) " } else { "" };
        table.row([
            object.into(),
            path.into(),
            pending.requested_by.as_str().into(),
            excerpt(&format!("{state}{}", pending.loosens), 60).into(),
        ]);
    }
    format!(
        "{table}\nRead all of it: {KUBECTL_CONFMAN} review {}\n",
        plain(&first.object)
    )
}

/// What others agree to.
#[derive(Debug, Default)]
pub(crate) struct Change {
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
    held: String,
    /// Why the nodes do not show it.
    unasked: Option<String>,
    /// Whether something that gets looser is not shown.
    pub(crate) is_cut: bool,
}

impl Change {
    /// Asks the nodes, which know all of it. A status that speaks of something else than they do raises an alarm.
    pub(crate) async fn of<K: Governed>(
        connection: &Connection,
        object: &K,
        pending: &PendingGovernance,
    ) -> Result<Self, Failure> {
        match in_the_nodes(connection, object, pending).await {
            Ok(found) => Self::checked(&object.address(), pending, &found),
            Err(failure) => Ok(Self {
                loosens: pending.loosens.clone(),
                unasked: failure.message.lines().next().map(str::to_owned),
                // They know every request that waits: what the status says is of something else.
                is_cut: is_truncated(pending) || failure.kind == Kind::NotFound,
                ..Self::default()
            }),
        }
    }

    fn checked(address: &str, pending: &PendingGovernance, found: &PublishRequestView) -> Result<Self, Failure> {
        if found.digest.to_string() != pending.digest {
            return Err(Kind::Alarm.because(format!(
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
            difference: difference.map(unified).unwrap_or_default(),
            effective: inheritance::effective_lines(found),
            reason: reason.unwrap_or_default().to_owned(),
            approvals: approvals.unwrap_or_default(),
            held: held.map(|held| held.message.clone()).unwrap_or_default(),
            unasked: None,
            is_cut: false,
        })
    }

    /// Everything that a reviewer should read.
    pub(crate) fn describe(&self, address: &str, path: &str, pending: &PendingGovernance) -> String {
        let text = labelled([
            ("Governance", address.to_owned()),
            ("Path", path.to_owned()),
            ("Requested by", pending.requested_by.clone()),
            ("Reason", self.reason.clone()),
            ("Loosens", self.loosens.clone()),
            ("Waiting", self.held.clone()),
            ("Approvals", self.approvals.clone()),
            ("Approved by", pending.approved_by.join(", ")),
            ("Request", pending.request_id.clone()),
            ("Digest", pending.digest.clone()),
        ]);
        let unasked = self.unasked.as_ref().map(|why| {
            let why = plain(why);
            format!("{WAITING}The nodes do not show what else changes: {why}{WAITING:#}\n")
        });
        text + "\n" + &diff_lines(&self.difference) + &effective_text(&self.effective) + &unasked.unwrap_or_default()
    }
}

/// Why nobody can decide.
pub(crate) fn nothing_waits(address: &str) -> Failure {
    Kind::NotFound.because(format!(
        "{address} has no pending governance change: its spec is applied, or was rejected.\n`{KUBECTL_CONFMAN} status` says which"
    ))
}

/// The publish request that decides about it.
async fn in_the_nodes<K: Governed>(
    connection: &Connection,
    object: &K,
    pending: &PendingGovernance,
) -> Result<PublishRequestView, Failure> {
    let unknown = |error| Kind::Fault.because(format!("status.governance.requestId: {error}"));
    let id = RequestId::parse(&pending.request_id).map_err(unknown)?;
    let nodes = Nodes::of(connection, Some(&object.cluster())).await?;
    let what = format!("read publish request {id}");
    let found = nodes.client.publish_request(&id).await;
    let found = found.map_err(|error| nodes.failure(&what, &error))?;
    found.ok_or_else(|| Kind::NotFound.because(format!("cannot {what}: you hold no role there")))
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
    fn looser_governance_waits_for_those_who_have_no_hand_in_it() {
        let waits_for = |name: &str, all| {
            let (name, groups) = (name.to_owned(), Vec::new());
            !waiting(&[example()], &Person { name, groups }, all).is_empty()
        };
        assert!(waits_for("bob", false) && !waits_for("ada", false) && !waits_for("cleo", false));
        assert!(waits_for("ada", true), "she sees that it still waits");
    }

    #[test]
    fn objects_are_named_as_people_and_kubectl_name_them() {
        let parse = |text: &str| Address::parse(text).map_err(|failure| failure.kind);
        let payments = Ok(Some(Address::Namespace("payments".to_owned())));
        for kind in ["namespace", "confignamespace.confman.io", "cns"] {
            assert_eq!(parse(&format!("{kind}/payments")), payments);
        }
        assert_eq!(parse("cluster/demo"), Ok(Some(Address::Cluster("demo".to_owned()))));
        assert_eq!(parse("rate-limit-1"), Ok(None));
        assert_eq!(parse("payments/rate-limit"), Err(Kind::Usage));
    }

    #[test]
    fn a_status_that_speaks_of_something_else_than_the_nodes_raises_an_alarm() {
        let object = example();
        let pending = object.standing().pending.expect("it waits");
        let found = |digest: &str| {
            let found = json!({"id": "pr-7", "namespace": "/payments", "operation": "Govern", "digest": digest, "baseVersion": 3,
                "state": "PendingReview", "requestedBy": "user:ada", "contributors": [], "requiredApprovals": 1, "approvers": [],
                "steps": [], "governance": {"settings": {"settings": {"governance": Governance::inherited()}, "claim": null, "governanceStamp": null, "loosens": "",
                    "loosened": [{"what": "minApprovers from 2 to 1"}]}}, "review": {"approvalsNeeded": 1, "approvalsCounted": [], "eligibleApprovers": [],
                    "diff": {"truncated": false, "masked": false, "entries": [{"op": "replace", "before": 2, "value": 1,
                        "path": "/governance/workflow/minApprovers"}]}}});
            let found: PublishRequestView = serde_json::from_str(&found.to_string()).expect("a request");
            Change::checked("namespace/payments", pending, &found)
        };
        let shown = found(&pending.digest).expect("it is the same");
        let shown = shown.describe("namespace/payments", "/payments", pending);
        assert!(
            shown.contains("minApprovers from 2 to 1") && shown.contains("+1"),
            "{shown}"
        );
        let alarm = found(&format!("sha256:{}", "b".repeat(64))).expect_err("it is another one");
        assert_eq!(alarm.kind, Kind::Alarm, "{alarm:?}");
    }
}
