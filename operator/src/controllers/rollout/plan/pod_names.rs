//! Describes the names that Kubernetes gives to a workload's pods, for `$pods` in a check that covers all of them.

use confman_crds::{WorkloadKind, WorkloadRef};

/// The API server cuts `generateName` to this length before it appends the random suffix.
const MAX_PREFIX_LENGTH: usize = 58;
const RANDOM_SUFFIX: &str = "[bcdfghjklmnpqrstvwxz24-9]{5}";
/// A `pod-template-hash` is a 32-bit number in decimal, without padding, in which these characters replace the digits.
const HASH_CHARACTER: &str = "[4-9bcdf]";
const MAX_HASH_LENGTH: usize = 10;

/// Returns an RE2 pattern for the names of the pods of `workload`. It has no backslash, so that it fits in every kind of
/// string literal of a query, and can be joined to others with `|`. Prometheus anchors it.
pub(super) fn pod_pattern(workload: &WorkloadRef) -> String {
    let prefix: String = workload.name.chars().chain(['-']).take(MAX_PREFIX_LENGTH).collect();
    match workload.kind {
        WorkloadKind::Deployment | WorkloadKind::Rollout => {
            let hash = hash_pattern(MAX_PREFIX_LENGTH.saturating_sub(prefix.len()));
            format!("{}{hash}{RANDOM_SUFFIX}", escape(&prefix))
        }
        WorkloadKind::DaemonSet => format!("{}{RANDOM_SUFFIX}", escape(&prefix)),
        WorkloadKind::StatefulSet => format!("{}-(?:0|[1-9][0-9]*)", escape(&workload.name)),
    }
}

/// Matches a hash and the dash after it, cut to `room` characters.
fn hash_pattern(room: usize) -> String {
    match room {
        0 => String::new(),
        1 => HASH_CHARACTER.to_owned(),
        2..=MAX_HASH_LENGTH => format!("(?:{HASH_CHARACTER}{{1,{}}}-|{HASH_CHARACTER}{{{room}}})", room - 1),
        _ => format!("{HASH_CHARACTER}{{1,{MAX_HASH_LENGTH}}}-"),
    }
}

/// The dot is the only character of an object's name that is special in a pattern.
fn escape(name: &str) -> String {
    name.replace('.', "[.]")
}

#[cfg(test)]
mod tests {
    use confman_crds::WorkloadKind::{DaemonSet, Deployment, StatefulSet};

    use super::*;

    fn pattern(kind: WorkloadKind, name: &str) -> String {
        let name = name.to_owned();
        pod_pattern(&WorkloadRef { kind, name })
    }

    #[test]
    fn each_kind_has_its_own_suffix() {
        for (kind, expected) in [
            (Deployment, "api[.]v2-[4-9bcdf]{1,10}-[bcdfghjklmnpqrstvwxz24-9]{5}"),
            (DaemonSet, "api[.]v2-[bcdfghjklmnpqrstvwxz24-9]{5}"),
            (StatefulSet, "api[.]v2-(?:0|[1-9][0-9]*)"),
        ] {
            assert_eq!(pattern(kind, "api.v2"), expected);
        }
    }

    #[test]
    fn long_name_is_cut_before_the_random_suffix() {
        for (kind, length, rest) in [
            (Deployment, 46, "-[4-9bcdf]{1,10}-"),
            (Deployment, 47, "-(?:[4-9bcdf]{1,9}-|[4-9bcdf]{10})"),
            (Deployment, 55, "-(?:[4-9bcdf]{1,1}-|[4-9bcdf]{2})"),
            (Deployment, 56, "-[4-9bcdf]"),
            (Deployment, 57, "-"),
            (Deployment, 58, ""),
            (Deployment, 253, ""),
            (DaemonSet, 57, "-"),
            (DaemonSet, 70, ""),
        ] {
            let kept = "a".repeat(usize::min(length, 58));
            let found = pattern(kind, &format!("a.{}", "a".repeat(length - 2)));
            assert_eq!(found.replace("[.]", "a"), format!("{kept}{rest}{RANDOM_SUFFIX}"));
        }
    }
}
