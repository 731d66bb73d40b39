//! The rules that turn a write of a `ConfigSet` into a publish request.
//!
//! [`classify_write`] decides whether a write is a new edit, which keys it prunes, and who counts as a contributor.
//! Nodes never run these rules: admission applies them and stamps the result, and the plugin previews it.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{ConfigKey, Timestamp};
use crate::publish_request::{RequestSpec, Terms};
use crate::setting_name::{to_shown, to_stored};
use crate::text::truncate;
use crate::value::ConfigValue;

/// Longest part of a request's name taken from the `ConfigSet`, leaving space for the nonce suffix.
const MAX_PREFIX_CHARS: usize = 200;

pub type KeyValues = BTreeMap<ConfigKey, ConfigValue>;

/// A `ConfigSet` that is being written.
pub struct NewConfigSet<'a> {
    pub values: KeyValues,
    pub terms: Terms,
    pub prune: bool,
    pub reason: Option<&'a str>,
    pub on_behalf_of: &'a [String],
    /// The value of the resubmit annotation. Changing it makes the write a new edit, even if nothing else changed.
    pub resubmit: Option<&'a str>,
}

/// The `ConfigSet` that a write replaces. Its values and terms are `None` if they are invalid.
pub struct StoredConfigSet<'a> {
    pub name: &'a str,
    pub values: Option<KeyValues>,
    pub terms: Option<Terms>,
    pub prune: bool,
    pub resubmit: Option<&'a str>,
    pub last_edit: Option<StoredEdit<'a>>,
    pub status: ReportedStatus<'a>,
}

/// The last edit that admission stamped on a `ConfigSet`.
pub struct StoredEdit<'a> {
    pub nonce: &'a str,
    pub author: &'a String,
    pub contributors: &'a [String],
    pub deletes: &'a [String],
    /// The edit's terms, or `None` if they are invalid.
    pub terms: Option<Terms>,
}

/// What the operator last reported about a `ConfigSet`.
#[derive(Default)]
pub struct ReportedStatus<'a> {
    /// Name of the request that `is_request_closed` describes.
    pub request: Option<&'a str>,
    pub is_request_closed: bool,
    /// Nonce of the last published edit.
    pub published_edit: Option<&'a str>,
    pub published_keys: &'a [String],
    pub drifted_keys: &'a [String],
}

/// What a write of a `ConfigSet` amounts to.
pub enum WriteKind {
    /// Nothing relevant changed, so the last edit stays current.
    Unchanged,
    /// There is nothing to publish or delete.
    Empty,
    Edit(NewEdit),
}

/// A new edit: the parts of its publish request other than the `ConfigSet`'s values.
#[derive(Default)]
pub struct NewEdit {
    pub deletes: Vec<String>,
    pub reason: Option<String>,
    /// The authors besides the user who writes the edit. Like that user, they cannot approve it.
    pub contributors: Vec<String>,
    pub terms: Terms,
}

#[derive(Clone, Copy, Debug)]
pub enum EditError {
    PastSchedule(Timestamp),
    TooManyKeys(usize),
    TooManyContributors(usize),
}

impl StoredConfigSet<'_> {
    fn unpublished_edit(&self) -> Option<&StoredEdit<'_>> {
        let edit = self.last_edit.as_ref();
        edit.filter(|edit| Some(edit.nonce) != self.status.published_edit)
    }

    fn unpublished_authors(&self) -> impl Iterator<Item = &String> {
        let edit = self.unpublished_edit().into_iter();
        edit.flat_map(|edit| edit.contributors.iter().chain([edit.author]))
    }

    /// Returns the last edit if its request can still be published.
    fn open_edit(&self) -> Option<&StoredEdit<'_>> {
        let edit = self.unpublished_edit()?;
        // Right after an edit, the status still describes the previous request.
        let name = request_name(self.name, edit.nonce);
        let is_current = self.status.request.is_none_or(|request| request == name);
        (!(is_current && self.status.is_request_closed)).then_some(edit)
    }

    /// Returns whether writing `new` needs no new publish request. `edit` is the edit that the write would otherwise
    /// create.
    fn is_unchanged_by(&self, new: &NewConfigSet<'_>, edit: &NewEdit) -> bool {
        let deleted = self.last_edit.iter().flat_map(|last| last.deletes);
        let is_resubmitted = new.resubmit.is_some() && new.resubmit != self.resubmit;
        let replaces_open_request = self.open_edit().is_some_and(|open| {
            // An author who is new in `onBehalfOf` could still approve the open request, so it must be replaced.
            let is_known = |name| self.unpublished_authors().any(|author| author == name);
            // Compare the specs too, because an edit's terms change by themselves once `publishAt` passes.
            let changes_terms = self.terms != Some(new.terms) && open.terms != Some(edit.terms);
            changes_terms || !new.on_behalf_of.iter().all(is_known)
        });
        let becomes_permanent =
            self.terms.is_some_and(|it| it.expires_after.is_some()) && new.terms.expires_after.is_none();
        self.values.as_ref() == Some(&new.values)
            && !becomes_permanent
            && (self.prune == new.prune || deleted.eq(&edit.deletes))
            && !is_resubmitted
            && !replaces_open_request
    }
}

/// Classifies the write of `new` over `stored` by `username`: as unchanged, as empty, or as a new edit.
pub fn classify_write(
    stored: Option<&StoredConfigSet<'_>>,
    new: &NewConfigSet<'_>,
    username: &str,
    now: Timestamp,
) -> Result<WriteKind, EditError> {
    let published = stored.map(|stored| stored.status.published_keys).unwrap_or_default();
    let authors = stored.into_iter().flat_map(StoredConfigSet::unpublished_authors);
    let others: BTreeSet<_> = authors
        .chain(new.on_behalf_of)
        .filter(|name| *name != username)
        .collect();
    let edit = NewEdit {
        terms: request_terms(stored.and_then(|stored| stored.terms), new.terms, now)?,
        deletes: keys_to_prune(new.prune, published, new.values.keys().map(ConfigKey::as_str)),
        reason: request_reason(stored, new),
        contributors: others.into_iter().cloned().collect(),
    };
    if stored.is_some_and(|stored| stored.is_unchanged_by(new, &edit)) {
        return Ok(WriteKind::Unchanged);
    }
    if new.values.is_empty() && edit.deletes.is_empty() {
        return Ok(WriteKind::Empty);
    }
    check_key_count(new.values.len() + edit.deletes.len())?;
    if edit.contributors.len() > RequestSpec::MAX_ON_BEHALF_OF {
        return Err(EditError::TooManyContributors(edit.contributors.len()));
    }
    Ok(WriteKind::Edit(edit))
}

/// Rejects an edit with more `keys`, listed and pruned together, than one request can have.
pub fn check_key_count(keys: usize) -> Result<(), EditError> {
    if keys > RequestSpec::MAX_KEYS {
        return Err(EditError::TooManyKeys(keys));
    }
    Ok(())
}

/// With `prune`, returns the keys that the set has published and no longer lists in either spelling.
pub fn keys_to_prune<'a>(prune: bool, published: &[String], listed: impl Iterator<Item = &'a str>) -> Vec<String> {
    if !prune {
        return Vec::new();
    }
    let listed: BTreeSet<_> = listed.map(to_stored).collect();
    published
        .iter()
        .filter(|key| !listed.contains(key.as_str()))
        .cloned()
        .collect()
}

/// Returns `publishAt` if it has passed and is left over from an earlier write. Edits ignore such a time.
pub fn expired_schedule(stored: Terms, new: Terms, now: Timestamp) -> Option<Timestamp> {
    new.past_schedule(now).filter(|at| stored.publish_at == Some(*at))
}

/// Returns the terms of a request created at `now`.
pub fn request_terms(stored: Option<Terms>, mut new: Terms, now: Timestamp) -> Result<Terms, EditError> {
    if stored.is_some_and(|stored| expired_schedule(stored, new, now).is_some()) {
        new.publish_at = None;
    }
    new.past_schedule(now)
        .map_or(Ok(new), |at| Err(EditError::PastSchedule(at)))
}

/// Returns the drifted keys that an edit would reset although it does not touch their values.
pub fn overwritten_keys<'a>(drifted: &'a [String], before: &KeyValues, after: &KeyValues) -> Vec<&'a str> {
    let is_unedited = |key: &&str| {
        ConfigKey::parse(key).is_ok_and(|key| after.contains_key(&key) && after.get(&key) == before.get(&key))
    };
    drifted.iter().map(String::as_str).filter(is_unedited).collect()
}

/// Builds the request's reason for reviewers. If the edit would overwrite drifted keys, the reason starts with a list
/// of them, since the author may not have meant to overwrite them.
fn request_reason(stored: Option<&StoredConfigSet<'_>>, new: &NewConfigSet<'_>) -> Option<String> {
    let keys = stored.and_then(|set| {
        Some(overwritten_keys(
            set.status.drifted_keys,
            set.values.as_ref()?,
            &new.values,
        ))
    });
    let Some(keys) = keys.filter(|keys| !keys.is_empty()) else {
        return new.reason.map(str::to_owned);
    };
    let keys = truncate(&to_shown(&keys.join(", ")), 512);
    let reason = new.reason.unwrap_or_default();
    let text = format!("[overwrites changes from elsewhere: {keys}] {reason}");
    Some(truncate(text.trim_end(), RequestSpec::MAX_REASON_BYTES))
}

/// The name of the `PublishRequest` object for the edit with `nonce` of the `ConfigSet` named `set`.
pub fn request_name(set: &str, nonce: &str) -> String {
    let prefix: String = set.chars().take(MAX_PREFIX_CHARS).collect();
    let suffix: String = nonce.chars().take(8).collect();
    format!("{}-{suffix}", prefix.trim_end_matches(['.', '-']))
}
