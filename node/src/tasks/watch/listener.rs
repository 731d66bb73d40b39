//! Signals that a namespace or one of its ancestors has changed, without saying how. For callers that reread the state
//! on each signal.

use confman_core::ids::NamespacePath;
use futures::future::select_all;
use tokio::sync::watch;

use super::feed::Feed;
use super::permits::WatchPermit;
use super::table::WatchScope;

/// A subscription that wakes when a namespace or one of its ancestors changes.
pub struct Listener {
    feed: Feed,
    namespace: NamespacePath,
    receivers: Vec<watch::Receiver<()>>,
    _permit: WatchPermit,
}

impl Listener {
    /// Subscribes to changes from now on.
    pub fn new(feed: Feed, permit: WatchPermit, namespace: &NamespacePath) -> Self {
        let receivers = scopes(namespace).map(|scope| feed.subscribe(&scope)).collect();
        Self {
            feed,
            namespace: namespace.clone(),
            receivers,
            _permit: permit,
        }
    }

    /// Waits for a change; spurious wakeups are possible. Returns `false` once the feed is closed.
    pub async fn changed(&mut self) -> bool {
        if self.feed.is_closed() {
            return false;
        }
        let changes = self.receivers.iter_mut().map(|receiver| Box::pin(receiver.changed()));
        let (result, ..) = select_all(changes).await;
        result.is_ok() && !self.feed.is_closed()
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        for scope in scopes(&self.namespace) {
            self.feed.unsubscribe(&scope);
        }
    }
}

fn scopes(namespace: &NamespacePath) -> impl Iterator<Item = WatchScope> {
    namespace.self_and_ancestors().map(|namespace| WatchScope {
        namespace,
        recursive: false,
    })
}
