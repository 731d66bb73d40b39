//! Conditions by the Kubernetes API conventions: the time moves only when the status does.

pub use crate::compat::in_runtime_conditions::*;
use confman_crds::DELIVERED;
use confman_translate::text::truncate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use serde::{Deserialize, Deserializer};

/// Condition of a `ConfigNamespace`: whether its effective view matches its schemas. Absent without a schema.
pub(crate) const SCHEMA_VALID: &str = "SchemaValid";

/// Longest message that is written; Kubernetes takes 32 KiB.
const MAX_MESSAGE_BYTES: usize = 4096;

/// A condition before it has a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionSpec {
    /// `Ready`, `Stalled` and so on.
    pub type_: &'static str,
    /// `True`, `False` or `Unknown`.
    pub status: &'static str,
    /// One word.
    pub reason: String,
    /// A sentence that says what to do, where something is to be done.
    pub message: String,
}

impl ConditionSpec {
    /// The condition `type_` with `status`.
    pub fn new(type_: &'static str, status: &'static str, reason: &str, message: impl Into<String>) -> Self {
        Self {
            type_,
            status,
            reason: reason.to_owned(),
            message: message.into(),
        }
    }
}

/// All is as it should be.
pub fn ready(reason: &str, message: impl Into<String>) -> Vec<ConditionSpec> {
    vec![ConditionSpec::new("Ready", "True", reason, message)]
}

/// Work is going on or waits for another object; nobody has to do anything about this one.
pub fn reconciling(reason: &str, message: impl Into<String>) -> Vec<ConditionSpec> {
    let message = message.into();
    vec![
        ConditionSpec::new("Ready", "False", reason, message.clone()),
        ConditionSpec::new("Reconciling", "True", reason, message),
    ]
}

/// It goes no further unless somebody changes something.
pub fn stalled(reason: &str, message: impl Into<String>) -> Vec<ConditionSpec> {
    let message = message.into();
    vec![
        ConditionSpec::new("Ready", "False", reason, message.clone()),
        ConditionSpec::new("Stalled", "True", reason, message),
    ]
}

/// `wanted` as conditions; one whose status is unchanged keeps its time.
pub fn merge(current: &[Condition], desired: &[ConditionSpec], generation: Option<i64>, now: &Time) -> Vec<Condition> {
    let previous_time = |new: &ConditionSpec| {
        let found = current
            .iter()
            .find(|old| old.type_ == new.type_ && old.status == new.status);
        found.map(|old| old.last_transition_time.clone())
    };
    desired
        .iter()
        .map(|new| Condition {
            type_: new.type_.to_owned(),
            status: new.status.to_owned(),
            reason: new.reason.clone(),
            message: truncate(&new.message, MAX_MESSAGE_BYTES),
            observed_generation: generation,
            last_transition_time: previous_time(new).unwrap_or_else(|| now.clone()),
        })
        .collect()
}

/// Whether the condition `type_` is there and `True`.
pub fn is_true(conditions: &[Condition], type_: &str) -> bool {
    conditions
        .iter()
        .any(|condition| condition.type_ == type_ && condition.status == "True")
}

/// The reason of a `Delivered` condition. Where several apply, the later one is reported.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::EnumString, strum::IntoStaticStr, strum::VariantArray,
)]
pub(crate) enum DeliveryReason {
    /// The change has only secrets, which no `ConfigMap` holds.
    NotProjected,
    Delivered,
    /// The change also has secrets.
    PartlyProjected,
    /// A stage ran no pod.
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

impl DeliveryReason {
    /// That of `condition`, if it is a `Delivered`.
    pub(crate) fn from_condition(condition: &Condition) -> Option<Self> {
        condition.reason.parse().ok().filter(|_| condition.type_ == DELIVERED)
    }

    /// Whether the condition is `True`.
    pub(crate) fn is_delivered(self) -> bool {
        matches!(self, Self::Delivered | Self::PartlyProjected | Self::Untested)
    }

    /// Whether no later rollout changes it.
    pub(crate) fn is_final(self) -> bool {
        self.is_delivered() || matches!(self, Self::NotProjected | Self::Replaced | Self::Undone)
    }

    pub(crate) fn is_in_progress(self) -> bool {
        matches!(self, Self::Queued | Self::Baking | Self::Soaking | Self::RollingOut)
    }

    /// Whether it makes its object `Stalled`. A crash loop after the bake does not: failing the sync of the configuration
    /// would keep Argo CD and Flux from deploying the fix.
    pub(crate) fn needs_attention(self) -> bool {
        matches!(self, Self::RolloutBlocked | Self::RolloutFailed)
    }
}

/// Reads a list of conditions as whether it has a `Delivered` that a rollout may still change.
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

/// Now, in whole seconds, as Kubernetes stores it.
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
        let first = merge(&[], &stalled("A", "a"), Some(1), &at(1));
        let second = merge(&first, &stalled("B", "b"), Some(2), &at(2));
        assert_eq!(second[0].last_transition_time, at(1));
        assert_eq!(
            (second[0].reason.as_str(), second[0].observed_generation),
            ("B", Some(2))
        );
        let third = merge(&second, &ready("C", "c"), Some(2), &at(3));
        assert_eq!(third.len(), 1, "conditions that no longer hold are gone");
        assert_eq!(third[0].last_transition_time, at(3));
    }

    /// Argo CD and Flux judge these by the rules in `manifests/gitops`: `make gitops`.
    #[test]
    fn committed_gitops_conditions_snapshot_is_current() {
        let at = Time(jiff::Timestamp::UNIX_EPOCH);
        let forms = [
            ("ready", ready("Serving", "all nodes serve")),
            ("reconciling", reconciling("NodesMissing", "waiting for demo-2")),
            ("stalled", stalled("PathClaimed", "another object has this path")),
        ];
        let conditions = forms.map(|(form, desired)| (form, merge(&[], &desired, Some(1), &at)));
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../e2e/gitops/recorded");
        insta::with_settings!({snapshot_path => directory, prepend_module_to_snapshot => false}, {
            insta::assert_yaml_snapshot!("conditions", std::collections::BTreeMap::from(conditions));
        });
    }
}
