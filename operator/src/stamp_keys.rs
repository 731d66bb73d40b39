//! Reads the public stamp keys that admission publishes in a `ConfigMap`, and works out which keys a cluster must
//! register or retire. The private keys are in a Secret of the same name that only admission reads.

use confman_api::ids::ClusterId;
use confman_api::internal::StampKey;
use confman_api::stamp::{KeyRetirementStatement, Signed, StampKeyStatement};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};
use serde::de::DeserializeOwned;

/// Name of both the Secret with the private stamp keys and the `ConfigMap` with the public ones.
pub const NAME: &str = "confman-stamp-keys";
/// `ConfigMap` entry with a JSON list of public keys, starting with the current signing key.
pub(crate) const PUBLIC_ENTRY: &str = "keys.json";
/// `ConfigMap` entry with a JSON list of vouchers. A voucher is a new public key signed by its predecessor, for one
/// cluster.
pub(crate) const VOUCHERS_ENTRY: &str = "vouchers.json";
/// `ConfigMap` entry with a JSON list of statements that retire earlier keys, signed by the current key for each
/// cluster.
pub(crate) const RETIREMENTS_ENTRY: &str = "retirements.json";

#[derive(Debug, thiserror::Error)]
pub enum StampKeysError {
    #[error("read ConfigMap {NAME}")]
    Read(#[source] kube::Error),
    /// No key has been published, because admission has never run.
    #[error("ConfigMap {namespace}/{NAME} has no stamp key; is the admission service running?")]
    Missing { namespace: String },
    /// An entry of the `ConfigMap` does not hold the expected JSON.
    #[error("ConfigMap {NAME} is damaged")]
    Damaged(#[source] serde_json::Error),
}

/// Returns the current signing key's public half, with which new clusters are bootstrapped.
pub async fn current_key(client: &Client, namespace: &str) -> Result<StampKey, StampKeysError> {
    let missing = || StampKeysError::Missing {
        namespace: namespace.to_owned(),
    };
    let keys: Vec<StampKey> = parse_list(read_config_map(client, namespace).await?.as_ref(), PUBLIC_ENTRY)?;
    keys.into_iter().next().ok_or_else(missing)
}

#[derive(Clone, Debug, Default)]
pub(crate) struct StampKeyUpdates {
    pub(crate) to_register: Vec<Signed<StampKeyStatement>>,
    pub(crate) to_retire: Vec<Signed<KeyRetirementStatement>>,
    /// Whether the cluster has keys in force, but neither shares one with admission nor can be given one.
    pub(crate) distrusts_admission: bool,
}

pub(crate) async fn pending_updates(
    client: &Client,
    namespace: &str,
    id: &ClusterId,
    known: &[StampKey],
) -> Result<StampKeyUpdates, StampKeysError> {
    let map = read_config_map(client, namespace).await?;
    let mut vouchers: Vec<Signed<StampKeyStatement>> = parse_list(map.as_ref(), VOUCHERS_ENTRY)?;
    vouchers.retain(|voucher| voucher.statement.cluster_id == *id);
    let mut to_retire: Vec<Signed<KeyRetirementStatement>> = parse_list(map.as_ref(), RETIREMENTS_ENTRY)?;
    to_retire.retain(|order| {
        let KeyRetirementStatement { cluster_id, key_id } = &order.statement;
        cluster_id == id && has_unexpired_key(known, key_id) && has_unexpired_key(known, &order.key_id)
    });
    let to_register = registrable_vouchers(vouchers, known);
    let published: Vec<StampKey> = parse_list(map.as_ref(), PUBLIC_ENTRY)?;
    let shares_key = published.iter().any(|key| has_unexpired_key(known, &key.key_id));
    let is_comparable = !published.is_empty() && !known.iter().all(is_expired);
    Ok(StampKeyUpdates {
        distrusts_admission: is_comparable && !shares_key && to_register.is_empty(),
        to_register,
        to_retire,
    })
}

/// Keeps the vouchers that, registered in order, each add a new key to a cluster whose keys are `known`.
pub(crate) fn registrable_vouchers(
    mut vouchers: Vec<Signed<StampKeyStatement>>,
    known: &[StampKey],
) -> Vec<Signed<StampKeyStatement>> {
    let mut known = known.to_vec();
    vouchers.retain(|voucher| {
        let new = &voucher.statement.key;
        let adds_key = has_unexpired_key(&known, &voucher.key_id) && known.iter().all(|key| key.key_id != new.key_id);
        known.extend(adds_key.then(|| new.clone()));
        adds_key
    });
    vouchers
}

/// Whether `key` has expired or was retired.
pub(crate) fn is_expired(key: &StampKey) -> bool {
    key.not_after.as_millis() < jiff::Timestamp::now().as_millisecond()
}

fn has_unexpired_key(known: &[StampKey], key_id: &str) -> bool {
    known.iter().any(|key| key.key_id == key_id && !is_expired(key))
}

async fn read_config_map(client: &Client, namespace: &str) -> Result<Option<ConfigMap>, StampKeysError> {
    let api = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    api.get_opt(NAME).await.map_err(StampKeysError::Read)
}

fn parse_list<T: DeserializeOwned>(map: Option<&ConfigMap>, entry: &str) -> Result<Vec<T>, StampKeysError> {
    let text = map.and_then(|map| map.data.as_ref()?.get(entry));
    let parsed = text.map(|text| serde_json::from_str(text)).transpose();
    Ok(parsed.map_err(StampKeysError::Damaged)?.unwrap_or_default())
}
