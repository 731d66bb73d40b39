//! Decrypts the values of a read.

use confman_api::problem::{Problem, ProblemType};
use confman_core::entry::Version;
use confman_core::value::ConfigValue;

use crate::secrets::{KeyPath, Secrets};

/// The keys for rendering a response on a blocking thread. Only a [`ValueRead`](super::ValueRead) gives one out.
pub(in crate::http) struct Decryptor(Secrets);

impl Decryptor {
    pub(super) const fn new(secrets: Secrets) -> Self {
        Self(secrets)
    }

    /// Returns `version` with its value decrypted, or unchanged if the value is not encrypted.
    pub(in crate::http) fn decrypt(&self, mut version: Version) -> Result<Version, Problem> {
        if let Some(value) = plaintext(&self.0, &version)? {
            version.value = Some(value);
        }
        Ok(version)
    }
}

/// Returns the plaintext of the version's value, or `None` if it is not encrypted.
pub(super) fn plaintext(secrets: &Secrets, version: &Version) -> Result<Option<ConfigValue>, Problem> {
    let Some(encrypted) = version.value.as_ref().filter(|value| value.is_encrypted()) else {
        return Ok(None);
    };
    if encrypted.is_erased() {
        let detail = format!("version {} of {} was erased", version.number, version.key);
        return Err(Problem::new(ProblemType::NotFound, detail));
    }
    let location = KeyPath {
        namespace: &version.namespace,
        key: &version.key,
    };
    secrets.decrypt(location, encrypted).map(Some).map_err(|error| {
        tracing::error!(%error, "a secret value cannot be decrypted");
        Problem::new(ProblemType::Internal, error.to_string())
    })
}
