//! Stamps as Kubernetes stores them. The webhook answers anybody, so it writes a MAC in place of the signature; nodes accept only
//! the signature, which admission issues once the stamp is stored.
//!
//! The MAC is the [`stamp_digest`] of the signed stamp. Ed25519 is deterministic, so only the key's holder can compute it, every
//! replica computes the same, and governance stamps can be chained before they are signed.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::stamp::{GovernanceStatement, Signed, Statement, stamp_digest};
use confman_crds::GOVERNANCE_STAMP;

/// `signed` with its MAC in place of its signature.
pub fn with_mac<S: Statement>(signed: Signed<S>) -> Signed<S> {
    let signature = stamp_digest(&signed).as_bytes().to_vec();
    Signed { signature, ..signed }
}

/// The MAC of a stored stamp. Release 0.1 stored the signature itself, which has twice the length.
pub fn mac_of<S>(stored: &Signed<S>) -> Option<Digest> {
    stored.signature.as_slice().try_into().ok().map(Digest::from_bytes)
}

/// The digest by which nodes know a stored stamp once it is signed.
pub fn signed_digest<S: Statement>(stored: &Signed<S>) -> Digest {
    mac_of(stored).unwrap_or_else(|| stamp_digest(stored))
}

/// The governance stamp among the annotations of an object.
pub fn governance_stamp(annotations: &BTreeMap<String, String>) -> Option<Signed<GovernanceStatement>> {
    serde_json::from_str(annotations.get(GOVERNANCE_STAMP)?).ok()
}

/// `status.governanceStamp` and `status.signedGovernanceStamp` of an object with these annotations. Clients compare the first with
/// the digest of the annotation, so it is that digest whenever the annotation is in force.
pub fn status_digests(
    annotations: &BTreeMap<String, String>,
    applied: Option<Digest>,
) -> (Option<String>, Option<String>) {
    let signed = applied.map(|digest| digest.to_string());
    match governance_stamp(annotations).filter(|stored| applied.is_some() && mac_of(stored) == applied) {
        Some(stored) => (Some(stamp_digest(&stored).to_string()), signed),
        None => (signed, None),
    }
}
