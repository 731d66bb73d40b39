//! Watching: one task reads every change once, in log order, and whoever watches takes it from there. What a watcher is
//! too slow for is not kept for it: it reads that from the state.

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

pub use crate::compat::tasks_watch::*;
pub use change::{Change, ChangeKinds, Filter, KeySelector};
pub use feed::Feed;
pub use listener::Listener;
pub use permits::{WatchLimitExceeded, WatchLimits, WatchPermit};
pub use start::{WatchStart, parse_position};
pub use table::WatchScope;
pub use watcher::{Watcher, WatcherEvent};
