//! Describes a change as edits at places, and tells whether a later value has kept, edited or dropped them
//! (`docs/adr/0043-unsettled-changes.md`).
//!
//! Replaying the log depends on these answers, so they use no parser or diff library, and changing one needs a new
//! cluster version. Every text has an outline, however malformed it is. The outline tells which setting a line is, but
//! never that two different texts are the same: what it does not record is compared as text.

mod edits;
mod fate;
mod layout;
mod moves;
mod naming;
mod outline;
mod place;
mod rules;
mod settings;
mod siblings;
mod syntax;

pub use self::edits::Edits;
pub use self::fate::Fate;
pub use self::outline::Outline;
pub use self::place::Place;
pub(crate) use self::rules::Rules;
pub use self::settings::{LineKey, Settings};
