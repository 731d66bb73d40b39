//! Tests the cache of compiled schemas.

use std::sync::{Arc, Barrier};

use confman_core::digest::Digest;
use serde_json::json;

use super::super::stopwatch::PAUSED;
use super::super::{NamespaceDocument, PinnedValidators, SchemaCache, SchemaSet};

fn schema_text(number: usize) -> String {
    format!("{{\"maximum\":{number}}}")
}

#[test]
fn concurrent_requests_compile_schema_once() {
    let cache = SchemaCache::default();
    let text = schema_text(1);
    let digest = Digest::of(text.as_bytes());
    let barrier = Barrier::new(8);
    let compiled: Vec<_> = std::thread::scope(|scope| {
        let get = || {
            barrier.wait();
            cache.get(digest, &text)
        };
        let threads: Vec<_> = (0..8).map(|_| scope.spawn(get)).collect();
        threads
            .into_iter()
            .filter_map(|thread| thread.join().ok()?.ok())
            .collect()
    });
    assert_eq!(compiled.len(), 8);
    assert!(compiled.iter().all(|other| Arc::ptr_eq(other, &compiled[0])));
    assert_eq!(cache.len(), 1);
}

#[test]
fn least_recently_used_schema_is_evicted() -> Result<(), super::SchemaError> {
    let cache = SchemaCache::new(2);
    let get = |number: usize| cache.get(Digest::of(schema_text(number).as_bytes()), &schema_text(number));
    let first = get(1)?;
    get(2)?;
    assert!(Arc::ptr_eq(&first, &get(1)?));
    get(3)?;
    assert_eq!(cache.len(), 2);
    assert!(Arc::ptr_eq(&first, &get(1)?), "2 was used longest ago");
    Ok(())
}

#[test]
fn held_schemas_release_their_validators_and_rebuild_them() -> Result<(), super::SchemaError> {
    let cache = SchemaCache::with_memory_limit(1 << 20);
    let schemas = (0..8).map(|number| {
        let text = format!(r#"{{"required":["k{number}"],"examples":["{}"]}}"#, "x".repeat(300_000));
        cache.get(Digest::of(text.as_bytes()), &text)
    });
    let schemas = schemas.collect::<Result<Vec<_>, _>>()?;
    let resident = || schemas.iter().filter_map(|schema| schema.cached_validator()).count();
    assert_eq!((cache.len(), resident()), (8, 2));

    let (set, empty) = (SchemaSet::new(schemas.clone()), NamespaceDocument::default());
    assert!(!set.fits_quick_budget(&empty), "rebuilding is not quick");
    let violations = set.violations(&empty);
    assert_eq!(violations.iter().filter(|it| it.keyword == "required").count(), 8);
    assert_eq!(resident(), 2);
    Ok(())
}

/// Returns a set of `count` schemas, of whose validators the cache holds only one.
fn oversized_schemas(cache: &SchemaCache, count: usize) -> SchemaSet {
    let schemas = (0..count).map(|number| {
        let text = format!(r#"{{"pattern":".{{{}}}"}}"#, 100 + number);
        cache.get(Digest::of(text.as_bytes()), &text).expect("a valid schema")
    });
    SchemaSet::new(schemas.collect())
}

#[test]
fn pinned_validators_survive_eviction() {
    let set = oversized_schemas(&SchemaCache::with_memory_limit(64 << 10), 3);
    let is_quick = || set.fits_quick_budget(&NamespaceDocument::default());
    assert!(!PinnedValidators::new(1).pin(&set, true), "over the limit");
    let mut pinned = PinnedValidators::new(1 << 20);
    assert!(!pinned.pin(&set, false) && !is_quick(), "must not compile");
    assert!(pinned.pin(&set, true) && is_quick());
    drop(pinned);
    assert!(!is_quick());
}

#[test]
fn validators_stay_pinned_once_needed_again() {
    let set = oversized_schemas(&SchemaCache::with_memory_limit(64 << 10), 3);
    let mut pinned = PinnedValidators::new(1 << 20);
    let is_kept = [(); 2].map(|()| {
        assert!(pinned.pin(&set, true) && pinned.pin(&SchemaSet::default(), true));
        set.fits_quick_budget(&NamespaceDocument::default())
    });
    assert_eq!(is_kept, [false, true]);
}

#[test]
fn rebuilding_validators_pauses_the_stopwatch() {
    let set = oversized_schemas(&SchemaCache::with_memory_limit(64 << 10), 3);
    let before = PAUSED.get();
    assert!(PinnedValidators::new(1 << 20).pin(&set, true));
    assert!(PAUSED.get() > before);
}

#[test]
fn many_existing_violations_do_not_block_other_changes() -> Result<(), super::SchemaError> {
    let text = r#"{"maxProperties":9,"properties":{"old":{"items":{"type":"string"}}}}"#;
    let set = SchemaSet::new(vec![SchemaCache::default().get(Digest::of(text.as_bytes()), text)?]);
    let before = json!({ "old": vec![0; 150_000] });
    assert_eq!(super::change(&set, &before, "new", Some(json!(1))), []);
    Ok(())
}

#[test]
fn only_one_oversized_validator_is_kept() -> Result<(), super::SchemaError> {
    let cache = SchemaCache::with_memory_limit(64 << 10);
    let get = |count: usize| {
        let text = format!(r#"{{"pattern":".{{{count}}}"}}"#);
        cache.get(Digest::of(text.as_bytes()), &text)
    };
    let (first, second) = (get(100)?, get(101)?);
    assert!(first.cached_validator().is_none() && second.cached_validator().is_some());
    Ok(())
}

#[test]
fn compile_error_is_cached() {
    let cache = SchemaCache::default();
    let text = "{\"type\":1}";
    let get = || cache.get(Digest::of(text.as_bytes()), text).map(|_| ());
    assert!(get().is_err());
    assert_eq!(get(), get());
    assert_eq!(cache.len(), 1);
}

#[test]
fn default_capacity_is_never_exceeded() {
    let cache = SchemaCache::default();
    for text in (0..2 * SchemaCache::DEFAULT_CAPACITY).map(schema_text) {
        let digest = Digest::of(text.as_bytes());
        assert!(cache.get_cached(digest).is_none());
        assert!(cache.get(digest, &text).is_ok());
        assert!(cache.get_cached(digest).is_some());
        assert!(cache.len() <= SchemaCache::DEFAULT_CAPACITY);
    }
}

/// Returns a few kilobytes of text whose validator takes megabytes, with `last` as one more pattern.
fn many_patterns(last: &str) -> String {
    let patterns = (0..100)
        .map(|number| format!("^{number}-.{{1,63}}$"))
        .chain([last.to_owned()]);
    let choices: Vec<_> = patterns.map(|pattern| json!({ "pattern": pattern })).collect();
    json!({ "anyOf": choices }).to_string()
}

#[test]
fn short_text_with_a_large_validator_waits_for_its_turn() {
    let cache = SchemaCache::default();
    let waits = |text: &str| {
        let before = PAUSED.get();
        assert!(cache.get(Digest::of(text.as_bytes()), text).is_ok());
        PAUSED.get() > before
    };
    assert!(!waits(&schema_text(1)));
    assert!(waits(&many_patterns("a")));
}

#[test]
fn oversized_validator_is_evicted_before_a_large_compilation() -> Result<(), super::SchemaError> {
    let cache = SchemaCache::with_memory_limit(1 << 20);
    let get = |text: &str| cache.get(Digest::of(text.as_bytes()), text);
    let (oversized, small) = (get(&many_patterns("a"))?, get(&schema_text(1))?);
    assert!(oversized.cached_validator().is_some());
    // A failed compilation inserts nothing, so only the eviction before it can remove a validator.
    assert!(get(&many_patterns("(")).is_err());
    assert!(oversized.cached_validator().is_none() && small.cached_validator().is_some());
    Ok(())
}
