//! The two sides of a promotion, and what it changes.

use std::collections::BTreeMap;

use confman_api::ids::ConfigKey;
use confman_api::promotion::PromotionSourceView;
use confman_api::value::ConfigValue;

use crate::change::view::EffectiveView;
use crate::contexts::Context;
use crate::text::{excerpt, shown_keys};

/// How much of the reason the names of keys may take.
const MAX_NAMED_KEYS_CHARS: usize = 200;

pub(super) struct Sides {
    pub(super) from_context: Context,
    pub(super) from: EffectiveView,
    pub(super) to_context: Context,
    pub(super) to: EffectiveView,
    pub(super) crosses_clusters: bool,
}

pub(super) struct Selection {
    /// The target's new values. `None` deletes a key.
    pub(super) changes: BTreeMap<ConfigKey, Option<ConfigValue>>,
    /// What applications have instead of those of the target's values that have failed.
    pub(super) last_good: BTreeMap<ConfigKey, ConfigValue>,
    pub(super) source: PromotionSourceView,
    /// What reviewers must know about some of the keys.
    pub(super) caveat: Option<String>,
}

/// Returns `text` with the names of `keys`, if there are any.
pub(super) fn caveat(text: &str, keys: &[ConfigKey]) -> Option<String> {
    (!keys.is_empty()).then(|| format!("{text} ({})", excerpt(&shown_keys(keys), MAX_NAMED_KEYS_CHARS)))
}
