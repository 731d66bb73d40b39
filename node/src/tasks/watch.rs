//! The change feed behind watch streams and long polls.
//!
//! One task (`Feed`) reads each change from the audit trail once, in log order, into a bounded buffer shared by all
//! watchers. Nothing is queued per watcher: a `Watcher` that falls behind the buffer catches up from the store.

mod change;
mod feed;
mod history;
mod listener;
mod permits;
#[cfg(test)]
mod properties;
mod start;
mod table;
mod watcher;

pub use change::{Change, ChangeKinds, Filter, KeySelector};
pub use feed::Feed;
pub(crate) use listener::Listener;
pub(crate) use permits::WatchLimitExceeded;
pub use permits::{WatchLimits, WatchPermit};
pub(crate) use start::{WatchStart, parse_position};
pub use table::WatchScope;
pub use watcher::{Watcher, WatcherEvent};
