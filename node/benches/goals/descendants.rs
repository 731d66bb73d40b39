//! Benchmarks a write that many namespaces inherit. Validation, which runs concurrently with other writes, is timed
//! separately from apply, which does not.

use std::time::{Duration, Instant};

use confman_core::ids::NamespacePath;
use serde_json::json;

use crate::applying::{Replica, create_namespace, put};

const SCHEMAS: usize = 50;
/// Number of keys in the parent. Each descendant has `OWN_KEYS` of its own.
const INHERITED_KEYS: usize = 300;
const OWN_KEYS: usize = 10;
const WRITES: usize = 31;

/// One sample per write.
pub(super) struct WriteTimings {
    pub(super) validation: Vec<Duration>,
    pub(super) apply: Vec<Duration>,
}

/// Repeatedly writes a key that all `descendants` inherit. Each descendant binds one of 50 schemas; with
/// `is_cross_key`, the schemas have rules that span several keys.
pub(super) fn measure_inherited_write(descendants: usize, is_cross_key: bool) -> WriteTimings {
    let mut replica = Replica::new();
    let path = |text: &str| NamespacePath::parse(text).expect("a path");
    let (parent, key) = (path("/parent"), |number: usize| format!("key-{number}"));
    replica.apply(vec![create_namespace(&parent, None)]);
    replica.apply((0..INHERITED_KEYS).map(|it| put(&parent, &key(it), "v")).collect());
    for number in 0..descendants {
        let child = path(&format!("/parent/child-{number}"));
        let binding = Some(schema(number % SCHEMAS, is_cross_key));
        replica.apply(vec![create_namespace(&child, binding)]);
        replica.apply((1..=OWN_KEYS).map(|it| put(&child, &key(it), "own")).collect());
    }
    let (mut validation, mut apply) = (Vec::new(), Vec::new());
    for number in 0..WRITES {
        let started = Instant::now();
        let entry = replica.validate(put(&parent, &key(0), &number.to_string()));
        validation.push(started.elapsed());
        apply.push(replica.commit(vec![entry]));
    }
    let last = replica.version(&parent, &key(0));
    assert_eq!(last, 1 + WRITES as u64, "every write is accepted");
    replica.apply(vec![put(&parent, &key(0), &"x".repeat(100 + 1))]);
    let versions = replica.version(&parent, &key(0));
    assert_eq!(versions, last, "the strictest schema refuses a longer value");
    WriteTimings { validation, apply }
}

fn schema(number: usize, is_cross_key: bool) -> String {
    let mut schema = json!({
        "properties": {"key-0": {"type": "string", "maxLength": 100 + number}},
        "additionalProperties": {"type": "string"},
    });
    if is_cross_key {
        schema["required"] = json!(["key-0", format!("key-{}", INHERITED_KEYS - 1)]);
        schema["if"] = json!({"properties": {"key-1": {"const": "own"}}});
        schema["then"] = json!({"required": ["key-2"]});
    }
    schema.to_string()
}
