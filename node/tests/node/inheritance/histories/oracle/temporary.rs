//! Follows activations and temporary values, and checks that each ends, is replaced, or has a recorded failure.

use std::collections::BTreeSet;

use confman_core::outcome::Outcome;

use super::super::action::{Action, PUBLISHERS};
use super::super::model::{KEYS, PATHS};
use super::{CheckResult, Oracle, RequestContent, Step, Write, request_id};

impl Oracle {
    /// Returns the requests that have a temporary value in effect or beneath a later change.
    pub(in super::super) fn temporary_requests(&self) -> Vec<String> {
        let mut ids: BTreeSet<_> = self.temporary.values().map(|(id, _)| id).collect();
        let standing = self.standing.values().flatten().filter(|change| change.is_temporary());
        ids.extend(standing.map(|change| &change.request));
        ids.into_iter().cloned().collect()
    }

    /// Moves the end of a known activation, and returns whether `step` has extended one.
    pub(super) fn record_extension(&mut self, step: &Step<'_>) -> bool {
        if let Action::Activate(_, _, period) = step.action
            && let Some(id) = request_id(step.outcome)
            && let Some(activation) = self.requests.get_mut(&id)
            && let Some(end) = activation.expires_at()
            && let RequestContent::Values(submission, _) = &mut activation.subject
            && let Some(duration) = &mut submission.options.expires_after
        {
            *duration += end.max(step.now + *period) - end;
            return true;
        }
        false
    }

    /// Tracks an activation as an expiring request with the values and approvals of its standby change.
    pub(super) fn record_activation(&mut self, step: &Step<'_>) -> CheckResult {
        let Action::Activate(standby, person, period) = step.action else {
            return Ok(());
        };
        let mut activation = self.requests[standby].clone();
        let options = activation.options();
        ensure!(
            options.is_standby && PUBLISHERS.contains(person),
            "{person} may not activate it"
        );
        ensure!(
            Some(*period) <= options.expires_after,
            "it was approved for a shorter time"
        );
        if let RequestContent::Values(submission, _) = &mut activation.subject {
            submission.options.is_standby = false;
            submission.options.expires_after = Some(*period);
        }
        self.requests
            .insert(request_id(step.outcome).expect("an activation"), activation);
        Ok(())
    }

    /// Records how each new version came about.
    pub(super) fn record_writes(&mut self, step: &Step<'_>) {
        let id = request_id(step.outcome).unwrap_or_default();
        let request = self.requests.get(&id);
        let write = Write {
            is_by_temporary_request: request.is_some_and(|it| it.expires_at().is_some()),
        };
        for (path, key) in PATHS.into_iter().flat_map(|path| KEYS.map(|key| (path, key))) {
            let version = step.after.entry(path, key).version;
            if version != step.before.entry(path, key).version {
                self.writes.insert((path, key, version), write);
            }
        }
    }

    /// Checks that a request whose time is over has no value left after the leader's step, or has recorded why.
    pub(super) fn check_expiry(&mut self, step: &Step<'_>) -> CheckResult {
        if let Action::PublishDue(id) = step.action
            && self.requests[id].expires_at().is_some_and(|end| end <= step.now)
            && self.temporary_requests().contains(id)
        {
            let has_failure = matches!(step.outcome, Outcome::Request(request) if request.failure().is_some());
            ensure!(
                has_failure,
                "a temporary value outlasts its time without a recorded failure"
            );
            self.count("expiry records a failure");
        }
        Ok(())
    }
}
