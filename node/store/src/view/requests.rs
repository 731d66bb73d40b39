//! Lists publish requests by state, by namespace, or by namespace subtree.

use std::collections::BinaryHeap;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::state::StateView as _;

use super::SnapshotView;
use super::listing::{Page, PageBudget, RangeScan};
use crate::generation::ReadError;
use crate::keys::{self, Family};
use crate::view::rows::RowSource as _;

#[derive(Clone, Copy, Debug)]
pub struct RequestRange<'a> {
    /// The namespace at the root of the subtree to list.
    pub below: &'a NamespacePath,
    pub only_open: bool,
    /// Start before this request, given as the log index of its submission and its ID.
    pub before: Option<&'a (u64, RequestId)>,
}

/// Where a listing looks for requests. No request may be in two of these places.
#[derive(Clone, Copy, Debug)]
pub struct RequestSources<'a> {
    /// The roots of whole subtrees.
    pub subtrees: &'a [NamespacePath],
    /// Whether only the open requests of `subtrees` are listed.
    pub only_open: bool,
    /// Single namespaces, of which only the open requests are listed. Those that are left out of the page cost only their
    /// bytes, so that they cannot displace the requests of `subtrees`.
    pub namespaces: &'a [NamespacePath],
}

/// A place in a listing: the log index of a request's submission, and its ID.
type ListPosition = (u64, RequestId);

/// How many rows of a subtree's index are read at a time.
const INDEX_CHUNK_ROWS: usize = 32;

/// A position that is yet to be listed, with its subtree if more of that subtree's rows have to be read after it.
type Candidates<'a> = BinaryHeap<(ListPosition, Option<&'a NamespacePath>)>;

impl SnapshotView<'_> {
    /// Returns a page of the requests in `state`, ordered by ID.
    pub fn list_requests_by_state(
        &self,
        state: RequestState,
        after: Option<&RequestId>,
        limit: usize,
    ) -> Result<Page<PublishRequest, RequestId>, ReadError> {
        let prefix = keys::request_state_index_prefix(state);
        let id_at = prefix.len();
        let scan = RangeScan::for_prefix(Family::State, prefix)
            .starting_after(after.map(|id| keys::request_state_index_key(state, id)));
        let mut items: Vec<PublishRequest> = Vec::new();
        let more = self.scan(scan, &mut PageBudget::for_items(limit), |row_key, _| {
            let (request, bytes) = self.load_indexed_request(&row_key[id_at..])?;
            items.push(request);
            Ok(bytes)
        })?;
        let next = items.last().filter(|_| more).map(|request| request.id.clone());
        Ok(Page { items, next })
    }

    /// Returns the IDs of all requests in `state`, without loading the requests.
    pub fn list_request_ids(&self, state: RequestState) -> Result<Vec<RequestId>, ReadError> {
        self.list_indexed_ids(&keys::request_state_index_prefix(state))
    }

    /// Returns the IDs of the published requests that have yet to expire.
    pub fn list_expiring_request_ids(&self) -> Result<Vec<RequestId>, ReadError> {
        self.list_indexed_ids(&keys::expiring_request_index_prefix())
    }

    fn list_indexed_ids(&self, prefix: &[u8]) -> Result<Vec<RequestId>, ReadError> {
        let rows = self.0.list_row_keys(Family::State, prefix, usize::MAX)?;
        rows.iter()
            .map(|row| self.parse_request_id(&row[prefix.len()..]))
            .collect()
    }

    pub fn count_requests(&self, state: RequestState, limit: usize) -> Result<usize, ReadError> {
        let scan = RangeScan::for_prefix(Family::State, keys::request_state_index_prefix(state));
        let mut found = 0;
        self.scan(scan, &mut PageBudget::for_items(limit), |_, _| {
            found += 1;
            Ok(0)
        })?;
        Ok(found)
    }

    pub fn count_open_requests(&self, namespace: &NamespacePath, limit: usize) -> Result<usize, ReadError> {
        let rows = self
            .0
            .list_row_keys(Family::State, &keys::open_request_index_prefix(namespace), limit)?;
        Ok(rows.len())
    }

    /// Returns up to `limit` open requests in `namespace`, ordered by ID.
    pub(crate) fn list_open_requests(
        &self,
        namespace: &NamespacePath,
        limit: usize,
    ) -> Result<Vec<PublishRequest>, ReadError> {
        let prefix = keys::open_request_index_prefix(namespace);
        let rows = self.0.list_row_keys(Family::State, &prefix, limit)?;
        let requests = rows.iter().map(|row| self.load_indexed_request(&row[prefix.len()..]));
        requests.map(|request| Ok(request?.0)).collect()
    }

    /// Returns a page of up to `limit` requests that `keep` maps to `Some`, newest first. Every scanned request is
    /// charged to `budget`, so a page may be short without being the last.
    pub fn list_requests_in_subtree<T>(
        &self,
        range: RequestRange<'_>,
        limit: usize,
        budget: &mut PageBudget,
        keep: impl FnMut(PublishRequest) -> Option<T>,
    ) -> Result<Page<T, (u64, RequestId)>, ReadError> {
        let sources = RequestSources {
            subtrees: std::slice::from_ref(range.below),
            only_open: range.only_open,
            namespaces: &[],
        };
        self.list_requests(sources, range.before, limit, budget, keep)
    }

    /// Like [`Self::list_requests_in_subtree`], for the requests of all `sources` that were submitted `before` a position.
    pub fn list_requests<T>(
        &self,
        sources: RequestSources<'_>,
        before: Option<&(u64, RequestId)>,
        limit: usize,
        budget: &mut PageBudget,
        mut keep: impl FnMut(PublishRequest) -> Option<T>,
    ) -> Result<Page<T, (u64, RequestId)>, ReadError> {
        let mut candidates = Candidates::new();
        for root in sources.subtrees {
            self.add_candidates(root, sources.only_open, before, &mut candidates)?;
        }
        for namespace in sources.namespaces {
            let open = self.0.indexes().open_requests.get(namespace);
            let earlier = open.filter(|position| before.is_none_or(|before| *position < before));
            candidates.extend(earlier.map(|position| (position.clone(), None)));
        }

        let (mut items, mut last) = (Vec::new(), None);
        while !budget.is_used_up()
            && items.len() < limit
            && let Some((position, continued)) = candidates.pop()
        {
            if let Some(root) = continued {
                self.add_candidates(root, sources.only_open, Some(&position), &mut candidates)?;
            }
            let (request, bytes) = self.load_indexed_request(position.1.as_str().as_bytes())?;
            let is_in_subtree = !sources.namespaces.contains(&request.namespace);
            let kept = keep(request);
            if is_in_subtree || kept.is_some() {
                budget.consume(bytes);
            } else {
                budget.bytes = budget.bytes.saturating_sub(bytes);
            }
            items.extend(kept);
            last = Some(position);
        }
        let next = last.filter(|_| !candidates.is_empty());
        Ok(Page { items, next })
    }

    /// Adds the next rows `before` a position in the index of the subtree at `root`.
    fn add_candidates<'a>(
        &self,
        root: &'a NamespacePath,
        only_open: bool,
        before: Option<&ListPosition>,
        candidates: &mut Candidates<'a>,
    ) -> Result<(), ReadError> {
        let prefix = keys::request_subtree_index_prefix(root, only_open);
        let position_at = prefix.len();
        let end = before.map(|(submitted, id)| keys::request_subtree_index_key(root, only_open, (*submitted, id)));
        let scan = RangeScan::for_prefix(Family::State, prefix).backwards_from(end);

        let mut positions = Vec::new();
        let has_more = self.scan(scan, &mut PageBudget::for_items(INDEX_CHUNK_ROWS), |row_key, _| {
            let parts = row_key[position_at..].split_first_chunk();
            let (submitted, id) = self.require_row(parts, keys::REQUESTS_PREFIX)?;
            positions.push((u64::from_be_bytes(*submitted), self.parse_request_id(id)?));
            Ok(0)
        })?;
        candidates.extend(positions.pop().map(|oldest| (oldest, has_more.then_some(root))));
        candidates.extend(positions.into_iter().map(|position| (position, None)));
        Ok(())
    }

    /// Loads the request that an index row names, and estimates its size in bytes.
    fn load_indexed_request(&self, id: &[u8]) -> Result<(PublishRequest, usize), ReadError> {
        let request = self.request(&self.parse_request_id(id)?)?;
        let request = self.require_row(request, keys::REQUESTS_PREFIX)?;
        let bytes = request.value_bytes() + 448;
        Ok((request, bytes))
    }

    fn parse_request_id(&self, bytes: &[u8]) -> Result<RequestId, ReadError> {
        let id = std::str::from_utf8(bytes).ok().and_then(|id| RequestId::parse(id).ok());
        self.require_row(id, keys::REQUESTS_PREFIX)
    }
}

#[cfg(test)]
mod tests {
    use confman_core::state::Change;
    use confman_store_samples::{path, request};

    use super::*;
    use crate::Store;
    use crate::test_store::{temp_store, write};

    fn put(store: &Store, id: &str, at: &str, state: RequestState, submitted: u64) {
        let request = PublishRequest {
            namespace: path(at),
            ..request(id, state, submitted)
        };
        write(store, submitted, vec![Change::PutRequest(Box::new(request))]);
    }

    /// Returns the request IDs on one page, and the cursor of the next.
    fn page(
        store: &Store,
        below: &str,
        only_open: bool,
        before: Option<&(u64, RequestId)>,
        limit: usize,
        scan_limit: usize,
    ) -> (Vec<String>, Option<(u64, RequestId)>) {
        let below = path(below);
        let range = RequestRange {
            below: &below,
            only_open,
            before,
        };
        let mut budget = PageBudget::for_items(scan_limit);
        let page = store.reader.read(|view| {
            view.list_requests_in_subtree(range, limit, &mut budget, |request| {
                (request.id.as_str() != "hidden").then(|| request.id.to_string())
            })
        });
        let page = page.expect("a page");
        (page.items, page.next)
    }

    #[test]
    fn subtree_requests_are_listed_newest_first_and_filtered() {
        let (_dir, store) = temp_store();
        let pending = RequestState::PendingReview;
        put(&store, "r1", "/a", pending, 1);
        put(&store, "r2", "/a/b", pending, 2);
        put(&store, "r3", "/a-b", pending, 300);
        put(&store, "r4", "/a", pending, 301);
        let all = |below, only_open| page(&store, below, only_open, None, 9, 9).0;
        assert_eq!(all("/", false), ["r4", "r3", "r2", "r1"]);
        assert_eq!(all("/a", false), ["r4", "r2", "r1"]);
        assert_eq!(all("/a/b", true), ["r2"]);
        put(&store, "r2", "/a/b", RequestState::Approved, 2);
        assert_eq!(all("/a", true), ["r4", "r2", "r1"], "approved is still open");
        put(&store, "r2", "/a/b", RequestState::Published, 2);
        assert_eq!(all("/a", true), ["r4", "r1"]);
        assert_eq!(all("/", true), ["r4", "r3", "r1"]);
        assert_eq!(all("/a", false), ["r4", "r2", "r1"]);
        put(&store, "r5", "/a", RequestState::Published, 400);
        assert_eq!(all("/a", true), ["r4", "r1"], "created as published");
    }

    #[test]
    fn request_page_resumes_at_cursor_within_scan_limit() {
        let (_dir, store) = temp_store();
        for index in 1..=4 {
            let id = format!("r{index}");
            put(&store, &id, "/a", RequestState::PendingReview, index);
        }
        put(&store, "hidden", "/a", RequestState::PendingReview, 5);
        let (first, next) = page(&store, "/a", false, None, 3, 2);
        assert_eq!(first, ["r4"], "one of the two scanned requests is filtered out");
        let (second, next) = page(&store, "/a", false, next.as_ref(), 2, 99);
        assert_eq!(second, ["r3", "r2"]);
        let (third, next) = page(&store, "/a", false, next.as_ref(), 2, 99);
        assert_eq!((third, next), (vec!["r1".to_owned()], None));
    }
}
