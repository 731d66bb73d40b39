//! Tests the record of the keys that each `ConfigSet` manages.

use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::Timestamp;
use confman_core::managed_keys::ManagedKeys;
use confman_core::proposal::{Command, RecordManagedKeys};
use confman_core::state::Change;
use confman_testing::builders::{key, path, result_label, workflow};
use confman_testing::world::World;

fn record(at: &str, set: &str, keys: &[&str], replaces: &[&str]) -> Command {
    Command::RecordManagedKeys(RecordManagedKeys {
        record: ManagedKeys {
            namespace: path(at),
            set: set.to_owned(),
            keys: keys.iter().map(|name| key(name)).collect(),
            recorded_at: Timestamp::default(),
        },
        replaces: replaces.iter().map(ToString::to_string).collect(),
    })
}

/// Applies `command`, and describes the records that it writes and deletes.
fn written_by(world: &mut World, command: Command) -> Vec<String> {
    world.apply(command).expect("it is recorded");
    let describe = |change: &Change| {
        if let Change::PutManagedKeys(record) = change {
            Some(format!("{} has {}", record.set, record.keys.len()))
        } else if let Change::DeleteManagedKeys { set, .. } = change {
            Some(format!("{set} is forgotten"))
        } else {
            None
        }
    };
    let entry = world.log.last().expect("an entry");
    entry.applied.changes.iter().filter_map(describe).collect()
}

#[test]
fn set_is_forgotten_when_it_is_replaced_or_has_no_keys() {
    let mut world = World::with_payments_at(NEWEST_VERSION, workflow(1));
    let first = record("/payments", "shop", &["rate", "size"], &[]);
    assert_eq!(written_by(&mut world, first), ["shop has 2"]);
    let renamed = record("/payments", "store", &["rate"], &["shop"]);
    assert_eq!(written_by(&mut world, renamed), ["shop is forgotten", "store has 1"]);
    let emptied = record("/payments", "store", &[], &[]);
    assert_eq!(written_by(&mut world, emptied), ["store is forgotten"]);
}

#[test]
fn record_needs_kubernetes_names_but_no_namespace() {
    let mut world = World::with_payments_at(NEWEST_VERSION, workflow(1));
    for (command, expected) in [
        (record("/absent", "shop", &["rate"], &[]), "ok"),
        (record("/payments", "", &["rate"], &[]), "InvalidField"),
        (record("/payments", "shop", &["rate"], &["a/b"]), "InvalidField"),
    ] {
        assert_eq!(result_label(&world.apply(command)), expected);
    }
}
