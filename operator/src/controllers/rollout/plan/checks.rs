//! Evaluates the Prometheus checks of a stage or watch.
//!
//! A change is blamed only for consecutive breaches of a check that passed before it. Missing data, errors and checks
//! that were already failing block the rollout instead.

use std::collections::BTreeMap;

use confman_api::ids::Period;
use confman_api::rollout_settings::{CheckRule, Threshold};
use confman_crds::{CheckState, CheckStatus};
use jiff::{SignedDuration, Timestamp};

use super::health::{HealthSignal, RECOVERY_PERIOD, grace_period};
use crate::controllers::rollout::model::facts::{Actions, Facts, elapsed_or_start, parse_time, to_duration};
use crate::runtime::prometheus::Query;

const EVALUATION_INTERVAL: SignedDuration = SignedDuration::from_secs(10);
/// A check fails after this many consecutive breaches.
const MAX_BREACHES: i32 = 3;
/// A check is reported as blocking once it has interrupted the soak and recovered this many times without failing.
const FLAPPING_THRESHOLD: i32 = 3;
/// A breach within this window before a change means that the check was already failing.
const BASELINE_WINDOW: SignedDuration = SignedDuration::from_mins(1);
/// How long a check may return no data or an error before the soak restarts. An error is then also reported as
/// blocking.
const NO_RESULT_GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(20);
/// A longer gap between two evaluations, as when the operator was down, restarts the soak.
const MAX_EVALUATION_GAP: SignedDuration = SignedDuration::from_mins(1);

pub(crate) struct ChecksOutcome {
    pub(crate) signal: HealthSignal,
    /// Describes the first check that failed because of the change.
    pub(crate) failure: Option<String>,
    /// Describes the first check that cannot pass until a user acts.
    pub(crate) blocked: Option<String>,
}

/// Evaluates the `rules` that are due and updates their `statuses`, for a change that reached the pods at `started`.
/// `baselines` has the same checks for the time before, when a restarted pod did not exist yet.
pub(crate) fn assess_checks(
    statuses: &mut Vec<CheckStatus>,
    (rules, baselines): (&BTreeMap<String, CheckRule>, &BTreeMap<String, CheckRule>),
    started: Timestamp,
    deadline: Period,
    facts: &Facts,
    actions: &mut Actions,
) -> ChecksOutcome {
    *statuses = rules
        .iter()
        .map(|(name, rule)| stored_or_new_status(statuses, name, rule))
        .collect();
    let mut outcome = ChecksOutcome {
        signal: HealthSignal::Healthy,
        failure: None,
        blocked: None,
    };
    for (status, rule) in statuses.iter_mut().zip(rules.values()) {
        let baseline = baseline_query(baselines.get(&status.name).unwrap_or(rule), started);
        let continuity = evaluate_if_due(status, rule, baseline, facts, actions);
        let time_in_state = elapsed_or_start(&mut status.since, facts.now);
        let signal = match status.state {
            CheckState::Passing => HealthSignal::Healthy,
            CheckState::NoData | CheckState::Error if time_in_state < NO_RESULT_GRACE_PERIOD => {
                HealthSignal::Unconfirmed
            }
            CheckState::Pending | CheckState::Breaching | CheckState::NoData | CheckState::Error => {
                HealthSignal::Unhealthy
            }
        };
        outcome.signal = outcome.signal.max(signal).max(continuity);
        outcome.failure = outcome.failure.or_else(|| failure_message(status, rule));
        outcome.blocked = outcome
            .blocked
            .or_else(|| blocked_message(status, rule, time_in_state, deadline));
    }
    outcome
}

/// Whether any of `rules` was breached within the last `BASELINE_WINDOW`, and so would count as already failing for a
/// change made now. Also true while the samples have not been read.
pub(crate) fn is_baseline_failing(rules: &BTreeMap<String, CheckRule>, facts: &Facts, actions: &mut Actions) -> bool {
    let mut is_failing = false;
    for rule in rules.values() {
        is_failing |= match get_or_request_samples(baseline_query(rule, facts.now), facts, actions) {
            Some(result) => result.iter().flatten().any(|it| rule.threshold.is_breached_by(*it)),
            None => true,
        };
    }
    if is_failing {
        actions.requeue_within(EVALUATION_INTERVAL.unsigned_abs());
    }
    is_failing
}

/// Returns the query for the window before `started`. Prometheus keeps history, so it can run at any later time.
fn baseline_query(rule: &CheckRule, started: Timestamp) -> Query {
    Query {
        promql: rule.query.clone(),
        start: started.checked_sub(BASELINE_WINDOW).unwrap_or(started),
        end: started,
    }
}

/// Returns the result of `query`, or requests it in `actions` and returns `None` if it has not been read yet.
fn get_or_request_samples<'a>(
    query: Query,
    facts: &'a Facts,
    actions: &mut Actions,
) -> Option<&'a Result<Vec<f64>, String>> {
    let found = facts.samples.get(&query);
    actions.missing.queries.extend(found.is_none().then_some(query));
    found
}

/// Returns the stored status of a check, or a fresh one if its query or threshold has changed.
fn stored_or_new_status(all: &[CheckStatus], name: &str, rule: &CheckRule) -> CheckStatus {
    let threshold = rule.threshold.to_string();
    let is_same = |it: &&CheckStatus| it.name == name && it.query == rule.query && it.threshold == threshold;
    all.iter().find(is_same).cloned().unwrap_or_else(|| CheckStatus {
        name: name.to_owned(),
        query: rule.query.clone(),
        threshold,
        ..CheckStatus::default()
    })
}

/// Evaluates the check if it is due. The returned signal does not say whether the check passed: it is `Unconfirmed`
/// while samples are missing, `Unhealthy` after a gap in evaluations, and otherwise `Healthy`.
fn evaluate_if_due(
    status: &mut CheckStatus,
    rule: &CheckRule,
    baseline: Query,
    facts: &Facts,
    actions: &mut Actions,
) -> HealthSignal {
    let age = parse_time(status.checked_at.as_ref()).map(|at| facts.now.duration_since(at));
    if let Some(age) = age.filter(|age| *age < EVALUATION_INTERVAL) {
        actions.requeue_within((EVALUATION_INTERVAL - age).unsigned_abs());
        return HealthSignal::Healthy;
    }

    let baseline_start = baseline.start;
    let is_new = status.failed_before.is_none();
    let baseline = is_new.then(|| get_or_request_samples(baseline, facts, actions));
    let current_query = Query {
        promql: rule.query.clone(),
        start: facts.now,
        end: facts.now,
    };
    let result = match (baseline, get_or_request_samples(current_query, facts, actions)) {
        (Some(None), _) | (_, None) => return HealthSignal::Unconfirmed,
        (Some(Some(error @ Err(_))), _) => error,
        (Some(Some(Ok(baseline))), Some(result)) => {
            status.failed_before = Some(baseline.iter().any(|value| rule.threshold.is_breached_by(*value)));
            if let Some(worst) = worst_value(rule, baseline) {
                actions.baselines.insert(status.name.clone(), (baseline_start, worst));
            }
            result
        }
        (None, Some(result)) => result,
    };

    // Breaches on both sides of a gap are not consecutive.
    let has_gap = age.is_some_and(|age| age > MAX_EVALUATION_GAP);
    if has_gap {
        status.breaches = 0;
    }
    record_result(status, rule, result, facts.now);
    actions.requeue_within(EVALUATION_INTERVAL.unsigned_abs());
    if has_gap {
        HealthSignal::Unhealthy
    } else {
        HealthSignal::Healthy
    }
}

fn worst_value(rule: &CheckRule, values: &[f64]) -> Option<f64> {
    // Ignore NaN, which a ratio yields when there is no traffic.
    let values = values.iter().copied().filter(|value| !value.is_nan());
    match rule.threshold {
        Threshold::Max(_) => values.reduce(f64::max),
        Threshold::Min(_) => values.reduce(f64::min),
    }
}

fn record_result(status: &mut CheckStatus, rule: &CheckRule, result: &Result<Vec<f64>, String>, now: Timestamp) {
    let worst = worst_value(rule, result.as_deref().unwrap_or_default());
    let state = match worst {
        Some(value) if rule.threshold.is_breached_by(value) => CheckState::Breaching,
        Some(_) => CheckState::Passing,
        None if result.is_ok() => CheckState::NoData,
        None => CheckState::Error,
    };
    let has_no_result = |state| matches!(state, CheckState::NoData | CheckState::Error);
    if state == CheckState::Passing {
        let was_missing =
            has_no_result(status.state) && elapsed_or_start(&mut status.since, now) >= NO_RESULT_GRACE_PERIOD;
        let was_interrupted = was_missing || status.state == CheckState::Breaching;
        status.interruptions = status.interruptions.saturating_add(was_interrupted.into());
    }
    if state != status.state && !(has_no_result(state) && has_no_result(status.state)) {
        status.since = Some(now.to_string());
    }
    let is_breach = state == CheckState::Breaching;
    status.breaches = if is_breach {
        status.breaches.saturating_add(1)
    } else {
        0
    };
    status.value = worst.map(|value| value.to_string());
    status.error = result.as_ref().err().cloned();
    (status.state, status.checked_at) = (state, Some(now.to_string()));
}

fn describe_breach(status: &CheckStatus, rule: &CheckRule) -> String {
    let side = match rule.threshold {
        Threshold::Max(_) => "above",
        Threshold::Min(_) => "below",
    };
    let value = status.value.as_deref().unwrap_or_default();
    format!("is {value}, {side} {}", rule.threshold)
}

fn describe_check(status: &CheckStatus, problem: &str) -> String {
    format!("check {} {problem} (query: {})", status.name, status.query)
}

fn failure_message(status: &CheckStatus, rule: &CheckRule) -> Option<String> {
    let has_failed = status.breaches >= MAX_BREACHES && status.failed_before == Some(false);
    let problem = || format!("{}, {MAX_BREACHES} times in a row", describe_breach(status, rule));
    has_failed.then(|| describe_check(status, &problem()))
}

fn blocked_message(
    status: &CheckStatus,
    rule: &CheckRule,
    time_in_state: SignedDuration,
    deadline: Period,
) -> Option<String> {
    // Allow a grace period: new pods have no rate until their second scrape, and a fix takes time to show.
    let is_overdue = time_in_state > grace_period(deadline);
    let problem = match status.state {
        CheckState::Error if time_in_state >= NO_RESULT_GRACE_PERIOD => {
            format!("cannot be evaluated: {}", status.error.as_deref().unwrap_or_default())
        }
        CheckState::NoData if is_overdue => "has no data".to_owned(),
        CheckState::Breaching if status.failed_before == Some(true) && is_overdue => {
            format!("{}, and was failing before the change", describe_breach(status, rule))
        }
        CheckState::Passing if time_in_state >= to_duration(RECOVERY_PERIOD) => return None,
        _ if status.interruptions >= FLAPPING_THRESHOLD && failure_message(status, rule).is_none() => {
            "keeps breaching or losing its data, so the soak never ends".to_owned()
        }
        CheckState::Pending | CheckState::Passing | CheckState::Breaching | CheckState::NoData | CheckState::Error => {
            return None;
        }
    };
    Some(describe_check(status, &problem))
}
