//! Counts the pods that have taken each canary offer, so that a scale-up gets no more canaries than were offered. All
//! replicas of admission count in one `ConfigMap`, by compare-and-swap.

use confman_api::digest::Digest;
use confman_crds::CanaryOffer;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::PostParams;

use super::lookup::ApiServerLookup;

const CONFIG_MAP: &str = "confman-canary-claims";
/// Each conflict means that another pod was counted, so this many pods can arrive at once.
const MAX_ATTEMPTS: usize = 32;
/// An entry outlives its offer by this long, in case the clocks of the replicas differ.
const RETENTION_SECONDS: i64 = 300;

/// Takes one place of the `offer` of `workload`, and returns false if none is left.
pub(super) async fn take(lookup: &ApiServerLookup, workload: &str, offer: &CanaryOffer) -> kube::Result<bool> {
    let api = Api::<ConfigMap>::namespaced(lookup.client.clone(), &lookup.own_namespace);
    let expires_at = offer.expires_at.parse::<Timestamp>().unwrap_or_default().as_second();
    let digest = Digest::of_canonical(&(workload, &offer.expires_at)).to_string();
    let key = format!("{expires_at}.{}", digest.trim_start_matches("sha256:"));
    for _ in 0..MAX_ATTEMPTS {
        let mut claims = api.get_opt(CONFIG_MAP).await?.unwrap_or_default();
        let counts = claims.data.get_or_insert_default();
        let taken: i32 = counts.get(&key).and_then(|count| count.parse().ok()).unwrap_or(0);
        if taken >= offer.pods {
            break;
        }
        counts.retain(|key, _| expiry_of(key) > Some(Timestamp::now().as_second() - RETENTION_SECONDS));
        counts.insert(key.clone(), (taken + 1).to_string());
        let stored = if claims.metadata.name.is_some() {
            api.replace(CONFIG_MAP, &PostParams::default(), &claims).await
        } else {
            claims.metadata.name = Some(CONFIG_MAP.to_owned());
            api.create(&PostParams::default(), &claims).await
        };
        match stored {
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            stored => return stored.map(|_| true),
        }
    }
    Ok(false)
}

fn expiry_of(key: &str) -> Option<i64> {
    key.split_once('.')?.0.parse().ok()
}
