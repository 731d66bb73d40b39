//! Decides which of a cluster's problems `Ready`, and so `kubectl get`, names: the worst one.

use crate::reason::{Cause, Reason};
use crate::runtime::conditions::ConditionSpec;

/// Why a cluster is not ready.
pub(super) struct Problem {
    pub cause: Cause,
    /// Whether a user must act.
    pub is_stalled: bool,
}

/// From the least severe to the most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    InProgress,
    NeedsUser,
    RefusesChanges,
    NoQuorum,
    /// It says why there is no quorum, which is of more use than that there is none.
    CauseOfNoQuorum,
}

impl Problem {
    pub(super) fn in_progress(cause: Cause) -> Self {
        let is_stalled = false;
        Self { cause, is_stalled }
    }

    pub(super) fn stalled(cause: Cause) -> Self {
        let is_stalled = true;
        Self { cause, is_stalled }
    }

    fn severity(&self, lacks_quorum: bool) -> Severity {
        const CAUSES_OF_NO_QUORUM: [Reason; 12] = [
            Reason::QuorumLost,
            Reason::Recovering,
            Reason::NodesCannotStart,
            Reason::KubernetesNodeMissing,
            Reason::KubernetesNodeNotReady,
            Reason::AuthorityMissing,
            Reason::AuthorityMismatch,
            Reason::SecretsOfAnotherCluster,
            Reason::ApiKeysSecretMissing,
            Reason::EncryptionKeySecretMissing,
            Reason::CertificateSecretMissing,
            Reason::CertManagerMissing,
        ];
        let reason = &self.cause.reason;
        if lacks_quorum && CAUSES_OF_NO_QUORUM.contains(reason) {
            Severity::CauseOfNoQuorum
        } else if *reason == Reason::NoQuorum {
            Severity::NoQuorum
        } else if *reason == Reason::StampKeysNotTrusted {
            Severity::RefusesChanges
        } else if self.is_stalled {
            Severity::NeedsUser
        } else {
            Severity::InProgress
        }
    }
}

/// Returns `Ready=False` for the worst of `problems`, and `Stalled` for the worst that needs a user, or else
/// `Reconciling` for the first. Among equally severe problems, the first wins. `None` if there are no problems.
pub(super) fn to_conditions(problems: &[Problem], lacks_quorum: bool) -> Option<Vec<ConditionSpec>> {
    let mut worst_first: Vec<_> = problems.iter().collect();
    worst_first.sort_by_key(|problem| std::cmp::Reverse(problem.severity(lacks_quorum)));
    let ready = worst_first.first()?.cause.condition("Ready", "False");
    let activity = match worst_first.iter().find(|problem| problem.is_stalled) {
        Some(problem) => problem.cause.condition("Stalled", "True"),
        None => problems.first()?.cause.condition("Reconciling", "True"),
    };
    Some(vec![ready, activity])
}
