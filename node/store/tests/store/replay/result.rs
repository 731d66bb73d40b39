//! Sums up what one log entry answered and wrote, as a short digest for each row in the bytes that the store keeps.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::apply::Transition;
use confman_core::digest::Digest;
use confman_core::inherited::InheritedEvents;
use confman_core::outcome::Rejection;
use confman_core::state::Change;
use confman_store::codec::{AppliedSpec, ClaimedPath, NonceUse, Record, Revision, encode, event_runs};
use confman_store::keys;
use confman_testing::builders::reason;

/// A changed rule alters many rows, so it cannot hide behind a collision of such short digests.
const DIGEST_LETTERS: usize = 4;

/// The answer to an entry, followed by its rows.
pub(super) struct EntryResult(Vec<Part>);

struct Part {
    /// What the recording has, such as `request=bc4b`.
    word: String,
    /// What a failure shows.
    description: String,
}

impl EntryResult {
    pub(super) fn of(transition: &Transition) -> Self {
        // Only the last write of a row counts, and the order of different rows does not.
        let mut rows = BTreeMap::new();
        for change in &transition.changes {
            let (kind, name, bytes) = row_of(change);
            rows.insert((kind, name), (bytes, change));
        }
        let rows = rows.into_iter().map(|((kind, name), (bytes, change))| Part {
            word: word(kind, &[name.as_bytes(), &bytes].concat()),
            description: format!("the row {kind} {name}: {change:?}"),
        });
        Self(std::iter::once(answer_of(transition)).chain(rows).collect())
    }

    pub(super) fn to_line(&self) -> String {
        let words: Vec<&str> = self.0.iter().map(|part| part.word.as_str()).collect();
        words.join(" ")
    }

    /// The kind of the answer, and the kinds of rows.
    pub(super) fn kinds(&self) -> BTreeSet<&str> {
        self.0.iter().filter_map(|part| part.word.split('=').next()).collect()
    }

    /// Describes the first part that is not as in the `recorded` line.
    pub(super) fn first_difference(&self, recorded: &str) -> Option<String> {
        let mut recorded = recorded.split(' ');
        for Part { word, description } in &self.0 {
            let released = recorded.next().unwrap_or("no further row");
            if released != word {
                return Some(format!(
                    "the release had {released}, and this build has {word} for {description}"
                ));
            }
        }
        let missing = recorded.next()?;
        Some(format!("the release also wrote the row {missing}"))
    }
}

fn word(kind: &str, bytes: &[u8]) -> String {
    format!("{kind}={}", &Digest::of(bytes).hex()[..DIGEST_LETTERS])
}

/// A refusal counts by its reason and its field, since its message may be reworded.
fn answer_of(transition: &Transition) -> Part {
    let word = match &transition.result {
        Ok(outcome) => word("ok", Digest::of_canonical(outcome).as_bytes()),
        Err(rejection @ (Rejection::InvalidField { field, .. } | Rejection::BelowFloor { field, .. })) => {
            word(&reason(rejection), field.as_bytes())
        }
        Err(rejection) => reason(rejection),
    };
    let description = format!("the answer {:?}", transition.result);
    Part { word, description }
}

/// Returns the kind, the name and the bytes of the row that `change` writes. A deletion has no bytes. The store's own
/// indexes are left out, because it derives them from these rows.
fn row_of(change: &Change) -> (&'static str, String, Vec<u8>) {
    fn put(kind: &'static str, name: impl std::fmt::Display, record: &impl Record) -> (&'static str, String, Vec<u8>) {
        (kind, format!("{name}"), encode(record))
    }
    let empty = |kind: &'static str, name: String| (kind, name, Vec::new());
    match change {
        Change::PutCluster(it) => put("cluster", "record", it),
        Change::PutStampKey(it) => put("stamp-key", &it.key_id, it),
        Change::PutNonce { nonce, request_id } => {
            let request_id = request_id.clone();
            put("nonce", nonce, &NonceUse { request_id })
        }
        Change::PutAppliedSpec {
            kubernetes_namespace,
            name,
            spec_digest,
            request_id,
        } => {
            let (name, request_id) = (
                format!("{kubernetes_namespace}/{name} {spec_digest}"),
                request_id.clone(),
            );
            put("applied-spec", name, &AppliedSpec { request_id })
        }
        Change::PutNamespace(it) => put("namespace", &it.path, &**it),
        Change::DeleteNamespace(path) => empty("namespace", path.to_string()),
        Change::PutClaim {
            kubernetes_namespace,
            name,
            path,
        } => {
            let (name, path) = (format!("{kubernetes_namespace}/{name}"), path.clone());
            put("claim", name, &ClaimedPath { path })
        }
        Change::DeleteClaim {
            kubernetes_namespace,
            name,
        } => empty("claim", format!("{kubernetes_namespace}/{name}")),
        Change::PutEntry(it) => put("entry", it.namespace.join(&it.key), it),
        Change::PutVersion(it) => put(
            "version",
            format!("{}@{}", it.namespace.join(&it.key), it.number),
            &**it,
        ),
        Change::DeleteVersion { namespace, key, number } => {
            empty("version", format!("{}@{number}", namespace.join(key)))
        }
        Change::PutRequest(it) => put("request", &it.id, &**it),
        Change::PutComment(it) => put("comment", format!("{} of {}", it.number, it.request_id), &**it),
        Change::PutContentRevision { path, revision } => put("content-revision", path, &Revision(*revision)),
        Change::PutDraft(it) => put("draft", it.namespace.join(&it.key), &**it),
        Change::DeleteDraft { namespace, key } => empty("draft", namespace.join(key)),
        Change::PutSchema(it) => put(
            "schema",
            format!("{}@{}", it.reference.path, it.reference.revision),
            &**it,
        ),
        Change::DeleteSchema(it) => empty("schema", format!("{}@{}", it.path, it.revision)),
        Change::PutApiKey(it) => put("api-key", &it.name, &**it),
        Change::PutDelivery(it) => put("delivery", &it.id, &**it),
        Change::DeleteDelivery { id } => empty("delivery", id.clone()),
        Change::PutTargetHealth(it) => put("webhook", format!("{} in {}", it.target, it.namespace), &**it),
        Change::PutIdempotency(it) => put("idempotency", format!("{} until {}", it.key, it.ends_at), &**it),
        Change::DeleteIdempotency { ends_at, key } => empty("idempotency", format!("{key} until {ends_at}")),
        Change::AppendAudit(it) | Change::ReplaceAudit(it) => put("audit-event", &it.id, &**it),
        Change::PutSettingsRecord(it) => put("settings", format!("{}.{}", it.index, it.seq), &**it),
        Change::PutManagedKeys(it) => put("managed-keys", format!("{} in {}", it.set, it.namespace), &**it),
        Change::DeleteManagedKeys { namespace, set } => empty("managed-keys", format!("{set} in {namespace}")),
        Change::PutInheritedEvents(it) => inherited_row(it),
        Change::MarkLifetime {
            path,
            index,
            is_created,
        } => empty(
            if *is_created { "created" } else { "deleted" },
            format!("{path} at {index}"),
        ),
        Change::ListInheritedEvent { namespace, index, seq } => {
            empty("inherited-event", format!("{index}.{seq} in {namespace}"))
        }
        Change::ListInheritedRun {
            namespace,
            index,
            first,
            last,
        } => empty("inherited-events", format!("{index}.{first} to {last} in {namespace}")),
    }
}

fn inherited_row(record: &InheritedEvents) -> (&'static str, String, Vec<u8>) {
    let mut bytes = Vec::new();
    for (subtree, runs) in &record.subtrees {
        bytes.extend_from_slice(&keys::inherited_events_key(subtree, record.index, record.number));
        bytes.extend(event_runs::encode(runs));
    }
    (
        "inherited",
        format!("{}.{} from {}", record.index, record.number, record.source),
        bytes,
    )
}
