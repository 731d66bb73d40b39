//! Before cluster version 10, names the views whose contested places and names may go to another key afterwards.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::cluster_version::Feature;
use confman_api::ids::ConfigKey;
use confman_crds::ConfmanCluster;
use confman_formats::write::Layout;
use confman_formats::write::dotenv::Dialect;
use futures::StreamExt as _;

use super::finding::Finding;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::concurrent;
use crate::text::comma_separated;

const CHECK_NAME: &str = "collisions";
/// How many keys of one namespace a finding names.
const MAX_KEYS: usize = 10;

pub(super) async fn check(nodes: Option<&NodeConnection>, cluster: &ConfmanCluster) -> Vec<Finding> {
    let version = cluster.status.as_ref().and_then(|status| status.cluster_version);
    let is_ahead = version.is_some_and(|version| version < i32::from(Feature::MergedKeys.version()));
    let Some(nodes) = nodes.filter(|_| is_ahead) else {
        return Vec::new();
    };
    let Ok(listed) = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await else {
        let message = "the nodes do not list the config namespaces for you";
        return vec![Finding::skipped(CHECK_NAME, message)];
    };

    let mut findings = Vec::new();
    let mut views = concurrent::in_order(listed.iter().map(|it| async move {
        let values = collect_pages(async |paging| nodes.client.list_masked_values(&it.path, &paging).await).await;
        (&it.path, values)
    }));
    while let Some((path, values)) = views.next().await {
        let Ok(values) = values else {
            findings.push(Finding::skipped(CHECK_NAME, format!("{path} cannot be read")));
            continue;
        };
        let contested = find_contested(&values.into_iter().map(|value| value.key).collect());
        if !contested.is_empty() {
            let keys = comma_separated(contested.iter().take(MAX_KEYS).map(ConfigKey::shown));
            let message = format!(
                "from cluster version 10, these keys of {path} merge, or the final or nearest one wins instead of the \
                 oldest: {keys}"
            );
            findings.push(Finding::warning(CHECK_NAME, message).with_fix("rename or delete one of each pair"));
        }
    }
    findings
}

/// Returns the keys that are above or below another, or have another's variable name.
fn find_contested(keys: &BTreeSet<ConfigKey>) -> BTreeSet<ConfigKey> {
    let (mut contested, mut by_name) = (BTreeSet::new(), BTreeMap::new());
    for key in keys {
        let folders = key.folders().filter_map(|folder| ConfigKey::parse(folder).ok());
        let name = Layout::Dotenv(Dialect::default()).name_for_key(key).ok();
        let namesake = name.and_then(|name| by_name.insert(name, key.clone()));
        for other in folders.filter(|folder| keys.contains(folder)).chain(namesake) {
            contested.extend([key.clone(), other]);
        }
    }
    contested
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_that_share_a_place_or_a_name_are_contested() {
        let keys = |names: &str| -> BTreeSet<_> {
            let parsed = names
                .split(' ')
                .map(|name| ConfigKey::parse_typed(name).expect("a key"));
            parsed.collect()
        };
        let all = keys("db db/pool/size db2/url log.level log-level mq/url mq/user");
        assert_eq!(find_contested(&all), keys("db db/pool/size log.level log-level"));
    }
}
