//! Tests lists, indexes and single reads on a state that is written directly, without the rules.

use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::digest::Digest;
use confman_core::entry::{ConfigEntry, Version};
use confman_core::namespace::ConfigNamespace;
use confman_core::publish_request::RequestState;
use confman_core::state::{Change, StateView as _};
use confman_store_samples::{audit_event, key, namespace, path, request, request_id, stamp_key, version};

use super::rows::View;
use super::{AuditPosition, AuditRange, FilterAction, LiveRange, PageBudget, ScanOrder, SnapshotView};
use crate::Store;
use crate::generation::{LARGE_VALUE_BYTES, ReadError};
use crate::test_store::{open, temp_store, write};

fn read<T>(store: &Store, query: impl FnOnce(&SnapshotView<'_>) -> Result<T, ReadError>) -> T {
    store.reader.read(query).expect("a read")
}

fn publish(at: &str, name: &str, number: u64, value: &str) -> [Change; 2] {
    [
        Change::PutEntry(ConfigEntry::plain(&path(at), &key(name), number)),
        Change::PutVersion(Box::new(version(at, name, number, value))),
    ]
}

fn delete(at: &str, name: &str, number: u64) -> Change {
    Change::PutEntry(ConfigEntry {
        live: None,
        ..ConfigEntry::plain(&path(at), &key(name), number)
    })
}

#[test]
fn cached_version_follows_rewrite_and_deletion() {
    let (_dir, store) = temp_store();
    let cached = || {
        store
            .reader
            .get_cached_version(&path("/a"), &key("k"), 1)
            .expect("a read")
    };
    for (index, value) in [(1, "leaked"), (2, "rewritten")] {
        let written = version("/a", "k", 1, value);
        write(&store, index, vec![Change::PutVersion(Box::new(written.clone()))]);
        let first = cached().expect("a version");
        assert_eq!(*first, written);
        assert!(std::sync::Arc::ptr_eq(&first, &cached().expect("a version")));
    }
    let deletion = Change::DeleteVersion {
        namespace: path("/a"),
        key: key("k"),
        number: 1,
    };
    write(&store, 3, vec![deletion]);
    assert_eq!(cached(), None);
}

#[test]
fn api_keys_are_found_by_digest_and_listed() {
    let (_dir, store) = temp_store();
    let named = |name: &str| confman_core::api_key::ApiKeyRecord {
        name: name.to_owned(),
        hash: Digest::of(name.as_bytes()),
        ..confman_store_samples::api_key()
    };
    let keys = ["reader", "writer", "zebra"].map(|name| Change::PutApiKey(Box::new(named(name))));
    write(&store, 1, keys.to_vec());
    let found = |text: &str| {
        let record = store.reader.api_key_by_hash(Digest::of(text.as_bytes()));
        record.expect("a read").as_deref().cloned()
    };
    assert_eq!(found("writer"), Some(named("writer")));
    assert_eq!(found("write"), None);
    let revoked = confman_core::api_key::ApiKeyRecord {
        revoked_at: Some(confman_store_samples::time(9)),
        ..named("writer")
    };
    write(&store, 2, vec![Change::PutApiKey(Box::new(revoked.clone()))]);
    assert_eq!(found("writer"), Some(revoked.clone()), "revoked keys are found too");
    let page = |after| read(&store, |view| view.list_api_keys(after, 2, |_| true));
    assert_eq!(page(None).items, [named("reader"), revoked]);
    assert_eq!(page(None).next.as_deref(), Some("writer"));
    assert_eq!(page(Some("writer")).items, [named("zebra")]);
    assert_eq!(page(Some("writer")).next, None);
    let writers = read(&store, |view| view.list_api_keys(None, 1, |key| key.name != "reader"));
    assert_eq!((writers.items.len(), writers.next.as_deref()), (1, Some("writer")));
}

fn audit(at: &str, index: u64, seq: u32) -> Change {
    Change::AppendAudit(Box::new(audit_event(at, index, seq)))
}

fn list_live(
    store: &Store,
    prefix: &str,
    after: Option<&str>,
    budget: &mut PageBudget,
) -> (Vec<Version>, Option<String>) {
    let (namespace, after, mut items) = (path("/a"), after.map(key), Vec::new());
    let range = LiveRange {
        namespace: &namespace,
        prefix,
        after: after.as_ref(),
    };
    let visit = |version| items.push(version);
    let next = read(store, |view| view.visit_live_versions(range, budget, visit));
    (items, next.map(|key| key.to_string()))
}

#[test]
fn live_values_are_listed_by_prefix_in_pages() {
    let (_dir, store) = temp_store();
    for name in ["B_ONE", "A_ONE", "A_TWO", "A_THREE"] {
        write(&store, 1, publish("/a", name, 1, "v").to_vec());
    }
    for neighbour in ["/a/b", "/a-b", "/"] {
        write(&store, 2, publish(neighbour, "A_OTHER", 1, "v").to_vec());
    }
    write(&store, 3, vec![delete("/a", "A_TWO", 1)]);
    let names = |prefix: &str, after: Option<&str>, limit| {
        let (items, next) = list_live(&store, prefix, after, &mut PageBudget::for_items(limit));
        let names: Vec<String> = items.iter().map(|version| version.key.to_string()).collect();
        (names, next)
    };
    assert_eq!(names("", None, 9).0, ["A_ONE", "A_THREE", "B_ONE"]);
    assert_eq!(
        names("A_", None, 9),
        (vec!["A_ONE".to_owned(), "A_THREE".to_owned()], None)
    );
    let (first, next) = names("", None, 2);
    assert_eq!(first, ["A_ONE", "A_THREE"]);
    assert_eq!(names("", next.as_deref(), 2), (vec!["B_ONE".to_owned()], None));
}

#[test]
fn live_value_is_latest_version_of_any_size() {
    let (_dir, store) = temp_store();
    let large = "x".repeat(LARGE_VALUE_BYTES);
    for (number, value) in [(1, "small"), (2, large.as_str()), (3, "small again")] {
        write(&store, number, publish("/a", "K", number, value).to_vec());
        let live = store.reader.get_live_version(&path("/a"), &key("K")).expect("a read");
        let live = live.expect("a version");
        assert_eq!(*live, version("/a", "K", number, value));
        let (listed, _) = list_live(&store, "", None, &mut PageBudget::for_items(9));
        assert_eq!(listed, [Version::clone(&live)]);
    }
    write(&store, 4, vec![delete("/a", "K", 3)]);
    assert_eq!(
        store.reader.get_live_version(&path("/a"), &key("K")).expect("a read"),
        None
    );
}

#[test]
fn page_ends_when_byte_budget_is_exhausted() {
    let (_dir, store) = temp_store();
    let large = "x".repeat(LARGE_VALUE_BYTES);
    for name in ["A", "B", "C"] {
        write(&store, 1, publish("/a", name, 1, &large).to_vec());
    }
    let mut budget = PageBudget {
        items: 9,
        bytes: LARGE_VALUE_BYTES * 3 / 2,
    };
    let (listed, next) = list_live(&store, "", None, &mut budget);
    assert_eq!((listed.len(), next.as_deref()), (2, Some("B")));
    assert!(budget.is_used_up());
    let mut budget = PageBudget::for_items(9);
    let (listed, next) = list_live(&store, "", next.as_deref(), &mut budget);
    assert_eq!((listed.len(), next), (1, None));
    assert_eq!(budget.items, 8);
    assert!((1..=PageBudget::DEFAULT_BYTES - LARGE_VALUE_BYTES).contains(&budget.bytes));
}

#[test]
fn order_of_version_and_entry_changes_is_irrelevant() {
    let (_dir, store) = temp_store();
    let mut changes = publish("/a", "K", 1, "v").to_vec();
    changes.reverse();
    write(&store, 1, changes);
    let live = store.reader.get_live_version(&path("/a"), &key("K")).expect("a read");
    assert_eq!(live.map(|version| version.number), Some(1));
}

#[test]
fn versions_are_listed_newest_first() {
    let (_dir, store) = temp_store();
    for number in 1..=300 {
        write(&store, number, publish("/a", "K", number, "v").to_vec());
    }
    write(&store, 301, publish("/a", "KK", 1, "v").to_vec());
    let numbers = |before, limit| {
        let page = read(&store, |view| view.list_versions(&path("/a"), &key("K"), before, limit));
        let numbers: Vec<u64> = page.items.iter().map(|version| version.number).collect();
        (numbers, page.next)
    };
    assert_eq!(numbers(None, 2), (vec![300, 299], Some(299)));
    assert_eq!(numbers(Some(3), 9), (vec![2, 1], None));
}

#[test]
fn request_is_listed_only_under_current_state() {
    let (_dir, store) = temp_store();
    for (state, index) in [(RequestState::PendingReview, 1), (RequestState::Published, 2)] {
        let change = Change::PutRequest(Box::new(request("r1", state, 1)));
        write(&store, index, vec![change]);
    }
    let pending = request("r2", RequestState::PendingReview, 3);
    write(&store, 3, vec![Change::PutRequest(Box::new(pending))]);
    let listed = |state| {
        let page = read(&store, |view| view.list_requests_by_state(state, None, 9));
        let ids: Vec<String> = page.items.iter().map(|request| request.id.to_string()).collect();
        ids
    };
    assert_eq!(listed(RequestState::PendingReview), ["r2"]);
    assert_eq!(listed(RequestState::Published), ["r1"]);
    assert_eq!(store.reader.get_request(&request_id("r3")).expect("a read"), None);
}

fn full_range(order: ScanOrder) -> AuditRange {
    AuditRange {
        from: Bound::Unbounded,
        to: Bound::Unbounded,
        order,
        limit: 99,
        walk: 999,
    }
}

fn audit_positions(store: &Store, at: &str, range: AuditRange) -> Vec<(u64, u32)> {
    let page = read(store, |view| {
        view.audit_in_subtree(&path(at), range, |_| FilterAction::Keep)
    });
    let position = |event: &AuditEvent| (event.position.index, event.seq);
    page.items.iter().map(position).collect()
}

#[test]
fn namespace_audit_covers_subtree_in_time_order() {
    let (_dir, store) = temp_store();
    for (index, at) in [
        (1, "/"),
        (2, "/a"),
        (3, "/a/b"),
        (300, "/a-b"),
        (301, "/a/b/c"),
        (302, "/a"),
    ] {
        write(&store, index, vec![audit(at, index, 0), audit(at, index, 1)]);
    }
    let indexes = |at: &str| {
        let positions = audit_positions(&store, at, full_range(ScanOrder::OldestFirst));
        let mut indexes: Vec<u64> = positions.iter().map(|at| at.0).collect();
        indexes.dedup();
        indexes
    };
    assert_eq!(indexes("/"), [1, 2, 3, 300, 301, 302]);
    assert_eq!(indexes("/a"), [2, 3, 301, 302]);
    assert_eq!(indexes("/a/b"), [3, 301]);
    assert_eq!(indexes("/a-b"), [300]);
    assert_eq!(indexes("/b"), [0_u64; 0]);
    assert_eq!(
        audit_positions(&store, "/a/b", full_range(ScanOrder::NewestFirst)),
        [(301, 1), (301, 0), (3, 1), (3, 0)]
    );
}

#[test]
fn audit_page_resumes_at_cursor() {
    let (_dir, store) = temp_store();
    for index in 1..=5 {
        write(&store, index, vec![audit("/a", index, 0)]);
    }
    for at in ["/", "/a"] {
        let mut seen = Vec::new();
        let mut range = AuditRange {
            limit: 2,
            ..full_range(ScanOrder::NewestFirst)
        };
        loop {
            let page = read(&store, |view| {
                view.audit_in_subtree(&path(at), range, |_| FilterAction::Keep)
            });
            seen.extend(page.items.iter().map(|event| event.position.index));
            match page.next {
                Some(next) => range.to = Bound::Excluded(next),
                None => break,
            }
        }
        assert_eq!(seen, [5, 4, 3, 2, 1], "{at}");
        let some = AuditRange {
            from: Bound::Excluded(AuditPosition { index: 2, seq: 0 }),
            to: Bound::Included(AuditPosition { index: 4, seq: 0 }),
            ..full_range(ScanOrder::OldestFirst)
        };
        assert_eq!(audit_positions(&store, at, some), [(3, 0), (4, 0)], "{at}");
    }
}

#[test]
fn filtered_audit_page_stops_at_scan_limit() {
    let (_dir, store) = temp_store();
    for index in 1..=10 {
        write(&store, index, vec![audit("/a", index, 0)]);
    }
    for (at, order) in [
        ("/", ScanOrder::OldestFirst),
        ("/a", ScanOrder::OldestFirst),
        ("/", ScanOrder::NewestFirst),
        ("/a", ScanOrder::NewestFirst),
    ] {
        let mut range = AuditRange {
            walk: 3,
            ..full_range(order)
        };
        let mut pages = Vec::new();
        loop {
            let filter = |event: &AuditEvent| match event.position.index {
                5 => FilterAction::Keep,
                _ => FilterAction::PassOver,
            };
            let page = read(&store, |view| view.audit_in_subtree(&path(at), range, filter));
            pages.push(page.items.len());
            match (page.next, order) {
                (Some(next), ScanOrder::OldestFirst) => range.from = Bound::Excluded(next),
                (Some(next), ScanOrder::NewestFirst) => range.to = Bound::Excluded(next),
                (None, _) => break,
            }
        }
        assert_eq!(pages, [0, 1, 0, 0], "{at} {order:?}");
    }
    let until_five = |event: &AuditEvent| match event.position.index {
        1..5 => FilterAction::Keep,
        _ => FilterAction::End,
    };
    let range = full_range(ScanOrder::OldestFirst);
    let page = read(&store, |view| view.audit_in_subtree(&path("/"), range, until_five));
    assert_eq!((page.items.len(), page.next), (4, None));
}

#[test]
fn audit_head_counts_every_event() {
    let (_dir, store) = temp_store();
    write(&store, 1, vec![audit("/", 1, 0), audit("/", 1, 1)]);
    write(&store, 2, vec![audit("/", 2, 0)]);
    let head = read(&store, |view| view.audit_head());
    assert_eq!((head.count, head.hash), (3, audit_event("/", 2, 0).hash));
}

#[test]
fn descendants_are_in_path_order_after_restart() {
    let (dir, store) = temp_store();
    for at in ["/a/b", "/", "/a-b", "/a", "/a/b/c", "/b"] {
        write(&store, 1, vec![Change::PutNamespace(Box::new(namespace(at)))]);
    }
    let below = |store: &Store, at: &str| {
        let found = read(store, |view| view.namespaces_below(&path(at)));
        let paths: Vec<String> = found.iter().map(|namespace| namespace.path.to_string()).collect();
        paths
    };
    assert_eq!(below(&store, "/a"), ["/a/b", "/a/b/c"]);
    assert_eq!(below(&store, "/"), ["/a", "/a-b", "/a/b", "/a/b/c", "/b"]);
    drop(store);
    let store = open(dir.path());
    assert_eq!(below(&store, "/a"), ["/a/b", "/a/b/c"]);
    assert_eq!(store.reader.namespace(&path("/a")).as_deref(), Some(&namespace("/a")));
}

fn put_and_delete_claim() -> (Change, Change) {
    let put = Change::PutClaim {
        kubernetes_namespace: "team".to_owned(),
        name: "payments".to_owned(),
        path: path("/a"),
    };
    let delete = Change::DeleteClaim {
        kubernetes_namespace: "team".to_owned(),
        name: "payments".to_owned(),
    };
    (put, delete)
}

#[test]
fn deleted_claim_is_not_found() {
    let (_dir, store) = temp_store();
    let (put, gone) = put_and_delete_claim();
    let claimed = || read(&store, |view| view.claimed_path("team", "payments"));
    write(&store, 1, vec![put.clone()]);
    assert_eq!(claimed(), Some(path("/a")));
    write(&store, 2, vec![gone.clone(), put, gone]);
    assert_eq!(claimed(), None);
}

#[test]
fn staged_changes_are_visible_only_within_batch() {
    let (_dir, store) = temp_store();
    let (put, gone) = put_and_delete_claim();
    let mut changes = publish("/a", "K", 1, "v").to_vec();
    changes.extend([put, Change::PutNamespace(Box::new(namespace("/a/b")))]);
    write(&store, 1, changes);
    let mut batch = View::with_overlay(store.stats.state.visible_state());
    let mut changes = publish("/a", "K", 2, "w").to_vec();
    let revised = ConfigNamespace {
        revision: 99,
        ..namespace("/a/b")
    };
    changes.extend([gone, audit("/a", 2, 0), Change::PutNamespace(Box::new(revised))]);
    changes.push(Change::PutNamespace(Box::new(namespace("/a/c"))));
    batch.stage(changes).expect("the state can be read");
    assert_eq!(batch.claimed_path("team", "payments").expect("a read"), None);
    let entry = batch.entry(&path("/a"), &key("K")).expect("a read");
    assert_eq!(entry.and_then(|entry| entry.live), Some(2));
    assert_eq!(batch.audit_head().expect("a head").count, 1);
    let below = batch.namespaces_below(&path("/a")).expect("a list");
    let below: Vec<(&str, u64)> = below
        .iter()
        .map(|found| (found.path.as_str(), found.revision))
        .collect();
    assert_eq!(below, [("/a/b", 99), ("/a/c", 12)]);
    let before = read(&store, |view| view.entry(&path("/a"), &key("K")));
    assert_eq!(before.and_then(|entry| entry.live), Some(1), "not yet written");
}

#[test]
fn applied_specs_are_found_by_object_and_digest() {
    let (_dir, store) = temp_store();
    let digest = Digest::from_bytes([7; 32]);
    let applied = Change::PutAppliedSpec {
        kubernetes_namespace: "apps".to_owned(),
        name: "raise".to_owned(),
        spec_digest: digest,
        request_id: request_id("r1"),
    };
    write(&store, 1, vec![applied]);
    store.reader.read(|view| {
        let found = |namespace, name, digest| view.applied_spec(namespace, name, digest).expect("a read");
        assert_eq!(found("apps", "raise", digest), Some(request_id("r1")));
        assert_eq!(found("apps", "raise", Digest::ZERO), None);
        assert_eq!(found("apps", "rais", digest), None);
        assert_eq!(found("app", "raise", digest), None);
    });
}

#[test]
fn stamp_keys_and_nonces_are_found() {
    let (_dir, store) = temp_store();
    let used = Change::PutNonce {
        nonce: "n1".to_owned(),
        request_id: request_id("r1"),
    };
    write(&store, 1, vec![Change::PutStampKey(stamp_key()), used]);
    store.reader.read(|view| {
        assert_eq!(view.list_stamp_keys().expect("a list"), [stamp_key()]);
        assert_eq!(view.stamp_key("key-1").expect("a read"), Some(stamp_key()));
        assert_eq!(view.nonce("n1").expect("a read"), Some(request_id("r1")));
        assert_eq!(view.nonce("n2").expect("a read"), None);
    });
}
