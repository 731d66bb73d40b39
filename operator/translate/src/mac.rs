//! The stored form of stamps. Anyone can call the webhook, so it writes a MAC in place of the signature. Nodes accept
//! only the signature, which admission issues once Kubernetes has stored the stamp.
//!
//! The MAC is the [`stamp_digest`] of the signed stamp. Ed25519 is deterministic, so only the key's holder can compute
//! it, every replica computes the same value, and governance stamps can be chained before they are signed.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::stamp::{GovernanceStatement, Signed, Statement, stamp_digest};
use confman_crds::GOVERNANCE_STAMP_ANNOTATION;

/// Replaces the signature of `signed` with its MAC.
pub fn with_mac<S: Statement>(signed: Signed<S>) -> Signed<S> {
    let signature = stamp_digest(&signed).as_bytes().to_vec();
    Signed { signature, ..signed }
}

/// Returns the MAC of a stored stamp. `None` for a stamp from release 0.1, which stored the signature itself; a
/// signature is twice as long as a MAC.
pub fn mac_of<S>(stored: &Signed<S>) -> Option<Digest> {
    stored.signature.as_slice().try_into().ok().map(Digest::from_bytes)
}

/// Returns the digest by which the nodes identify a stored stamp once it is signed.
pub fn signed_digest<S: Statement>(stored: &Signed<S>) -> Digest {
    mac_of(stored).unwrap_or_else(|| stamp_digest(stored))
}

/// Parses the governance stamp from an object's `annotations`. `None` if the annotation is missing or malformed.
pub fn parse_governance_stamp(annotations: &BTreeMap<String, String>) -> Option<Signed<GovernanceStatement>> {
    serde_json::from_str(annotations.get(GOVERNANCE_STAMP_ANNOTATION)?).ok()
}

/// Returns `status.governanceStamp` and `status.signedGovernanceStamp`, given the digest of the stamp that the nodes
/// have `applied`. Clients detect an applied spec by comparing `governanceStamp` with the digest of the annotation, so
/// the two are equal whenever the annotation holds the applied stamp.
pub fn status_digests(
    annotations: &BTreeMap<String, String>,
    applied: Option<Digest>,
) -> (Option<String>, Option<String>) {
    let signed = applied.map(|digest| digest.to_string());
    match parse_governance_stamp(annotations).filter(|stored| applied.is_some() && mac_of(stored) == applied) {
        Some(stored) => (Some(stamp_digest(&stored).to_string()), signed),
        None => (signed, None),
    }
}
