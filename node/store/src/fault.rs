//! Records the first fatal storage error. Once it is set, the store accepts no more writes and the node exits.

use std::io;
use std::sync::Arc;

use tokio::sync::watch;

/// A fatal storage error, after which the process must exit. A failed fsync is never retried, because the kernel may
/// have dropped the pages that it could not write (PostgreSQL's "fsyncgate", 2018).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the storage failed to {step}: {detail}")]
pub struct StorageFault {
    step: &'static str,
    detail: Arc<str>,
}

impl From<StorageFault> for io::Error {
    fn from(fault: StorageFault) -> Self {
        Self::other(fault)
    }
}

/// A shared handle to the store's fatal error, if any. Writers raise a fault; the node waits for one and then exits.
/// Cheap to clone.
#[derive(Clone, Debug)]
pub struct FaultHandle {
    sender: Arc<watch::Sender<Option<StorageFault>>>,
}

impl FaultHandle {
    pub(crate) fn new() -> Self {
        Self {
            sender: Arc::new(watch::Sender::new(None)),
        }
    }

    pub fn current(&self) -> Option<StorageFault> {
        self.sender.borrow().clone()
    }

    pub async fn wait(&self) -> StorageFault {
        let mut receiver = self.sender.subscribe();
        loop {
            if let Some(fault) = receiver.borrow_and_update().clone() {
                return fault;
            }
            if receiver.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Records a fault unless one is already set, and returns the first fault that was recorded.
    pub(crate) fn raise(&self, step: &'static str, detail: &impl ToString) -> StorageFault {
        let fault = StorageFault {
            step,
            detail: detail.to_string().into(),
        };
        tracing::error!(step, detail = &*fault.detail, "storage fault; the process must exit");
        let mut first = fault.clone();
        self.sender.send_if_modified(|current| {
            first = current.get_or_insert(fault).clone();
            true
        });
        first
    }

    /// Returns the recorded fault as an error, if there is one. Writers call this before they write.
    pub(crate) fn check(&self) -> Result<(), StorageFault> {
        self.current().map_or(Ok(()), Err)
    }
}
