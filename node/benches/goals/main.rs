//! Microbenchmarks of the node's CPU work, each compared with its time budget. `make bench NAME=node` runs them.

mod applying;
mod descendants;

use std::collections::{BTreeMap, BTreeSet};
use std::hint::black_box;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_core::access::{Action, Role};
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, Governance};
use confman_core::principal::{Actor, Principal};
use confman_core::value::ConfigValue;
use confman_node::auth::access::{Namespaces, is_allowed};
use confman_node::auth::caller::AuthenticatedCaller;
use confman_schema::{NamespaceDocument, SchemaCache, SchemaSet, SchemaValue};
use confman_testing::builders::stored_namespace;
use serde_json::{Map, Value, json};

const BATCHES: usize = 301;
/// Batches run at least this long, so that the cost of reading the clock is negligible.
const MIN_BATCH_DURATION: Duration = Duration::from_millis(2);

fn main() {
    bench_validation();
    bench_permission("4 namespaces deep, 5 groups", 4, 5);
    bench_permission("16 namespaces deep, 64 groups", 16, 64);
    let goal = Duration::from_micros(15);
    let times = applying::measure_apply();
    report("a committed write of 256 bytes, applied", goal, times);
    for (count, is_cross_key) in [250, 1_000, 4_000].into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let times = descendants::measure_inherited_write(count, is_cross_key);
        let kind = if is_cross_key { "cross-key" } else { "per-key" };
        let what = format!("a write above {count} namespaces with 50 {kind} schemas");
        let goal = Duration::from_micros(200 * count as u64);
        report(&format!("{what}, validated"), goal, times.validation);
        report(&format!("{what}, applied"), goal / 10, times.apply);
    }
}

/// Benchmarks validating one value: conversion to JSON, the schema cache lookup and the validation itself.
fn bench_validation() {
    let (cache, schema, text) = (SchemaCache::default(), schema(), value());
    let digest = Digest::of(schema.as_bytes());
    let key = ConfigKey::parse("sites").expect("a key");
    let value = ConfigValue::from_json_text(&text).expect("a value");
    let before = NamespaceDocument::default();
    let validate = || {
        let schema = cache.get(digest, &schema).expect("the schema is accepted");
        let after = before.with_change(&key, Some(SchemaValue::from_value(black_box(&value))));
        SchemaSet::new(vec![schema]).validate_change(&before, &after, &key)
    };
    assert!(validate().is_empty(), "the value satisfies the schema");
    let (lines, bytes) = (schema.lines().count(), text.len());
    let what = format!("validation, {bytes} bytes by {lines} lines");
    measure(&what, Duration::from_micros(100), || drop(black_box(validate())));
}

/// Builds a schema of about 200 lines: eleven settings with several rules each.
fn schema() -> String {
    let setting = json!({
        "type": "object",
        "properties": {
            "host": { "format": "hostname" },
            "port": { "maximum": 65_535 },
            "tag": { "pattern": "^[a-z0-9-]+$" },
        },
        "required": ["host", "port"],
    });
    let settings: Map<_, _> = (0..11).map(|number| (setting_name(number), setting.clone())).collect();
    let site = json!({ "type": "object", "properties": settings, "additionalProperties": false });
    let schema = json!({ "properties": { "sites": { "items": site } } });
    serde_json::to_string_pretty(&schema).expect("a JSON value is JSON")
}

/// Builds a value of at least 10,000 bytes that satisfies `schema`.
fn value() -> String {
    let setting =
        |number| json!({ "host": format!("host-{number}.example.com"), "port": 8_000 + number, "tag": "blue-1" });
    let site: Map<_, _> = (0..11).map(|number| (setting_name(number), setting(number))).collect();
    let mut sites = Vec::new();
    while Value::from(sites.clone()).to_string().len() < 10_000 {
        sites.push(Value::from(site.clone()));
    }
    Value::from(sites).to_string()
}

fn setting_name(number: u32) -> String {
    format!("setting-{number}")
}

/// Benchmarks a worst-case in-memory permission check for a user in `groups` groups: no namespace disables inheritance,
/// and only the last group has a role, at the root.
fn bench_permission(what: &str, depth: usize, groups: usize) {
    let path = |length: usize| match length {
        0 => NamespacePath::root(),
        length => NamespacePath::parse(&"/department".repeat(length)).expect("a path"),
    };
    let group = |number: usize| Principal::group(&format!("group-{number}"));
    let mut namespaces: Namespaces = (0..1_000)
        .map(|number| NamespacePath::parse(&format!("/other/team-{number}")).expect("a path"))
        .chain((0..=depth).map(path))
        .map(|path| (path.clone(), Arc::new(namespace(path, Principal::user("somebody")))))
        .collect();
    namespaces.insert(path(0), Arc::new(namespace(path(0), group(groups - 1))));
    let mut actor = Actor::new(Principal::user("ada"));
    actor.groups = (0..groups).map(group).collect();
    let (caller, path) = (AuthenticatedCaller::unrestricted(actor), path(depth));
    let decide = || {
        is_allowed(
            black_box(&namespaces),
            black_box(&caller),
            Action::ReadPublished,
            black_box(&path),
        )
    };
    assert!(decide(), "a role at the root allows it");
    let what = format!("permission, {what}");
    measure(&what, Duration::from_micros(1), || {
        black_box(decide());
    });
}

fn namespace(path: NamespacePath, viewer: Principal) -> ConfigNamespace {
    let users_with = |role: Role| {
        let users = (0..3).map(|number| Principal::user(&format!("{role}-{number}")));
        users.collect::<BTreeSet<_>>()
    };
    let mut roles: BTreeMap<_, _> = Role::ALL.into_iter().map(|role| (role, users_with(role))).collect();
    roles.entry(Role::Viewer).or_default().insert(viewer);
    let governance = Governance {
        roles,
        ..Governance::inherited()
    };
    stored_namespace(path, governance)
}

fn measure(what: &str, goal: Duration, mut once: impl FnMut()) {
    let mut batch = |calls: u32| {
        let started = Instant::now();
        (0..calls).for_each(|_| once());
        started.elapsed()
    };
    let mut calls = 1;
    while batch(calls) < MIN_BATCH_DURATION {
        calls *= 2;
    }
    report(what, goal, (0..BATCHES).map(|_| batch(calls) / calls).collect());
}

fn report(what: &str, goal: Duration, mut times: Vec<Duration>) {
    times.sort_unstable();
    let (median, p90) = (times[times.len() / 2], times[times.len() * 9 / 10]);
    let verdict = if median <= goal { "reached" } else { "MISSED" };
    print(&format!(
        "{what}: median {median:?}, 90 % below {p90:?}; goal {goal:?} {verdict}"
    ));
}

#[expect(clippy::print_stdout, reason = "printing the results is the benchmark's purpose")]
fn print(line: &str) {
    println!("{line}");
}
