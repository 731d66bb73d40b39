//! The node's identity file, which ties a random node ID to the volume, and the lock on the data directory.

use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::ids::ClusterId;
use parking_lot::Mutex;

use crate::codec::{self, CodecError};
use crate::durable;
use crate::model::NodeIdentity;

const IDENTITY_FILE_NAME: &str = "identity";
/// Name of the lock file in the data directory.
pub(crate) const LOCK: &str = "LOCK";

#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("another process uses {}; two nodes on one data directory would destroy it", folder.display())]
    Locked { folder: PathBuf },
    #[error("failed to access {}", path.display())]
    Access {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The file is corrupt or has an unsupported format.
    #[error(
        "failed to read {}; if it is damaged, restore it, or empty the data directory so that the node joins as a new member",
        path.display()
    )]
    Unreadable {
        path: PathBuf,
        #[source]
        source: CodecError,
    },
    /// The data directory has data but no identity file.
    #[error(
        "{} is missing although the data directory is not empty; restore the file, or empty the directory so that the node \
         joins as a new member",
        path.display()
    )]
    Missing { path: PathBuf },
    #[error("failed to generate a random node id: {0}")]
    Random(getrandom::Error),
    #[error("this node belongs to cluster {own} and cannot join {other}; empty its data directory first")]
    OtherCluster { own: ClusterId, other: ClusterId },
}

/// An exclusive lock on the data directory, held until this value is dropped.
#[derive(Debug)]
pub(crate) struct DataDirLock {
    file: File,
}

/// Unlocks explicitly. Closing the file is not enough while a child process is being spawned: between fork and exec the
/// child has a copy of every descriptor, and the lock lasts until the last copy is closed.
impl Drop for DataDirLock {
    fn drop(&mut self) {
        if let Err(error) = self.file.unlock() {
            tracing::warn!(%error, "the data directory stays locked until its lock file is closed");
        }
    }
}

impl DataDirLock {
    /// Locks `dir`, or fails at once if another process holds the lock. The kernel releases the lock when the process
    /// exits, even after a crash.
    pub(crate) fn acquire(dir: &Path) -> Result<Self, IdentityError> {
        let path = dir.join(LOCK);
        let access = |source| IdentityError::Access {
            path: path.clone(),
            source,
        };
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)
            .map_err(access)?;
        match file.try_lock() {
            Ok(()) => Ok(Self { file }),
            Err(TryLockError::WouldBlock) => Err(IdentityError::Locked { folder: dir.to_owned() }),
            Err(TryLockError::Error(source)) => Err(access(source)),
        }
    }
}

/// A shared handle to the node's identity and its file. Cheap to clone.
#[derive(Clone, Debug)]
pub struct IdentityFile {
    dir: Arc<Path>,
    current: Arc<Mutex<NodeIdentity>>,
}

impl IdentityFile {
    pub(crate) fn exists(dir: &Path) -> bool {
        dir.join(IDENTITY_FILE_NAME).exists()
    }

    /// Fails if a data directory that has been used (`is_new` is false) has no identity file.
    pub(crate) fn check_exists_unless_new(dir: &Path, is_new: bool) -> Result<(), IdentityError> {
        if is_new || Self::exists(dir) {
            return Ok(());
        }
        Err(IdentityError::Missing {
            path: dir.join(IDENTITY_FILE_NAME),
        })
    }

    /// Loads the identity and increments its incarnation, or creates one with a random node ID. Then durably writes it
    /// back.
    pub(crate) fn open(dir: &Path) -> Result<Self, IdentityError> {
        let path = dir.join(IDENTITY_FILE_NAME);
        let access = |source| IdentityError::Access {
            path: path.clone(),
            source,
        };
        let identity = match durable::read_if_exists(&path).map_err(access)? {
            Some(bytes) => {
                let stored: NodeIdentity = codec::decode_slice(&bytes).map_err(|source| IdentityError::Unreadable {
                    path: path.clone(),
                    source,
                })?;
                NodeIdentity {
                    incarnation: stored.incarnation + 1,
                    ..stored
                }
            }
            None => NodeIdentity {
                node_id: random_node_id().map_err(IdentityError::Random)?,
                incarnation: 1,
                cluster_id: None,
            },
        };
        durable::replace_file(dir, IDENTITY_FILE_NAME, &codec::encode(&identity)).map_err(access)?;
        Ok(Self {
            dir: dir.into(),
            current: Arc::new(Mutex::new(identity)),
        })
    }

    pub fn get(&self) -> NodeIdentity {
        self.current.lock().clone()
    }

    /// Durably binds the node to a cluster. Blocking.
    ///
    /// # Errors
    /// If the node belongs to another cluster, or the file cannot be written.
    pub fn set_cluster_id(&self, id: &ClusterId) -> Result<(), IdentityError> {
        let mut current = self.current.lock();
        match &current.cluster_id {
            Some(own) if own == id => Ok(()),
            Some(own) => Err(IdentityError::OtherCluster {
                own: own.clone(),
                other: id.clone(),
            }),
            None => {
                let bound = NodeIdentity {
                    cluster_id: Some(id.clone()),
                    ..current.clone()
                };
                durable::replace_file(&self.dir, IDENTITY_FILE_NAME, &codec::encode(&bound)).map_err(|source| {
                    IdentityError::Access {
                        path: self.dir.join(IDENTITY_FILE_NAME),
                        source,
                    }
                })?;
                *current = bound;
                Ok(())
            }
        }
    }
}

fn random_node_id() -> Result<u64, getrandom::Error> {
    loop {
        let id = getrandom::u64()? >> 11;
        if id != 0 {
            return Ok(id);
        }
    }
}
