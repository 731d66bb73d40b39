//! Decides whether merged pull requests account for everything that a request changes. Every refusal is a sentence for
//! the request's status, and names keys but never values.
//!
//! The manifest is the `ConfigSet` as it stands in Git, and the candidates are merged pull requests that changed it.
//! For example, `pool` is 10 and a request sets it to 30. Pull requests from 10 to 20 and from 20 to 30 cover that
//! together. If the step to 20 was pushed directly, no reviewer saw it, and the request is not covered. `options` are the
//! publishing options and `prune`, which reviewers must have seen too.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::facts::{Manifest, ManifestChange, ManifestOptions};
use super::uncovered::{LastChange, Uncovered};
use crate::digest::Digest;
use crate::entry::Version;
use crate::ids::{ConfigKey, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, RejectedValue, UsedPullRequests};
use crate::publish_request::{Operation, PublishRequest, PublishingOptions, RequestedChange};
use crate::review_rules::PullRequestSource;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::text::truncate;
use crate::value::ConfigValue;

/// How long before a request's submission a pull request may have been merged: 30 days.
const MAX_AGE_MS: i64 = 30 * 24 * 3600 * 1000;

/// For each pull request that a request rests on, its index among the candidates and the keys that it accounts for.
pub type Coverage = BTreeMap<usize, BTreeSet<ConfigKey>>;

/// A candidate pull request: when it was merged, and what it changed.
type Candidate<'a> = (Timestamp, &'a ManifestChange);

/// A request's *baseline*: what it asks for and would replace, as far as pull requests must account for them.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// Every value that the request lists, including unchanged ones. A key that it deletes is absent.
    values: BTreeMap<ConfigKey, Digest>,
    /// The keys that the request changes or deletes, each with the state that it replaces.
    changes: BTreeMap<ConfigKey, KeyBaseline>,
    options: PublishingOptions,
    submitted_at: Timestamp,
    /// Earlier pull requests are too old, were used by a published request, or predate `workflow.pullRequests`.
    merged_after: Timestamp,
    /// The values that reviewers have rejected, and when the setting was turned on.
    used: UsedPullRequests,
}

#[derive(Clone, Copy, Debug)]
struct KeyBaseline {
    /// The value that the request replaces, ignoring temporary changes. `None` if the key has no value.
    live: Option<Digest>,
    /// When the key was last written other than through a pull request. An earlier pull request does not count, or it
    /// could repeat a change that was undone.
    written_at: Option<Timestamp>,
    /// Whether an undo wrote the live value.
    is_undone: bool,
}

impl Baseline {
    /// Reads the baseline of `request`, which is in `namespace`. The inner error says why no pull request can cover it.
    pub fn load<V: StateView>(
        view: &V,
        request: &PublishRequest,
        namespace: &ConfigNamespace,
    ) -> Result<Result<Self, String>, V::Error> {
        let Some(spec) = request.spec() else {
            return Ok(Err("pull requests never approve governance changes".to_owned()));
        };
        if let Some(reason) = request.changes().find_map(|change| ineligible_reason(&change)) {
            return Ok(Err(reason));
        }
        let (mut changes, mut from_pull_request) = (BTreeMap::new(), BTreeMap::new());
        for change in request.effective_changes() {
            let base = before_temporary_changes(view, request, &change)?;
            let (is_from_git, is_undone) = match base.as_ref().and_then(|base| base.request_id.as_ref()) {
                Some(id) => origin_of(view, id, &mut from_pull_request)?,
                None => (false, false),
            };
            let baseline = KeyBaseline {
                live: base.as_ref().and_then(|base| base.digest),
                written_at: base.filter(|_| !is_from_git).map(|base| base.published_at),
                is_undone,
            };
            changes.insert(change.key.clone(), baseline);
        }
        let submitted_at = request.steps.first().map_or_default(|step| step.at);
        let oldest = Timestamp::from_millis(submitted_at.as_millis().saturating_sub(MAX_AGE_MS));
        let values = request
            .changes()
            .filter_map(|change| Some((change.key.clone(), change.value?.digest())));
        Ok(Ok(Self {
            values: values.collect(),
            changes,
            options: spec.options,
            submitted_at,
            merged_after: namespace.pull_requests_merged_after.unwrap_or(oldest).max(oldest),
            used: namespace.used_pull_requests(),
        }))
    }

    /// Only pull requests that were merged after this time can count.
    pub const fn merged_after(&self) -> Timestamp {
        self.merged_after
    }

    /// Checks that the request is the `manifest` at the tip of the branch. That rules out a part of a change, and a
    /// change that Git has replaced since.
    pub fn check_manifest(&self, manifest: &Manifest) -> Result<(), String> {
        self.find_difference(manifest)
            .map_or(Ok(()), |difference| Err(difference.into()))
    }

    pub(crate) fn find_difference(&self, manifest: &Manifest) -> Option<StoredText> {
        let mut keys = self.values.keys().chain(manifest.values.keys());
        if let Some(key) = keys.find(|key| self.values.get(*key) != manifest.values.get(*key)) {
            return Some(stored_text::value_differs_from_branch(key));
        }
        if self.normalize(manifest.options).request != self.options {
            return Some(stored_text::terms_differ_from_branch());
        }
        let deleted = self.changes.keys().find(|key| !self.values.contains_key(*key));
        deleted
            .filter(|_| !manifest.options.prune)
            .map(stored_text::branch_does_not_prune)
    }

    /// Finds the `candidates` that together make the request's change, or says what they leave uncovered.
    ///
    /// The candidates must include every pull request that changed the manifest since the oldest of them.
    pub fn cover(&self, manifest: &Manifest, candidates: &[Candidate<'_>]) -> Result<Coverage, String> {
        self.find_coverage(manifest, candidates).map_err(|why| why.to_string())
    }

    /// Like [`Self::cover`], with an error for [`Self::explain`].
    ///
    /// There are four steps. Each changed key must lead from its live value to the requested one through pull requests.
    /// Reviewers must have seen the options. Whatever else those pull requests changed must still be in the manifest, or
    /// have been replaced by another pull request. And none of their values may have been rejected since they were
    /// merged.
    pub fn find_coverage(&self, manifest: &Manifest, candidates: &[Candidate<'_>]) -> Result<Coverage, Uncovered> {
        self.check_manifest(manifest).map_err(Uncovered::Manifest)?;
        let mut newest_first: Vec<(usize, Candidate<'_>)> = candidates.iter().copied().enumerate().collect();
        newest_first.retain(|(_, (merged_at, _))| *merged_at > self.merged_after);
        newest_first.sort_by_key(|(_, (merged_at, _))| Reverse(*merged_at));
        let mut coverage = Coverage::new();
        for (key, baseline) in &self.changes {
            for index in trace_key(key, *baseline, self.values.get(key).copied(), &newest_first)? {
                coverage.entry(index).or_default().insert(key.clone());
            }
        }
        let options = self.normalize(manifest.options);
        let has_options = |change: &ManifestChange| self.normalize(change.options_after) == options;
        let mut covering = newest_first.iter().filter(|(index, _)| coverage.contains_key(index));
        if !covering.all(|(_, (_, change))| has_options(change)) {
            // The reviewers of some values saw other options, so those of the options answer for every key.
            let mut changes = newest_first.iter().map(|(index, (_, change))| (*index, *change));
            let last = changes.find(|(_, change)| change.options_before != change.options_after);
            let (index, _) = last
                .filter(|(_, change)| has_options(change))
                .ok_or(Uncovered::Options)?;
            coverage.insert(index, self.changes.keys().cloned().collect());
        }
        cover_replaced_values(manifest, &newest_first, &mut coverage)?;
        for (_, (merged_at, change)) in newest_first.iter().filter(|(index, _)| coverage.contains_key(index)) {
            if let Some(rejected) = self.used.rejected.iter().find(|it| uses_up(it, *merged_at, change)) {
                return Err(Uncovered::Rejected(rejected.key.clone()));
            }
        }
        Ok(coverage)
    }

    /// The keys that the request changes, and that have the requested value in `manifest`.
    pub fn keys_from(&self, manifest: &Manifest) -> BTreeSet<ConfigKey> {
        let keys = self.changes.keys();
        keys.filter(|key| self.values.get(*key) == manifest.values.get(*key))
            .cloned()
            .collect()
    }

    /// Whether `manifest` has the live value of `key`, which the request changes.
    pub fn is_live_in(&self, manifest: &Manifest, key: &ConfigKey) -> bool {
        let value = manifest.values.get(key).copied();
        self.changes.get(key).is_some_and(|it| it.live == value)
    }

    /// Whether the requested value of `key` was rejected, or the key was written outside Git, since `pushed_at`.
    pub fn is_overruled(&self, key: &ConfigKey, pushed_at: Timestamp) -> bool {
        let (value, mut rejected) = (self.values.get(key).copied(), self.used.rejected.iter());
        self.changes.get(key).is_some_and(|it| it.written_at >= Some(pushed_at))
            || rejected.any(|it| it.key == *key && it.value == value && it.at >= pushed_at)
    }

    /// Adds the files, the cause and the remedy to `why`. `last` is about the key of `why`, and may be of any age.
    pub fn explain(&self, why: &Uncovered, source: &PullRequestSource, last: Option<LastChange<'_>>) -> String {
        let pull = last.map_or_else(
            || "its pull request".to_owned(),
            |(number, _, _)| format!("pull request {number}"),
        );

        let is_undone = why
            .key()
            .and_then(|key| self.changes.get(key))
            .is_some_and(|it| it.is_undone);
        let sets_value = |(_, _, change): &LastChange<'_>| {
            let own = why
                .key()
                .and_then(|key| Some((change.values.get(key)?, self.values.get(key))));
            own.is_some_and(|(own, requested)| own.after.as_ref() == requested)
        };
        let age = |at: Timestamp| self.submitted_at.as_millis().saturating_sub(at.as_millis());

        let cause = match (why, last.filter(sets_value).map(|(_, merged_at, _)| merged_at)) {
            (Uncovered::Manifest(_), _) => {
                "the request is from another commit or an edit, or a file that changes it is not in \
                workflow.pullRequests.files; sync the branch, correct the files"
                    .to_owned()
            }
            (Uncovered::Options, _) => "they were pushed directly; change them in a pull request".to_owned(),
            (Uncovered::Rejected(_), _) => format!("a rejection uses up {pull}; revert it and open a new one"),
            (Uncovered::DirectPush(_), _) => format!("a direct push followed {pull}; revert the push"),
            (Uncovered::NoPullRequest(_), None) => {
                "it was pushed directly; revert the push and open a pull request".to_owned()
            }

            (Uncovered::OtherBase(_), _) if is_undone => format!(
                "Git still had a value that was undone when {pull} changed it; \
                revert to the live value in Git and open a new pull request"
            ),
            _ if is_undone => format!("the change of {pull} was undone, and Git still has it; revert it in Git"),
            (Uncovered::Overwritten(_), _) => {
                format!("{pull} would overwrite a later change; put the live value into Git")
            }
            (Uncovered::OtherBase(_), _) => format!(
                "a direct push or a change outside Git came before {pull}; put the live \
                value into Git and open a new pull request"
            ),

            (Uncovered::NoPullRequest(_), Some(at)) if age(at) >= MAX_AGE_MS => {
                format!("{pull} was merged over 30 days ago; revert it and open a new one")
            }
            (Uncovered::NoPullRequest(_), Some(at)) if Some(at) <= self.used.enabled_at => format!(
                "{pull} was merged before \
                workflow.pullRequests was set to this branch; revert it and open a new one"
            ),
            (Uncovered::NoPullRequest(_), Some(_)) => format!(
                "{pull} was used up by an earlier request, and counts only once; \
                revert it and open a new one"
            ),
        };

        let (files, branch) = (truncate(&source.files.join(", "), 256), &source.branch);
        format!("{why} ({files} on {branch}): {cause}, or review the request in Confman")
    }

    /// The keys that `change` removes with `prune` set, and that the request does not delete. Its reviewers did not
    /// approve leaving them live.
    pub(crate) fn unpruned_keys<'a>(
        &'a self,
        manifest: &'a Manifest,
        change: &'a ManifestChange,
    ) -> impl Iterator<Item = &'a ConfigKey> {
        let keys = change.values.keys().filter(|_| manifest.options.prune);
        keys.filter(|key| !self.values.contains_key(*key) && !self.changes.contains_key(*key))
    }

    /// Drops a `publishAt` that had passed at submission, as admission does.
    fn normalize(&self, mut options: ManifestOptions) -> ManifestOptions {
        options.request = options.request.without_past_schedule(self.submitted_at);
        options
    }
}

/// Loads the base of `change`, looking past temporary versions and those that ended one.
fn before_temporary_changes<V: StateView>(
    view: &V,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<Version>, V::Error> {
    let (namespace, key) = (&request.namespace, change.key);
    let mut base = view.permanent_version(namespace, key, change.base_version)?;
    // An expiry or undo writes a version under the same request as the temporary one before it. Taken for the base, it
    // would look like a write outside Git, which rules out all earlier pull requests.
    while let Some(version) = &base {
        let previous = view.version(namespace, key, version.number - 1)?;
        let ended = previous.filter(|it| it.request_id == version.request_id);
        let Some(expiry) = ended.and_then(|it| it.expiry) else {
            break;
        };
        let earlier = view.version(namespace, key, expiry.returns_to)?;
        // 0 means that the key had no value. Any other version is missing because retention has dropped it.
        if earlier.is_none() && expiry.returns_to > 0 {
            break;
        }
        base = earlier;
    }
    Ok(base)
}

/// Whether a rejection came after a pull request that makes the same change.
fn uses_up(rejected: &RejectedValue, merged_at: Timestamp, change: &ManifestChange) -> bool {
    merged_at <= rejected.at
        && change
            .values
            .get(&rejected.key)
            .is_some_and(|it| it.after == rejected.value)
}

fn ineligible_reason(change: &RequestedChange<'_>) -> Option<String> {
    let key = change.key;
    if change.value.and_then(ConfigValue::protection).is_some() {
        return Some(format!("{key} is a secret, and pull requests never approve those"));
    }
    (change.operation == Operation::Rollback).then(|| format!("pull requests never approve a rollback, as of {key}"))
}

/// Returns whether the versions that name request `id` came from its pull requests, and whether from its undo.
fn origin_of<V: StateView>(
    view: &V,
    id: &RequestId,
    cache: &mut BTreeMap<RequestId, (bool, bool)>,
) -> Result<(bool, bool), V::Error> {
    if let Some(known) = cache.get(id) {
        return Ok(*known);
    }
    let request = view.request(id)?;
    let result = request.map_or((false, false), |it| {
        (it.evidence().is_some() && it.undone.is_none(), it.undone.is_some())
    });
    cache.insert(id.clone(), result);
    Ok(result)
}

/// Adds the pull requests that replaced a part of what those in `coverage` changed. Without that, taking one key back
/// would publish the rest of a change that was approved only as a whole.
fn cover_replaced_values(
    manifest: &Manifest,
    newest_first: &[(usize, Candidate<'_>)],
    coverage: &mut Coverage,
) -> Result<(), Uncovered> {
    let covering = newest_first.iter().filter(|(index, _)| coverage.contains_key(index));
    let mut unchecked: Vec<_> = covering.map(|(_, (_, change))| *change).collect();
    while let Some(change) = unchecked.pop() {
        for (key, own) in &change.values {
            let value = manifest.values.get(key).copied();
            if own.after == value {
                continue;
            }
            // The manifest no longer has this pull request's value, so the last pull request that changed the key must
            // have produced the current one. Several can share the same merge time.
            let changing = || {
                newest_first
                    .iter()
                    .filter(|(_, (_, other))| other.values.contains_key(key))
            };
            let newest = changing().next().map(|(_, (merged_at, _))| *merged_at);
            let (index, (_, last)) = changing()
                .take_while(|(_, (merged_at, _))| Some(*merged_at) == newest)
                .find(|(_, (_, other))| other.values.get(key).is_some_and(|it| it.after == value))
                .ok_or_else(|| Uncovered::DirectPush(key.clone()))?;
            if !coverage.contains_key(index) {
                unchecked.push(*last);
            }
            coverage.entry(*index).or_default().insert(key.clone());
        }
    }
    Ok(())
}

/// Follows `key` back from the `requested` value to the live one, and returns the pull requests on the way.
fn trace_key(
    key: &ConfigKey,
    baseline: KeyBaseline,
    requested: Option<Digest>,
    newest_first: &[(usize, Candidate<'_>)],
) -> Result<Vec<usize>, Uncovered> {
    let changes = newest_first.iter();
    let changes =
        changes.filter_map(|(index, (merged_at, change))| Some((*index, *merged_at, change.values.get(key)?)));
    let (mut remaining, too_old): (Vec<_>, Vec<_>) = changes.partition(|(_, at, _)| Some(*at) > baseline.written_at);
    let (mut value, mut chain) = (requested, Vec::new());
    while let Some(&(_, newest, _)) = remaining.first() {
        // A merge queue merges several pull requests within one second, so their order follows from their content.
        let mut tied = remaining.iter().take_while(|(_, merged_at, _)| *merged_at == newest);
        let position = tied.position(|(_, _, change)| change.after == value);
        let position = position.ok_or_else(|| Uncovered::DirectPush(key.clone()))?;
        let (index, _, change) = remaining.remove(position);
        chain.push(index);
        value = change.before;
        if value == baseline.live {
            return Ok(chain);
        }
    }
    // The chain never reached the live value. Either a write outside Git came after a pull request, or no pull request
    // changed the key, or the oldest one started from another value.
    Err(if !too_old.is_empty() {
        Uncovered::Overwritten(key.clone())
    } else if chain.is_empty() {
        Uncovered::NoPullRequest(key.clone())
    } else {
        Uncovered::OtherBase(key.clone())
    })
}
