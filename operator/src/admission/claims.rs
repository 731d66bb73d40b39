//! Counts the pods that have taken each canary offer, so that a scale-up gets no more canaries than were offered.

use confman_api::digest::Digest;
use confman_crds::CanaryOffer;
use jiff::Timestamp;

use super::expiring_map::{Entries, ExpiringMap, entry_key};
use super::lookup::ApiServerLookup;

/// An entry outlives its offer, in case the clocks of the replicas differ.
static CLAIMS: ExpiringMap = ExpiringMap {
    name: "confman-canary-claims",
    retention_seconds: 300,
};

/// Takes one place of the `offer` of `workload`, and returns false if none is left.
pub(super) async fn take(lookup: &ApiServerLookup, workload: &str, offer: &CanaryOffer) -> kube::Result<bool> {
    let expires_at = offer.expires_at.parse::<Timestamp>().unwrap_or_default();
    let key = entry_key(expires_at, Digest::of_canonical(&(workload, &offer.expires_at)));
    let count_pod = |counts: &mut Entries| {
        let taken: i32 = counts.get(&key).and_then(|count| count.parse().ok()).unwrap_or(0);
        if taken < offer.pods {
            counts.insert(key.clone(), (taken + 1).to_string());
        }
    };
    CLAIMS.update(lookup, count_pod).await
}
