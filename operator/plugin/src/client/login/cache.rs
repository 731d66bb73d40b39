//! Caches logins between commands, in files that only their owner can read. Cache errors are ignored; they only cause a
//! new login.

use std::fs::{self, DirBuilder, File};
use std::io::{self, BufReader};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use confman_api::client::Login;
use confman_api::digest::Digest;
use tempfile::NamedTempFile;

/// The cache entry of one API server, user and cluster.
pub(super) struct Cache {
    /// Path of the cache file; `None` if there is neither `KUBECACHEDIR` nor a home directory.
    file: Option<PathBuf>,
}

impl Cache {
    /// Locates entry `key` in kubectl's cache directory.
    pub(super) fn new(key: Digest) -> Self {
        let configured = std::env::var_os("KUBECACHEDIR").filter(|directory| !directory.is_empty());
        let directory = configured
            .map(PathBuf::from)
            .or_else(|| Some(std::env::home_dir()?.join(".kube/cache")));
        Self {
            file: directory.map(|directory| directory.join("confman").join(key.hex() + ".json")),
        }
    }

    /// The cached login, if it is still fresh.
    pub(super) fn load(&self) -> Option<Login> {
        read(self.file.as_ref()?)
    }

    /// Replaces the entry, and deletes expired ones.
    pub(super) fn store(&self, login: &Login) {
        if let Some(file) = &self.file {
            let _ = write(file, login);
        }
    }
}

/// Reads a fresh login. Ignores a file that another user could have read or planted.
fn read(path: &Path) -> Option<Login> {
    let file = File::open(path).ok()?;
    let metadata = file.metadata().ok()?;
    if metadata.mode() & 0o077 != 0 || metadata.uid() != rustix::process::geteuid().as_raw() {
        return None;
    }
    serde_json::from_reader(BufReader::new(file))
        .ok()
        .filter(Login::is_fresh)
}

fn write(path: &Path, login: &Login) -> io::Result<()> {
    let directory = path.parent().ok_or(io::ErrorKind::NotFound)?;
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    // The file is created with mode 0600, and renamed into place so that concurrent commands never read a partial
    // write.
    let file = NamedTempFile::new_in(directory)?;
    fs::write(file.path(), serde_json::to_vec(login)?)?;
    file.persist(path)?;
    for entry in fs::read_dir(directory)? {
        let other = entry?.path();
        if other.extension().is_some_and(|extension| extension == "json") && read(&other).is_none() {
            fs::remove_file(other)?;
        }
    }
    Ok(())
}
