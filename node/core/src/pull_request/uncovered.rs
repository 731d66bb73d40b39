//! Why pull requests do not cover a request. The sentences name keys but never values.

use std::fmt;

use super::facts::ManifestChange;
use crate::ids::{ConfigKey, Timestamp};

/// The newest merged pull request that changed a key: its number, when it was merged, and what it changed.
pub type LastChange<'a> = (u32, Timestamp, &'a ManifestChange);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Uncovered {
    /// How the request differs from the files.
    Manifest(String),
    Options,
    /// The key has another value than its last pull request gave it.
    DirectPush(ConfigKey),
    NoPullRequest(ConfigKey),
    /// The key was written outside Git after a pull request that would lead to its value.
    Overwritten(ConfigKey),
    /// The key's pull requests start from another value than the live one.
    OtherBase(ConfigKey),
    Rejected(ConfigKey),
}

impl Uncovered {
    pub const fn key(&self) -> Option<&ConfigKey> {
        match self {
            Self::Manifest(_) | Self::Options => None,
            Self::DirectPush(key)
            | Self::NoPullRequest(key)
            | Self::Overwritten(key)
            | Self::OtherBase(key)
            | Self::Rejected(key) => Some(key),
        }
    }
}

impl fmt::Display for Uncovered {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Manifest(difference) => formatter.write_str(difference),
            Self::Options => {
                formatter.write_str("no merged pull request has the current prune, undoWindow, autoUndo and publishAt")
            }
            Self::DirectPush(key) => write!(formatter, "{key} was changed on the branch without a pull request"),
            Self::NoPullRequest(key) => write!(formatter, "no newly merged pull request changes {key}"),
            Self::Overwritten(key) => write!(
                formatter,
                "{key} was written in Confman after its pull request was merged"
            ),
            Self::OtherBase(key) => write!(
                formatter,
                "the live value of {key} is not the one that its pull request replaced"
            ),
            Self::Rejected(key) => write!(
                formatter,
                "the change of {key} was rejected after its pull request was merged"
            ),
        }
    }
}
