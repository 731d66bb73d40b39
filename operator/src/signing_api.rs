//! Request and response types of admission's `/sign` endpoint, which the operator calls to have a stored stamp signed.

use confman_api::base64_bytes;
use confman_api::stamp::{Signed, StampKeyStatement};
use serde::{Deserialize, Serialize};

pub(crate) const PATH: &str = "/sign";

/// Identifies a stored stamp. The statement is not included: admission reads it from the API server.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SignRequest {
    /// Plural name of the object's kind, such as `publishrequests`.
    pub resource: String,
    pub namespace: String,
    pub name: String,
    /// The MAC in the stamp's stored `signature` field. It selects one of the object's stamps, and proves that the
    /// caller has read that stamp.
    #[serde(with = "base64_bytes")]
    pub mac: Vec<u8>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SignResponse {
    pub key_id: String,
    /// Ed25519 signature over the stored statement.
    #[serde(with = "base64_bytes")]
    pub signature: Vec<u8>,
    /// Vouchers (public keys, each signed by its predecessor) that let a cluster register the signing key if it does
    /// not know that key yet.
    pub vouchers: Vec<Signed<StampKeyStatement>>,
}
