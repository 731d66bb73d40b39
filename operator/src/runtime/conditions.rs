//! Builds the status conditions of all controllers: turns a `Cause` into conditions, and merges them into a status. As
//! the Kubernetes API conventions require, `lastTransitionTime` changes only when a condition's `status` does.

use crate::reason::{Cause, Reason};
use confman_api::setting_name::to_shown;
use confman_crds::{DELIVERED, StatusSummary};
use confman_translate::text::truncate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use serde::{Deserialize, Deserializer};

/// Condition of a `ConfigNamespace`: whether its effective view matches its schemas. Absent without a schema.
pub(crate) const SCHEMA_VALID: &str = "SchemaValid";
/// Condition type: the cluster's newest stamp key expires soon, or has expired.
pub(crate) const STAMP_KEY_EXPIRES: &str = "StampKeyExpires";

/// Messages are truncated to this length; Kubernetes allows 32 KiB.
const MAX_MESSAGE_BYTES: usize = 4096;
const MAX_NAMES_IN_MESSAGE: usize = 20;

/// The types and statuses of the conditions that can give `kubectl get` its reason, most important first. `Ready` alone
/// will not do: it is absent during a review, lest `helm --wait` time out, and a ready object can have a problem too.
/// `Delivered` and `Drifted` have columns of their own.
const SUMMARY_ORDER: &[(&str, &str)] = &[
    ("Ready", "False"),
    ("Ready", "Unknown"),
    ("AdmissionEnforced", "False"),
    ("Approved", "Unknown"),
    ("Approved", "True"),
    ("GovernancePending", "True"),
    ("GovernanceDiffers", "True"),
    ("Conflict", "True"),
    ("Held", "True"),
    ("DeploysBlocked", "True"),
    ("Delegated", "False"),
    ("CaPublished", "False"),
    (SCHEMA_VALID, "False"),
    ("Projected", "Unknown"),
    ("WebhooksReady", "False"),
    ("Frozen", "True"),
    ("RotationDue", "True"),
    (STAMP_KEY_EXPIRES, "True"),
    ("BackupSucceeded", "False"),
    ("BackupsPruned", "False"),
    ("IdentityRules", "False"),
    ("Paused", "True"),
    ("Ready", "True"),
];

/// A desired condition, without the transition time and generation that `merge` adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionSpec {
    pub type_: &'static str,
    /// `True`, `False` or `Unknown`.
    pub status: &'static str,
    pub reason: String,
    /// Human-readable explanation, including the fix if the user must act.
    pub message: String,
}

impl Cause {
    /// Returns the condition `type_` with this reason and message.
    pub(crate) fn condition(&self, type_: &'static str, status: &'static str) -> ConditionSpec {
        ConditionSpec {
            type_,
            status,
            reason: self.reason.to_string(),
            message: self.message.clone(),
        }
    }

    /// Returns `Ready=True`: the object is fully reconciled.
    pub(crate) fn ready(&self) -> Vec<ConditionSpec> {
        vec![self.condition("Ready", "True")]
    }

    /// Returns `Ready=False` and `Reconciling=True`: work is in progress or waits for another object, with no action
    /// needed.
    pub(crate) fn reconciling(&self) -> Vec<ConditionSpec> {
        vec![self.condition("Ready", "False"), self.condition("Reconciling", "True")]
    }

    /// Returns `Ready=False` and `Stalled=True`: no progress is possible until a user changes something.
    pub(crate) fn stalled(&self) -> Vec<ConditionSpec> {
        vec![self.condition("Ready", "False"), self.condition("Stalled", "True")]
    }
}

/// Converts `desired` to conditions, keeping the transition time of each whose status is the same in `current`.
pub fn merge(current: &[Condition], desired: &[ConditionSpec], generation: Option<i64>, now: &Time) -> Vec<Condition> {
    let previous_time = |new: &ConditionSpec| Some(find(current, new.type_, new.status)?.last_transition_time.clone());
    desired
        .iter()
        .map(|new| Condition {
            type_: new.type_.to_owned(),
            status: new.status.to_owned(),
            reason: new.reason.clone(),
            message: truncate(&to_shown(&new.message), MAX_MESSAGE_BYTES),
            observed_generation: generation,
            last_transition_time: previous_time(new).unwrap_or_else(|| now.clone()),
        })
        .collect()
}

/// Lists the first few `names` for a message, and counts the others.
pub(crate) fn format_list(names: impl IntoIterator<Item = String>) -> String {
    let mut names = names.into_iter();
    let first: Vec<_> = names.by_ref().take(MAX_NAMES_IN_MESSAGE).collect();
    match names.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

pub(crate) fn is_true(conditions: &[Condition], type_: &str) -> bool {
    find(conditions, type_, "True").is_some()
}

pub(crate) fn find<'a>(conditions: &'a [Condition], type_: &str, status: &str) -> Option<&'a Condition> {
    conditions.iter().find(|it| it.type_ == type_ && it.status == status)
}

/// Returns what `kubectl get` shows for an object of any kind with these conditions.
pub(crate) fn summarise(conditions: &[Condition]) -> Option<StatusSummary> {
    let mut candidates = SUMMARY_ORDER.iter();
    let shown = candidates.find_map(|(type_, status)| find(conditions, type_, status))?;
    let ready = if is_true(conditions, "Ready") { "True" } else { "False" };
    // A row that says only `Failed` or `Expired` would seem to mean the cluster itself.
    let subject = match shown.type_.as_str() {
        "BackupSucceeded" => "Backup",
        STAMP_KEY_EXPIRES => "StampKey",
        _ => "",
    };
    Some(StatusSummary {
        ready: ready.to_owned(),
        reason: format!("{subject}{}", shown.reason),
        state: None,
    })
}

/// The `Reason`s of a `Delivered` condition. If several apply, the last in this order is reported.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::EnumString, strum::IntoStaticStr, strum::VariantArray,
)]
pub(crate) enum DeliveryReason {
    /// The change contains only secrets, which are never projected into a `ConfigMap`.
    NotProjected,
    Delivered,
    /// Delivered, except for the secrets in the change.
    PartlyProjected,
    /// Delivered, but a stage had no pod to test the change on.
    Untested,
    /// Pods began to crash-loop after the bake.
    CrashLooping,
    Queued,
    Baking,
    Soaking,
    RollingOut,
    RolloutBlocked,
    RolloutFailed,
    Replaced,
    Undone,
}

impl From<DeliveryReason> for Reason {
    fn from(reason: DeliveryReason) -> Self {
        Self::from(<&str>::from(reason))
    }
}

impl DeliveryReason {
    /// Parses the reason of a `Delivered` condition. `None` for any other condition type, or an unknown reason.
    pub(crate) fn from_condition(condition: &Condition) -> Option<Self> {
        condition.reason.parse().ok().filter(|_| condition.type_ == DELIVERED)
    }

    /// Whether the `Delivered` condition is `True` with this reason.
    pub(crate) fn is_delivered(self) -> bool {
        matches!(self, Self::Delivered | Self::PartlyProjected | Self::Untested)
    }

    /// Whether the reason is terminal, so that no later rollout changes it.
    pub(crate) fn is_final(self) -> bool {
        self.is_delivered() || matches!(self, Self::NotProjected | Self::Replaced | Self::Undone)
    }

    pub(crate) fn is_in_progress(self) -> bool {
        matches!(self, Self::Queued | Self::Baking | Self::Soaking | Self::RollingOut)
    }

    /// Whether this reason marks the object `Stalled`. A crash loop after the bake does not: failing the sync of the
    /// configuration would keep Argo CD and Flux from deploying the fix.
    pub(crate) fn needs_attention(self) -> bool {
        matches!(self, Self::RolloutBlocked | Self::RolloutFailed)
    }
}

/// Deserializes a list of conditions into a flag: true if it has a `Delivered` condition that is not final.
pub(crate) fn is_delivering<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    #[derive(Deserialize)]
    struct Summary {
        r#type: String,
        reason: String,
    }
    let conditions = Vec::<Summary>::deserialize(deserializer)?;
    Ok(conditions
        .iter()
        .any(|found| found.r#type == DELIVERED && !found.reason.parse().is_ok_and(DeliveryReason::is_final)))
}

/// Returns the current time, truncated to the whole seconds that Kubernetes stores.
pub fn now() -> Time {
    let seconds = jiff::Timestamp::now().as_second();
    Time(jiff::Timestamp::from_second(seconds).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transition_time_changes_only_with_status() {
        let at = |second| Time(jiff::Timestamp::from_second(second).expect("in range"));
        let first = merge(&[], &Cause::from_code("A", "a").stalled(), Some(1), &at(1));
        let second = merge(&first, &Cause::from_code("B", "b").stalled(), Some(2), &at(2));
        assert_eq!(second[0].last_transition_time, at(1));
        assert_eq!(
            (second[0].reason.as_str(), second[0].observed_generation),
            ("B", Some(2))
        );
        let third = merge(&second, &Cause::from_code("C", "c").ready(), Some(2), &at(3));
        assert_eq!(third.len(), 1, "conditions that no longer hold are gone");
        assert_eq!(third[0].last_transition_time, at(3));
    }

    #[test]
    fn summary_of_a_ready_object_names_its_problem() {
        for (type_, status, reason, expected) in [
            ("BackupSucceeded", "True", Reason::Taken, "Serving"),
            ("BackupSucceeded", "False", Reason::Failed, "BackupFailed"),
            (STAMP_KEY_EXPIRES, "True", Reason::Expired, "StampKeyExpired"),
            ("CaPublished", "False", Reason::WriteDenied, "WriteDenied"),
            ("Delegated", "False", Reason::DelegationRemoved, "DelegationRemoved"),
        ] {
            let mut desired = Reason::Serving.with("").ready();
            desired.push(reason.with("").condition(type_, status));
            let summary = summarise(&merge(&[], &desired, None, &now())).expect("a summary");
            assert_eq!((summary.ready.as_str(), summary.reason.as_str()), ("True", expected));
        }
    }

    #[test]
    fn every_delivery_reason_is_a_known_reason() {
        for reason in <DeliveryReason as strum::VariantArray>::VARIANTS {
            assert!(!matches!(Reason::from(*reason), Reason::Other(_)), "{reason:?}");
        }
    }

    /// `make gitops` runs the Argo CD and Flux health rules in `manifests/gitops` against this snapshot.
    #[test]
    fn committed_gitops_conditions_snapshot_is_current() {
        let at = Time(jiff::Timestamp::UNIX_EPOCH);
        let forms = [
            ("ready", Reason::Serving.with("all nodes serve").ready()),
            (
                "reconciling",
                Reason::NodesMissing.with("waiting for demo-2").reconciling(),
            ),
            (
                "stalled",
                Cause::from_code("PathClaimed", "another object has this path").stalled(),
            ),
        ];
        let conditions = forms.map(|(form, desired)| (form, merge(&[], &desired, Some(1), &at)));
        let directory = std::fs::canonicalize("../e2e/pods/recorded").expect("the folder");
        insta::with_settings!({snapshot_path => directory, prepend_module_to_snapshot => false}, {
            insta::assert_yaml_snapshot!("conditions", std::collections::BTreeMap::from(conditions));
        });
    }
}
