//! Remembers who has recently read which namespace on this node. The log is bounded, lives in memory only, and is
//! merged with the other nodes' logs when somebody asks for it.

mod presence;

use std::hash::BuildHasher as _;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use confman_api::readers::Protocol;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::principal::{Principal, PrincipalKind};
use quick_cache::sync::Cache;
use quick_cache::{DefaultHashBuilder, Weighter};
use serde::{Deserialize, Serialize};

pub(crate) use self::presence::{Presence, Presences};
use crate::auth::jws::Token;

/// How long a reader stays listed. Many applications read only at startup.
const RETENTION_MILLIS: i64 = 24 * 60 * 60 * 1000;
/// Estimated memory of an entry, excluding its names.
const ENTRY_OVERHEAD_BYTES: usize = 500;
/// Kubernetes' limit.
const MAX_POD_NAME_BYTES: usize = 253;

/// Which values of a namespace a reader receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum ReadScope {
    Own,
    Effective,
}

/// One read, borrowed from its request.
#[derive(Clone, Copy)]
pub(crate) struct Read<'r> {
    pub(crate) namespace: &'r NamespacePath,
    pub(crate) principal: &'r Principal,
    /// The caller's JWT, which must already be verified.
    pub(crate) token: Option<&'r str>,
    pub(crate) address: IpAddr,
    pub(crate) protocol: Protocol,
    pub(crate) scope: ReadScope,
    pub(crate) is_tls: bool,
    /// Whether it asks for the published values, as tools do.
    pub(crate) wants_live: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ReaderId {
    pub(crate) namespace: NamespacePath,
    pub(crate) principal: String,
    pub(crate) pod: Option<String>,
    pub(crate) protocol: Protocol,
    /// Part of the identity, so that a pod on TLS hides no plain reader with the same API key.
    pub(crate) tls: bool,
}

/// A reader as one node reports it to another. A reader has a record for each token and address that it has used.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ReaderRecord {
    pub(crate) id: ReaderId,
    pub(crate) scope: ReadScope,
    pub(crate) last_read: Timestamp,
    /// The log index up to which the reader has the values.
    pub(crate) index: u64,
    /// The UID of the pod that its token names.
    #[serde(default)]
    pub(crate) pod_uid: Option<String>,
    #[serde(default)]
    pub(crate) address: Option<IpAddr>,
    /// ID of the newest rollout attempt whose changes it was served; 0 for none.
    #[serde(default)]
    pub(crate) attempt: u64,
    /// True for a person or a tool, to whom no rollout applies.
    #[serde(default)]
    pub(crate) is_exempt: bool,
}

/// Joins the nodes' reports, and leaves people out.
pub(crate) fn without_people(reports: Vec<Option<Vec<ReaderRecord>>>) -> Vec<ReaderRecord> {
    reports
        .into_iter()
        .flatten()
        .flatten()
        .filter(|record| !record.is_person())
        .collect()
}

impl ReaderRecord {
    /// Whether it is a user to whom no rollout applies. A program that asks for the published values still counts as a reader.
    fn is_person(&self) -> bool {
        self.is_exempt
            && Principal::parse(&self.id.principal).is_ok_and(|principal| principal.kind == PrincipalKind::User)
    }

    /// Recognises a pod by the UID in the reader's token or, without one, by its address.
    pub(crate) fn is_pod(&self, uid: &str, addresses: &[IpAddr]) -> bool {
        match &self.pod_uid {
            Some(own) => own == uid,
            None => self.address.is_some_and(|address| addresses.contains(&address)),
        }
    }
}

pub(crate) struct ReaderEntry {
    id: ReaderId,
    scope: ReadScope,
    last_read: AtomicI64,
    index: AtomicU64,
    pod_uid: Option<String>,
    address: IpAddr,
    attempt: AtomicU64,
    is_exempt: bool,
    presence: Arc<Presence>,
}

impl ReaderEntry {
    pub(crate) fn record_attempt(&self, attempt: u64) {
        if self.attempt.load(Ordering::Relaxed) < attempt {
            self.attempt.fetch_max(attempt, Ordering::Relaxed);
        }
    }

    pub(crate) fn update(&self, index: u64, now: Timestamp) {
        // Usually unchanged on a busy reader; a plain load avoids taking the cache line from other threads.
        if self.last_read.load(Ordering::Relaxed) != now.as_millis() {
            self.last_read.store(now.as_millis(), Ordering::Relaxed);
            self.presence.record_read(now);
        }
        if self.index.load(Ordering::Relaxed) < index {
            self.index.fetch_max(index, Ordering::Relaxed);
        }
    }
}

#[derive(Clone)]
struct SizeWeighter;

impl Weighter<u64, Arc<ReaderEntry>> for SizeWeighter {
    fn weight(&self, _: &u64, entry: &Arc<ReaderEntry>) -> u64 {
        let id = &entry.id;
        let names = id.namespace.as_str().len() + id.principal.len() + id.pod.as_ref().map_or(0, String::len);
        (ENTRY_OVERHEAD_BYTES + names) as u64
    }
}

pub(crate) struct ReaderLog {
    /// Keyed by a hash of the read, so that a repeated read allocates nothing.
    entries: Cache<u64, Arc<ReaderEntry>, SizeWeighter>,
    hasher: DefaultHashBuilder,
    pub(crate) presences: Presences,
}

impl ReaderLog {
    /// Creates a log that evicts readers to stay within `bytes`.
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            entries: Cache::with_weighter(bytes / ENTRY_OVERHEAD_BYTES, bytes as u64, SizeWeighter),
            hasher: DefaultHashBuilder::default(),
            presences: Presences::new(bytes / ENTRY_OVERHEAD_BYTES),
        }
    }

    /// Returns the entry of this reader, creating it on its first read. Only then is `is_exempt` asked.
    pub(crate) fn entry(&self, read: Read<'_>, is_exempt: impl FnOnce() -> bool) -> Arc<ReaderEntry> {
        let token = read
            .token
            .filter(|_| read.principal.kind == PrincipalKind::ServiceAccount);
        // The end of the signature tells pods apart, so that a token is parsed only once.
        let signature = token.and_then(|token| token.as_bytes().last_chunk::<16>());
        let key = self.hasher.hash_one((
            read.namespace,
            read.principal,
            signature,
            read.address,
            read.protocol,
            read.scope,
            read.is_tls,
            read.wants_live,
        ));

        self.entries.get(&key).unwrap_or_else(|| {
            let (pod, pod_uid) = token.and_then(TokenPod::parse).map(|it| (it.name, it.uid)).unzip();
            let presence = self
                .presences
                .of(read.namespace, read.principal, pod_uid.as_deref(), read.address);

            let entry = Arc::new(ReaderEntry {
                id: ReaderId {
                    namespace: read.namespace.clone(),
                    principal: read.principal.to_string(),
                    pod,
                    protocol: read.protocol,
                    tls: read.is_tls,
                },
                scope: read.scope,
                last_read: AtomicI64::new(0),
                index: AtomicU64::new(0),
                pod_uid,
                address: read.address,
                attempt: AtomicU64::new(0),
                is_exempt: is_exempt(),
                presence,
            });

            self.entries.insert(key, Arc::clone(&entry));
            entry
        })
    }

    /// Lists the recent readers of `root` and its descendants.
    pub(crate) fn list(&self, root: &NamespacePath, now: Timestamp) -> Vec<ReaderRecord> {
        let records = self.entries.iter().filter_map(|(_, entry)| {
            let (namespace, last_read) = (&entry.id.namespace, entry.last_read.load(Ordering::Relaxed));
            let is_recent = now.as_millis() - last_read < RETENTION_MILLIS;
            (is_recent && (namespace == root || namespace.is_below(root))).then(|| ReaderRecord {
                id: entry.id.clone(),
                scope: entry.scope,
                last_read: Timestamp::from_millis(last_read),
                index: entry.index.load(Ordering::Relaxed),
                pod_uid: entry.pod_uid.clone(),
                address: Some(entry.address),
                attempt: entry.attempt.load(Ordering::Relaxed),
                is_exempt: entry.is_exempt,
            })
        });
        records.collect()
    }
}

/// The pod that a `ServiceAccount` token is bound to.
pub(crate) struct TokenPod {
    name: String,
    pub(crate) uid: String,
}

impl TokenPod {
    /// `token` must already be verified.
    pub(crate) fn parse(token: &str) -> Option<Self> {
        let token = Token::parse(token).ok()?;
        let pod = token.unverified_claim("kubernetes.io")?.get("pod")?;
        let is_valid = |text: &&str| text.len() <= MAX_POD_NAME_BYTES && text.bytes().all(|it| it.is_ascii_graphic());
        let member = |name| Some(pod.get(name)?.as_str().filter(is_valid)?.to_owned());
        Some(Self {
            name: member("name")?,
            uid: member("uid").unwrap_or_default(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_is_bounded_and_readers_expire() {
        let (log, root) = (ReaderLog::new(100 * ENTRY_OVERHEAD_BYTES), NamespacePath::root());
        for number in 0..1000 {
            let read = Read {
                namespace: &root,
                principal: &Principal::api_key(&number.to_string()),
                token: None,
                address: [127, 0, 0, 1].into(),
                protocol: Protocol::Http,
                scope: ReadScope::Own,
                is_tls: false,
                wants_live: false,
            };
            log.entry(read, || false).update(1, Timestamp::from_millis(0));
        }
        let listed = |millis| log.list(&root, Timestamp::from_millis(millis)).len();
        assert!((50..=100).contains(&listed(RETENTION_MILLIS - 1)));
        assert_eq!(listed(RETENTION_MILLIS), 0);
    }
}
