//! Why an edit is left out of a merge.

use std::fmt;

use confman_core::places::Place;
use confman_core::text::truncate;

const MAX_NAME_BYTES: usize = 200;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conflict {
    Overlap,
    /// The line has one setting, to which both sides give a new value.
    SameSetting,
    /// One side changes a line that may be the heading of the lines that the other changes.
    Heading,
    /// The edit would give this setting a value that neither side gave it.
    Misplaced(Place),
    /// Our side has this setting in another line.
    Elsewhere(Place),
    /// Our side has the added settings already, in other lines. Nothing is lost without the edit.
    Duplicate,
    Invalid,
    /// An item or block without a name has other settings in our side, and so may be another one.
    OtherItem,
}

impl fmt::Display for Conflict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Overlap => formatter.write_str("both sides change the same lines"),
            Self::SameSetting => formatter.write_str("both sides change the same setting"),
            Self::Heading => formatter.write_str("the line above the edit differs, and may be its heading"),
            Self::Misplaced(place) => write!(formatter, "a merge would set {} as neither side does", name(place)),
            Self::Elsewhere(place) => write!(formatter, "the sides have {} in different lines", name(place)),
            Self::Duplicate => formatter.write_str("both sides add the same settings in different lines"),
            Self::Invalid => formatter.write_str("a merge would break the syntax of the file"),
            Self::OtherItem => formatter.write_str("the edited item has other settings here, and may be another one"),
        }
    }
}

fn name(place: &Place) -> String {
    if place.is_empty() {
        return "a line".to_owned();
    }
    format!("{:?}", truncate(&place.to_string(), MAX_NAME_BYTES))
}
