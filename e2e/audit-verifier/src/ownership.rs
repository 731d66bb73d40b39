//! Follows whether review is off. Only the first event can name an owner, who counts as a person until review is on.

use super::approvals::is_person;
use super::event::{Event, NODES, OPERATOR};

#[derive(Default, PartialEq, Eq)]
pub(super) enum Ownership {
    #[default]
    BeforeFirstEvent,
    /// The first event is a stub, so any user may be the owner.
    Hidden,
    Owner(String),
    ReviewIsOn,
}

impl Ownership {
    pub(super) fn on_hidden_event(&mut self) {
        if *self == Self::BeforeFirstEvent {
            *self = Self::Hidden;
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if *self == Self::BeforeFirstEvent {
            *self = named_owner(event).map_or(Self::ReviewIsOn, |owner| Self::Owner(owner.to_owned()));
        } else if turns_review_on(event) {
            *self = Self::ReviewIsOn;
        }
    }

    pub(super) fn is_by_owner(&self, event: &Event) -> bool {
        matches!(self, Self::Owner(owner) if event.principal == *owner || event.login.as_ref() == Some(owner))
    }

    pub(super) fn is_by_person(&self, event: &Event) -> bool {
        let actor = event.principal.as_str();
        let can_own = actor.starts_with("user:") && ![NODES, OPERATOR, "user:system:anonymous"].contains(&actor);
        is_person(actor) || (can_own && (*self == Self::Hidden || self.is_by_owner(event)))
    }
}

fn named_owner(event: &Event) -> Option<&str> {
    let comment = event
        .comment
        .as_deref()
        .filter(|_| event.action == "cluster.initialised")?;
    comment
        .strip_prefix("review is off: ")?
        .strip_suffix(" owns the cluster")
}

fn turns_review_on(event: &Event) -> bool {
    event.action == "namespace.updated" && event.principal == NODES && event.comment.as_deref() == Some("review is on")
}
