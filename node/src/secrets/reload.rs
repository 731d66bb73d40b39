//! Sealing keys that change while the node runs. A mounted file changes on every node at another time: a new first key opens at
//! once, and seals once every voter that answers has it, so that none is asked for a value that it cannot open.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use confman_core::causes::with_causes;
use tokio_util::sync::CancellationToken;

use super::{EncryptionKeySet, Secrets};

/// A mounted Secret changes a minute after it was written; looking more often than this gains nothing.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// The other voters of the cluster.
pub trait Voters: Send + Sync {
    /// The names of the encryption keys of each one that answers.
    fn key_names(&self) -> impl Future<Output = Vec<Vec<String>>> + Send;
}

impl Secrets {
    /// Reads the file at `path`: lines of `NAME:BASE64`, the first seals, all open. Without a file that can be used the node
    /// runs, and refuses what it would have to seal: everything else needs no keys.
    pub fn load(&self, path: &Path) {
        match EncryptionKeySet::read(path) {
            Ok(keys) => self.keys.store(Some(Arc::new(keys))),
            Err(error) => log_load_error(&with_causes(&error)),
        }
    }

    /// Takes up what changes in that file, until `stop`. What cannot be used is logged, and the last keys stay in use.
    pub async fn reload_periodically(self, path: PathBuf, voters: impl Voters, stop: CancellationToken) {
        let mut last_error = None;
        while stop
            .run_until_cancelled(tokio::time::sleep(RELOAD_INTERVAL))
            .await
            .is_some()
        {
            let file = path.clone();
            let Ok(loaded) = tokio::task::spawn_blocking(move || EncryptionKeySet::read(&file)).await else {
                return;
            };
            match loaded {
                Ok(keys) => {
                    last_error = None;
                    self.install_keys(keys, &voters).await;
                }
                Err(error) => {
                    let error = with_causes(&error);
                    if last_error.as_ref() != Some(&error) {
                        log_load_error(&error);
                    }
                    last_error = Some(error);
                }
            }
        }
    }

    async fn install_keys(&self, mut keys: EncryptionKeySet, voters: &impl Voters) {
        let before = self.current_name();
        if let Some(before) = before.as_ref().filter(|before| keys.is_demoted(before)) {
            let others = voters.key_names().await;
            if !keys.is_known_to_all(others.iter().map(Vec::as_slice)) {
                keys.current.clone_from(before);
            }
        }
        let current = keys.current.clone();
        self.keys.store(Some(Arc::new(keys)));
        if before.as_ref() != Some(&current) {
            tracing::info!(key = current, "the encryption key for secret values has changed");
        }
    }
}

impl EncryptionKeySet {
    /// Whether the key `before`, which has sealed until now, is still there behind a newer one.
    fn is_demoted(&self, previous: &str) -> bool {
        self.current != previous && self.by_name.contains_key(previous)
    }

    /// Whether the first key is among those of every other node.
    fn is_known_to_all<'a>(&self, others: impl IntoIterator<Item = &'a [String]>) -> bool {
        others.into_iter().all(|names| names.contains(&self.current))
    }
}

fn log_load_error(error: &str) {
    tracing::error!(
        error,
        "cannot load the encryption keys (sealing keys); the previous ones stay in use"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_key_encrypts_once_all_reachable_voters_have_it() {
        let key = |name: &str| format!("{name}:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n");
        let keys = EncryptionKeySet::parse(&(key("new") + &key("old"))).expect("keys");
        assert!(keys.is_demoted("old"));
        assert!(!keys.is_demoted("new"), "it seals already");
        assert!(!keys.is_demoted("gone"), "it can seal no more");
        let (both, old) = (["new".to_owned(), "old".to_owned()], ["old".to_owned()]);
        assert!(keys.is_known_to_all([]));
        assert!(keys.is_known_to_all([both.as_slice(), &both]));
        assert!(!keys.is_known_to_all([both.as_slice(), &old]));
    }
}
