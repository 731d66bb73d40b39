//! Hears that something has happened where a namespace inherits from, and not what: for those who look into the state then.

use confman_core::ids::NamespacePath;
use futures::future::select_all;
use tokio::sync::watch;

use super::feed::Feed;
use super::places::Place;
use super::table::Interest;

/// Listens to a namespace and all above it.
pub struct Listener {
    feed: Feed,
    interests: Vec<Interest>,
    wakes: Vec<watch::Receiver<()>>,
    _place: Place,
}

impl Listener {
    /// Hears everything that happens from now on.
    pub fn new(feed: Feed, place: Place, namespace: &NamespacePath) -> Self {
        let interests: Vec<_> = namespace
            .self_and_ancestors()
            .map(|namespace| Interest {
                namespace,
                recursive: false,
            })
            .collect();
        let wakes = interests.iter().map(|interest| feed.join(interest)).collect();
        Self {
            feed,
            interests,
            wakes,
            _place: place,
        }
    }

    /// Waits until something has happened, or perhaps has. False once nothing more comes.
    pub async fn heard(&mut self) -> bool {
        if self.feed.is_closed() {
            return false;
        }
        let wakes = self.wakes.iter_mut().map(|wake| Box::pin(wake.changed()));
        let (heard, ..) = select_all(wakes).await;
        heard.is_ok() && !self.feed.is_closed()
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        for interest in &self.interests {
            self.feed.leave(interest);
        }
    }
}
