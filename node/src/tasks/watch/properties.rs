//! Property test: under any interleaving of publishes, reconnects and slow reads, each reader sees every change in its
//! scope exactly once and in order.

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_store::AuditPosition;
use proptest::prelude::*;

use super::change::audit_position;
use super::start::end_of_entry;
use super::table::tests::event;
use super::table::{BufferSizes, NextChange, SubscriptionTable, WatchScope};

const NAMESPACES: [&str; 5] = ["/", "/a", "/a/b", "/a-b", "/c"];

#[derive(Clone, Debug)]
enum Action {
    /// Applies a log entry: (namespace index, number of changes).
    Apply(usize, u32),
    /// Publishes everything applied so far to the table.
    Publish,
    /// Reads changes: (reader index, maximum count).
    Read(usize, usize),
    /// A reader disconnects and immediately reconnects.
    Reconnect(usize),
    /// A reader disconnects until its next read.
    Disconnect(usize),
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let action = prop_oneof![
        4 => (0..NAMESPACES.len(), 0..4_u32).prop_map(|(namespace, count)| Action::Apply(namespace, count)),
        3 => Just(Action::Publish),
        4 => (0..6_usize, 0..6_usize).prop_map(|(reader, count)| Action::Read(reader, count)),
        1 => (0..6_usize).prop_map(Action::Reconnect),
        1 => (0..6_usize).prop_map(Action::Disconnect),
    ];
    prop::collection::vec(action, 0..120)
}

struct Reader {
    scope: WatchScope,
    position: AuditPosition,
    is_subscribed: bool,
    received: Vec<AuditPosition>,
}

struct Simulation {
    table: SubscriptionTable,
    log: Vec<AuditEvent>,
    applied: u64,
    readers: Vec<Reader>,
}

impl Simulation {
    fn new() -> Self {
        let scopes = [
            ("/", true),
            ("/a", true),
            ("/a", false),
            ("/a/b", false),
            ("/a-b", true),
            ("/", false),
        ];
        let readers = scopes.map(|(namespace, recursive)| Reader {
            scope: WatchScope {
                namespace: NamespacePath::parse(namespace).expect("a path"),
                recursive,
            },
            position: end_of_entry(0),
            is_subscribed: false,
            received: Vec::new(),
        });
        Self {
            table: SubscriptionTable::new(
                BufferSizes {
                    recent: 5,
                    per_scope: 3,
                },
                end_of_entry(0),
            ),
            log: Vec::new(),
            applied: 0,
            readers: readers.into(),
        }
    }

    fn apply(&mut self, action: &Action) {
        match *action {
            Action::Apply(namespace, count) => {
                self.applied += 1;
                let changes = (0..count).map(|seq| event(self.applied, seq, NAMESPACES[namespace], Some("key")));
                self.log.extend(changes);
            }
            Action::Publish => {
                let head = self.table.head();
                let new: Vec<_> = self
                    .log
                    .iter()
                    .filter(|event| audit_position(event) > head)
                    .cloned()
                    .collect();
                self.table.publish(&new, end_of_entry(self.applied));
            }
            Action::Read(reader, count) => self.read(reader, count),
            Action::Reconnect(reader) => {
                self.unsubscribe(reader);
                self.subscribe(reader);
            }
            Action::Disconnect(reader) => self.unsubscribe(reader),
        }
    }

    fn subscribe(&mut self, reader: usize) {
        let reader = &mut self.readers[reader];
        if !reader.is_subscribed {
            self.table.subscribe(&reader.scope);
            reader.is_subscribed = true;
        }
    }

    fn unsubscribe(&mut self, reader: usize) {
        let reader = &mut self.readers[reader];
        if reader.is_subscribed {
            self.table.unsubscribe(&reader.scope);
            reader.is_subscribed = false;
        }
    }

    fn read(&mut self, reader: usize, count: usize) {
        self.subscribe(reader);
        let (table, log, applied) = (&self.table, &self.log, self.applied);
        let reader = &mut self.readers[reader];
        for _ in 0..count {
            match table.next(&reader.scope, reader.position) {
                NextChange::Change(change) => {
                    reader.position = change.at;
                    reader.received.push(change.at);
                }
                NextChange::Lagged => {
                    // Read one missed change from the log; if there is none, skip to the applied index.
                    let mut missed = log.iter().filter(|event| audit_position(event) > reader.position);
                    let next = missed.find(|event| reader.scope.covers(&event.resource.namespace));
                    reader.position = next.map_or(end_of_entry(applied).max(reader.position), audit_position);
                    reader.received.extend(next.map(audit_position));
                }
                NextChange::Pending => return,
                NextChange::Closed(reason) => unreachable!("nobody closed it: {reason:?}"),
            }
        }
    }
}

proptest! {
    #[test]
    fn readers_see_each_change_once_in_order(acts in actions()) {
        let mut world = Simulation::new();
        for act in &acts {
            world.apply(act);
        }
        world.apply(&Action::Publish);
        for reader in 0..world.readers.len() {
            world.read(reader, usize::MAX);
            let reader = &world.readers[reader];
            let all = world.log.iter().filter(|event| reader.scope.covers(&event.resource.namespace));
            let all: Vec<_> = all.map(audit_position).collect();
            prop_assert_eq!(&reader.received, &all, "{:?}", reader.scope);
        }
    }
}
