//! Parses and rotates the contents of the stamp key Secret.
//!
//! Admission 0.1 signed for any caller with the keys in `keys.json`. A key that appears there may have signed anything,
//! so it is replaced at once, and clusters receive a signed statement that retires it. Current keys are in a Secret
//! entry that 0.1 does not read.

use std::collections::BTreeMap;

use confman_api::ids::{ClusterId, Timestamp};
use confman_api::stamp::{KeyRetirementStatement, Signed, StampKeyStatement};
use k8s_openapi::ByteString;
use serde::de::DeserializeOwned;

use super::key_ring::{KeyRing, StampKeyPair};
use crate::stamp_keys::NAME;

const RING_ENTRY: &str = "signing-keys.json";
const RETIRED_ENTRY: &str = "earlier-keys.json";
const EXPOSED_ENTRY: &str = "keys.json";

#[derive(Clone, Default)]
pub(super) struct StampKeys {
    /// The active keys, which sign new stamps.
    pub(super) ring: KeyRing,
    /// Expired and exposed keys. They are kept because a governance stamp outlives its key, and its signature, by which
    /// the nodes identify the stamp, must stay reproducible.
    retired: Vec<StampKeyPair>,
    /// The keys in `keys.json`, with which admission 0.1 signed for any caller.
    exposed: Vec<StampKeyPair>,
}

impl StampKeys {
    pub(super) fn parse(data: &BTreeMap<String, ByteString>) -> anyhow::Result<Self> {
        anyhow::ensure!(
            data.contains_key(RING_ENTRY) || data.contains_key(EXPOSED_ENTRY),
            "Secret {NAME} has no entry {RING_ENTRY}"
        );
        Ok(Self {
            ring: parse_entry(data, RING_ENTRY)?,
            retired: parse_entry(data, RETIRED_ENTRY)?,
            exposed: parse_entry(data, EXPOSED_ENTRY)?,
        })
    }

    /// Returns the Secret entries to overwrite; the entry with exposed keys is left untouched.
    pub(super) fn to_secret_entries(&self) -> serde_json::Result<[(String, ByteString); 2]> {
        Ok([
            (RING_ENTRY.to_owned(), ByteString(serde_json::to_vec(&self.ring)?)),
            (RETIRED_ENTRY.to_owned(), ByteString(serde_json::to_vec(&self.retired)?)),
        ])
    }

    /// Retires expired and exposed keys, and adds a new key if one is due. Returns `None` if nothing changes.
    pub(super) fn rotate(&self, now: Timestamp) -> anyhow::Result<Option<Self>> {
        let contains =
            |pairs: &[StampKeyPair], pair: &StampKeyPair| pairs.iter().any(|other| other.public == pair.public);
        let mut next = self.clone();
        let is_obsolete = |pair: &mut StampKeyPair| pair.is_expired(now) || contains(&self.exposed, pair);
        let obsolete: Vec<_> = next.ring.pairs.extract_if(.., is_obsolete).collect();
        for pair in obsolete.iter().chain(&self.exposed) {
            if !contains(&next.retired, pair) {
                next.retired.push(pair.clone());
            }
        }
        if let Some(ring) = next.ring.rotate(now)? {
            return Ok(Some(Self { ring, ..next }));
        }
        Ok((!obsolete.is_empty() || next.retired.len() != self.retired.len()).then_some(next))
    }

    /// The key that signs new stamps. `None` if every key has expired.
    pub(super) fn current_key(&self, now: Timestamp) -> Option<&StampKeyPair> {
        let current = self.ring.current_and_next(now).first();
        current.filter(|pair| !pair.is_expired(now))
    }

    pub(super) fn find_by_id(&self, key_id: &str) -> Option<&StampKeyPair> {
        let mut all = self.ring.pairs.iter().chain(&self.retired);
        all.find(|pair| pair.public.key_id == key_id)
    }

    /// Signs the vouchers that let each of `clusters` go from trusting any unexpired key to trusting the newest.
    /// Returns them in the order in which they must be registered.
    pub(super) fn sign_vouchers(
        &self,
        clusters: &[ClusterId],
        now: Timestamp,
    ) -> anyhow::Result<Vec<Signed<StampKeyStatement>>> {
        let mut vouchers = Vec::new();
        if let Some(first) = self.ring.pairs.first() {
            for (pair, cluster_id) in self.pending_retirements(clusters, now) {
                vouchers.push(pair.vouch_for(first, cluster_id)?);
            }
        }
        vouchers.extend(self.ring.sign_vouchers(clusters)?);
        Ok(vouchers)
    }

    /// Signs, for each of `clusters`, the statements that make it stop accepting the unexpired exposed keys.
    pub(super) fn sign_retirements(
        &self,
        clusters: &[ClusterId],
        now: Timestamp,
    ) -> anyhow::Result<Vec<Signed<KeyRetirementStatement>>> {
        let Some(current) = self.current_key(now) else {
            return Ok(Vec::new());
        };
        let retire = |(pair, cluster_id): (&StampKeyPair, &ClusterId)| {
            current.sign(KeyRetirementStatement {
                cluster_id: cluster_id.clone(),
                key_id: pair.public.key_id.clone(),
            })
        };
        self.pending_retirements(clusters, now).map(retire).collect()
    }

    /// Pairs each key that was retired before its expiry with each of `clusters`.
    fn pending_retirements<'a>(
        &'a self,
        clusters: &'a [ClusterId],
        now: Timestamp,
    ) -> impl Iterator<Item = (&'a StampKeyPair, &'a ClusterId)> {
        let unexpired = self.retired.iter().filter(move |pair| !pair.is_expired(now));
        unexpired.flat_map(move |pair| clusters.iter().map(move |cluster_id| (pair, cluster_id)))
    }
}

fn parse_entry<T: DeserializeOwned + Default>(data: &BTreeMap<String, ByteString>, name: &str) -> anyhow::Result<T> {
    let parsed = data.get(name).map(|entry| serde_json::from_slice(&entry.0));
    // Discard the parser's error, which could quote a private key.
    let parsed = parsed.transpose().ok();
    let parsed = parsed.ok_or_else(|| anyhow::anyhow!("Secret {NAME}, entry {name}, is damaged"))?;
    Ok(parsed.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_day(day: i64) -> Timestamp {
        Timestamp::from_millis(day * 86_400_000)
    }

    fn renew(keys: &StampKeys, day: i64) -> StampKeys {
        let renewed = keys.rotate(on_day(day)).expect("randomness").expect("a change");
        assert!(renewed.rotate(on_day(day)).expect("randomness").is_none());
        renewed
    }

    fn current_id(keys: &StampKeys, day: i64) -> String {
        keys.current_key(on_day(day))
            .expect("a current key")
            .public
            .key_id
            .clone()
    }

    #[test]
    fn expired_key_is_kept_without_retirement_order() {
        let first = renew(&StampKeys::default(), 0);
        let later = renew(&renew(&first, 60), 90);
        assert_ne!(current_id(&later, 90), current_id(&first, 0));
        assert!(later.find_by_id(&current_id(&first, 0)).is_some());
        let cluster = [ClusterId::parse("cluster-1").expect("an id")];
        assert_eq!(later.sign_retirements(&cluster, on_day(90)).expect("valid keys"), []);
    }

    #[test]
    fn key_exposed_by_rollback_is_replaced_and_retired() {
        let before = renew(&StampKeys::default(), 0);
        let mut data = BTreeMap::from(before.to_secret_entries().expect("JSON"));
        data.insert(EXPOSED_ENTRY.to_owned(), data[RING_ENTRY].clone());
        let after = renew(&StampKeys::parse(&data).expect("valid keys"), 1);
        let (old, new) = (current_id(&before, 1), current_id(&after, 1));
        assert_ne!(old, new);
        let cluster = [ClusterId::parse("cluster-1").expect("an id")];
        let vouchers = after.sign_vouchers(&cluster, on_day(1)).expect("valid keys");
        let vouchers: Vec<_> = vouchers
            .into_iter()
            .map(|v| (v.key_id, v.statement.key.key_id))
            .collect();
        assert_eq!(vouchers, [(old.clone(), new.clone())]);
        let retirements = after.sign_retirements(&cluster, on_day(1)).expect("valid keys");
        let retirements: Vec<_> = retirements
            .into_iter()
            .map(|r| (r.key_id, r.statement.key_id))
            .collect();
        assert_eq!(retirements, [(new, old)]);
    }
}
