//! Urgent, expiring and standby changes, with their activations and expiries.

use super::super::action::{Action, EDITOR, MACHINE, PUBLISHERS, ROOT_ADMINS, Submission};
use super::{Generator, MINUTE};

impl Generator {
    /// Adds random options. Urgency is likeliest during a freeze, and from an admin, who may then pass it.
    pub(super) fn with_options(&mut self, mut submission: Submission) -> Submission {
        let is_frozen = self.state.is_frozen(submission.namespace, self.now);
        submission.options.is_urgent = self.chance(if is_frozen { 70 } else { 10 });
        if submission.options.is_urgent && self.chance(70) {
            submission.by = ROOT_ADMINS[0];
        }
        if self.chance(25) {
            submission.options.expires_after = Some(self.pick(&[MINUTE, 5 * MINUTE]));
            submission.options.is_standby = submission.publish_at.is_none() && self.chance(35);
        }
        submission
    }

    /// Activates a standby change once or twice, sometimes for too long or without the right to, and may end it early.
    pub(super) fn activate(&mut self, id: &str) {
        for _ in 0..self.pick(&[1, 1, 2]) {
            let people: &[_] = if self.chance(90) {
                &PUBLISHERS
            } else {
                &[EDITOR, MACHINE]
            };
            let (person, period) = (self.pick(people), self.pick(&[MINUTE, MINUTE, 5 * MINUTE]));
            self.perform(&Action::Activate(id.to_owned(), person, period));
            self.interrupt(30);
        }
        if self.chance(40) {
            self.perform(&Action::End(id.to_owned()));
        }
    }

    /// Sometimes proposes to take back a temporary value, whether or not its time is over.
    pub(super) fn propose_expiry(&mut self) {
        let ids = self.oracle.temporary_requests();
        if !ids.is_empty() && self.chance(20) {
            let id = self.pick(&ids);
            self.perform(&Action::PublishDue(id));
        }
    }

    /// Lets the time of every temporary value run out, so that the oracle sees what becomes of each.
    pub(super) fn expire_all(&mut self) {
        self.can_interrupt = false;
        self.now += 5 * MINUTE;
        for id in self.oracle.temporary_requests() {
            let outcome = self.perform(&Action::PublishDue(id));
            assert!(outcome.is_some(), "seed {}: an expiry was refused", self.seed);
        }
    }
}
