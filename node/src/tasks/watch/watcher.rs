//! One watcher: its place in the log, and what comes next. Each change once, in order, however slow it is.

use std::collections::VecDeque;
use std::sync::Arc;

use confman_api::watch::ClosedReason;
use confman_core::causes::with_causes;
use confman_store::AuditPosition;
use tokio::sync::watch;

use super::change::{Change, Filter};
use super::feed::Feed;
use super::permits::WatchPermit;
use super::table::{NextChange, WatchScope};

/// What a watcher is told.
#[derive(Debug)]
pub enum WatcherEvent {
    /// The next change.
    Change(Arc<Change>),
    /// It was woken for no change of its own: perhaps its rights have changed.
    Woken,
    /// Nothing more comes.
    Closed(ClosedReason),
}

/// Follows the changes of one interest.
pub struct Watcher {
    feed: Feed,
    scope: WatchScope,
    filter: Filter,
    /// Everything up to here was given out.
    position: AuditPosition,
    /// What was read from the state and not given out yet, and how far that was.
    backlog: VecDeque<Arc<Change>>,
    backlog_until: AuditPosition,
    notification: watch::Receiver<()>,
    _permit: WatchPermit,
}

impl Feed {
    /// Watches from behind `position` on.
    pub fn watch(&self, permit: WatchPermit, scope: WatchScope, filter: Filter, position: AuditPosition) -> Watcher {
        Watcher::new(self.clone(), permit, scope, filter, position)
    }
}

impl Watcher {
    fn new(feed: Feed, permit: WatchPermit, scope: WatchScope, filter: Filter, position: AuditPosition) -> Self {
        let notification = feed.subscribe(&scope);
        Self {
            feed,
            scope,
            filter,
            position,
            backlog: VecDeque::new(),
            backlog_until: position,
            notification,
            _permit: permit,
        }
    }

    /// The feed that it follows.
    pub fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Which changes it wants.
    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// Where it looks.
    pub fn interest(&self) -> &WatchScope {
        &self.scope
    }

    /// The last log index up to which everything was given out, also what is not of its interest.
    pub fn seen_index(&self) -> u64 {
        let AuditPosition { index, seq } = self.feed.caught_up_position(&self.scope, self.position);
        // More may have happened in the same log entry.
        if seq == u32::MAX {
            index
        } else {
            index.saturating_sub(1)
        }
    }

    /// Waits for what comes next. May be dropped and called again: nothing is lost.
    pub async fn next(&mut self) -> WatcherEvent {
        loop {
            if let Some(change) = self.backlog.pop_front() {
                self.position = change.at;
                return WatcherEvent::Change(change);
            }
            self.position = self.position.max(self.backlog_until);
            // What happens from here on wakes.
            self.notification.borrow_and_update();
            match self.feed.next(&self.scope, self.position) {
                NextChange::Change(change) => {
                    self.position = change.at;
                    if self.filter.wants(&change) {
                        return WatcherEvent::Change(change);
                    }
                }
                NextChange::Lagged => {
                    let (scope, filter) = (self.scope.clone(), self.filter.clone());
                    match self.feed.scan(scope, filter, self.position).await {
                        Ok(scanned) => {
                            self.backlog = scanned.changes;
                            self.backlog_until = scanned.until;
                        }
                        Err(error) => {
                            tracing::error!(error = with_causes(&error), "cannot read changes; closing a watch");
                            return WatcherEvent::Closed(ClosedReason::Failed);
                        }
                    }
                }
                NextChange::Pending => {
                    if self.notification.changed().await.is_err() {
                        return WatcherEvent::Closed(ClosedReason::Stopping);
                    }
                    if !matches!(self.feed.next(&self.scope, self.position), NextChange::Change(_)) {
                        return WatcherEvent::Woken;
                    }
                }
                NextChange::Closed(reason) => return WatcherEvent::Closed(reason),
            }
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.feed.unsubscribe(&self.scope);
    }
}
