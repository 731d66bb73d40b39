//! Signs stamps. The keys are made once, shared by the replicas through a Secret that nobody else reads, and followed by others
//! before they end.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use confman_api::ids::{ClusterId, Timestamp};
use confman_api::internal::glob_matches;
use confman_api::principal::Principal;
use confman_api::stamp::{Signed, StampedUser, Statement};
use confman_crds::ConfmanCluster;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{ListParams, ObjectMeta, Patch, PatchParams};
use kube::{Api, Client};
use parking_lot::RwLock;
use serde_json::json;

use super::clock;
use super::lookup::Recipient;
use super::review::{Denied, UserInfo};
use super::ring::Ring;
use crate::names::{FIELD_MANAGER, cluster_id};
use crate::secret;
use crate::stamp_keys::{NAME, PUBLIC_ENTRY, VOUCHERS_ENTRY};

/// Entry of the Secret: the keys with their secret halves.
const SECRET_ENTRY: &str = "keys.json";
/// Stands where a signature would, on a dry run.
const DRY_RUN: &[u8] = b"dry-run";

/// Signs statements with the current key.
pub struct Signer {
    ring: RwLock<Ring>,
}

impl Signer {
    /// The keys in the Secret; makes what is missing. Two replicas that begin together end with the same.
    pub async fn ensure(client: &Client, namespace: &str) -> anyhow::Result<Self> {
        let ring = ensure_ring(client, namespace).await?;
        publish(client, namespace, &ring).await?;
        Ok(Self {
            ring: RwLock::new(ring),
        })
    }

    /// Takes the keys from the Secret again, makes the next one when it is time, and publishes them.
    pub async fn renew(&self, client: &Client, namespace: &str) -> anyhow::Result<()> {
        let fresh = Self::ensure(client, namespace).await?;
        *self.ring.write() = fresh.ring.into_inner();
        Ok(())
    }

    /// Id of the key in use; empty without one.
    pub fn current_key_id(&self) -> String {
        let ring = self.ring.read();
        let current = ring.current_and_next(now()).first();
        current.map(|pair| pair.public.key_id.clone()).unwrap_or_default()
    }

    /// When the last key ends: by then nobody's name can be signed, unless another one is made.
    pub fn end(&self) -> jiff::Timestamp {
        let end = self.ring.read().end();
        let end = end.and_then(|end| jiff::Timestamp::from_millisecond(end.as_millis()).ok());
        end.unwrap_or_default()
    }

    /// Signs `statement`; on a dry run nothing is signed, since what is shown is not what is stored.
    ///
    /// # Errors
    /// When every key has ended, which takes a month in which none could be made: no node would take the stamp.
    pub fn sign<S: Statement>(&self, statement: S, dry_run: bool) -> Result<Signed<S>, Denied> {
        let ring = self.ring.read();
        let current = ring.current_and_next(now()).first();
        let Some(pair) = current.filter(|pair| pair.public.not_after > now()) else {
            return Err(Denied::unable(
                "the stamp keys of admission have ended and no new one could be made: nobody's name can be signed. The log of \
                 the admission service says why",
            ));
        };
        let key_id = &pair.public.key_id;
        if dry_run {
            return Ok(Signed {
                statement,
                key_id: key_id.clone(),
                signature: DRY_RUN.to_vec(),
            });
        }
        let key = pair.key().map_err(|error| Denied::unable(format!("{error:#}")))?;
        Ok(Signed::sign(statement, key_id, &key))
    }
}

/// The keys as they should be now, read from the Secret and written where they were not so.
async fn ensure_ring(client: &Client, namespace: &str) -> anyhow::Result<Ring> {
    let api = Api::<Secret>::namespaced(client.clone(), namespace);
    let found = api.get_opt(NAME).await.context("read the Secret")?;
    let ring = found.as_ref().map(ring_of).transpose()?.unwrap_or_default();
    let time = jiff::Timestamp::now();
    let Some(renewed) = ring.renewed(Timestamp::from_millis(time.as_millisecond()))? else {
        return Ok(ring);
    };
    clock::confirm(client, time).await?;
    let data = [(SECRET_ENTRY.to_owned(), ByteString(serde_json::to_vec(&renewed)?))];
    let written = secret::write(&api, NAME, found, data).await;
    if written.context("write the Secret")?.is_none() {
        // Of two replicas one writes, and the other takes what that one has made.
        return ring_of(&api.get(NAME).await?);
    }
    tracing::info!("a stamp key is made, or one has ended");
    Ok(renewed)
}

fn ring_of(secret: &Secret) -> anyhow::Result<Ring> {
    let entry = secret.data.as_ref().and_then(|data| data.get(SECRET_ENTRY));
    let entry = entry.with_context(|| format!("Secret {NAME} has no entry {SECRET_ENTRY}"))?;
    // What is wrong with it may hold a part of a key.
    serde_json::from_slice(&entry.0).map_err(|_| anyhow::anyhow!("Secret {NAME}, entry {SECRET_ENTRY}, is damaged"))
}

/// Writes the public halves where the operator finds them, and what they say of each other for the clusters that are there.
async fn publish(client: &Client, namespace: &str, ring: &Ring) -> anyhow::Result<()> {
    let clusters = Api::<ConfmanCluster>::all(client.clone())
        .list(&ListParams::default())
        .await;
    let clusters = clusters.context("list the clusters")?.items.into_iter();
    let ids: Vec<_> = clusters
        .filter_map(|cluster| ClusterId::parse(&cluster_id(&cluster)).ok())
        .collect();
    let public: Vec<_> = ring.current_and_next(now()).iter().map(|pair| &pair.public).collect();
    let map = ConfigMap {
        metadata: ObjectMeta {
            name: Some(NAME.to_owned()),
            namespace: Some(namespace.to_owned()),
            ..ObjectMeta::default()
        },
        data: Some(BTreeMap::from([
            (PUBLIC_ENTRY.to_owned(), json!(public).to_string()),
            (VOUCHERS_ENTRY.to_owned(), json!(ring.vouchers(&ids)?).to_string()),
        ])),
        ..ConfigMap::default()
    };
    let api = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    api.patch(NAME, &PatchParams::apply(FIELD_MANAGER).force(), &Patch::Apply(&map))
        .await
        .context("write the ConfigMap of public keys")?;
    Ok(())
}

/// A user as a stamp for `cluster` carries it: with the groups that count there, sorted.
pub(super) fn stamped_user(user: &UserInfo, cluster: &Recipient) -> Result<StampedUser, Denied> {
    let patterns = &cluster.groups;
    let counts = |group: &&String| {
        let group_subject = Principal::group(group);
        // Such as one with a very long name: no role can be given to it, so it gives no right.
        if !group_subject.is_read_back() {
            return false;
        }
        let subject = group_subject.to_string();
        if patterns.is_empty() {
            !group.starts_with("system:")
        } else {
            patterns.iter().any(|pattern| glob_matches(pattern, &subject))
        }
    };
    let groups: BTreeSet<_> = user.groups.iter().filter(counts).cloned().collect();
    if groups.len() > StampedUser::MAX_GROUPS {
        let (count, most, (namespace, name)) = (groups.len(), StampedUser::MAX_GROUPS, &cluster.object);
        return Err(Denied::forbidden(format!(
            "you are in {count} groups that count in ConfmanCluster {name}, and a stamp carries at most {most}. Whoever governs that \
             cluster can name those that roles are given to, in spec.identity.groups: kubectl -n {namespace} edit confmancluster {name}"
        )));
    }
    Ok(StampedUser {
        username: user.username.clone(),
        uid: user.uid.clone().filter(|uid| !uid.is_empty()),
        groups: groups.into_iter().collect(),
    })
}

/// Makes a stamp usable once.
pub(super) fn nonce() -> Result<String, Denied> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|_| Denied::unable("admission has no randomness; try again"))?;
    Ok(hex::encode(bytes))
}

/// Now.
pub(super) fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}

#[cfg(test)]
mod tests {
    use confman_api::internal::StampKey;
    use confman_api::stamp::StampKeyStatement;

    use super::*;

    #[test]
    fn a_stamp_carries_the_groups_that_count_in_its_cluster() {
        let mut groups: Vec<_> = (0..70).map(|number| format!("everyone-{number}")).collect();
        groups.extend(["team-a", "arn:x/team-b", "system:authenticated"].map(str::to_owned));
        let stamped = |groups: &[String], patterns: &[&str]| {
            let user = UserInfo {
                username: "ada".to_owned(),
                groups: groups.to_vec(),
                ..UserInfo::default()
            };
            let cluster = Recipient {
                id: ClusterId::parse("cluster-1").expect("an id"),
                object: ("config".to_owned(), "demo".to_owned()),
                groups: patterns.iter().map(|pattern| (*pattern).to_owned()).collect(),
            };
            stamped_user(&user, &cluster).map(|user| user.groups)
        };
        let denied = stamped(&groups, &[]).expect_err("72 are too many");
        let said = denied.message();
        assert!(
            said.contains("72 groups")
                && said.contains("spec.identity.groups: kubectl -n config edit confmancluster demo"),
            "{said}"
        );
        assert_eq!(
            stamped(&groups, &["group:team-*", "group:*/team-*"]),
            Ok(vec!["arn:x/team-b".to_owned(), "team-a".to_owned()])
        );
        assert_eq!(stamped(&groups[70..], &[]).map(|groups| groups.len()), Ok(2));
        assert_eq!(
            stamped(&["x".repeat(300)], &[]),
            Ok(vec![]),
            "no role can be given to it"
        );
    }

    #[test]
    fn without_a_key_that_holds_nothing_is_signed_and_the_reason_is_said() {
        let statement = || StampKeyStatement {
            cluster_id: ClusterId::parse("3a5e2a0e-6a0e-4a59-9c53-d2b7b3a0c001").expect("an id"),
            key: StampKey {
                key_id: "other".to_owned(),
                public_key: vec![0; 32],
                not_after: now(),
            },
        };
        let signer = |ring: Ring| Signer {
            ring: RwLock::new(ring),
        };
        let long_ago = Timestamp::from_millis(0);
        let ended = Ring::default()
            .renewed(long_ago)
            .expect("randomness is there")
            .expect("new");
        for dry_run in [false, true] {
            let denied = signer(ended.clone())
                .sign(statement(), dry_run)
                .expect_err("it has ended");
            assert!(denied.message().contains("stamp keys of admission have ended"));
        }
        let good = ended
            .renewed(now())
            .expect("randomness is there")
            .expect("it has ended");
        let answer = signer(good).sign(statement(), false).expect("it has not ended");
        assert_eq!(answer.signature.len(), 64);
    }
}
