//! Keeps the previous issuer of `ServiceAccount` tokens trusted for a day after Kubernetes has changed it, as enabling
//! OIDC on AKS does. Running pods have its tokens until the kubelet renews them.
//!
//! Only the URL is kept. Nodes verify those tokens with the keys that the API server publishes now.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::context::Context;
use crate::runtime::service_accounts::TokenIssuer;

pub(super) const ISSUER_ENTRY: &str = "issuer";
const PREVIOUS_ENTRY: &str = "previous-issuer";
const UNTIL_ENTRY: &str = "previous-issuer-until";
const GRACE_PERIOD: SignedDuration = SignedDuration::from_hours(24);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PreviousIssuer {
    url: String,
    until: Timestamp,
}

impl PreviousIssuer {
    /// Reads from the cluster's token issuer `ConfigMap` which issuer came before `current`.
    pub(super) async fn observe(
        names: &ClusterNames,
        current: &TokenIssuer,
        context: &Context,
    ) -> Result<Option<Self>, Error> {
        let api = context.namespaced_api::<ConfigMap>(&names.namespace);
        let stored = api.get_opt(&names.token_issuer_config_map()).await;
        let stored = stored.map_err(Error::kubernetes("read the issuer of ServiceAccount tokens"))?;
        let entries = stored.and_then(|stored| stored.data).unwrap_or_default();
        Ok(Self::from_entries(&entries, &current.issuer, Timestamp::now()))
    }

    fn from_entries(entries: &BTreeMap<String, String>, current: &str, now: Timestamp) -> Option<Self> {
        let stored = entries.get(ISSUER_ENTRY)?;
        let (url, until) = if stored == current {
            (entries.get(PREVIOUS_ENTRY)?, entries.get(UNTIL_ENTRY)?.parse().ok()?)
        } else {
            (stored, now.checked_add(GRACE_PERIOD).ok()?)
        };
        let url = url.clone();
        (now < until).then_some(Self { url, until })
    }

    /// Adds this issuer to the token issuer `ConfigMap` among `desired`.
    pub(super) fn add_to(&self, names: &ClusterNames, desired: &mut [DynamicObject]) {
        let name = names.token_issuer_config_map();
        if let Some(config_map) = desired.iter_mut().find(|object| object.name_any() == name) {
            config_map.data["data"][PREVIOUS_ENTRY] = self.url.as_str().into();
            config_map.data["data"][UNTIL_ENTRY] = self.until.to_string().into();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::tests::starting_cluster;
    use crate::controllers::cluster::resources::token_issuer_resource;

    #[test]
    fn replaced_issuer_stays_for_a_day() {
        let cluster = starting_cluster().cluster;
        let mut entries = BTreeMap::new();
        for (hour, current, expected) in [
            (0, "https://old", None),
            (1, "https://new", Some("https://old")),
            (24, "https://new", Some("https://old")),
            (25, "https://new", None),
        ] {
            let now = Timestamp::from_second(hour * 3600).expect("in range");
            let (issuer, jwks) = (current.to_owned(), "{}".to_owned());
            let mut desired = [token_issuer_resource(&cluster, &TokenIssuer { issuer, jwks }).expect("an object")];
            if let Some(previous) = PreviousIssuer::from_entries(&entries, current, now) {
                previous.add_to(&ClusterNames::for_cluster(&cluster), &mut desired);
            }
            entries = serde_json::from_value(desired[0].data["data"].take()).expect("entries");
            assert_eq!(entries.get(PREVIOUS_ENTRY).map(String::as_str), expected, "hour {hour}");
        }
    }
}
