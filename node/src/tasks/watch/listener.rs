//! Signals that a namespace or one of its ancestors has changed, without saying how. For callers that reread the state
//! on each signal.

use confman_core::ids::NamespacePath;
use tokio::sync::watch;

use super::feed::Feed;
use super::permits::WatchPermit;

/// A subscription that wakes when a namespace or one of its ancestors changes.
pub(crate) struct Listener {
    feed: Feed,
    namespace: NamespacePath,
    /// `None` only while the listener is dropped.
    receiver: Option<watch::Receiver<()>>,
    _permit: WatchPermit,
}

impl Listener {
    /// Subscribes to changes from now on.
    pub(crate) fn new(feed: Feed, permit: WatchPermit, namespace: &NamespacePath) -> Self {
        Self {
            receiver: Some(feed.listen(namespace)),
            feed,
            namespace: namespace.clone(),
            _permit: permit,
        }
    }

    /// Waits for a change; spurious wakeups are possible. Returns `false` once the feed is closed.
    pub(crate) async fn changed(&mut self) -> bool {
        let Some(receiver) = self.receiver.as_mut().filter(|_| !self.feed.is_closed()) else {
            return false;
        };
        receiver.changed().await.is_ok() && !self.feed.is_closed()
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        if let Some(receiver) = self.receiver.take() {
            self.feed.stop_listening(&self.namespace, receiver);
        }
    }
}
