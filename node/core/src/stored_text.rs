//! Every sentence that apply stores: in audit events, in requests, in ledgers.
//!
//! **Released words here never change.** They are hashed into the audit chain, so a node that reworded one would replay
//! its log to another state than its peers. New words need a new function, behind a new cluster version. Every message
//! outside this module may be reworded freely.
//!
//! Audit events, steps and loosenings take a [`StoredText`]. Only this module can make one, from its own words or from a
//! text that is part of the log already. The public fields of rows are plain strings, and must be filled from one.

/// Defines a function for each sentence, whose arguments fill its placeholders.
macro_rules! sentences {
    ($($(#[$doc:meta])* $name:ident($($argument:ident: $type:ty),*) = $text:literal;)+) => {$(
        $(#[$doc])*
        pub(crate) fn $name($($argument: $type),*) -> StoredText {
            StoredText(std::fmt::format(format_args!($text)))
        }
    )+};
}

mod cluster;
mod config_maps;
mod loosenings;
pub(crate) mod marks;
mod pull_requests;
mod refusals;
mod requests;
mod rollouts;
mod sweeps;
mod webhooks;

use std::fmt;

pub(crate) use self::cluster::*;
pub(crate) use self::config_maps::*;
pub(crate) use self::loosenings::*;
pub(crate) use self::pull_requests::*;
pub(crate) use self::refusals::*;
pub(crate) use self::requests::*;
pub(crate) use self::rollouts::*;
pub(crate) use self::sweeps::*;
pub(crate) use self::webhooks::*;

/// Text that every release writes alike.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredText(String);

/// A part of a proposal or of a row that has a text, such as the cause of a failure.
pub(crate) trait HasText {
    fn text(&self) -> &str;
}

/// A part of a proposal or of a row that may have a comment.
pub(crate) trait HasComment {
    fn comment(&self) -> Option<&str>;
}

impl StoredText {
    pub(crate) fn text_of(source: &impl HasText) -> Self {
        Self(source.text().to_owned())
    }

    pub(crate) fn comment_of(source: &impl HasComment) -> Option<Self> {
        source.comment().map(|comment| Self(comment.to_owned()))
    }

    /// Appends a colon and `text`, if there is one.
    pub(crate) fn followed_by(self, text: Option<&Self>) -> Self {
        match text {
            Some(text) => Self(format!("{self}{}{text}", marks::SEPARATOR)),
            None => self,
        }
    }

    /// Appends a semicolon and `clause`, if there is one.
    pub(crate) fn with_clause(self, clause: Option<Self>) -> Self {
        match clause {
            Some(clause) => Self(format!("{self}; {clause}")),
            None => self,
        }
    }

    pub(crate) fn truncated(mut self, max_bytes: usize) -> Self {
        self.0.truncate(self.0.floor_char_boundary(max_bytes));
        self
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Joins `items` with commas.
    pub(crate) fn list(items: impl IntoIterator<Item = Self>) -> Self {
        Self(join(items, ", "))
    }
}

fn join(items: impl IntoIterator<Item = impl fmt::Display>, separator: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(separator)
}

impl fmt::Display for StoredText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl From<StoredText> for String {
    fn from(text: StoredText) -> Self {
        text.0
    }
}
