//! Tests that no result depends on which rows are in memory.

use confman_core::apply::apply;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::state::{Change, StateView as _};
use confman_store_samples::{request, request_id};
use confman_testing::acts::any_history;
use confman_testing::history::play_at;
use confman_testing::versions::any_versions;
use confman_testing::world::LoggedProposal;
use proptest::prelude::{ProptestConfig, proptest};
use rocksdb::perf::{PerfContext, PerfMetric, PerfStatsLevel, set_perf_stats};

use crate::Store;
use crate::codec::AppliedRow;
use crate::test_store::{dump, temp_store, write};
use crate::view::rows::View;

/// Applies `entries` as one batch, and checks that each is decided as it was on a state that encodes nothing.
fn apply_batch(store: &Store, entries: &[LoggedProposal]) {
    let shared = &store.stats.state;
    let mut batch = View::with_overlay(shared.visible_state());
    let first = &entries[0];
    let on_snapshot = store.reader.read(|view| apply(view, first.at, &first.proposal));
    assert_eq!(on_snapshot.expect("a read"), first.applied);
    for entry in entries {
        let transition = apply(&batch, entry.at, &entry.proposal).expect("a read");
        assert_eq!(transition, entry.applied);
        batch.stage(transition.changes).expect("a read");
    }
    shared.set_visible_state(batch.commit(AppliedRow::default()).expect("a write"));
}

fn assert_warm_matches_cold(log: &[LoggedProposal], batch_entries: usize) {
    let (_warm_dir, warm) = temp_store();
    for entries in log.chunks(batch_entries) {
        apply_batch(&warm, entries);
    }
    let (_cold_dir, cold) = temp_store();
    for entries in log.chunks(1) {
        cold.stats.state.visible_state().generation.clear_row_cache();
        apply_batch(&cold, entries);
    }
    assert_eq!(dump(&warm), dump(&cold));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    fn warm_and_cold_replicas_agree(history in any_history(), versions in any_versions(), batch in 1..9_usize) {
        let world = play_at(&history, versions);
        assert_warm_matches_cold(&world.log, batch);
    }
}

fn put_request(store: &Store, index: u64, request: &PublishRequest) {
    write(store, index, vec![Change::PutRequest(Box::new(request.clone()))]);
}

#[test]
fn value_removed_from_request_is_not_served() {
    let (_dir, store) = temp_store();
    let id = request_id("r1");
    for (index, state) in [(1, RequestState::PendingReview), (3, RequestState::Withdrawn)] {
        put_request(&store, index, &request("r1", RequestState::PendingReview, 1));
        let erased = PublishRequest {
            value: None,
            ..request("r1", state, 1)
        };
        put_request(&store, index + 1, &erased);
        let batch = View::with_overlay(store.stats.state.visible_state());
        for found in [batch.request(&id), store.reader.get_request(&id)] {
            assert_eq!(found.expect("a read").as_ref(), Some(&erased));
        }
    }
}

#[test]
fn snapshot_uses_cached_row_only_until_it_changes() {
    let (_dir, store) = temp_store();
    let pending = request("r1", RequestState::PendingReview, 1);
    put_request(&store, 1, &pending);
    set_perf_stats(PerfStatsLevel::EnableCount);
    store.reader.read(|view| {
        let count_lookups = || {
            let mut counted = PerfContext::default();
            counted.reset();
            assert_eq!(view.request(&pending.id).expect("a read").as_ref(), Some(&pending));
            counted.metric(PerfMetric::GetFromMemtableCount)
        };
        assert_eq!(count_lookups(), 0);
        put_request(&store, 2, &request("r2", RequestState::PendingReview, 2));
        assert_eq!(count_lookups(), 0);
        assert_eq!(view.request(&request_id("r2")).expect("a read"), None);
        put_request(&store, 3, &request("r1", RequestState::Approved, 1));
        assert_eq!(count_lookups(), 1);
    });
}
