//! Describes what a new value has left of an earlier change, for warnings and for the notes beside a diff.

use std::collections::BTreeMap;

use confman_core::places::{Edits, Fate, Place};
use confman_core::value::{ConfigValue, ValueType};

/// Leaves room in a warning for the command that follows the places.
const MAX_NAMED_BYTES: usize = 400;

/// The places of an earlier change that a value has not dropped.
#[derive(Default)]
pub(crate) struct Remains {
    pub(crate) is_kept: bool,
    pub(crate) kept: Vec<Place>,
    pub(crate) edited: Vec<Place>,
}

impl Remains {
    /// Finds where `value` is closer to `edits` than the `good` value is. What applications already have does not count.
    pub(crate) fn find(edits: &Edits, value: Option<&ConfigValue>, good: Option<&ConfigValue>) -> Self {
        let mut remains = Self::default();
        let is_structured = value.is_some_and(has_places);
        let delivered: BTreeMap<_, _> = edits.fates_in(good).into_iter().collect();
        for (place, fate) in edits.fates_in(value) {
            if good.is_some() && Some(&fate) <= delivered.get(&place) {
                continue;
            }
            remains.is_kept |= fate == Fate::Kept;
            let named = (is_structured && place != Place::default()).then_some(place);
            match fate {
                Fate::Kept => remains.kept.extend(named),
                Fate::Edited => remains.edited.extend(named),
                Fate::Dropped => {}
            }
        }
        remains
    }
}

/// Returns false for a scalar, which either repeats an earlier change or replaces it altogether.
pub(crate) fn has_places(value: &ConfigValue) -> bool {
    value.value_type() == ValueType::Json || value.canonical_bytes().contains(&b'\n')
}

/// Formats ` (at a, b)`, with a count of the places that do not fit, or nothing if there are none.
pub(crate) fn at_places<'p>(places: impl IntoIterator<Item = &'p Place>) -> String {
    let mut places = places.into_iter().filter(|place| **place != Place::default());
    let (mut names, mut bytes) = (Vec::new(), 0);
    while let Some(place) = places.next() {
        let name = place.to_string();
        bytes += name.len() + ", ".len();
        if bytes > MAX_NAMED_BYTES {
            names.push(format!("{} not listed", places.count() + 1));
            break;
        }
        names.push(name);
    }
    if names.is_empty() {
        String::new()
    } else {
        format!(" (at {})", names.join(", "))
    }
}
