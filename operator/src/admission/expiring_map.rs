//! Short-lived entries that all replicas of admission share in a `ConfigMap`, and change by compare-and-swap.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::PostParams;

use super::lookup::ApiServerLookup;

/// Each conflict means that another write succeeded, so this many can arrive at once.
const MAX_ATTEMPTS: usize = 32;

pub(super) type Entries = BTreeMap<String, String>;

pub(super) struct ExpiringMap {
    /// Name of the `ConfigMap`, in admission's own Kubernetes namespace.
    pub(super) name: &'static str,
    /// How long an entry outlives the time in its key.
    pub(super) retention_seconds: i64,
}

pub(super) fn entry_key(time: Timestamp, subject: Digest) -> String {
    format!(
        "{}.{}",
        time.as_second(),
        subject.to_string().trim_start_matches("sha256:")
    )
}

impl ExpiringMap {
    pub(super) async fn read(&self, lookup: &ApiServerLookup) -> kube::Result<Entries> {
        Ok(self.fetch(&api(lookup)).await?.data.unwrap_or_default())
    }

    /// Applies `edit` to the current entries, and returns whether a change was stored.
    pub(super) async fn update(&self, lookup: &ApiServerLookup, edit: impl Fn(&mut Entries)) -> kube::Result<bool> {
        let api = api(lookup);
        for _ in 0..MAX_ATTEMPTS {
            let mut map = self.fetch(&api).await?;
            let entries = map.data.get_or_insert_default();
            let before = entries.clone();
            edit(entries);
            if *entries == before {
                break;
            }
            let stored = if map.metadata.name.is_some() {
                api.replace(self.name, &PostParams::default(), &map).await
            } else {
                map.metadata.name = Some(self.name.to_owned());
                api.create(&PostParams::default(), &map).await
            };
            match stored {
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                stored => return stored.map(|_| true),
            }
        }
        Ok(false)
    }

    async fn fetch(&self, api: &Api<ConfigMap>) -> kube::Result<ConfigMap> {
        let mut map = api.get_opt(self.name).await?.unwrap_or_default();
        let oldest = Timestamp::now().as_second() - self.retention_seconds;
        let entries = map.data.get_or_insert_default();
        entries.retain(|key, _| time_of(key) > Some(oldest));
        Ok(map)
    }
}

fn api(lookup: &ApiServerLookup) -> Api<ConfigMap> {
    Api::namespaced(lookup.client.clone(), &lookup.own_namespace)
}

fn time_of(key: &str) -> Option<i64> {
    key.split_once('.')?.0.parse().ok()
}
