//! Files that dev mode generates once and keeps in the data directory.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use anyhow::Context as _;

/// Reads the file `name` in `dir`, first creating it from `make` if it is missing. The mode is 0600, because these
/// files hold signing and encryption keys.
pub(super) fn read_or_create(
    dir: &Path,
    name: &str,
    make: impl FnOnce() -> anyhow::Result<Vec<u8>>,
) -> anyhow::Result<Vec<u8>> {
    let path = dir.join(name);
    match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        read => return read.with_context(|| format!("cannot read the file {name}")),
    }
    let content = make()?;
    std::fs::create_dir_all(dir)
        .and_then(|()| OpenOptions::new().write(true).create_new(true).mode(0o600).open(path))
        .and_then(|mut file| file.write_all(&content))
        .with_context(|| format!("cannot write the file {name}"))?;
    Ok(content)
}
