//! Remembers the versions of each key, to tell which value an undo restores and which versions a request may follow.

use std::collections::BTreeMap;

use super::event::{Event, Workflow};

pub(super) struct Version {
    /// `None` for a deletion.
    pub(super) digest: Option<String>,
    index: u64,
    source: Source,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// A write without a request.
    Direct,
    /// A request that does not expire, or its undo.
    Request,
    Temporary,
    EndOfTemporary,
}

/// The state of a key before its first version.
static ABSENT: Version = Version {
    digest: None,
    index: 0,
    source: Source::Direct,
};

/// The version of a key against which a request was submitted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Base {
    Version(u64),
    /// The request may not follow the versions since.
    Outdated,
    /// The export lacks an event that is needed to tell.
    Hidden,
}

/// The versions by namespace, key and number.
#[derive(Default)]
pub(super) struct Versions(BTreeMap<String, BTreeMap<String, BTreeMap<u64, Version>>>);

impl Versions {
    pub(super) fn record(&mut self, event: &Event) {
        let (Some(key), Some(number)) = (&event.key, event.change.new_version) else {
            return;
        };
        let terms = event.workflow.as_ref().map(|workflow| workflow.terms.as_ref());
        let source = match terms.map(|terms| terms.is_some_and(|it| it.expires_after.is_some())) {
            None => Source::Direct,
            Some(false) => Source::Request,
            Some(true) if event.action == "config.published" => Source::Temporary,
            Some(true) => Source::EndOfTemporary,
        };
        let version = Version {
            digest: event.change.new_digest.clone(),
            index: event.position.index,
            source,
        };
        let keys = self.0.entry(event.namespace.clone()).or_default();
        keys.entry(key.clone()).or_default().insert(number, version);
    }

    fn get(&self, namespace: &str, key: &str, number: u64) -> Option<&Version> {
        if number == 0 {
            return Some(&ABSENT);
        }
        self.0.get(namespace)?.get(key)?.get(&number)
    }

    /// The number of the last version; 0 if there is none.
    pub(super) fn last(&self, namespace: &str, key: &str) -> u64 {
        let versions = self.0.get(namespace).and_then(|keys| keys.get(key));
        versions
            .and_then(BTreeMap::last_key_value)
            .map_or(0, |(number, _)| *number)
    }

    /// The last version up to `number` that is not temporary; `None` if it may be hidden.
    pub(super) fn permanent(&self, namespace: &str, key: &str, number: u64) -> Option<&Version> {
        let earlier = (0..=number).rev();
        earlier
            .map_while(|it| self.get(namespace, key, it))
            .find(|it| it.source != Source::Temporary)
    }

    /// Finds the base of the key that `event` publishes, for a request that was submitted at the log index `submitted`.
    ///
    /// Every request may follow temporary changes that have ended, and a scheduled one also other requests. An activation
    /// may follow anything that leaves the permanent value as its reviewers saw it.
    pub(super) fn base_at_submission(&self, submitted: u64, event: &Event, workflow: &Workflow) -> Base {
        let (namespace, terms) = (&event.namespace, workflow.terms.as_ref());
        let previous = event.change.new_version.and_then(|number| number.checked_sub(1));
        let (Some(key), Some(last)) = (&event.key, previous.filter(|_| previous == workflow.base_version)) else {
            return Base::Outdated;
        };
        let (mut base, mut later) = (last, Vec::new());
        loop {
            match self.get(namespace, key, base) {
                None => return Base::Hidden,
                Some(version) if base == 0 || version.index < submitted => break,
                Some(version) => later.push(version.source),
            }
            base -= 1;
        }
        let may_follow = if terms.is_some_and(|it| it.standby.is_some()) {
            let digest = |number| self.permanent(namespace, key, number).map(|it| &it.digest);
            let Some((reviewed, current)) = digest(base).zip(digest(last)) else {
                return Base::Hidden;
            };
            reviewed == current
        } else if terms.is_some_and(|it| it.publish_at.is_some()) {
            !later.contains(&Source::Direct)
        } else {
            let is_temporary = |it: &Source| matches!(it, Source::Temporary | Source::EndOfTemporary);
            later.first() != Some(&Source::Temporary) && later.iter().all(is_temporary)
        };
        if may_follow {
            Base::Version(base)
        } else {
            Base::Outdated
        }
    }
}
