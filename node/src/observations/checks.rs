//! Builds the history of each metric check. The operator reports only the last result, and may report each one to another
//! node, so the same merge serves successive reports and the answers of several nodes.

use std::time::Duration;

use confman_api::rollout::{CheckSample, ObservedCheck, RolloutObservation};
use confman_core::ids::Timestamp;

/// How long a check is kept after its last result.
pub(super) const RETENTION: Duration = Duration::from_hours(24);
const MAX_SAMPLES: usize = 120;
/// The newest samples show why a check has failed, so they are never thinned.
const RECENT_SAMPLES: usize = 60;

/// Adds the result of each check to its samples, and drops the values that no plot can show.
pub(super) fn add_results(observation: &mut RolloutObservation) {
    for check in &mut observation.checks {
        if let Some(value) = check.value.clone() {
            check.samples.push(CheckSample { at: check.at, value });
        }
        check
            .samples
            .retain(|sample| sample.value.parse::<f64>().is_ok_and(f64::is_finite));
        sort_and_thin(&mut check.samples);
    }
}

/// Leaves in `newer` the checks of the change that was monitored last, with the samples of both observations.
pub(super) fn merge(newer: &mut RolloutObservation, older: &mut RolloutObservation) {
    if newer.changed_at == older.changed_at {
        for check in std::mem::take(&mut older.checks) {
            add_check(&mut newer.checks, check);
        }
    } else if last_monitored(older) > last_monitored(newer) {
        newer.changed_at = older.changed_at;
        newer.checks = std::mem::take(&mut older.checks);
    }
    let now = newer.at.as_millis();
    newer
        .checks
        .retain(|check| Duration::from_millis(now.abs_diff(check.at.as_millis())) < RETENTION);
}

fn last_monitored(observation: &RolloutObservation) -> Option<Timestamp> {
    let evaluations = observation.checks.iter().map(|check| check.at);
    evaluations.chain(observation.changed_at).max()
}

fn add_check(checks: &mut Vec<ObservedCheck>, mut other: ObservedCheck) {
    let Some(known) = checks.iter_mut().find(|check| check.name == other.name) else {
        checks.push(other);
        return;
    };
    if other.at > known.at {
        std::mem::swap(known, &mut other);
    }
    known.samples.extend(other.samples);
    sort_and_thin(&mut known.samples);
}

/// Drops samples where they lie closest together, so that the rest still reach back to the change.
fn sort_and_thin(samples: &mut Vec<CheckSample>) {
    samples.sort_by_key(|sample| sample.at);
    samples.dedup_by_key(|sample| sample.at);
    while samples.len() > MAX_SAMPLES {
        let millis = |index: usize| samples[index].at.as_millis();
        let older = 1..samples.len() - RECENT_SAMPLES;
        let densest = older.min_by_key(|index| millis(index + 1).abs_diff(millis(index - 1)));
        samples.remove(densest.unwrap_or(1));
    }
}
