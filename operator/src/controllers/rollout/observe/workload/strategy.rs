//! Resolves the `maxUnavailable` of each kind's update strategy to a number of pods, as its controller does.

use serde_json::Value;

#[derive(Clone, Copy)]
pub(super) enum Rounding {
    Down,
    Up,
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

/// Returns `None` for `Recreate`. Without a surge, a rolling update takes at least one pod away.
pub(super) fn of_deployment(strategy: &Value, replicas: i32) -> Option<usize> {
    let update = &strategy["rollingUpdate"];
    let has_no_surge = to_pods(&update["maxSurge"], replicas, Rounding::Up) == Some(0);
    Some(to_pods(&update["maxUnavailable"], replicas, Rounding::Down)?.max(has_no_surge.into()))
}

/// For a `StatefulSet` or `DaemonSet`.
pub(super) fn of_set(strategy: &Value, replicas: i32, rounding: Rounding) -> usize {
    to_pods(&strategy["rollingUpdate"]["maxUnavailable"], replicas, rounding).unwrap_or(1)
}

pub(super) fn of_argo_rollout(strategy: &Value, replicas: i32) -> usize {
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

    #[test]
    fn percentages_round_as_in_kubernetes() {
        let quarter = json!({"rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}});
        assert_eq!(
            [3, 4, 11].map(|replicas| of_deployment(&quarter, replicas)),
            [0, 1, 2].map(Some)
        );
        assert_eq!(of_set(&quarter, 11, Rounding::Up), 3);
        let no_surge = json!({"rollingUpdate": {"maxUnavailable": "25%", "maxSurge": 0}});
        assert_eq!(of_deployment(&no_surge, 3), Some(1));
        assert_eq!(of_deployment(&json!({"type": "Recreate"}), 3), None);
    }
}
