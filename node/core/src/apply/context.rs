//! The `Context` that every command handler receives, and the lookups and checks that the handlers share.

use super::refusal::Refusal;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
use crate::audit::AuditHead;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::entry::{ConfigEntry, Draft, Version, VersionHead};
use crate::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::log_time::seconds_ahead;
use crate::namespace::{Channel, ConfigNamespace, RoleClock, is_authorized, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal};
use crate::proposal::Proposal;
use crate::publish_request::PublishRequest;
use crate::stamp::{Signed, StampedUser, Statement};
use crate::state::StateView;
use crate::text::SmolStr;
use crate::unsettled::{History, HistoryCache};

/// Maximum length of a Kubernetes object name, which is an RFC 1123 subdomain.
const MAX_KUBERNETES_NAME_BYTES: usize = 253;

/// Why a command handler returned early.
pub(crate) enum ApplyError<E> {
    Rejected(Refusal),
    /// The state could not be read; the node must stop.
    Storage(E),
}

impl<E> From<Rejection> for ApplyError<E> {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(rejection.into())
    }
}

impl<E> From<Refusal> for ApplyError<E> {
    fn from(refusal: Refusal) -> Self {
        Self::Rejected(refusal)
    }
}

/// The inputs for applying one log entry.
pub(crate) struct Context<'a, V: StateView> {
    /// The state before this entry.
    pub(crate) view: &'a V,
    pub(crate) position: LogPosition,
    /// The proposal's time, or the last audit event's if that is later, so that time never goes backwards.
    pub(crate) time: Timestamp,
    /// The proposal's time if the log's is far ahead of it, and otherwise `time`.
    pub(crate) clock: Timestamp,
    pub(crate) trace_id: Option<SmolStr>,
    /// The end of the audit chain before this entry.
    pub(crate) audit_head: AuditHead,
    pub(crate) is_dry_run: bool,
    /// The channel of a caller without a stamp. Only a dry run has another than HTTP.
    pub(crate) channel: Channel,
    /// The cluster record, or `None` before bootstrap.
    cluster: Option<Arc<ClusterRecord>>,
    history: Cell<Option<HistoryCache>>,
}

/// A namespace and its existing ancestors, nearest first, ending with `/`.
pub(crate) type Lineage = [Arc<ConfigNamespace>];

pub(crate) type ApplyResult<T, V> = Result<T, ApplyError<<V as StateView>::Error>>;

impl<'a, V: StateView> Context<'a, V> {
    pub(crate) fn new(view: &'a V, position: LogPosition, proposal: &Proposal) -> Result<Self, V::Error> {
        Ok(Self {
            position,
            trace_id: proposal.trace_id.clone(),
            ..Self::for_reading(view, proposal.proposed_at)?
        })
    }

    /// A context for checks outside a log entry.
    pub(crate) fn for_reading(view: &'a V, now: Timestamp) -> Result<Self, V::Error> {
        let audit_head = view.audit_head()?;
        let cluster = view.cluster()?;
        let time = now.max(audit_head.time);
        let is_ahead =
            seconds_ahead(time, now).is_some() && cluster.as_ref().is_some_and(|it| it.has(Feature::TimeResets));
        Ok(Self {
            view,
            position: LogPosition { term: 0, index: 0 },
            time,
            clock: if is_ahead { now } else { time },
            trace_id: None,
            audit_head,
            is_dry_run: false,
            channel: Channel::Http,
            history: Cell::new(None),
            cluster,
        })
    }

    /// Looks for a hold at the log's time and by the leader's clock. If they differ, either may be the wrong one.
    pub(crate) fn find_hold<T>(&self, find_at: impl Fn(Timestamp) -> Option<T>) -> Option<T> {
        let found = find_at(self.time);
        if found.is_some() || self.clock == self.time {
            return found;
        }
        find_at(self.clock)
    }

    pub(crate) fn cluster_if_initialised(&self) -> Option<&ClusterRecord> {
        self.cluster.as_deref()
    }

    pub(crate) fn cluster(&self) -> Result<&ClusterRecord, Rejection> {
        self.cluster_if_initialised().ok_or(Rejection::ClusterNotInitialised)
    }

    /// Returns whether the cluster's version has `feature`. Before bootstrap, it has none.
    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.cluster_if_initialised()
            .is_some_and(|cluster| cluster.has(feature))
    }

    /// Lends `read` the command's history, so that checks of single keys share the rows and ledgers that they load.
    pub(crate) fn with_history<T>(
        &self,
        read: impl FnOnce(&mut History<'a, V>) -> Result<T, V::Error>,
    ) -> ApplyResult<T, V> {
        let mut history = match self.history.take() {
            Some(cache) => History::with_cache(self.view, cache),
            None => History::new(self.view),
        };
        let found = read(&mut history);
        self.history.set(Some(history.into_cache()));
        found.map_err(ApplyError::Storage)
    }

    /// The namespace at `path`, whose temporary roles count until the time of this entry reaches their end.
    pub(crate) fn namespace(&self, path: &NamespacePath) -> ApplyResult<Option<Arc<ConfigNamespace>>, V> {
        let found = self.view.namespace(path).map_err(ApplyError::Storage)?;
        Ok(found.map(|namespace| namespace.judged_by(RoleClock::Log(self.time))))
    }

    /// The namespace at `path`, if it exists, and every existing ancestor, nearest first. The last one is `/`.
    pub(crate) fn lineage(&self, path: &NamespacePath) -> ApplyResult<Vec<Arc<ConfigNamespace>>, V> {
        let mut lineage = Vec::new();
        for ancestor in path.self_and_ancestors() {
            lineage.extend(self.namespace(&ancestor)?);
        }
        Ok(lineage)
    }

    /// Returns whether `actor` may read published values at `path`.
    pub(crate) fn can_read(&self, actor: &Actor, path: &NamespacePath) -> ApplyResult<bool, V> {
        let lineage = self.lineage(path)?;
        Ok(is_authorized(iter_lineage(&lineage), actor, Action::ReadPublished))
    }

    /// Like `lineage`, but fails with `NamespaceNotFound` unless `path` itself exists.
    pub(crate) fn existing_lineage(&self, path: &NamespacePath) -> ApplyResult<Vec<Arc<ConfigNamespace>>, V> {
        let lineage = self.lineage(path)?;
        if lineage.first().is_some_and(|nearest| nearest.path == *path) {
            return Ok(lineage);
        }
        Err(Rejection::NamespaceNotFound {
            namespace: path.to_string(),
        })?
    }

    /// The key's entry, or `None` if it never had a version.
    pub(crate) fn entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> ApplyResult<Option<ConfigEntry>, V> {
        self.view.entry(namespace, key).map_err(ApplyError::Storage)
    }

    /// Like `entry`, but needs only one lookup, because the caller passes the number of the `live` version (0 for
    /// none).
    pub(crate) fn entry_with_live_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        live: u64,
    ) -> ApplyResult<Option<ConfigEntry>, V> {
        let stored = self.non_plain_entry(namespace, key)?;
        Ok(stored.or_else(|| (live > 0).then(|| ConfigEntry::plain(namespace, key, live))))
    }

    /// The key's entry, or `None` if there is none or it records nothing beyond the live version number.
    pub(crate) fn non_plain_entry(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> ApplyResult<Option<ConfigEntry>, V> {
        self.view.described_entry(namespace, key).map_err(ApplyError::Storage)
    }

    /// The key's live version without its value, or `None` if the key is deleted or never existed.
    pub(crate) fn live_head(&self, namespace: &NamespacePath, key: &ConfigKey) -> ApplyResult<Option<VersionHead>, V> {
        self.view.live_head(namespace, key).map_err(ApplyError::Storage)
    }

    /// The number of the key's live version, or 0 if it has none.
    pub(crate) fn live_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> ApplyResult<u64, V> {
        Ok(self.live_head(namespace, key)?.map_or(0, |live| live.number))
    }

    pub(crate) fn draft(&self, namespace: &NamespacePath, key: &ConfigKey) -> ApplyResult<Option<Draft>, V> {
        self.view.draft(namespace, key).map_err(ApplyError::Storage)
    }

    /// The key's last version number, counting deletions; 0 before the first. Unlike the live number, it never repeats.
    pub(crate) fn last_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> ApplyResult<u64, V> {
        let entry = self.entry(namespace, key)?;
        Ok(entry.map_or(0, |entry| entry.last_version))
    }

    /// Loads a publish request, or fails with `RequestNotFound`.
    pub(crate) fn load_request(&self, id: &RequestId) -> ApplyResult<PublishRequest, V> {
        let request = self.view.request(id).map_err(ApplyError::Storage)?;
        Ok(request.ok_or_else(|| Rejection::RequestNotFound { request_id: id.clone() })?)
    }

    /// Verifies that an unexpired key of this cluster signed `stamp`, and that the stamp names this cluster. The caller
    /// must check the statement's other fields.
    pub(crate) fn verify_stamp<S: Statement>(
        &self,
        stamp: &Signed<S>,
        cluster_of: impl Fn(&S) -> &ClusterId,
    ) -> ApplyResult<(), V> {
        let cluster = self.cluster()?;
        let key = self.view.stamp_key(&stamp.key_id).map_err(ApplyError::Storage)?;
        let key = key.ok_or_else(|| Rejection::UnknownStampKey {
            key_id: stamp.key_id.clone(),
        })?;
        if self.time > key.not_after {
            return Err(Rejection::StampKeyExpired { key_id: key.key_id }.into());
        }
        stamp.verify(&key).map_err(|error| invalid_stamp(error.to_string()))?;
        check_stamp_field("cluster", cluster_of(&stamp.statement), &cluster.cluster_id)?;
        Ok(())
    }
}

/// Checks that `actor` may perform `action` in the first namespace of `lineage`. `path` is only used in the rejection.
pub(crate) fn authorize(
    actor: &Actor,
    action: Action,
    lineage: &Lineage,
    path: &NamespacePath,
) -> Result<(), Rejection> {
    if is_authorized(iter_lineage(lineage), actor, action) {
        return Ok(());
    }
    Err(Rejection::Forbidden {
        principal: actor.principal.clone(),
        action,
        namespace: path.clone(),
    })
}

/// The groups of `actor` whose roles allow `action`. Audit events record these groups rather than all of the actor's.
pub(crate) fn granting_groups(actor: &Actor, action: Action, lineage: &Lineage) -> BTreeSet<Principal> {
    let grants = |group: &&Principal| is_authorized(iter_lineage(lineage), &Actor::new((*group).clone()), action);
    actor.groups.iter().filter(grants).cloned().collect()
}

/// Rejects a stamped user with too many groups, or with a name that does not round-trip through its text form.
pub(crate) fn check_stamped_user(user: &StampedUser, cluster_version: u16) -> Result<(), Rejection> {
    let (given, limit) = (user.groups.len(), StampedUser::max_groups(cluster_version));
    if given > limit {
        return Err(invalid_stamp(format!(
            "its user has {given} groups, the limit is {limit}"
        )));
    }
    let actor = user.actor();
    if !actor.subjects().all(Principal::round_trips) {
        let limit = Principal::MAX_NAME_BYTES;
        let detail = format!("names of its user and groups must have 1 to {limit} bytes and no control characters");
        return Err(invalid_stamp(detail));
    }
    Ok(())
}

/// Rejects a name that is empty, too long, or has anything but printable ASCII other than `/`. Kubernetes would not
/// accept such a name, and it could be ambiguous in a storage key.
pub(crate) fn check_kubernetes_name(field: &str, name: &str) -> Result<(), Rejection> {
    let is_allowed_byte = |byte: u8| byte.is_ascii_graphic() && byte != b'/';
    if (1..=MAX_KUBERNETES_NAME_BYTES).contains(&name.len()) && name.bytes().all(is_allowed_byte) {
        return Ok(());
    }
    let detail = format!("it must have 1 to {MAX_KUBERNETES_NAME_BYTES} printable ASCII characters other than \"/\"");
    Err(invalid_field(field, detail))
}

/// Rejects a stamp that was made for something else, because its `stamped` field differs from the `actual` value.
pub(crate) fn check_stamp_field<T: PartialEq + ToString + ?Sized>(
    field: &str,
    stamped: &T,
    actual: &T,
) -> Result<(), Rejection> {
    if stamped == actual {
        return Ok(());
    }
    let detail = format!(
        "it was made for {field} {}, this is {}",
        stamped.to_string(),
        actual.to_string()
    );
    Err(invalid_stamp(detail))
}

pub(crate) fn invalid_stamp(detail: String) -> Rejection {
    Rejection::InvalidStamp { detail }
}

pub(crate) fn invalid_field(field: &str, detail: impl Into<String>) -> Rejection {
    Rejection::InvalidField {
        field: field.to_owned(),
        detail: detail.into(),
    }
}

pub(crate) fn check_length(field: &str, text: Option<&str>, limit: usize) -> Result<(), Rejection> {
    match text.map(str::len) {
        Some(actual) if actual > limit => Err(invalid_field(
            field,
            format!("it has {actual} bytes, the limit is {limit}"),
        )),
        Some(_) | None => Ok(()),
    }
}

/// Rejects a key whose full path is already a config namespace. A path names one or the other, never both.
pub(crate) fn check_key_is_not_namespace<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> ApplyResult<(), V> {
    let full = namespace.join(key);
    // A key with upper-case letters or a leading underscore is not a valid path, so it cannot collide.
    let Ok(path) = NamespacePath::parse(&full) else {
        return Ok(());
    };
    match context.namespace(&path)? {
        Some(_) => Err(Rejection::NameTaken { path: full })?,
        None => Ok(()),
    }
}

pub(crate) fn live_digest(live: Option<&VersionHead>) -> Option<Digest> {
    live.and_then(|version| version.digest)
}

pub(crate) fn check_digest_matches(expected: Digest, given: Digest) -> Result<(), Rejection> {
    if expected == given {
        return Ok(());
    }
    Err(Rejection::DigestMismatch { expected, given })
}

/// Loads a version, or fails with `VersionNotFound` if it never existed or retention has dropped it.
pub(crate) fn load_retained_version<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    number: u64,
) -> ApplyResult<Version, V> {
    let version = context.view.version(namespace, key, number);
    let version = version.map_err(ApplyError::Storage)?;
    Ok(version.ok_or_else(|| Rejection::VersionNotFound {
        key: key.clone(),
        version: number,
    })?)
}

/// Rejects restoring a version whose value was erased.
pub(crate) fn check_not_erased(version: &Version) -> Result<(), Rejection> {
    if version.is_erased() {
        return Err(Rejection::VersionErased {
            key: version.key.clone(),
            version: version.number,
        });
    }
    Ok(())
}

/// Derives a request ID from the log index, for a request that has no Kubernetes object. The ID is unique, since a log
/// entry opens at most one request.
pub(crate) fn new_request_id<V: StateView>(context: &Context<'_, V>) -> Result<RequestId, Rejection> {
    RequestId::parse(&format!("pr-{}", context.position.index)).map_err(|error| invalid_field("id", error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::MemoryState;

    #[test]
    fn checks_of_one_command_walk_the_ledgers_once() {
        let state = MemoryState::default();
        let context = Context::for_reading(&state, Timestamp::default()).expect("a context");
        let load = || {
            context
                .with_history(|history| history.withheld_around(&NamespacePath::root()))
                .ok()
        };
        let (first, second) = load().zip(load()).expect("the ledgers");
        assert!(Arc::ptr_eq(&first, &second));
    }
}
