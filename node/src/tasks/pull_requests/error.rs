//! Why a check found no evidence.
//!
//! A message is stored in the log whenever it differs from the last one, so it must not contain anything of the moment,
//! such as a time. It never quotes a credential or a response body.

use confman_core::publish_request::PullRequestCheck;
use confman_core::text::truncate;

pub(super) const TIMED_OUT: &str = "did not answer in time";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CheckError {
    /// A sentence that says why the request needs ordinary review.
    NotCovered(String),
    /// Completes a sentence that starts with the forge's name.
    Unavailable(String),
    NotFound,
    TooLarge,
}

pub(super) type Result<T> = std::result::Result<T, CheckError>;

impl CheckError {
    pub(super) fn unavailable(predicate: impl Into<String>) -> Self {
        Self::Unavailable(predicate.into())
    }

    pub(super) fn into_check(self, forge: &str) -> PullRequestCheck {
        let limit = PullRequestCheck::MAX_MESSAGE_BYTES;
        let predicate = match &self {
            Self::NotCovered(reason) => return PullRequestCheck::NotCovered(truncate(reason, limit)),
            Self::Unavailable(predicate) => predicate,
            Self::NotFound => {
                "does not find a commit or pull request; the credentials must be able to read the repository's \
                 contents and pull requests"
            }
            Self::TooLarge => {
                return PullRequestCheck::NotCovered("a response of the forge is too large to read".to_owned());
            }
        };
        PullRequestCheck::ForgeUnavailable(truncate(&format!("forge {forge} {predicate}"), limit))
    }
}

/// Turns `NotFound` into `None`.
pub(super) fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(CheckError::NotFound) => Ok(None),
        other => other.map(Some),
    }
}
