//! A rejection on its way out of the rules, with the words to store if no caller waits for it.
//!
//! When a scheduled, expiring or standby change is refused, its request keeps the reason. That is never the rejection's
//! message, which a later release may reword.

use crate::outcome::Rejection;
use crate::stored_text::{self, StoredText};
use crate::unsettled::{Cause, Unsettled};

pub(crate) struct Refusal {
    pub(crate) rejection: Rejection,
    stored: Option<Box<StoredText>>,
}

impl From<Rejection> for Refusal {
    fn from(rejection: Rejection) -> Self {
        Self {
            rejection,
            stored: None,
        }
    }
}

impl Refusal {
    /// A refusal with its own words for the caller. The other constructors give the caller the stored ones.
    pub(crate) fn new(rejection: Rejection, stored: StoredText) -> Self {
        Self {
            rejection,
            stored: Some(Box::new(stored)),
        }
    }

    pub(crate) fn invalid_field(field: &str, detail: StoredText) -> Self {
        let stored = stored_text::invalid_field(field, &detail);
        let (field, detail) = (field.to_owned(), detail.into());
        Self::new(Rejection::InvalidField { field, detail }, stored)
    }

    pub(crate) fn undo_unavailable(stored: StoredText) -> Self {
        let detail = stored.to_string();
        Self::new(Rejection::UndoUnavailable { detail }, stored)
    }

    pub(crate) fn rollout_refused(stored: StoredText) -> Self {
        let detail = stored.to_string();
        Self::new(Rejection::RolloutRefused { detail }, stored)
    }

    /// Refuses a command because `change` is in its way.
    pub(crate) fn unsettled(change: &Unsettled, problem: StoredText) -> Self {
        let rejection = change.refuse(&problem);
        Self::new(rejection, problem.followed_by(Some(&describe_unsettled(change))))
    }

    pub(crate) fn is_verdict_outdated(&self) -> bool {
        self.rejection == Rejection::VerdictOutdated
    }

    /// Returns the reason that a request keeps.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "only a few rejections can occur when publishing"
    )]
    pub(crate) fn into_stored_text(self) -> StoredText {
        if let Some(stored) = self.stored {
            return *stored;
        }
        match &self.rejection {
            Rejection::ValidationFailed { violations } => {
                let each = violations
                    .iter()
                    .map(|it| stored_text::violation(&it.keyword, &it.pointer));
                stored_text::violates_schema(&StoredText::list(each))
            }
            Rejection::WarningsDenied { warnings } => {
                let each = warnings.iter().map(|it| stored_text::warning(&it.code, &it.key));
                stored_text::warnings_denied(&StoredText::list(each))
            }
            Rejection::BreaksReaders { warnings } => {
                let each = warnings.iter().map(|it| stored_text::warning(&it.code, &it.key));
                stored_text::breaks_readers(&StoredText::list(each))
            }
            Rejection::FinalKey { key, ancestor } => stored_text::key_is_final(key, ancestor),
            Rejection::NotSealed { key, .. } => stored_text::key_became_secret(key),
            Rejection::NameTaken { path } => stored_text::path_became_namespace(path),
            _ => stored_text::no_longer_allowed(),
        }
    }
}

/// The stored counterpart of [`Unsettled::describe`].
pub(crate) fn describe_unsettled(Unsettled { change, cause }: &Unsettled) -> StoredText {
    let (name, path, id) = (change.name(), &change.namespace, change.id());
    match cause {
        Cause::Temporary(end) if change.is_activation() => stored_text::is_active_standby(&name, path, *end, &id),
        Cause::Temporary(end) => stored_text::is_temporary(&name, path, *end, &id),
        Cause::Rollout(rollout) if change.has_failed() => stored_text::has_failed_in(&name, path, rollout, &id),
        Cause::Rollout(rollout) => stored_text::has_not_finished(&name, path, rollout, &id),
    }
}
