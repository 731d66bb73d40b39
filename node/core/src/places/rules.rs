//! The switch between today's comparison of values and the one that replays logs of cluster version 7.

use crate::cluster_version::Feature;
use crate::state::StateView;

/// The directives whose order counted in cluster version 7.
const LEGACY_ORDERED_DIRECTIVES: [&str; 9] = [
    "allow",
    "deny",
    "rewrite",
    "return",
    "if",
    "http-request",
    "http-response",
    "tcp-request",
    "use_backend",
];

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Layout does not count, order counts only in lists and among a few directives, and unnamed items are told apart by
    /// their position.
    Legacy,
    #[default]
    Current,
}

impl Rules {
    pub(crate) fn of<V: StateView>(view: &V) -> Result<Self, V::Error> {
        let is_current = view.has(Feature::ChangedLines)?;
        Ok(if is_current { Self::Current } else { Self::Legacy })
    }
}

pub(super) fn is_legacy_ordered_directive(name: &str) -> bool {
    let first_word = name.split(' ').next().unwrap_or(name);
    name.starts_with("location ~") || LEGACY_ORDERED_DIRECTIVES.contains(&first_word)
}
