//! Finds the merged pull requests behind a request, reading no further back than needed.
//!
//! The manifest is the `ConfigSet` that the repository's files render to at one commit. The baseline is the request
//! together with the values that it would replace. Pull requests cover a request if their changes of the manifest
//! account for all of it, and a `Coverage` maps each one that is needed, by its index among the candidates, to its
//! keys.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use confman_core::pull_request::{
    Baseline, Coverage, MAX_PULL_REQUESTS, Manifest, ManifestChange, MergedPullRequest, Uncovered,
};
use serde::{Deserialize, Serialize};

use super::error::{CheckError, Result};
use super::forge::{Change, PullRequest, Repository};
use crate::time::now;

/// The most closed pull requests that one check reads.
const MAX_LISTED: usize = 500;
/// How long the forge's lists get to catch up before a failed search is believed.
const SETTLING_MS: i64 = 3 * 60_000;
/// How long a failed search is believed then. A pull request can be marked as merged without moving the branch.
const REUSE_MS: i64 = 10 * 60_000;

/// A search that found no evidence, and that would read the same pages again while the branch and the request stay.
#[derive(Serialize, Deserialize)]
struct FailedSearch {
    first_at: Timestamp,
    last_at: Timestamp,
    /// Pull requests of which one has unknown pushers, or why none cover the request.
    result: std::result::Result<Vec<MergedPullRequest>, String>,
}

impl FailedSearch {
    fn is_reusable(&self, now: Timestamp) -> bool {
        let [first, last, now] = [self.first_at, self.last_at, now].map(Timestamp::as_millis);
        last - first >= SETTLING_MS && (0..REUSE_MS).contains(&(now - last))
    }
}

/// Returns the manifest at the tip of the branch, and the pull requests that account for the request.
pub(super) async fn find_pull_requests(
    repository: &Repository<'_>,
    baseline: &Baseline,
) -> Result<(Manifest, Vec<MergedPullRequest>)> {
    let (tip, manifest) = repository.read_tip().await?;
    // The request must equal the manifest at the tip. That rules out a part of a change, and one that Git has replaced.
    if let Err(difference) = baseline.check_manifest(&manifest) {
        let (missing, source) = (repository.missing_files(&tip).await?, repository.source);
        return Err(CheckError::NotCovered(if missing.is_empty() {
            baseline.explain(&Uncovered::Manifest(difference), source, None)
        } else {
            format!(
                "{difference}, and {} is not on {}; if it was renamed or is misspelled, correct workflow.pullRequests.files, \
                 which keeps the approvals, or review the request in Confman",
                missing.join(", "),
                source.branch
            )
        }));
    }
    // An open request is checked again and again. A failed search is remembered for this tip and this baseline, so that
    // the same pages are not read each time. A successful one returns early, and is not remembered.
    let key = format!("search at {tip} for {}", Digest::of(format!("{baseline:?}").as_bytes()));
    let result = match repository.recall::<FailedSearch>(&key) {
        Some(failed) if failed.is_reusable(now()) => failed.result,
        failed => {
            let result = match search(repository, baseline, &manifest).await {
                Ok(pulls) if pulls.iter().all(|pull| pull.pushers.is_some()) => return Ok((manifest, pulls)),
                Err(CheckError::NotCovered(reason)) => Err(reason),
                other => Ok(other?),
            };
            let failed = FailedSearch {
                first_at: failed.map_or_else(now, |failed| failed.first_at),
                last_at: now(),
                result,
            };
            repository.remember(&key, &failed);
            failed.result
        }
    };
    Ok((manifest, result.map_err(CheckError::NotCovered)?))
}

/// Finds the pull requests that cover the request, and reads the writers and reviews of only those.
async fn search(
    repository: &Repository<'_>,
    baseline: &Baseline,
    manifest: &Manifest,
) -> Result<Vec<MergedPullRequest>> {
    let mut candidates = Vec::new();
    let coverage = walk_back(repository, baseline, manifest, &mut candidates).await?;
    if coverage.len() > MAX_PULL_REQUESTS {
        let reason = format!("the change comes from more than {MAX_PULL_REQUESTS} pull requests; review it in Confman");
        return Err(CheckError::NotCovered(reason));
    }
    let mut selected = Vec::new();
    for (index, (_, pull, change)) in candidates.into_iter().enumerate() {
        if coverage.contains_key(&index) {
            selected.push(repository.describe(&pull, change).await?);
        }
    }
    Ok(selected)
}

/// Adds the pull requests that changed the manifest to `candidates`, newest first, until they cover the request.
async fn walk_back(
    repository: &Repository<'_>,
    baseline: &Baseline,
    manifest: &Manifest,
    candidates: &mut Vec<(Timestamp, PullRequest, Change)>,
) -> Result<Coverage> {
    let cover = |candidates: &[(Timestamp, PullRequest, Change)]| {
        let changes: Vec<(Timestamp, &ManifestChange)> =
            candidates.iter().map(|(at, _, change)| (*at, &change.diff)).collect();
        baseline.find_coverage(manifest, &changes)
    };
    let mut coverage = cover(candidates);

    let (mut pages, mut order) = (
        repository.closed_pull_requests(),
        MergeOrder::new(baseline.merged_after()),
    );
    while !order.is_complete() {
        if order.seen.len() >= MAX_LISTED {
            return Err(CheckError::NotCovered(format!(
                "the {MAX_LISTED} most recently updated closed pull requests do not cover the request, and no more are read; \
                 review it in Confman"
            )));
        }

        order.add_page(pages.next().await?.unwrap_or_default(), pages.has_next());
        // Pull requests with the same merge time are added together, before the coverage is tested.
        while let Some((merged_at, pulls)) = order.pop_newest() {
            let known = candidates.len();
            for pull in pulls {
                let change = repository
                    .change(&pull)
                    .await
                    .map_err(|error| match (error, &coverage) {
                        (CheckError::NotCovered(reason), Err(uncovered)) => {
                            CheckError::NotCovered(format!("{uncovered}; in pull request {}, {reason}", pull.number))
                        }
                        (error, _) => error,
                    })?;
                candidates.extend(change.map(|change| (merged_at, pull, change)));
            }

            if candidates.len() > known {
                coverage = cover(candidates);
            }
            if let Ok(coverage) = coverage {
                return Ok(coverage);
            }
        }
    }

    match coverage {
        Ok(coverage) => Ok(coverage),
        Err(why) => Err(CheckError::NotCovered(
            Box::pin(explain(repository, baseline, &why, candidates)).await?,
        )),
    }
}

/// Explains `why` with the newest pull request that changed its key, which may be one that no longer counts.
async fn explain(
    repository: &Repository<'_>,
    baseline: &Baseline,
    why: &Uncovered,
    candidates: &[(Timestamp, PullRequest, Change)],
) -> Result<String> {
    let has_key = |change: &Change| why.key().is_some_and(|key| change.diff.values.contains_key(key));
    let known = candidates.iter().find(|(_, _, change)| has_key(change));
    let last = known.map(|(at, pull, change)| (pull.number, *at, &change.diff));
    if last.is_none() && why.key().is_some() {
        let mut pulls = repository.closed_pull_requests().next().await?.unwrap_or_default();
        pulls.sort_by_key(|pull| Reverse(pull.merged_at));
        for pull in pulls {
            if let Some(at) = pull.merged_at
                && let Ok(Some(change)) = repository.change(&pull).await
                && has_key(&change)
            {
                return Ok(baseline.explain(why, repository.source, Some((pull.number, at, &change.diff))));
            }
        }
    }
    Ok(baseline.explain(why, repository.source, last))
}

/// Turns a list that is sorted by update time into one by merge time. A merge is an update, so a pull request that is
/// not listed yet was merged no later than the last listed one was updated.
struct MergeOrder {
    /// Only pull requests that were merged after this time can count for the request.
    merged_after: Timestamp,
    /// Every pull request that was merged after this time has been listed.
    listed_after: Timestamp,
    seen: BTreeSet<u32>,
    /// The merged pull requests that are listed but not returned yet, by merge time.
    waiting: BTreeMap<Timestamp, Vec<PullRequest>>,
}

impl MergeOrder {
    fn new(merged_after: Timestamp) -> Self {
        Self {
            merged_after,
            listed_after: Timestamp::from_millis(i64::MAX),
            seen: BTreeSet::new(),
            waiting: BTreeMap::new(),
        }
    }

    fn is_complete(&self) -> bool {
        self.listed_after <= self.merged_after
    }

    fn add_page(&mut self, page: Vec<PullRequest>, has_next: bool) {
        for pull in page {
            self.listed_after = pull.updated_at;
            // An update during the walk shifts the pages, which repeats an item.
            if self.seen.insert(pull.number)
                && let Some(merged_at) = pull.merged_at.filter(|at| *at > self.merged_after)
            {
                self.waiting.entry(merged_at).or_default().push(pull);
            }
        }
        if !has_next {
            self.listed_after = self.merged_after;
        }
    }

    /// Removes the pull requests with the latest merge time, once no unlisted one can be as new.
    fn pop_newest(&mut self) -> Option<(Timestamp, Vec<PullRequest>)> {
        let newest = self.waiting.last_entry()?;
        (*newest.key() > self.listed_after).then(|| newest.remove_entry())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_search_is_reused_for_ten_minutes_once_it_has_failed_for_three() {
        let minute = |minutes: i64| Timestamp::from_millis(minutes * 60_000);
        for (last, now, expected) in [
            (0, 5, false),
            (2, 3, false),
            (3, 4, true),
            (3, 12, true),
            (3, 13, false),
            (3, 2, false),
        ] {
            let failed = FailedSearch {
                first_at: minute(0),
                last_at: minute(last),
                result: Err(String::new()),
            };
            assert_eq!(failed.is_reusable(minute(now)), expected, "{last} {now}");
        }
    }

    #[test]
    fn merge_order_waits_until_no_newer_merge_can_follow() {
        let mut order = MergeOrder::new(Timestamp::from_millis(20_000));
        // Each item is a number, a merge time and an update time.
        for (page, expected, is_complete) in [
            (vec![(1, Some(30), 90), (2, None, 80), (3, Some(70), 70)], vec![], false),
            (
                vec![(3, Some(70), 70), (4, Some(70), 70), (5, Some(60), 65)],
                vec![vec![3, 4]],
                false,
            ),
            (vec![(6, Some(20), 40), (7, Some(15), 15)], vec![vec![5], vec![1]], true),
        ] {
            let example = |(number, merged_at, updated_at)| PullRequest::example(number, merged_at, updated_at);
            order.add_page(page.into_iter().map(example).collect(), true);
            let groups = std::iter::from_fn(|| order.pop_newest());
            let numbers: Vec<Vec<_>> = groups
                .map(|(_, pulls)| pulls.iter().map(|it| it.number).collect())
                .collect();
            assert_eq!((numbers, order.is_complete()), (expected, is_complete));
        }
    }
}
