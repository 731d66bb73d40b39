//! The rules that turn a write of a `ConfigSet` into a publish request.
//!
//! [`classify_write`] decides whether a write is a new edit, which keys it prunes, and who counts as a contributor.
//! Nodes never run these rules: admission applies them and stamps the result, and the plugin previews it.
//!
//! A `ConfigSet` lists all of its values, so an edit also requests whatever earlier, unpublished edits have changed. If
//! Ada changes one key and Bob changes another before hers is published, Bob's request contains both, and Ada is a
//! *contributor* who cannot approve it. If Bob sets her key back, she no longer is; `ReplacedValues` records what is
//! needed to tell.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{ConfigKey, Timestamp};
use crate::publish_request::{PublishingOptions, RequestSpec};
use crate::setting_name::{to_shown, to_stored};
use crate::text::truncate;
use crate::value::ConfigValue;

/// Longest part of a request's name taken from the `ConfigSet`, leaving space for the nonce suffix.
const MAX_PREFIX_CHARS: usize = 200;

/// Limits what [`ReplacedValues`] adds to the object for each author.
const MAX_REPLACED_KEYS: usize = 20;

pub type KeyValues = BTreeMap<ConfigKey, ConfigValue>;

/// For each author of unpublished edits, the keys that they changed, each with the digest of its value before any of those
/// edits, or no text if it had none. An author is left out if that does not describe all that they did.
pub type ReplacedValues = BTreeMap<String, BTreeMap<String, String>>;

/// A `ConfigSet` that is being written.
pub struct NewConfigSet<'a> {
    pub values: KeyValues,
    pub options: PublishingOptions,
    pub prune: bool,
    /// The dropped keys that stay live in spite of `prune`.
    pub leftovers: &'a [String],
    pub reason: Option<&'a str>,
    pub on_behalf_of: &'a [String],
    /// The value of the resubmit annotation. Changing it makes the write a new edit, even if nothing else changed.
    pub resubmit: Option<&'a str>,
}

/// The `ConfigSet` that a write replaces. Its values and options are `None` if they are invalid.
pub struct StoredConfigSet<'a> {
    pub name: &'a str,
    pub values: Option<KeyValues>,
    pub options: Option<PublishingOptions>,
    pub prune: bool,
    pub leftovers: Vec<String>,
    pub resubmit: Option<&'a str>,
    pub last_edit: Option<StoredEdit<'a>>,
    pub status: ReportedStatus<'a>,
}

/// The last edit that admission stamped on a `ConfigSet`.
pub struct StoredEdit<'a> {
    pub nonce: &'a str,
    pub author: &'a String,
    pub contributors: &'a [String],
    pub replaced: &'a ReplacedValues,
    pub deletes: &'a [String],
    /// The edit's options, or `None` if they are invalid.
    pub options: Option<PublishingOptions>,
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
#[expect(
    clippy::large_enum_variant,
    reason = "there is one for each write, and it is not stored"
)]
pub enum SetWrite {
    /// Nothing relevant changed, so the last edit stays current.
    Unchanged,
    /// The set lists nothing, and does not prune.
    Empty,
    Edit(NewEdit),
}

/// A new edit: the parts of its publish request other than the `ConfigSet`'s values.
#[derive(Clone, Default)]
pub struct NewEdit {
    pub deletes: Vec<String>,
    pub leftovers: Vec<String>,
    pub reason: Option<String>,
    /// The authors besides the user who writes the edit. Like that user, they cannot approve it.
    pub contributors: Vec<String>,
    pub replaced: ReplacedValues,
    pub options: PublishingOptions,
}

#[derive(Clone, Copy, Debug)]
pub enum EditError {
    /// No longer returned: a `ConfigSet` may have a `publishAt` that has passed.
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

    /// The keys of unpublished edits that `new` still requests with another value than they had before. An author without
    /// any has no part in `new`.
    fn still_replaced(&self, new: &NewConfigSet<'_>, deletes: &[String]) -> ReplacedValues {
        let unpublished = self.unpublished_edit().map(|edit| edit.replaced.clone());
        let mut replaced = unpublished.unwrap_or_default();
        for keys in replaced.values_mut() {
            keys.retain(|name, before| {
                let value = ConfigKey::parse(name).ok().and_then(|key| new.values.get(&key));
                value.map_or_else(|| deletes.contains(name), |it| it.digest().to_string() != *before)
            });
        }
        replaced
    }

    fn prunes_like(&self, new: &NewConfigSet<'_>) -> bool {
        self.prune == new.prune && self.leftovers == new.leftovers
    }

    /// The keys that writing `new` changes, as in [`ReplacedValues`]. `None` if the write does something else.
    fn replaced_by(&self, new: &NewConfigSet<'_>) -> Option<BTreeMap<String, String>> {
        let has_same_options = self.options == Some(new.options) && self.prunes_like(new);
        let old = self.values.as_ref().filter(|_| has_same_options)?;
        let mut replaced = BTreeMap::new();
        let keys = old.keys().chain(new.values.keys());
        for key in keys.filter(|key| old.get(*key) != new.values.get(*key)) {
            let mut earlier = self.unpublished_edit().into_iter().flat_map(|it| it.replaced.values());
            let first = earlier.find_map(|changed| changed.get(key.as_str())).cloned();
            let before = first.or_else(|| old.get(key).map(|value| value.digest().to_string()));
            replaced.insert(key.as_str().to_owned(), before.unwrap_or_default());
        }
        (!replaced.is_empty()).then_some(replaced)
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
            // Compare the specs too, because an edit's options change by themselves once `publishAt` passes.
            let changes_options = self.options != Some(new.options) && open.options != Some(edit.options);
            changes_options || !new.on_behalf_of.iter().all(is_known)
        });
        let becomes_permanent =
            self.options.is_some_and(|it| it.expires_after.is_some()) && new.options.expires_after.is_none();
        // The same values still need a request if they stop being temporary, if a change of `prune` alters what is
        // deleted, if the author asks for one, or if the open request must be replaced.
        self.values.as_ref() == Some(&new.values)
            && !becomes_permanent
            && (self.prunes_like(new) || deleted.eq(&edit.deletes))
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
) -> Result<SetWrite, EditError> {
    let published = stored.map_or_default(|stored| stored.status.published_keys);
    let listed = new.values.keys().map(ConfigKey::as_str);
    let deletes = keys_to_prune(
        new.prune,
        published,
        listed.chain(new.leftovers.iter().map(String::as_str)),
    );
    let (authors, replaced) = stored.map_or_default(|stored| track_authors(stored, new, &deletes, username));
    let others: BTreeSet<_> = authors
        .iter()
        .chain(new.on_behalf_of)
        .filter(|name| *name != username)
        .collect();
    let edit = NewEdit {
        options: new.options.without_past_schedule(now),
        deletes,
        leftovers: new.leftovers.to_vec(),
        reason: request_reason(stored, new),
        contributors: others.into_iter().cloned().collect(),
        replaced,
    };
    if stored.is_some_and(|stored| stored.is_unchanged_by(new, &edit)) {
        return Ok(SetWrite::Unchanged);
    }
    // A set that prunes needs an author even so, since it may take over the keys of a deleted set.
    if new.values.is_empty() && !new.prune {
        return Ok(SetWrite::Empty);
    }
    check_key_count(new.values.len() + edit.deletes.len())?;
    if edit.contributors.len() > RequestSpec::MAX_ON_BEHALF_OF {
        return Err(EditError::TooManyContributors(edit.contributors.len()));
    }
    Ok(SetWrite::Edit(edit))
}

/// Returns the authors of unpublished edits who still have a part in `new`, and what they and `username` have replaced.
fn track_authors(
    stored: &StoredConfigSet<'_>,
    new: &NewConfigSet<'_>,
    deletes: &[String],
    username: &str,
) -> (BTreeSet<String>, ReplacedValues) {
    let mut replaced = stored.still_replaced(new, deletes);
    let mut authors: BTreeSet<String> = stored.unpublished_authors().cloned().collect();
    authors.retain(|name| !replaced.get(name).is_some_and(BTreeMap::is_empty));

    let earlier = replaced.remove(username);
    // An earlier author without a record did something that keys cannot describe. A record of this write alone would
    // let them drop out of the contributors once it is reverted.
    let is_tracked = earlier.is_some() || !authors.contains(username);
    if let Some(mut keys) = stored.replaced_by(new).filter(|_| is_tracked) {
        keys.extend(earlier.unwrap_or_default());
        replaced.insert(username.to_owned(), keys);
    }
    // Nothing tells which keys a person in `onBehalfOf` wrote.
    replaced.retain(|name, keys| (1..=MAX_REPLACED_KEYS).contains(&keys.len()) && !new.on_behalf_of.contains(name));
    (authors, replaced)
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
