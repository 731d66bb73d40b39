//! Writes the access log of the nodes and of admission: one line for each refusal, and for each read of a secret.
//!
//! An entry is written at once, and its repeats are counted until the next flush. Like the logger, the counts belong
//! to the process.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const FLUSH_INTERVAL: Duration = Duration::from_mins(1);
/// Distinct entries of one event between two flushes. Further ones keep only their principal.
const MAX_DETAILED: usize = 2000;
/// Beyond this many, entries lose their principal too.
const MAX_NAMED: usize = MAX_DETAILED + 500;
const MAX_TEXT_BYTES: usize = 512;

static REPEATS: LazyLock<Mutex<Repeats>> = LazyLock::new(Mutex::default);

/// What happened. Each event has its own limits, so that failed logins cannot crowd out reads of secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    /// The caller has no valid credential.
    Unauthenticated,
    /// The caller lacks a role, or a rule forbids the action.
    Refused,
    /// The response has a secret value.
    SecretRead,
}

impl Event {
    const fn name(self) -> &'static str {
        match self {
            Self::Unauthenticated => "unauthenticated",
            Self::Refused => "refused",
            Self::SecretRead => "secret-read",
        }
    }
}

/// Who did what, from where, and why it was refused. No field may have a value, a credential or a query string.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The subject that logged in, before aliases.
    pub principal: Option<String>,
    /// The address of the client.
    pub address: Option<IpAddr>,
    /// The method and path, or the operation and Kubernetes object.
    pub request: Option<String>,
    /// The config namespace whose roles or rules refused the request.
    pub namespace: Option<String>,
    /// A stable name for the cause.
    pub reason: Option<String>,
    /// The cause in words.
    pub detail: Option<String>,
}

impl Entry {
    fn shortened(self) -> Self {
        Self {
            principal: self.principal.map(shorten),
            address: self.address,
            request: self.request.map(shorten),
            namespace: self.namespace.map(shorten),
            reason: self.reason.map(shorten),
            detail: self.detail.map(shorten),
        }
    }
}

fn shorten(mut text: String) -> String {
    if text.len() > MAX_TEXT_BYTES {
        text.truncate(text.floor_char_boundary(MAX_TEXT_BYTES));
        text.push('…');
        text.shrink_to_fit();
    }
    text
}

/// The entries since the last flush, each with the number of occurrences that no line has reported yet.
#[derive(Default)]
struct Repeats(BTreeMap<Event, BTreeMap<Entry, u64>>);

impl Repeats {
    /// Returns the entry to write now, or `None` if it was counted as a repeat.
    fn add(&mut self, event: Event, mut entry: Entry) -> Option<Entry> {
        let counts = self.0.entry(event).or_default();
        if counts.len() >= MAX_DETAILED && !counts.contains_key(&entry) {
            entry = Entry {
                principal: entry.principal,
                reason: Some("overflow".to_owned()),
                ..Entry::default()
            };
        }
        if counts.len() >= MAX_NAMED && !counts.contains_key(&entry) {
            entry.principal = None;
        }
        if let Some(count) = counts.get_mut(&entry) {
            *count += 1;
            return None;
        }
        counts.insert(entry.clone(), 0);
        Some(entry)
    }
}

fn lock_repeats() -> MutexGuard<'static, Repeats> {
    REPEATS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes `entry`, or counts it if it was already written since the last flush.
pub fn record(event: Event, entry: Entry) {
    let entry = entry.shortened();
    let first = lock_repeats().add(event, entry);
    if let Some(entry) = first {
        write_line(event, &entry, 1);
    }
}

/// Writes the counts of repeats every minute while `work` runs, and once more when it has finished.
pub async fn flush_during(work: impl Future<Output = ()>) {
    let mut work = Box::pin(work);
    while tokio::time::timeout(FLUSH_INTERVAL, &mut work).await.is_err() {
        flush();
    }
    flush();
}

fn flush() {
    let Repeats(by_event) = std::mem::take(&mut *lock_repeats());
    for (event, counts) in by_event {
        for (entry, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
            write_line(event, &entry, count);
        }
    }
}

/// Every text is a string field, which both log formats quote and escape.
fn write_line(event: Event, entry: &Entry, count: u64) {
    let address = entry.address.as_ref().map(IpAddr::to_string);
    tracing::info!(
        target: "confman::access",
        event = event.name(),
        principal = entry.principal.as_deref(),
        address = address.as_deref(),
        request = entry.request.as_deref(),
        namespace = entry.namespace.as_deref(),
        reason = entry.reason.as_deref(),
        detail = entry.detail.as_deref(),
        count,
        "access"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(user: usize) -> Entry {
        Entry {
            principal: Some(format!("user:{user}")),
            request: Some("GET /".to_owned()),
            ..Entry::default()
        }
    }

    #[test]
    fn flood_is_bounded_and_counted_and_spares_other_events() {
        let mut repeats = Repeats::default();
        let users = (0..5000).chain(0..5000);
        let written: Vec<_> = users
            .filter_map(|user| repeats.add(Event::Refused, entry(user)))
            .collect();
        assert_eq!(written.len(), MAX_NAMED + 1);
        assert_eq!(written[MAX_DETAILED].principal, entry(MAX_DETAILED).principal);
        assert_eq!(written[MAX_DETAILED].request, None);
        let counts = &repeats.0[&Event::Refused];
        assert_eq!(counts[&entry(0)], 1);
        assert_eq!(counts.values().sum::<u64>() + written.len() as u64, 10_000);
        assert_eq!(repeats.add(Event::SecretRead, entry(0)), Some(entry(0)));
    }

    #[test]
    fn long_text_is_cut_between_characters() {
        assert_eq!(shorten("€".repeat(1000)), "€".repeat(170) + "…");
    }
}
