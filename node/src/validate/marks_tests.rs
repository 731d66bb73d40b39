//! Compares the cached marks of secrets with what the compiled schemas say, on random trees in a real store.

use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::effect::inheriting_descendants;
use confman_core::namespace::{Governance, schema_lineage};
use confman_core::principal::Actor;
use confman_core::proposal::DeleteNamespace;
use confman_core::publish_request::Decision;
use confman_core::snapshot::{Snapshot, iter_ancestry};
use confman_core::state::StateView as _;
use confman_schema::{CompiledSchema, SchemaSet};
use confman_store::Store;
use confman_store_testing::{catch_up, temp_store};
use confman_testing::builders::{UNREVIEWED, caller, http_review_command, key, path, put_namespace_command, settings};
use confman_testing::world::World;
use confman_validate::own_schema_text;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};

use super::*;

const PATHS: [&str; 7] = ["/a", "/a-b", "/a/b", "/a/b/c", "/a/c", "/d", "/d/e/f"];
const NAMES: [&str; 12] = [
    "db",
    "DB",
    "db.password",
    "db/password",
    "db¦password",
    "DB_PASSWORD",
    "db.password.old",
    "db.url",
    "db/",
    "token",
    "api-token",
    "apiToken",
];
const PATTERNS: [&str; 5] = ["^db/", "^db\\.", "password$", "^[A-Z_]+$", "¦"];

fn subschema() -> impl Strategy<Value = Value> {
    prop_oneof![
        2 => Just(json!({"type": "string"})),
        1 => Just(json!({"type": "object"})),
        1 => Just(json!({})),
        1 => Just(json!({"type": "string", "x-confman-sensitive": true})),
        1 => Just(json!({"x-confman-encrypted": true})),
    ]
}

fn schema() -> impl Strategy<Value = Value> {
    let members =
        |names: &'static [&str], most| prop::collection::btree_map(prop::sample::select(names), subschema(), 0..most);
    let additional = prop_oneof![9 => Just(json!(true)), 1 => subschema()];
    (members(&NAMES, 4), members(&PATTERNS, 2), additional).prop_map(|(properties, patterns, additional)| {
        json!({"properties": properties, "patternProperties": patterns, "additionalProperties": additional})
    })
}

/// A namespace with its new schema and `inherit`, or with `None` if it is deleted.
type Step = (&'static str, Option<(Option<Value>, bool)>);

fn step() -> impl Strategy<Value = Step> {
    let governance = (prop::option::weighted(0.8, schema()), prop::bool::weighted(0.85));
    (
        prop::sample::select(&PATHS[..]),
        prop::option::weighted(0.85, governance),
    )
}

/// Validates `command` as a leader would, and applies it in memory and in the store.
async fn propose(world: &mut World, store: &mut Store, mut command: Command) {
    catch_up(store, world).await;
    let leader = Validator::new(store.reader.clone(), Secrets::default());
    if leader.prepare(&mut command).is_ok() {
        // Some steps are refused, such as deleting a namespace with descendants.
        drop(world.apply(command));
    }
    catch_up(store, world).await;
}

async fn apply(world: &mut World, store: &mut Store, (at, change): &Step) {
    let root: Actor = caller("root");
    let command = match change {
        Some((schema, inherit)) => {
            let governance = Governance {
                schema: schema.as_ref().map(|it| SchemaBinding::Inline(it.to_string())),
                inherit: *inherit,
                ..Governance::inherited()
            };
            put_namespace_command("root", at, settings(governance))
        }
        None => Command::DeleteNamespace(DeleteNamespace {
            actor: root,
            path: path(at),
            expected_revision: None,
            is_recursive: false,
            subtree_digest: None,
        }),
    };
    propose(world, store, command).await;
    for id in world.state.open_requests().expect("memory is readable") {
        let statement = world.review_statement("ruth", id.as_str(), Decision::Approve);
        let approval = http_review_command(id.as_str(), caller("ruth"), &statement);
        propose(world, store, approval).await;
    }
}

fn stored_keys() -> Vec<ConfigKey> {
    NAMES.iter().map(|name| key(&name.replace('/', "¦"))).collect()
}

/// Compiles the schemas that mark any key, among those that apply to `owner` or to a descendant that inherits from it.
fn compile_marking_schemas<V: Snapshot>(view: &V, owner: &NamespacePath) -> SchemaSet {
    let descendants = inheriting_descendants(view, owner).expect("the store is readable");
    let own = schema_lineage(iter_ancestry(view.namespaces(), owner));
    let bindings = own
        .chain(descendants.iter().map(AsRef::as_ref))
        .filter_map(|namespace| {
            let text = own_schema_text(view, namespace).expect("the store is readable")?;
            let compiled = CompiledSchema::compile(&text).expect("a valid schema");
            Some((Arc::new(compiled), namespace.schema_bound_at))
        });
    SchemaSet::from_bindings(bindings.filter(|binding| SchemaSet::from_bindings([binding.clone()]).has_secrets()))
}

/// Checks every namespace, and returns which keys of the root are secret.
fn check<V: Snapshot>(validator: &confman_validate::Validator, view: &V) -> Vec<bool> {
    let secrets_of = |owner: &NamespacePath| {
        let compiled = compile_marking_schemas(view, owner);
        let marked = validator.marked_keys_in(view, owner).expect("valid schemas");
        let is_secret = |key: &ConfigKey| {
            let expected = compiled.key_rules(key.as_str()).is_masked();
            assert_eq!(marked.contains(key), expected, "{key} in {owner}");
            expected
        };
        stored_keys().iter().map(is_secret).collect::<Vec<_>>()
    };
    let all: Vec<_> = view.namespaces().keys().map(secrets_of).collect();
    all[0].clone()
}

#[test]
fn marks_agree_with_the_compiled_schemas_after_any_change() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let config = Config {
        cases: 12,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::default()));
    let (flips, kept) = (std::cell::Cell::new(0), std::cell::Cell::new(0));

    let history = (
        MIN_SERVING_VERSION..=NEWEST_VERSION,
        prop::collection::vec((step(), prop::bool::weighted(0.7)), 30),
    );
    let result = runner.run(&history, |(version, steps)| {
        let (mut world, (_dir, mut store)) = (World::created_at(version, UNREVIEWED), temp_store());
        let [of_store, of_memory] = [(); 2].map(|()| Validator::new(store.reader.clone(), Secrets::default()));
        let mut last = None;
        for (step, is_read) in &steps {
            runtime.block_on(apply(&mut world, &mut store, step));
            if !is_read {
                continue;
            }
            check(&of_memory, &world.state);
            let (secrets, revision) = store.reader.read(|view| {
                assert_eq!(view.namespaces(), Snapshot::namespaces(&world.state));
                let revision = of_store.secrecy_revision(view, &NamespacePath::root());
                (check(&of_store, view), revision.expect("valid schemas"))
            });
            if let Some((old_secrets, old_revision)) = last.replace((secrets.clone(), revision)) {
                assert!(
                    secrets == old_secrets || revision > old_revision,
                    "a stale view is kept"
                );
                flips.set(flips.get() + usize::from(secrets != old_secrets));
                kept.set(kept.get() + usize::from(revision == old_revision));
            }
        }
        Ok(())
    });
    result.expect("the marks agree");
    assert!(flips.get() > 30 && kept.get() > 30, "{flips:?} flips, {kept:?} kept");
}

#[tokio::test]
async fn change_of_one_team_keeps_what_is_cached_for_the_others() {
    let (mut world, (_dir, mut store)) = (World::with_floor(UNREVIEWED), temp_store());
    let marking = |name: &str| Some((Some(json!({"properties": {name: {"x-confman-sensitive": true}}})), true));
    apply(&mut world, &mut store, &("/a", marking("token"))).await;
    apply(&mut world, &mut store, &("/d", marking("pin"))).await;
    let (validator, own) = (Validator::new(store.reader.clone(), Secrets::default()), path("/a"));
    assert!(!validator.marked_keys(&path("/")).await.contains(&key("region")));
    let revision = validator.secrecy_revision_async(&own).await;
    validator.active_schemas_async(&own).await.expect("a schema");

    apply(&mut world, &mut store, &("/d", marking("password"))).await;
    assert_eq!(validator.secrecy_revision_async(&own).await, revision);
    assert!(validator.cached_schemas(&store.reader.namespaces(), &own).is_some());

    apply(&mut world, &mut store, &("/d", marking("region"))).await;
    assert!(validator.secrecy_revision_async(&own).await > revision);
}
