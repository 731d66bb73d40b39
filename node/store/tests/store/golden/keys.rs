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

/// Compares a key of each kind with its golden file. `CONFMAN_UPDATE_GOLDEN=1` writes the files of *new* kinds.
pub(super) fn check(golden: &mut Golden) {
    let mut seen = BTreeSet::new();
    let mut check = |name: &str, key: &[u8]| {
        golden.check_file(&format!("key-{name}.hex"), key);
        seen.insert(key[0]);
    };
    check("state-format", keys::STATE_FORMAT);
    check("applied", keys::APPLIED);
    check("cluster", keys::CLUSTER);
    check("audit-head", keys::AUDIT_HEAD);
    for (name, key) in sample_keys() {
        check(name, &key);
    }
    for state in RequestState::ALL {
        let key = keys::request_by_state(state, &request_id("pr-1"));
        check(&format!("request-{state:?}").to_lowercase(), &key);
    }
    assert_eq!(seen, declared_prefixes(), "kinds of keys and samples differ");

    golden.check_file("key-log-entry.hex", &keys::log_entry(u64::from(u32::MAX) + 9));
    golden.check_file("key-log-vote.hex", keys::VOTE);
    golden.check_file("key-log-purged.hex", keys::PURGED);
    golden.check_file("key-log-committed.hex", keys::COMMITTED);
    golden.check_file("key-log-format.hex", keys::LOG_FORMAT);
}

fn declared_prefixes() -> BTreeSet<u8> {
    let digits = DECLARATIONS.lines().filter_map(|line| {
        let (_, value) = line.strip_prefix("pub const ")?.split_once("= ")?;
        value.trim_start_matches("&[").strip_prefix("0x")?.get(..2)
    });
    digits
        .map(|digits| u8::from_str_radix(digits, 16).expect("two hex digits"))
        .collect()
}

fn sample_keys() -> Vec<(&'static str, Vec<u8>)> {
    let (namespace, key, request) = (path("/teams/payments"), key("MAX_RETRIES"), request_id("pr-1"));
    let digest = Digest::from_bytes([7; 32]);
    let submitted = (u64::from(u32::MAX) + 9, &request);
    let schema = SchemaReference {
        path: namespace.clone(),
        revision: 258,
    };
    vec![
        ("stamp-key", keys::stamp_key("key-1")),
        ("nonce", keys::nonce("nonce-1")),
        ("namespace", keys::namespace(&namespace)),
        ("claim", keys::claim("payments", "main")),
        ("entry", keys::entry(&namespace, &key)),
        ("live", keys::live(&namespace, &key)),
        ("request", keys::request(&request)),
        (
            "request-of-subtree",
            keys::request_of_subtree(&namespace, false, submitted),
        ),
        (
            "open-request-of-subtree",
            keys::request_of_subtree(&namespace, true, submitted),
        ),
        ("applied-spec", keys::applied_spec("payments", "main", digest)),
        ("open-request", keys::open_request(&namespace, &request)),
        ("content-revision", keys::content_revision(&namespace)),
        ("draft", keys::draft(&namespace, &key)),
        ("schema", keys::schema(&schema)),
        ("last-schema", keys::last_schema(&namespace)),
        ("api-key", keys::api_key("reader")),
        ("api-key-by-hash", keys::api_key_by_hash(digest, "reader")),
        ("delivery", keys::delivery("delivery-1")),
        ("target-health", keys::target_health(&namespace, "chat")),
        ("idempotency", keys::idempotency(digest)),
        ("idempotency-by-end", keys::idempotency_by_end(time(0), digest)),
        ("version", keys::version(&namespace, &key, 258)),
        ("audit-event", keys::audit_event(258, 3)),
        ("audit-of-subtree", keys::audit_in_subtree(&namespace, 258, 3)),
    ]
}
