//! The in-memory subscription table: watchers grouped by scope, and a bounded buffer of recent changes. A change wakes
//! only the groups that it affects.
//!
//! A *watcher* gets each change in its scope. Its group keeps only the positions of those changes, and the changes
//! themselves are in one buffer for all groups. If either has dropped what a watcher needs, it is `Lagged` and reads
//! from the store. A *listener* gets no changes: it is only woken when its namespace or an ancestor changes, and then
//! reads the state again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use confman_api::watch::{ChangeKind, ClosedReason};
use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_store::AuditPosition;
use tokio::sync::watch;

use super::change::Change;

/// The namespace or subtree that a watcher follows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchScope {
    pub namespace: NamespacePath,
    pub recursive: bool,
}

impl WatchScope {
    pub(crate) fn covers(&self, namespace: &NamespacePath) -> bool {
        self.namespace == *namespace || self.recursive && namespace.is_below(&self.namespace)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct BufferSizes {
    /// Maximum number of buffered changes across all scopes.
    pub(super) recent: usize,
    /// Maximum number of change positions buffered per scope.
    pub(super) per_scope: usize,
}

#[derive(Debug)]
pub(super) enum NextChange {
    Change(Arc<Change>),
    /// The next change may not be in the buffer, so the watcher must catch up from the store.
    Lagged,
    /// The watcher is up to date.
    Pending,
    Closed(ClosedReason),
}

/// The watchers that share one scope.
#[derive(Debug)]
struct WatcherGroup {
    watcher_count: usize,
    notifier: watch::Sender<()>,
    /// Positions of the most recent changes in the scope, oldest first.
    positions: VecDeque<AuditPosition>,
    /// `positions` contains every change in the scope after this position.
    complete_after: AuditPosition,
}

#[derive(Debug)]
pub(super) struct SubscriptionTable {
    sizes: BufferSizes,
    /// All changes up to this position have been published.
    head: AuditPosition,
    recent: VecDeque<Arc<Change>>,
    groups: BTreeMap<WatchScope, WatcherGroup>,
    /// Signals any change in a namespace or its ancestors.
    listeners: BTreeMap<NamespacePath, watch::Sender<()>>,
    closed: Option<ClosedReason>,
}

impl SubscriptionTable {
    /// Creates an empty table. Changes up to `head` are available only from the store.
    pub(super) fn new(sizes: BufferSizes, head: AuditPosition) -> Self {
        Self {
            sizes,
            head,
            recent: VecDeque::new(),
            groups: BTreeMap::new(),
            listeners: BTreeMap::new(),
            closed: None,
        }
    }

    pub(super) fn head(&self) -> AuditPosition {
        self.head
    }

    pub(super) fn is_idle(&self) -> bool {
        self.groups.is_empty() && self.listeners.is_empty()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.closed.is_some()
    }

    /// Adds a watcher to `scope`. The returned receiver signals when to call `next` again.
    pub(super) fn subscribe(&mut self, scope: &WatchScope) -> watch::Receiver<()> {
        let head = self.head;
        let group = self.groups.entry(scope.clone()).or_insert_with(|| WatcherGroup {
            watcher_count: 0,
            notifier: watch::Sender::new(()),
            positions: VecDeque::new(),
            complete_after: head,
        });
        group.watcher_count += 1;
        group.notifier.subscribe()
    }

    pub(super) fn unsubscribe(&mut self, scope: &WatchScope) {
        let Some(group) = self.groups.get_mut(scope) else {
            return;
        };
        group.watcher_count -= 1;
        if group.watcher_count == 0 {
            self.groups.remove(scope);
        }
        if self.groups.is_empty() {
            self.recent.clear();
        }
    }

    pub(super) fn listen(&mut self, namespace: &NamespacePath) -> watch::Receiver<()> {
        self.listeners.entry(namespace.clone()).or_default().subscribe()
    }

    /// Takes back a receiver of [`Self::listen`].
    pub(super) fn stop_listening(&mut self, namespace: &NamespacePath, receiver: watch::Receiver<()>) {
        drop(receiver);
        if self.listeners.get(namespace).is_some_and(watch::Sender::is_closed) {
            self.listeners.remove(namespace);
        }
    }

    /// Buffers `events`, the changes since the previous head, and advances to `head`. Returns the notifiers to signal
    /// after the table's lock is released.
    pub(super) fn publish(&mut self, events: &[AuditEvent], head: AuditPosition) -> Vec<watch::Sender<()>> {
        let mut touched = BTreeMap::new();
        for event in events {
            self.add_event(event, &mut touched);
        }
        self.head = self.head.max(head);
        let changed: BTreeSet<_> = events.iter().map(|event| &event.resource.namespace).collect();
        let listeners: BTreeMap<_, _> = changed.into_iter().flat_map(|it| self.listeners_under(it)).collect();
        touched.into_values().chain(listeners.into_values().cloned()).collect()
    }

    fn listeners_under<'a>(
        &'a self,
        changed: &'a NamespacePath,
    ) -> impl Iterator<Item = (&'a NamespacePath, &'a watch::Sender<()>)> {
        let candidates = self.listeners.range(changed.clone()..);
        candidates
            .take_while(|(path, _)| path.as_str().starts_with(changed.as_str()))
            .filter(move |(path, _)| *path == changed || path.is_below(changed))
    }

    fn add_event(&mut self, event: &AuditEvent, touched: &mut BTreeMap<WatchScope, watch::Sender<()>>) {
        let namespace = &event.resource.namespace;
        if ChangeKind::from_action(event.action) == ChangeKind::Governance {
            // A governance change may revoke the access of watchers at or below this namespace.
            for (scope, group) in self.groups.range(scopes_from(namespace)) {
                if !scope.namespace.as_str().starts_with(namespace.as_str()) {
                    break;
                }
                if scope.namespace == *namespace || scope.namespace.is_below(namespace) {
                    touched.insert(scope.clone(), group.notifier.clone());
                }
            }
        }
        let mut change: Option<Arc<Change>> = None;
        let ancestor_scopes = namespace.ancestors().map(|ancestor| (ancestor, true));
        let own_scopes = [(namespace.clone(), false), (namespace.clone(), true)];
        for (namespace, recursive) in own_scopes.into_iter().chain(ancestor_scopes) {
            let scope = WatchScope { namespace, recursive };
            let Some(group) = self.groups.get_mut(&scope) else {
                continue;
            };
            let change = change.get_or_insert_with(|| Arc::new(Change::from_event(event)));
            group.positions.push_back(change.at);
            if group.positions.len() > self.sizes.per_scope
                && let Some(evicted) = group.positions.pop_front()
            {
                group.complete_after = evicted;
            }
            touched.insert(scope, group.notifier.clone());
        }
        if let Some(change) = change {
            self.recent.push_back(change);
            if self.recent.len() > self.sizes.recent {
                self.recent.pop_front();
            }
        }
    }

    /// Returns the next change after `position` for a watcher subscribed to `scope`.
    pub(super) fn next(&self, scope: &WatchScope, position: AuditPosition) -> NextChange {
        if let Some(reason) = self.closed {
            return NextChange::Closed(reason);
        }
        let Some(group) = self.groups.get(scope).filter(|group| group.complete_after <= position) else {
            return NextChange::Lagged;
        };
        let index = group.positions.partition_point(|at| *at <= position);
        let Some(at) = group.positions.get(index) else {
            return NextChange::Pending;
        };
        match self.recent.binary_search_by_key(at, |change| change.at) {
            Ok(found) => NextChange::Change(Arc::clone(&self.recent[found])),
            Err(_) => NextChange::Lagged,
        }
    }

    /// Returns how far a watcher at `position` can advance without missing a change in `scope`.
    pub(super) fn caught_up_position(&self, scope: &WatchScope, position: AuditPosition) -> AuditPosition {
        match self.next(scope, position) {
            NextChange::Pending => self.head.max(position),
            NextChange::Change(_) | NextChange::Lagged | NextChange::Closed(_) => position,
        }
    }

    /// Closes the table, and returns the notifiers to signal after its lock is released.
    pub(super) fn close(&mut self, reason: ClosedReason) -> Vec<watch::Sender<()>> {
        self.closed.get_or_insert(reason);
        let groups = self.groups.values().map(|group| &group.notifier);
        groups.chain(self.listeners.values()).cloned().collect()
    }
}

fn scopes_from(namespace: &NamespacePath) -> std::ops::RangeFrom<WatchScope> {
    let first = WatchScope {
        namespace: namespace.clone(),
        recursive: false,
    };
    first..
}

#[cfg(test)]
pub(super) mod tests {
    use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditResource};
    use confman_core::digest::Digest;
    use confman_core::ids::{ConfigKey, LogPosition, Timestamp};
    use confman_core::principal::Principal;

    use super::*;

    /// Builds a publish event, or a namespace update if `key` is `None`.
    pub(in crate::tasks::watch) fn event(index: u64, seq: u32, namespace: &str, key: Option<&str>) -> AuditEvent {
        let action = match key {
            Some(_) => AuditAction::ConfigPublished,
            None => AuditAction::NamespaceUpdated,
        };
        AuditEvent {
            id: AuditEvent::format_id(index, seq),
            position: LogPosition { term: 1, index },
            seq,
            time: Timestamp::default(),
            action,
            actor: AuditActor {
                principal: Principal::user("bob"),
                login: None,
                groups: BTreeSet::new(),
                stamp_key_id: None,
                ip: None,
            },
            resource: AuditResource {
                namespace: NamespacePath::parse(namespace).expect("a path"),
                key: key.map(|key| ConfigKey::parse(key).expect("a key")),
            },
            change: Some(AuditChange {
                previous_version: Some(2),
                new_version: Some(3),
                previous_digest: None,
                new_digest: Some(Digest::of(b"x")),
                rests_on: None,
                undoes: None,
            }),
            workflow: None,
            comment: None,
            trace_id: None,
            previous_hash: Digest::ZERO,
            hash: Digest::ZERO,
        }
    }

    fn watch_scope(namespace: &str, recursive: bool) -> WatchScope {
        WatchScope {
            namespace: NamespacePath::parse(namespace).expect("a path"),
            recursive,
        }
    }

    fn at(index: u64, seq: u32) -> AuditPosition {
        AuditPosition { index, seq }
    }

    const SIZES: BufferSizes = BufferSizes {
        recent: 4,
        per_scope: 2,
    };

    fn table() -> SubscriptionTable {
        SubscriptionTable::new(SIZES, at(10, u32::MAX))
    }

    fn publish(table: &mut SubscriptionTable, event: AuditEvent) {
        let head = at(event.position.index, u32::MAX);
        for notifier in table.publish(&[event], head) {
            notifier.send_replace(());
        }
    }

    fn next_at(table: &SubscriptionTable, scope: &WatchScope, after: AuditPosition) -> Option<AuditPosition> {
        match table.next(scope, after) {
            NextChange::Change(change) => Some(change.at),
            NextChange::Pending => None,
            other @ (NextChange::Lagged | NextChange::Closed(_)) => {
                unreachable!("neither a change nor nothing: {other:?}")
            }
        }
    }

    #[test]
    fn change_wakes_only_matching_scopes() {
        let mut table = table();
        let matching = [
            watch_scope("/a/b", false),
            watch_scope("/a/b", true),
            watch_scope("/a", true),
            watch_scope("/", true),
        ];
        let others = [
            watch_scope("/a", false),
            watch_scope("/a/b/c", true),
            watch_scope("/a-b", true),
            watch_scope("/a/bc", false),
        ];
        let mut woken: Vec<_> = matching.iter().map(|scope| table.subscribe(scope)).collect();
        let mut asleep: Vec<_> = others.iter().map(|scope| table.subscribe(scope)).collect();
        publish(&mut table, event(11, 0, "/a/b", Some("key")));
        for (scope, receiver) in matching.iter().zip(&mut woken) {
            assert!(receiver.has_changed().expect("the table lives"), "{scope:?}");
            assert_eq!(next_at(&table, scope, at(10, u32::MAX)), Some(at(11, 0)));
            assert_eq!(next_at(&table, scope, at(11, 0)), None);
        }
        for (scope, receiver) in others.iter().zip(&mut asleep) {
            assert!(!receiver.has_changed().expect("the table lives"), "{scope:?}");
        }
    }

    #[test]
    fn governance_change_also_wakes_descendant_scopes() {
        let mut table = table();
        let scopes = [
            watch_scope("/a", false),
            watch_scope("/a/b", false),
            watch_scope("/a/b/c", true),
            watch_scope("/a-b", false),
        ];
        let woken: Vec<_> = scopes.iter().map(|scope| table.subscribe(scope)).collect();
        publish(&mut table, event(11, 0, "/a", None));
        let woken = woken
            .iter()
            .map(|receiver| receiver.has_changed().expect("the table lives"));
        assert_eq!(woken.collect::<Vec<_>>(), [true, true, true, false]);
        let next = next_at(&table, &scopes[1], at(10, u32::MAX));
        assert_eq!(next, None, "descendants are woken but get no change");
        let mut root_table = SubscriptionTable::new(SIZES, at(10, 0));
        let receiver = root_table.subscribe(&watch_scope("/z", true));
        publish(&mut root_table, event(11, 0, "/", None));
        assert!(
            receiver.has_changed().expect("the table lives"),
            "everything is below the root"
        );
    }

    #[test]
    fn listener_wakes_for_its_namespace_and_ancestors_only() {
        let paths = ["/", "/a", "/a-b", "/a/b", "/a/b/c", "/a/bc"].map(|it| NamespacePath::parse(it).expect("a path"));
        for (changed, expected) in [
            ("/", [true; 6]),
            ("/a", [false, true, false, true, true, true]),
            ("/a/b", [false, false, false, true, true, false]),
        ] {
            let mut table = table();
            let receivers = paths.each_ref().map(|path| table.listen(path));
            let leaving = table.listen(&paths[3]);
            table.stop_listening(&paths[3], leaving);
            publish(&mut table, event(11, 0, changed, Some("key")));
            let woken = receivers.each_ref().map(|it| it.has_changed().expect("it is listed"));
            assert_eq!(woken, expected, "{changed}");
            for (path, receiver) in paths.iter().zip(receivers) {
                assert!(!table.is_idle());
                table.stop_listening(path, receiver);
            }
            assert!(table.is_idle());
        }
    }

    #[test]
    fn slow_watcher_is_reported_as_lagged() {
        let mut table = table();
        let scope = watch_scope("/a", false);
        table.subscribe(&scope);
        for index in 11..14 {
            publish(&mut table, event(index, 0, "/a", Some("key")));
        }
        assert!(
            matches!(table.next(&scope, at(10, u32::MAX)), NextChange::Lagged),
            "11 is forgotten"
        );
        assert_eq!(next_at(&table, &scope, at(11, 0)), Some(at(12, 0)));
        // Changes in another scope evict this scope's changes from the shared buffer.
        table.subscribe(&watch_scope("/b", false));
        for index in 14..18 {
            publish(&mut table, event(index, 0, "/b", Some("key")));
        }
        assert!(matches!(table.next(&scope, at(11, 0)), NextChange::Lagged));
        assert_eq!(next_at(&table, &scope, at(13, 0)), None, "the end never lags");
    }

    #[test]
    fn new_scope_has_no_earlier_changes() {
        let mut table = table();
        let scope = watch_scope("/a", false);
        table.subscribe(&scope);
        assert!(matches!(table.next(&scope, at(9, u32::MAX)), NextChange::Lagged));
        assert_eq!(next_at(&table, &scope, at(10, u32::MAX)), None);
        table.unsubscribe(&scope);
        assert!(table.is_idle());
    }

    #[test]
    fn caught_up_position_stops_at_change_or_close() {
        let mut table = table();
        let scope = watch_scope("/a", false);
        table.subscribe(&scope);
        publish(&mut table, event(11, 0, "/b", Some("key")));
        assert_eq!(table.caught_up_position(&scope, at(10, u32::MAX)), at(11, u32::MAX));
        publish(&mut table, event(12, 0, "/a", Some("key")));
        assert_eq!(table.caught_up_position(&scope, at(11, u32::MAX)), at(11, u32::MAX));
        publish(&mut table, event(13, 0, "/b", Some("key")));
        table.close(ClosedReason::Stopping);
        assert_eq!(table.caught_up_position(&scope, at(12, 0)), at(12, 0));
    }

    #[test]
    fn close_takes_precedence_over_buffered_changes() {
        let mut table = table();
        let scope = watch_scope("/a", false);
        table.subscribe(&scope);
        publish(&mut table, event(11, 0, "/a", Some("key")));
        assert_eq!(table.close(ClosedReason::Stopping).len(), 1);
        let next = table.next(&scope, at(10, u32::MAX));
        assert!(matches!(next, NextChange::Closed(ClosedReason::Stopping)), "{next:?}");
    }
}
