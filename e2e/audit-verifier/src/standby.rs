//! Checks activations. An activation publishes the values of an approved standby change under a new request ID, with
//! the digest that was approved, and for no longer than that allows.

use jiff::Timestamp;

use super::event::{Event, Workflow};
use super::terms::Terms;

pub(super) struct Standby {
    pub(super) terms: Terms,
    pub(super) is_approved: bool,
    available_until: Option<Timestamp>,
}

impl Standby {
    /// The standby change that `event` submits, if any.
    pub(super) fn submitted(event: &Event, workflow: &Workflow) -> Option<Self> {
        let terms = workflow.terms.as_ref().filter(|terms| terms.standby.is_some())?;
        let availability = event.time().zip(terms.available_for);
        Some(Self {
            terms: terms.clone(),
            is_approved: workflow.state == "Approved",
            available_until: availability.and_then(|(at, period)| at.checked_add(period).ok()),
        })
    }

    pub(super) fn check_activation(
        &self,
        id: &str,
        event: &Event,
        workflow: &Workflow,
        is_by_person: bool,
        violations: &mut Vec<String>,
    ) {
        let terms = workflow.terms.as_ref();
        let period = terms.and_then(|terms| terms.expires_after);
        let rules = [
            (self.is_approved, "while it is not approved"),
            (is_by_person, "by a machine"),
            (event.time() < self.available_until, "after its availability"),
            (
                period.is_some() && period <= self.terms.expires_after,
                "for longer than was approved",
            ),
            (
                terms.is_some_and(|terms| terms.without_periods() == self.terms.without_periods()),
                "under another name or other terms",
            ),
        ];
        let broken = rules.into_iter().filter(|(is_met, _)| !is_met);
        violations.extend(broken.map(|(_, how)| format!("activates standby change {id} {how}")));
    }
}
