//! Why validation fails. The error is defined beside [`ReadFailure`], since only then may `?` convert both a rejection
//! and the read error of any store to it.

use std::convert::Infallible;

use crate::outcome::Rejection;

/// Marks the error type of a snapshot's reads.
pub trait ReadFailure {}

impl ReadFailure for Infallible {}

#[derive(Debug, thiserror::Error)]
pub enum ValidationError<E> {
    /// The command is rejected before it enters the log.
    #[error(transparent)]
    Refused(#[from] Rejection),
    #[error(transparent)]
    State(E),
    /// A secret value could not be encrypted.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// Only in inline mode: a schema is not compiled yet, or validation is too expensive. Retry on a blocking thread.
    #[error("the command is slow to validate")]
    TakesLong,
}

impl<E: ReadFailure> From<E> for ValidationError<E> {
    fn from(error: E) -> Self {
        Self::State(error)
    }
}

/// The error of a step that can fail only with [`ValidationError::TakesLong`].
#[derive(Clone, Copy, Debug)]
pub struct TakesLong;

impl<E> From<TakesLong> for ValidationError<E> {
    fn from(_: TakesLong) -> Self {
        Self::TakesLong
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretError {
    /// No encryption keys are loaded.
    #[error(
        "the nodes have no encryption key: name the Secret with the existing keys in spec.encryptionKeySecretRef of the ConfmanCluster, or \
         start them with --sealing-keys"
    )]
    NoKey,
    /// The key that encrypted the value is no longer in the key file.
    #[error("the key that encrypted this value is not among the encryption keys: add its line to their file again")]
    UnknownKey,
    /// Authentication failed: the envelope is corrupt, belongs to another config key, or was encrypted with a different
    /// key of the same name.
    #[error(
        "cannot decrypt the value: it was encrypted with a different encryption key of the same name, or it is damaged"
    )]
    Damaged,
    #[error("there is no randomness")]
    NoRandomness,
}
