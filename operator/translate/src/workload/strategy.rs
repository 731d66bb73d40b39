//! Reads how a workload's controller replaces its pods.

use confman_crds::WorkloadKind;
use serde_json::Value;

use super::Workload;

/// Why a workload does not replace all of its pods when its template changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateBlocker {
    Paused,
    OnDelete,
    Partition,
}

#[derive(Clone, Copy)]
enum Rounding {
    Down,
    Up,
}

impl Workload {
    pub fn update_blocker(&self) -> Option<UpdateBlocker> {
        let strategy = &self.spec()["updateStrategy"];
        if self.spec()["paused"] == true {
            Some(UpdateBlocker::Paused)
        } else if strategy["type"] == "OnDelete" {
            Some(UpdateBlocker::OnDelete)
        } else {
            (strategy["rollingUpdate"]["partition"].as_i64() > Some(0)).then_some(UpdateBlocker::Partition)
        }
    }

    /// Whether it is a `StatefulSet` that creates a pod only while all lower ordinals are ready.
    pub fn is_ordered(&self) -> bool {
        self.kind == WorkloadKind::StatefulSet && self.spec()["podManagementPolicy"] != "Parallel"
    }

    /// Returns how many pods its rolling update may add.
    pub fn max_surge(&self) -> usize {
        let strategy = match self.kind {
            WorkloadKind::Deployment | WorkloadKind::Rollout => "strategy",
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => "updateStrategy",
        };
        let limit = &self.spec()[strategy]["rollingUpdate"]["maxSurge"];
        to_pods(limit, self.replicas().desired, Rounding::Up).unwrap_or(0)
    }

    /// Returns how many pods its rolling update may take away; `None` for `Recreate`.
    pub fn max_unavailable(&self) -> Option<usize> {
        let (strategy, replicas) = (&self.spec()["strategy"], self.replicas().desired);
        let of_set = |rounding| {
            let limit = &self.spec()["updateStrategy"]["rollingUpdate"]["maxUnavailable"];
            to_pods(limit, replicas, rounding).unwrap_or(1)
        };
        match self.kind {
            WorkloadKind::Deployment => of_deployment(&strategy["rollingUpdate"], replicas),
            WorkloadKind::StatefulSet => Some(of_set(Rounding::Down).max(1)),
            WorkloadKind::DaemonSet => Some(of_set(Rounding::Up)),
            WorkloadKind::Rollout => Some(of_argo_rollout(strategy, replicas)),
        }
    }
}

fn to_pods(limit: &Value, replicas: i32, rounding: Rounding) -> Option<usize> {
    let Some(text) = limit.as_str() else {
        return usize::try_from(limit.as_u64()?).ok();
    };
    let percent: usize = text.strip_suffix('%')?.parse().ok()?;
    let hundredths = percent.saturating_mul(usize::try_from(replicas).ok()?);
    Some(match rounding {
        Rounding::Down => hundredths / 100,
        Rounding::Up => hundredths.div_ceil(100),
    })
}

/// Without a surge, a rolling update takes at least one pod away.
fn of_deployment(update: &Value, replicas: i32) -> Option<usize> {
    let has_no_surge = to_pods(&update["maxSurge"], replicas, Rounding::Up) == Some(0);
    Some(to_pods(&update["maxUnavailable"], replicas, Rounding::Down)?.max(has_no_surge.into()))
}

fn of_argo_rollout(strategy: &Value, replicas: i32) -> usize {
    let default = Value::from("25%");
    let limit = strategy
        .pointer("/canary/maxUnavailable")
        .or(strategy.pointer("/blueGreen/maxUnavailable"));
    to_pods(limit.unwrap_or(&default), replicas, Rounding::Down).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn max_unavailable(kind: WorkloadKind, strategy: &Value, replicas: i32) -> Option<usize> {
        let spec = json!({"replicas": replicas, "strategy": strategy, "updateStrategy": strategy});
        let object = serde_json::from_value(json!({"metadata": {}, "spec": spec})).expect("an object");
        Workload { kind, object }.max_unavailable()
    }

    #[test]
    fn percentages_round_as_in_kubernetes() {
        let of_deployment = |strategy: &Value, replicas| max_unavailable(WorkloadKind::Deployment, strategy, replicas);
        let quarter = json!({"rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}});
        assert_eq!(
            [3, 4, 11].map(|replicas| of_deployment(&quarter, replicas)),
            [0, 1, 2].map(Some)
        );
        assert_eq!(max_unavailable(WorkloadKind::DaemonSet, &quarter, 11), Some(3));
        let no_surge = json!({"rollingUpdate": {"maxUnavailable": "25%", "maxSurge": 0}});
        assert_eq!(of_deployment(&no_surge, 3), Some(1));
        assert_eq!(of_deployment(&json!({"type": "Recreate"}), 3), None);
    }
}
