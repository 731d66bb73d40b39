//! A single watcher's cursor over the feed. It yields each change exactly once and in order, however slow the consumer
//! is.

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

#[derive(Debug)]
pub enum WatcherEvent {
    Change(Arc<Change>),
    /// The watcher was woken without a change to deliver. Its permissions may have changed.
    Woken,
    Closed(ClosedReason),
}

/// Yields the changes in one scope that match a filter.
pub struct Watcher {
    feed: Feed,
    scope: WatchScope,
    filter: Filter,
    /// All changes up to this position have been yielded.
    position: AuditPosition,
    /// Changes from a catch-up scan that have not been yielded yet. The scan covered up to `backlog_until`.
    backlog: VecDeque<Arc<Change>>,
    backlog_until: AuditPosition,
    notification: watch::Receiver<()>,
    _permit: WatchPermit,
}

impl Feed {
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

    pub(crate) fn feed(&self) -> &Feed {
        &self.feed
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    pub(crate) fn scope(&self) -> &WatchScope {
        &self.scope
    }

    /// The highest log index up to which every matching change has been yielded. Also advances past entries outside the
    /// watcher's scope.
    pub(crate) fn caught_up_index(&self) -> u64 {
        let AuditPosition { index, seq } = self.feed.caught_up_position(&self.scope, self.position);
        // The entry is complete only if the position is at its end.
        if seq == u32::MAX {
            index
        } else {
            index.saturating_sub(1)
        }
    }

    /// Waits for the next event. Cancel safe: dropping the future loses no change.
    pub async fn next(&mut self) -> WatcherEvent {
        loop {
            if let Some(change) = self.backlog.pop_front() {
                self.position = change.at;
                return WatcherEvent::Change(change);
            }
            self.position = self.position.max(self.backlog_until);

            // Mark as seen before polling, so that any later change wakes the wait below.
            self.notification.borrow_and_update();
            match self.feed.next(&self.scope, self.position) {
                NextChange::Change(change) => {
                    self.position = change.at;
                    if self.filter.should_deliver(&change) {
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
