//! Where the stamp keys are: a Secret that only admission reads, and a ConfigMap with the public halves.

pub use crate::compat::in_stamp_keys::*;
use confman_api::ids::ClusterId;
use confman_api::internal::StampKey;
use confman_api::stamp::{KeyRetirementStatement, Signed, StampKeyStatement};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};
use serde::de::DeserializeOwned;

/// Name of the Secret and of the ConfigMap.
pub const NAME: &str = "confman-stamp-keys";
/// Entry of the ConfigMap: a JSON list of stamp keys, the one that signs first.
pub const PUBLIC_ENTRY: &str = "keys.json";
/// Entry of the ConfigMap: a JSON list of what each key says of the next one, to each cluster.
pub const VOUCHERS_ENTRY: &str = "vouchers.json";
/// Entry of the ConfigMap: a JSON list of the current key's orders to retire earlier ones, to each cluster.
pub const RETIREMENTS_ENTRY: &str = "retirements.json";

/// Why there is no public key.
#[derive(Debug, thiserror::Error)]
pub enum StampKeysError {
    /// The ConfigMap cannot be read.
    #[error("read ConfigMap {NAME}")]
    Read(#[source] kube::Error),
    /// Admission has never run.
    #[error("ConfigMap {namespace}/{NAME} has no stamp key; is the admission service running?")]
    Missing {
        /// Where it should be.
        namespace: String,
    },
    /// Somebody wrote something else into it.
    #[error("ConfigMap {NAME} is damaged")]
    Damaged(#[source] serde_json::Error),
}

/// The public key that signs now: a new cluster begins with it.
pub async fn current_key(client: &Client, namespace: &str) -> Result<StampKey, StampKeysError> {
    let missing = || StampKeysError::Missing {
        namespace: namespace.to_owned(),
    };
    let keys: Vec<StampKey> = parse_list(read_config_map(client, namespace).await?.as_ref(), PUBLIC_ENTRY)?;
    keys.into_iter().next().ok_or_else(missing)
}

/// The keys that the cluster `id` should learn: it does not know them yet, and knows the keys that vouch for them.
pub async fn keys_to_register(
    client: &Client,
    namespace: &str,
    id: &ClusterId,
    known: &[StampKey],
) -> Result<Vec<Signed<StampKeyStatement>>, StampKeysError> {
    Ok(pending_updates(client, namespace, id, known).await?.to_register)
}

/// What a cluster should be told about stamp keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct StampKeyUpdates {
    pub(crate) to_register: Vec<Signed<StampKeyStatement>>,
    pub(crate) to_retire: Vec<Signed<KeyRetirementStatement>>,
}

/// The updates for the cluster `id`, which has the keys `known`.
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
        cluster_id == id && is_valid(known, key_id) && is_valid(known, &order.key_id)
    });
    let to_register = registrable_vouchers(vouchers, known);
    Ok(StampKeyUpdates { to_register, to_retire })
}

/// Those of `vouchers` that teach a cluster with the keys `known` a new one, when registered in this order.
pub(crate) fn registrable_vouchers(
    mut vouchers: Vec<Signed<StampKeyStatement>>,
    known: &[StampKey],
) -> Vec<Signed<StampKeyStatement>> {
    let mut known = known.to_vec();
    vouchers.retain(|voucher| {
        let new = &voucher.statement.key;
        let adds_key = is_valid(&known, &voucher.key_id) && known.iter().all(|key| key.key_id != new.key_id);
        known.extend(adds_key.then(|| new.clone()));
        adds_key
    });
    vouchers
}

/// Whether `key` has expired or was retired.
pub(crate) fn is_expired(key: &StampKey) -> bool {
    key.not_after.as_millis() < jiff::Timestamp::now().as_millisecond()
}

fn is_valid(known: &[StampKey], key_id: &str) -> bool {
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
