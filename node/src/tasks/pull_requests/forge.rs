//! Reads a repository on a forge. Gitea's API follows GitHub's, so most of this is shared, and `github` and `gitea`
//! hold the differences.

mod api;
mod cache;
mod client;
mod credentials;
mod files;
mod gitea;
mod github;
mod model;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::identity::{Forge, ForgeKind};
use confman_core::pull_request::{ForgeReview, ForgeUser, Manifest, ManifestChange, MergedPullRequest, ReviewDecision};
use confman_core::review_rules::PullRequestSource;
use parking_lot::Mutex;

use self::api::{Api, Pages};
use self::cache::Cache;
use self::client::Client;
pub(super) use self::model::PullRequest;
use self::model::{Account, ChangedFile, Commit, Id, ObjectId, Refs};
use super::error::{CheckError, Result, optional};
use crate::egress::EgressProxy;
use crate::telemetry::metrics::Metrics;

/// Pull requests are large objects and slow to list, and the first few usually suffice.
const PULL_REQUESTS_PER_PAGE: usize = 25;
/// GitHub lists no more commits of a pull request, and does not say that it left some out.
const MAX_COMMITS: usize = 250;

/// The connections to the cluster's forges.
pub(crate) struct Forges {
    secrets_dir: Option<PathBuf>,
    proxy: Option<EgressProxy>,
    metrics: Metrics,
    clients: Mutex<BTreeMap<String, Arc<Client>>>,
    cache: Cache,
}

impl Forges {
    pub(crate) fn new(secrets_dir: Option<PathBuf>, proxy: Option<EgressProxy>, metrics: Metrics) -> Self {
        Self {
            secrets_dir,
            proxy,
            metrics,
            clients: Mutex::default(),
            cache: Cache::default(),
        }
    }

    /// Logs in, and checks that the repository's name still belongs to the pinned ID.
    pub(super) async fn open<'a>(&'a self, forge: &Forge, source: &'a PullRequestSource) -> Result<Repository<'a>> {
        let client = self.client(forge)?;
        let credentials = credentials::read(self.secrets_dir.as_deref(), forge).await?;
        let api = Api::new(client, credentials, source, &self.cache);
        let (name, pinned) = (&source.repository, source.repository_id);
        let found: Id = optional(api.get("", &[]).await)?.ok_or_else(|| {
            CheckError::unavailable(format!(
                "does not find repository {name}; correct workflow.pullRequests.repository, or give the forge's \
                 credentials read access to it"
            ))
        })?;
        if found.id != pinned {
            return Err(CheckError::NotCovered(format!(
                "repository {name} has ID {}, but workflow.pullRequests.repositoryId is {pinned}; correct the ID \
                 only if this is the repository that you mean, and otherwise the name",
                found.id
            )));
        }
        Ok(Repository { api, source })
    }

    fn client(&self, forge: &Forge) -> Result<Arc<Client>> {
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(&forge.name).filter(|client| client.connects_to(forge)) {
            return Ok(Arc::clone(client));
        }
        let client = Arc::new(Client::new(forge, self.proxy.as_ref(), self.metrics.clone())?);
        clients.insert(forge.name.clone(), Arc::clone(&client));
        Ok(client)
    }
}

/// What a pull request changed in the manifest, at its last commit.
pub(super) struct Change {
    commit: ObjectId,
    pub(super) diff: ManifestChange,
}

pub(super) struct Repository<'a> {
    api: Api<'a>,
    source: &'a PullRequestSource,
}

impl Repository<'_> {
    pub(super) async fn manifest_at_tip(&self) -> Result<Manifest> {
        let branch = &self.source.branch;
        let tip = optional(self.resolve(&format!("heads/{branch}")).await)?.ok_or_else(|| {
            CheckError::NotCovered(format!(
                "branch {branch} is not in {}; correct workflow.pullRequests.branch, or give the forge's credentials \
                 read access to the repository's contents",
                self.source.repository
            ))
        })?;
        files::read_manifest(&self.api, self.source, &tip).await
    }

    /// The closed pull requests, most recently updated first. Older Gitea versions ignore the filter by branch.
    pub(super) fn closed_pull_requests(&self) -> Pages<'_, PullRequest> {
        let branch = self.source.branch.as_str();
        let query: &[_] = match self.api.kind() {
            ForgeKind::Github => &[
                ("state", "closed"),
                ("base", branch),
                ("sort", "updated"),
                ("direction", "desc"),
            ],
            ForgeKind::Gitea => &[("state", "closed"), ("base_branch", branch), ("sort", "recentupdate")],
        };
        self.api.pages("pulls", query, PULL_REQUESTS_PER_PAGE)
    }

    /// Returns what the merged `pull` changed in the manifest on the branch; `None` if nothing.
    pub(super) async fn change(&self, pull: &PullRequest) -> Result<Option<Change>> {
        let is_into_branch = pull.base.name == self.source.branch && pull.base.is_in(self.source.repository_id);
        if !is_into_branch || !self.may_touch_files(pull).await? {
            return Ok(None);
        }
        let commit = match self.api.kind() {
            ForgeKind::Github => ObjectId::parse(&pull.head.sha)?,
            // Gitea's `head.sha` may follow the branch after the merge.
            ForgeKind::Gitea => {
                let name = format!("pull/{}/head", pull.number);
                self.api.memoize(&name, self.resolve(&name)).await?
            }
        };
        let base = match self.api.kind() {
            ForgeKind::Github => self.merge_base(pull, &commit, &commit).await?,
            ForgeKind::Gitea => pull.recorded_base()?,
        };
        let diff = self.diff(&base, &commit).await?;
        Ok((!diff.is_empty()).then_some(Change { commit, diff }))
    }

    /// Reads who wrote, pushed to and reviewed the merged `pull`.
    pub(super) async fn describe(&self, pull: &PullRequest, change: Change) -> Result<MergedPullRequest> {
        let history = async {
            match self.api.kind() {
                ForgeKind::Github => github::read_history(&self.api, pull, self.source.repository_id).await,
                ForgeKind::Gitea => gitea::read_history(&self.api, pull, self.source.repository_id).await,
            }
        };
        let (mut history, committers) = tokio::try_join!(history, self.committers(pull, &change.commit))?;
        history.reviews.sort_by_key(|(review, _)| review.submitted_at);
        let mut reviews = Vec::<ForgeReview>::new();
        for (mut review, commit) in history.reviews.into_iter().rev() {
            let is_latest = reviews.iter().all(|later| later.user.id != review.user.id);
            if let Some(commit) = commit.filter(|_| is_latest && review.decision == ReviewDecision::Approved) {
                review.change = self.reviewed_change(pull, &change, &commit).await?;
            }
            reviews.push(review);
        }
        reviews.reverse();
        Ok(MergedPullRequest {
            number: pull.number,
            commit: change.commit.into(),
            merge_commit: pull.merge_commit()?.into(),
            merged_at: pull.merged_at.unwrap_or_default(),
            change: change.diff,
            author: Account::to_user(pull.user.as_ref()),
            pushers: history.pushers.map(distinct),
            committers,
            retargeted_at: history.retargeted_at,
            reviews,
        })
    }

    /// Resolves `refs/NAME`. The endpoints that take a short name would also accept a tag.
    async fn resolve(&self, name: &str) -> Result<ObjectId> {
        let path = match self.api.kind() {
            ForgeKind::Github => format!("git/ref/{name}"),
            ForgeKind::Gitea => format!("git/refs/{name}"),
        };
        let refs: Refs = self.api.get(&path, &[]).await?;
        refs.find(&format!("refs/{name}")).ok_or(CheckError::NotFound)
    }

    /// Looks at one page of changed files. For a larger pull request, comparing the manifests is cheaper.
    async fn may_touch_files(&self, pull: &PullRequest) -> Result<bool> {
        let path = format!("pulls/{}/files", pull.number);
        let listing = async {
            let mut pages = self.api.pages::<ChangedFile>(&path, &[], usize::MAX);
            match pages.next().await {
                Err(CheckError::TooLarge) => Ok(None),
                page => Ok(page?.filter(|files| !files.is_empty() && !pages.has_next())),
            }
        };
        let touches = |file: &ChangedFile| self.source.files.iter().any(|path| file.has_path(path));
        let files = self.api.memoize(&path, listing).await?;
        Ok(files.is_none_or(|files| files.iter().any(touches)))
    }

    /// Finds where `commit` left the branch as it was before the merge. Afterwards, the branch may contain `commit`.
    async fn merge_base(&self, pull: &PullRequest, last: &ObjectId, commit: &ObjectId) -> Result<ObjectId> {
        let finding = async {
            let merge_commit = pull.merge_commit()?;
            let branch = if merge_commit == *last {
                // After a fast-forward, the first parent may belong to the pull request.
                pull.recorded_base()?
            } else {
                let path = format!("git/commits/{merge_commit}");
                let merged: Commit = self.api.get(&path, self.commit_query()).await?;
                merged.parents.into_iter().next().ok_or(CheckError::NotFound)?.sha
            };
            match self.api.kind() {
                ForgeKind::Github => github::merge_base(&self.api, &branch, commit).await,
                ForgeKind::Gitea => gitea::merge_base(&self.api, &branch, commit).await,
            }
        };
        let key = format!("merge base of {commit} in {}", pull.number);
        self.api.memoize(&key, finding).await
    }

    async fn diff(&self, base: &ObjectId, commit: &ObjectId) -> Result<ManifestChange> {
        let read = |commit| files::read_manifest(&self.api, self.source, commit);
        let (before, after) = tokio::join!(read(base), read(commit));
        Ok(ManifestChange::between(&before?, &after?))
    }

    /// The digest of the change that a reviewer saw at `commit`; `None` if that is gone or was no valid manifest.
    async fn reviewed_change(&self, pull: &PullRequest, merged: &Change, commit: &ObjectId) -> Result<Option<Digest>> {
        if *commit == merged.commit {
            return Ok(Some(merged.diff.digest()));
        }
        let diff = async {
            self.diff(&self.merge_base(pull, &merged.commit, commit).await?, commit)
                .await
        };
        match diff.await {
            Err(CheckError::NotFound | CheckError::NotCovered(_)) => Ok(None),
            diff => Ok(Some(diff?.digest())),
        }
    }

    async fn committers(&self, pull: &PullRequest, last: &ObjectId) -> Result<Vec<ForgeUser>> {
        let path = format!("pulls/{}/commits", pull.number);
        let commits: Vec<Commit> = self.api.list(&path, self.commit_query()).await?;
        let is_capped = self.api.kind() == ForgeKind::Github && commits.len() >= MAX_COMMITS;
        if is_capped || commits.iter().all(|commit| commit.sha != *last) {
            return Err(CheckError::unavailable(format!(
                "does not list every commit of pull request {}; review the request in Confman",
                pull.number
            )));
        }
        let accounts = commits.iter().flat_map(|commit| [&commit.author, &commit.committer]);
        let users = accounts.map(|account| Account::to_user(account.as_ref()));
        Ok(distinct(users.filter(|user| user.id > 0).collect()))
    }

    fn commit_query(&self) -> &'static [(&'static str, &'static str)] {
        match self.api.kind() {
            ForgeKind::Github => &[],
            ForgeKind::Gitea => &gitea::WITHOUT_DIFFS,
        }
    }
}

fn distinct(mut users: Vec<ForgeUser>) -> Vec<ForgeUser> {
    users.sort_by_key(|user| user.id);
    users.dedup_by_key(|user| user.id);
    users
}
