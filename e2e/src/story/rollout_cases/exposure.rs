//! Which pods had a value and when, according to the logs of `e2e/clients/application`.

use std::collections::BTreeMap;

use jiff::Timestamp;

/// The time for which a pod had a value. A crash does not end it.
#[derive(Debug)]
struct Exposure<'a> {
    pod: &'a str,
    from: Timestamp,
    /// `Timestamp::MAX` if the log does not show an end.
    until: Timestamp,
}

/// Skips other lines, such as those about failed reads.
pub(super) fn events(log: &str) -> impl Iterator<Item = (Timestamp, &str)> {
    log.lines().filter_map(|line| {
        let (time, event) = line.split_once(' ')?;
        Some((time.parse::<Timestamp>().ok()?, event))
    })
}

pub(super) fn has_had(log: &str, mode: &str) -> bool {
    events(log).any(|(_, event)| event.strip_prefix("mode ") == Some(mode))
}

pub(super) fn first_crash(log: &str, since: Timestamp) -> Option<Timestamp> {
    events(log).find_map(|(time, event)| (event == "exit" && time >= since).then_some(time))
}

fn exposures<'a>(pod: &'a str, log: &str, mode: &str) -> Vec<Exposure<'a>> {
    let switches: Vec<_> = events(log).filter(|(_, event)| *event != "exit").collect();
    let mut found = Vec::new();
    for (index, &(from, event)) in switches.iter().enumerate() {
        if event.strip_prefix("mode ") == Some(mode) {
            let until = switches.get(index + 1).map_or(Timestamp::MAX, |next| next.0);
            found.push(Exposure { pod, from, until });
        }
    }
    found
}

/// Fails unless exactly the `canaries` had `mode`, in that order and never at the same time. `logs` is by pod name.
pub(super) fn ensure_one_at_a_time(
    logs: &BTreeMap<String, String>,
    mode: &str,
    canaries: &[String],
) -> anyhow::Result<()> {
    let mut all: Vec<_> = logs.iter().flat_map(|(pod, log)| exposures(pod, log, mode)).collect();
    all.sort_by_key(|exposure| exposure.from);
    let overlaps = all
        .iter()
        .zip(all.iter().skip(1))
        .any(|(one, next)| next.from < one.until);
    anyhow::ensure!(!overlaps, "{mode:?} was in several pods at once: {all:?}");
    let mut pods: Vec<_> = all.iter().map(|exposure| exposure.pod.to_owned()).collect();
    pods.dedup();
    anyhow::ensure!(
        pods == canaries,
        "{mode:?} was meant for {canaries:?}, but got to {all:?}"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pod `a` gets the value at second 10, and `b` at second 20.
    fn is_accepted(rest_of_a: &str, canaries: &[&str]) -> bool {
        let logs = BTreeMap::from([
            ("a".to_owned(), format!("2026-01-01T00:00:10Z mode bad\n{rest_of_a}")),
            ("b".to_owned(), "2026-01-01T00:00:20.5Z mode bad\n".to_owned()),
        ]);
        let canaries: Vec<_> = canaries.iter().map(|&pod| pod.to_owned()).collect();
        ensure_one_at_a_time(&logs, "bad", &canaries).is_ok()
    }

    #[test]
    fn successor_must_follow_stop_or_other_value() {
        assert!(is_accepted("2026-01-01T00:00:15Z stop", &["a", "b"]));
        assert!(is_accepted("2026-01-01T00:00:15Z mode good", &["a", "b"]));
        assert!(!is_accepted("2026-01-01T00:00:25Z stop", &["a", "b"]));
        assert!(!is_accepted("2026-01-01T00:00:15Z exit", &["a", "b"]));
    }

    #[test]
    fn pod_that_is_no_canary_must_not_have_value() {
        assert!(!is_accepted("2026-01-01T00:00:15Z stop", &["a"]));
    }
}
