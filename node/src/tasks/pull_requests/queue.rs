//! Decides when each open request is checked, and how many checks run at once.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use confman_core::cluster::ClusterRecord;
use confman_core::ids::{LogPosition, NamespacePath, RequestId};
use confman_core::namespace::ConfigNamespace;
use confman_core::publish_request::RequestState;
use confman_core::state::StateView as _;
use confman_store::{NamespaceMap, ReadError, SnapshotView, StateReader};

use crate::auth::access::lineage;

/// A forge's lists can lag a merge by seconds, so the first rechecks come quickly.
const FIRST_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_mins(1);
/// A request that rests on teams is published by a check, and depends on how recent the last one is.
const MAX_DELAY_WITH_TEAMS: Duration = Duration::from_secs(10);
/// Each limit is below the next, so that a slow repository or forge leaves room for the others.
const MAX_CHECKS_PER_REPOSITORY: usize = 4;
const MAX_CHECKS_PER_FORGE: usize = 12;
const MAX_CHECKS: usize = 32;

/// A forge's name and a repository's ID.
type RepositoryKey = (String, u64);

struct Pending {
    repository: RepositoryKey,
    /// `None` from the start of a check until its end, unless the settings change meanwhile.
    due_at: Option<Instant>,
    next_delay: Duration,
}

#[derive(Default)]
pub(super) struct Queue {
    position: Option<LogPosition>,
    cluster: Option<Arc<ClusterRecord>>,
    /// Identifies the map without keeping outdated namespaces in memory.
    namespaces: Weak<NamespaceMap>,
    /// The lineage of each namespace that sets `workflow.pullRequests`.
    lineages: BTreeMap<NamespacePath, Vec<Arc<ConfigNamespace>>>,
    /// The namespace of every open request, so that each is read once. `None` for a governance request.
    known: BTreeMap<RequestId, Option<NamespacePath>>,
    pending: BTreeMap<RequestId, Pending>,
    running: BTreeMap<RequestId, RepositoryKey>,
}

impl Queue {
    /// Returns whether anything that `refresh` depends on has changed. Most log entries change none of it.
    pub(super) fn is_outdated(&self, state: &StateReader) -> bool {
        if self.namespaces.as_ptr() != Arc::as_ptr(&state.namespaces()) {
            return true;
        }
        let has_same_cluster = self.cluster.as_ref().map(Arc::as_ptr) == state.cluster().as_ref().map(Arc::as_ptr);
        !self.lineages.is_empty() && (!has_same_cluster || state.open_requests_changed_since(self.position))
    }

    /// Adds the new requests, drops those that are decided, and makes those due whose settings have changed.
    pub(super) fn refresh(&mut self, view: &SnapshotView<'_>) -> Result<(), ReadError> {
        let namespaces = view.namespaces();
        let enabled = namespaces
            .values()
            .filter(|namespace| repository_key(namespace).is_some());
        let lineages: BTreeMap<_, _> = enabled
            .map(|namespace| (namespace.path.clone(), lineage(namespaces, &namespace.path)))
            .collect();

        let ids = if lineages.is_empty() {
            Vec::new()
        } else {
            [
                view.list_request_ids(RequestState::PendingReview)?,
                view.list_request_ids(RequestState::Approved)?,
            ]
            .concat()
        };

        // Remember each request's namespace, so that a request is loaded only once.
        let mut known = BTreeMap::new();
        for id in ids {
            let path = if let Some(path) = self.known.remove(&id) {
                path
            } else {
                let request = view.request(&id)?.filter(|request| request.spec().is_some());
                request.map(|request| request.namespace)
            };
            known.insert(id, path);
        }

        let cluster = view.cluster()?;
        let [before, after] = [&self.cluster, &cluster].map(|cluster| cluster.as_ref().map(|it| &it.identity));
        let has_same_identity = before == after;
        let mut previous = std::mem::take(&mut self.pending);
        let pending = known.iter().filter_map(|(id, path)| {
            let (path, lineage) = lineages.get_key_value(path.as_ref()?)?;
            let is_unchanged = has_same_identity && self.lineages.get(path) == Some(lineage);
            let pending = match previous.remove(id).filter(|_| is_unchanged) {
                Some(pending) => pending,
                None => Pending::new(repository_key(lineage.first()?)?, Instant::now()),
            };
            Some((id.clone(), pending))
        });
        self.pending = pending.collect();

        self.position = view.applied_position();
        self.namespaces = Arc::downgrade(namespaces);
        (self.cluster, self.lineages, self.known) = (cluster, lineages, known);
        Ok(())
    }

    /// Returns the requests to check now. First checks go before rechecks.
    pub(super) fn start_due(&mut self, now: Instant) -> Vec<RequestId> {
        let is_due = |pending: &Pending| pending.due_at.is_some_and(|at| at <= now);
        let mut due: Vec<_> = self.pending.iter_mut().filter(|(_, it)| is_due(it)).collect();
        due.sort_by_key(|(_, pending)| (pending.next_delay > FIRST_DELAY, pending.due_at));
        let mut started = Vec::new();
        for (id, pending) in due {
            let on_forge = || self.running.values().filter(|it| it.0 == pending.repository.0);
            if self.running.len() < MAX_CHECKS
                && !self.running.contains_key(id)
                && on_forge().count() < MAX_CHECKS_PER_FORGE
                && on_forge().filter(|it| **it == pending.repository).count() < MAX_CHECKS_PER_REPOSITORY
            {
                pending.due_at = None;
                self.running.insert(id.clone(), pending.repository.clone());
                started.push(id.clone());
            }
        }
        started
    }

    pub(super) fn finish(&mut self, id: &RequestId, now: Instant) {
        let repository = self.running.remove(id);
        let mut forges = self.cluster.iter().flat_map(|cluster| &cluster.identity.forges);
        let has_teams = repository.is_some_and(|(name, _)| forges.any(|it| it.name == name && !it.teams.is_empty()));
        let max_delay = if has_teams { MAX_DELAY_WITH_TEAMS } else { MAX_DELAY };
        if let Some(pending) = self.pending.get_mut(id).filter(|pending| pending.due_at.is_none()) {
            pending.due_at = Some(now + pending.next_delay);
            pending.next_delay = (pending.next_delay * 2).min(max_delay);
        }
    }
}

impl Pending {
    const fn new(repository: RepositoryKey, now: Instant) -> Self {
        Self {
            repository,
            due_at: Some(now),
            next_delay: FIRST_DELAY,
        }
    }
}

fn repository_key(namespace: &ConfigNamespace) -> Option<RepositoryKey> {
    let source = namespace.settings.governance.review_rules.pull_requests.as_ref()?;
    Some((
        source.forge.clone(),
        namespace.pinned_repository_id().unwrap_or_default(),
    ))
}

#[cfg(test)]
mod tests {
    use confman_store_testing::{catch_up, temp_store};
    use confman_testing::git_history::{GitAction, GitWorld, Policy};

    use super::*;

    fn queue(repositories: impl Iterator<Item = (&'static str, u64)>, now: Instant) -> Queue {
        let pending = repositories.enumerate().map(|(index, (forge, repository))| {
            let id = RequestId::parse(&format!("00000000-0000-4000-8000-{index:012}")).expect("an ID");
            (id, Pending::new((forge.to_owned(), repository), now))
        });
        Queue {
            pending: pending.collect(),
            ..Queue::default()
        }
    }

    #[test]
    fn busy_repository_or_forge_leaves_room_for_others() {
        let now = Instant::now();
        let busy = std::iter::repeat_n(("a", 0), 50).chain((1..50).map(|repository| ("a", repository)));
        let mut queue = queue(busy.chain([("b", 0)]), now);
        assert_eq!(queue.start_due(now).len(), MAX_CHECKS_PER_FORGE + 1);
        let count = |forge: &str| queue.running.values().filter(|it| it.0 == forge && it.1 == 0).count();
        assert_eq!((count("a"), count("b")), (MAX_CHECKS_PER_REPOSITORY, 1));
    }

    #[test]
    fn rechecks_back_off_up_to_a_minute() {
        let mut now = Instant::now();
        let mut queue = queue([("a", 0)].into_iter(), now);
        for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
            let id = queue.start_due(now).pop().expect("a due request");
            queue.finish(&id, now);
            assert_eq!(queue.start_due(now + Duration::from_millis(seconds * 1000 - 1)), []);
            now += Duration::from_secs(seconds);
        }
    }

    #[tokio::test]
    async fn queue_is_outdated_only_by_opened_or_closed_requests_and_settings() {
        let (_dir, mut store) = temp_store();
        let mut git = GitWorld::new(Policy {
            min_approvers: 2,
            min_native_approvals: 0,
        });
        let mut queue = Queue::default();
        for (step, action, is_outdated, pending) in [
            ("enabled", None, true, 0),
            ("opened", Some(GitAction::Ask([1, 0])), true, 1),
            ("still open", Some(GitAction::Approve("bob", 0)), false, 1),
            ("published", Some(GitAction::Approve("carol", 0)), true, 0),
            ("settings", Some(GitAction::ToggleRole), true, 0),
        ] {
            assert!(action.is_none_or(|action| git.perform(action)), "{step}");
            catch_up(&mut store, &git.world).await;
            assert_eq!(queue.is_outdated(&store.reader), is_outdated, "{step}");
            store.reader.read(|view| queue.refresh(view)).expect("a read");
            assert_eq!(queue.pending.len(), pending, "{step}");
            assert!(!queue.is_outdated(&store.reader), "{step}");
        }
    }
}
