//! Stamps: attestations, signed by admission, of which Kubernetes user submitted, reviewed or configured something.
//! Every replica verifies them when it applies a command.
//!
//! A stamp is an Ed25519 signature (RFC 8032, strict verification) over the canonical JSON of a statement. The
//! statement's kind is prepended, so that a stamp of one kind never passes for another.

use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

use crate::canonical_json::canonical_json;
use crate::cluster::StampKey;
use crate::digest::Digest;
use crate::ids::{ClusterId, NamespacePath, Timestamp};
use crate::principal::{Actor, Principal};
use crate::publish_request::Decision;

/// A user as the Kubernetes API server authenticated it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StampedUser {
    /// `userInfo.username`, at most 256 bytes.
    pub username: String,
    #[serde(default)]
    pub uid: Option<String>,
    /// `userInfo.groups` without `system:*`, sorted, at most [`Self::max_groups`].
    #[serde(default)]
    pub groups: Vec<String>,
}

impl StampedUser {
    /// Maximum groups in a stamp at cluster version 1.
    pub const MAX_GROUPS: usize = 64;

    /// Maximum groups in a stamp at `cluster_version`. Entra ID sends up to 200.
    pub const fn max_groups(cluster_version: u16) -> usize {
        if cluster_version > 1 { 200 } else { Self::MAX_GROUPS }
    }

    /// The principal and groups that roles are granted to.
    pub fn actor(&self) -> Actor {
        Actor {
            principal: Principal::from_kubernetes_username(&self.username),
            groups: self.groups.iter().map(|group| Principal::group(group)).collect(),
            ip: None,
        }
    }
}

/// The signable content of a stamp.
pub trait Statement: Serialize + Sized {
    /// The signature's domain separator. Must never change.
    const KIND: &'static str;

    /// The bytes that are signed: `KIND`, a newline, and the statement as canonical JSON.
    fn message(&self) -> Vec<u8> {
        format!("{}\n{}", Self::KIND, canonical_json(self)).into_bytes()
    }
}

/// Attests who created a `PublishRequest` object. The object has no UID yet at creation, so a nonce makes the stamp
/// single-use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequesterStatement {
    pub cluster_id: ClusterId,
    pub kubernetes_namespace: String,
    pub name: String,
    /// [`crate::publish_request::spec_digest`] of the spec.
    pub spec_digest: Digest,
    pub user: StampedUser,
    /// A random single-use nonce of 32 hex digits.
    pub nonce: String,
    pub time: Timestamp,
}

impl Statement for RequesterStatement {
    const KIND: &'static str = "confman.io/requester-stamp/v1";
}

/// Attests a reviewer's decision on a publish request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReviewStatement {
    pub cluster_id: ClusterId,
    /// UID of the object: the request id.
    pub object_uid: String,
    /// User name of the requester, as in the object.
    pub requester: String,
    /// Content digest under review.
    pub digest: Digest,
    pub user: StampedUser,
    pub decision: Decision,
    /// The reviewer's comment, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
    pub time: Timestamp,
}

impl ReviewStatement {
    pub(crate) const MAX_COMMENT_BYTES: usize = 2048;
}

impl Statement for ReviewStatement {
    const KIND: &'static str = "confman.io/review-stamp/v1";
}

/// Attests who set the governance fields of a `ConfigNamespace` or `ConfmanCluster` object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GovernanceStatement {
    pub cluster_id: ClusterId,
    pub kubernetes_namespace: String,
    pub name: String,
    pub path: NamespacePath,
    /// [`crate::namespace::governance_digest`] of the settings.
    pub governance_digest: Digest,
    /// [`stamp_digest`] of the preceding stamp; `None` on creation. Prevents the replay of an older, laxer spec.
    /// That is the stamp in force, except while review is off and the spec carries another user's edit along.
    #[serde(default)]
    pub previous: Option<Digest>,
    pub user: StampedUser,
    pub time: Timestamp,
}

impl Statement for GovernanceStatement {
    const KIND: &'static str = "confman.io/governance-stamp/v1";
}

/// Introduces a new stamp key. A current key signs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StampKeyStatement {
    pub cluster_id: ClusterId,
    pub key: StampKey,
}

impl Statement for StampKeyStatement {
    const KIND: &'static str = "confman.io/stamp-key/v1";
}

/// Retires a stamp key. Another current key signs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyRetirementStatement {
    pub cluster_id: ClusterId,
    pub key_id: String,
}

impl Statement for KeyRetirementStatement {
    const KIND: &'static str = "confman.io/stamp-key-retirement/v1";
}

/// A statement with its signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Signed<S> {
    pub statement: S,
    pub key_id: String,
    /// The Ed25519 signature: 64 bytes, base64 in JSON.
    #[serde(with = "crate::base64_bytes")]
    pub signature: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StampError {
    /// The public key is not a valid Ed25519 point.
    #[error("the stamp key is not a valid Ed25519 key")]
    BadKey,
    /// The signature is not 64 bytes, or does not verify.
    #[error("the signature does not verify")]
    BadSignature,
}

impl<S: Statement> Signed<S> {
    pub fn sign(statement: S, key_id: &str, key: &SigningKey) -> Self {
        let signature = key.sign(&statement.message()).to_bytes().to_vec();
        Self {
            statement,
            key_id: key_id.to_owned(),
            signature,
        }
    }

    /// Verifies only the signature under `key`. The caller must check the statement's fields.
    pub fn verify(&self, key: &StampKey) -> Result<(), StampError> {
        let bytes = key.public_key.as_slice().try_into().map_err(|_| StampError::BadKey)?;
        let public = VerifyingKey::from_bytes(bytes).map_err(|_| StampError::BadKey)?;
        let signature = Signature::from_slice(&self.signature).map_err(|_| StampError::BadSignature)?;
        public
            .verify_strict(&self.statement.message(), &signature)
            .map_err(|_| StampError::BadSignature)
    }
}

/// Digest of a whole stamp, including its signature. The next governance stamp names it as `previous`.
pub fn stamp_digest<S: Statement>(signed: &Signed<S>) -> Digest {
    let mut bytes = signed.statement.message();
    bytes.extend_from_slice(&signed.signature);
    Digest::of(&bytes)
}
