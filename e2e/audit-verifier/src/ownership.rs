//! Follows whether review is off. Only the first event can turn it off, by naming an owner, who counts as a person.
//! Until review is on, the nodes can name a successor.

use super::approvals::is_person;
use super::event::{Event, NODES, OPERATOR};

#[derive(Default, PartialEq, Eq)]
pub(super) enum Ownership {
    #[default]
    BeforeFirstEvent,
    /// The first event is a stub and no successor was named, so any user may be the owner.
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

    /// Returns the violation, if `event` is one.
    pub(super) fn on_event(&mut self, event: &Event) -> Option<&'static str> {
        if *self == Self::BeforeFirstEvent {
            let owner = named_owner(event).filter(|_| event.action == "cluster.initialised");
            *self = owner.map_or(Self::ReviewIsOn, |owner| Self::Owner(owner.to_owned()));
        } else if event.action == "namespace.updated" && event.principal == NODES {
            if event.comment.as_deref() == Some("review is on") {
                *self = Self::ReviewIsOn;
            } else if let Some(successor) = named_owner(event).filter(|_| event.namespace == "/") {
                if *self == Self::ReviewIsOn {
                    return Some("names an owner while review is on");
                }
                *self = Self::Owner(successor.to_owned());
            }
        }
        None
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
    let rest = event.comment.as_deref()?.strip_prefix("review is off: ")?;
    rest.strip_suffix(" owns the cluster")
}
