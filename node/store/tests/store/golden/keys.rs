//! Pins the bytes of every kind of key. If a key's encoding changed, existing rows would silently become unreachable.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::namespace::SchemaReference;
use confman_core::publish_request::RequestState;
use confman_store::keys;
use confman_store_samples::{key, path, request_id, time};

use super::Golden;

/// The source of `keys.rs`, parsed for its declared prefixes and single-byte keys.
const DECLARATIONS: &str = include_str!("../../../src/keys.rs");

/// Compares a key of each kind with its golden file. `CONFMAN_UPDATE_GOLDEN=1` writes the files of new kinds.
pub(super) fn check(golden: &mut Golden) {
    let mut seen = BTreeSet::new();
    let mut check = |name: &str, key: &[u8]| {
        golden.check_file(&format!("key-{name}.hex"), key);
        seen.insert(key[0]);
    };
    check("state-format", keys::STATE_FORMAT_KEY);
    check("applied", keys::APPLIED_ROW_KEY);
    check("cluster", keys::CLUSTER_RECORD_KEY);
    check("audit-head", keys::AUDIT_HEAD_KEY);
    check("rewritten", keys::REWRITTEN_KEY);
    for (name, key) in sample_keys() {
        check(name, &key);
    }
    for state in RequestState::ALL {
        let key = keys::request_state_index_key(state, &request_id("pr-1"));
        check(&format!("request-{state:?}").to_lowercase(), &key);
    }
    assert_eq!(seen, declared_prefixes(), "kinds of keys and samples differ");

    golden.check_file("key-log-entry.hex", &keys::log_entry_key(u64::from(u32::MAX) + 9));
    golden.check_file("key-log-vote.hex", keys::VOTE_KEY);
    golden.check_file("key-log-purged.hex", keys::PURGED_KEY);
    golden.check_file("key-log-committed.hex", keys::COMMITTED_KEY);
    golden.check_file("key-log-format.hex", keys::LOG_FORMAT_KEY);
}

fn declared_prefixes() -> BTreeSet<u8> {
    let digits = DECLARATIONS.lines().filter_map(|line| {
        let (_, value) = line
            .trim_start_matches("pub(crate) ")
            .trim_start_matches("pub ")
            .strip_prefix("const ")?
            .split_once("= ")?;
        value.trim_start_matches("&[").strip_prefix("0x")?.get(..2)
    });
    digits
        .map(|digits| u8::from_str_radix(digits, 16).expect("two hex digits"))
        .collect()
}

fn sample_keys() -> Vec<(&'static str, keys::RowKey)> {
    let (namespace, key, request) = (path("/teams/payments"), key("MAX_RETRIES"), request_id("pr-1"));
    let digest = Digest::from_bytes([7; 32]);
    let submitted = (u64::from(u32::MAX) + 9, &request);
    let schema = SchemaReference {
        path: namespace.clone(),
        revision: 258,
    };
    vec![
        ("stamp-key", keys::stamp_key_row_key("key-1")),
        ("nonce", keys::nonce_key("nonce-1")),
        ("namespace", keys::namespace_key(&namespace)),
        ("shared-change", keys::shared_change_key(258)),
        ("ledger-queue", keys::ledger_queue_key(&namespace)),
        ("claim", keys::claim_key("payments", "main")),
        ("entry", keys::entry_key(&namespace, &key)),
        ("live", keys::live_value_key(&namespace, &key)),
        ("request", keys::request_key(&request)),
        (
            "request-of-subtree",
            keys::request_subtree_index_key(&namespace, false, submitted),
        ),
        (
            "open-request-of-subtree",
            keys::request_subtree_index_key(&namespace, true, submitted),
        ),
        ("applied-spec", keys::applied_spec_key("payments", "main", digest)),
        ("open-request", keys::open_request_index_key(&namespace, &request)),
        ("content-revision", keys::content_revision_key(&namespace)),
        (
            "comment",
            keys::comment_key(&confman_store_samples::request_id("request-1"), 2),
        ),
        ("draft", keys::draft_key(&namespace, &key)),
        ("schema", keys::schema_key(&schema)),
        ("last-schema", keys::latest_schema_revision_key(&namespace)),
        ("api-key", keys::api_key_row_key("reader")),
        ("api-key-by-hash", keys::api_key_hash_index_key(digest, "reader")),
        ("delivery", keys::delivery_key("delivery-1")),
        ("target-health", keys::target_health_key(&namespace, "chat")),
        ("idempotency", keys::idempotency_record_key(digest)),
        (
            "idempotency-by-end",
            keys::idempotency_expiry_index_key(time(0), digest),
        ),
        ("managed-keys", keys::managed_keys_key(&namespace, "main")),
        ("version", keys::version_key(&namespace, &key, 258)),
        ("audit-event", keys::audit_event_key(258, 3)),
        ("settings-record", keys::settings_record_key(258, 3)),
        ("undo-beneath", keys::undo_beneath_index_key(258, 3)),
        ("inherited-events", keys::inherited_events_key(&namespace, 258, 3)),
        ("lifetime", keys::lifetime_key(&namespace, 258, true)),
        ("audit-of-subtree", keys::audit_subtree_index_key(&namespace, 258, 3)),
    ]
}
