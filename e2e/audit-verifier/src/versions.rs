//! Remembers the versions of each key, to tell which value an undo restores and which versions a request may follow.
//!
//! Each change adds a layer to its keys, which is known by the number of the version that it wrote. An undo or expiry adds
//! none: its version is a copy of an earlier layer. An undo beneath a temporary layer copies that one.

use std::collections::{BTreeMap, BTreeSet};

use super::event::{Event, Workflow};

pub(super) struct Version {
    /// `None` for a deletion.
    pub(super) digest: Option<String>,
    index: u64,
    source: Source,
    /// Its own number, or that of the layer that it copies; `None` if that is hidden.
    layer: Option<u64>,
    /// The ID of the temporary change that published it.
    temporary: Option<String>,
    /// The later version that undid it beneath a temporary value.
    undone_by: Option<u64>,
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
    layer: Some(0),
    temporary: None,
    undone_by: None,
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

#[derive(Default)]
pub(super) struct Versions {
    /// The versions by namespace, key and number.
    namespaces: BTreeMap<String, BTreeMap<String, BTreeMap<u64, Version>>>,
    /// The IDs of the requests that have expired or were undone.
    ended: BTreeSet<String>,
    /// The IDs of the requests with an event that cannot be read, and may have been their end.
    possibly_ended: BTreeSet<String>,
    /// Whether a filter may hide the end of any request.
    pub(super) filtered: bool,
}

impl Versions {
    pub(super) fn record(&mut self, event: &Event) {
        let request_id = event.workflow.as_ref().map(|workflow| &workflow.request_id);
        if event.ends_change() || event.closes_temporary_change() {
            self.ended.extend(request_id.cloned());
        } else if event.is_remark("[erased in ") {
            self.record_unreadable(event);
        } else if event.action == "namespace.deleted" {
            self.make_permanent(&event.namespace);
        }
        let (Some(key), Some(number)) = (&event.key, event.change.new_version) else {
            return;
        };
        let terms = event.workflow.as_ref().map(|workflow| workflow.terms.as_ref());
        let source = match terms.map(|terms| terms.is_some_and(|it| it.expires_after.is_some())) {
            None => Source::Direct,
            Some(false) => Source::Request,
            Some(true) if event.publishes_value() => Source::Temporary,
            Some(true) => Source::EndOfTemporary,
        };
        let version = Version {
            digest: event.change.new_digest.clone(),
            index: event.position.index,
            source,
            layer: self
                .layer_written_by(event, key, number)
                .filter(|layer| *layer <= number),
            temporary: request_id.filter(|_| source == Source::Temporary).cloned(),
            undone_by: None,
        };
        let keys = self.namespaces.entry(event.namespace.clone()).or_default();
        let versions = keys.entry(key.clone()).or_default();
        if let Some(undone) = event.change.undoes.and_then(|undone| versions.get_mut(&undone)) {
            undone.undone_by = Some(number);
        }
        versions.insert(number, version);
    }

    pub(super) fn record_unreadable(&mut self, event: &Event) {
        if let Some(workflow) = &event.workflow {
            self.possibly_ended.insert(workflow.request_id.clone());
        }
    }

    /// Forgets the key of an event that the rules skip, since its temporary value may have been replaced.
    pub(super) fn forget_key_of(&mut self, event: &Event) {
        if let (Some(keys), Some(key)) = (self.namespaces.get_mut(&event.namespace), &event.key) {
            keys.remove(key);
        }
    }

    /// No value returns into a namespace that was deleted meanwhile, so its temporary deletions last.
    fn make_permanent(&mut self, namespace: &str) {
        let Some(keys) = self.namespaces.get_mut(namespace) else {
            return;
        };
        for version in keys.values_mut().flat_map(BTreeMap::values_mut) {
            version.temporary = None;
        }
    }

    fn layer_written_by(&self, event: &Event, key: &str, number: u64) -> Option<u64> {
        if !event.ends_change() {
            return Some(number);
        }
        match event.change.rests_on {
            Some(restored) => self.layer(&event.namespace, key, restored),
            None => self.permanent(&event.namespace, key, number.saturating_sub(2))?.layer,
        }
    }

    fn get(&self, namespace: &str, key: &str, number: u64) -> Option<&Version> {
        if number == 0 {
            return Some(&ABSENT);
        }
        self.namespaces.get(namespace)?.get(key)?.get(&number)
    }

    /// The number of the last version; 0 if there is none.
    pub(super) fn last(&self, namespace: &str, key: &str) -> u64 {
        let versions = self.namespaces.get(namespace).and_then(|keys| keys.get(key));
        versions
            .and_then(BTreeMap::last_key_value)
            .map_or(0, |(number, _)| *number)
    }

    /// The layer that was on top at version `number`; `None` if it is hidden.
    pub(super) fn layer(&self, namespace: &str, key: &str, number: u64) -> Option<u64> {
        self.get(namespace, key, number)?.layer
    }

    /// The version that made the layer which was on top at version `number`.
    fn original(&self, namespace: &str, key: &str, number: u64) -> Option<&Version> {
        self.get(namespace, key, self.layer(namespace, key, number)?)
    }

    /// The top layer that is neither temporary nor undone at version `number`; `None` if it may be hidden.
    pub(super) fn permanent(&self, namespace: &str, key: &str, number: u64) -> Option<&Version> {
        let mut version = self.original(namespace, key, number)?;
        while version.temporary.is_some() || version.undone_by.is_some_and(|undo| undo <= number) {
            version = self.original(namespace, key, version.layer?.checked_sub(1)?)?;
        }
        Some(version)
    }

    /// Whether `event`, which has `restsOn`, restores the first layer beneath `undone` whose change has not ended. Returns
    /// `None` if a version is hidden.
    pub(super) fn restores_next_layer(&self, event: &Event, key: &str, undone: u64) -> Option<bool> {
        let (namespace, rests_on) = (&event.namespace, event.change.rests_on?);
        if rests_on >= undone {
            return Some(false);
        }
        let restored = self.layer(namespace, key, rests_on)?;
        let mut above = undone;
        loop {
            let version = self.original(namespace, key, above.checked_sub(1)?)?;
            let temporary = version.temporary.as_ref();
            let has_ended = version.undone_by.is_some() || temporary.is_some_and(|id| self.ended.contains(id));
            if version.layer == Some(restored) {
                return Some(!has_ended && version.digest == event.change.new_digest);
            }
            let may_have_ended = temporary.is_some_and(|id| self.filtered || self.possibly_ended.contains(id));
            if !has_ended && !may_have_ended {
                return Some(false);
            }
            above = version.layer?;
        }
    }

    /// Whether the version that `event` names in `undoes` is the top permanent layer; `None` if a version is hidden.
    pub(super) fn undoes_permanent_layer(&self, event: &Event, key: &str) -> Option<bool> {
        let last = event.change.new_version?.checked_sub(1)?;
        let permanent = self.permanent(&event.namespace, key, last)?.layer?;
        Some(permanent > 0 && event.change.undoes == Some(permanent))
    }

    /// Whether `event` copies the top layer, and that is a temporary one which has not ended; `None` if it is hidden.
    pub(super) fn repeats_temporary_layer(&self, event: &Event, key: &str) -> Option<bool> {
        let top = self.original(&event.namespace, key, event.change.new_version?.checked_sub(1)?)?;
        let stands = top.temporary.as_ref().is_some_and(|id| !self.ended.contains(id));
        Some(stands && top.layer == event.change.rests_on && top.digest == event.change.new_digest)
    }

    /// Like [`Self::restores_next_layer`], for an event without a request. It may undo only a direct write.
    pub(super) fn undoes_direct_write(&self, event: &Event) -> Option<bool> {
        let key = event.key.as_ref()?;
        if let Some(undone) = event.change.undoes {
            let is_exact = self.repeats_temporary_layer(event, key)? && self.undoes_permanent_layer(event, key)?;
            return Some(is_exact && self.get(&event.namespace, key, undone)?.source == Source::Direct);
        }
        let top = self.original(&event.namespace, key, event.change.new_version?.checked_sub(1)?)?;
        let is_exact = self.restores_next_layer(event, key, top.layer?)?;
        Some(is_exact && top.source == Source::Direct && event.ends_change())
    }

    /// Finds the base of the key that `event` publishes, for a request that was submitted at the log index `submitted`.
    pub(super) fn base_at_submission(&self, submitted: u64, event: &Event, workflow: &Workflow) -> Base {
        let previous = event.change.new_version.and_then(|number| number.checked_sub(1));
        let (Some(key), Some(last)) = (&event.key, previous.filter(|_| previous == workflow.base_version)) else {
            return Base::Outdated;
        };
        let mut base = last;
        loop {
            match self.get(&event.namespace, key, base) {
                None => return Base::Hidden,
                Some(version) if base == 0 || version.index < submitted => break,
                Some(_) => base -= 1,
            }
        }
        match self.may_follow(event, key, base, last) {
            Some(true) => Base::Version(base),
            Some(false) => Base::Outdated,
            None => Base::Hidden,
        }
    }

    /// Whether `event` may publish over version `last` what was submitted at version `base`; `None` if a version is hidden.
    ///
    /// Every request may follow temporary changes that have ended, and a scheduled one also other requests. An activation
    /// may follow anything that leaves the permanent value as its reviewers saw it. With `restsOn`, a request may follow any
    /// change that has ended, and an activation any change, since events do not tell whether every rollout has finished.
    fn may_follow(&self, event: &Event, key: &str, base: u64, last: u64) -> Option<bool> {
        let (namespace, rests_on) = (&event.namespace, event.change.rests_on);
        if rests_on.is_some_and(|stated| stated != base) {
            return Some(false);
        }
        let terms = event.workflow.as_ref()?.terms.as_ref();
        let permanent = |number| self.permanent(namespace, key, number);
        if terms.is_some_and(|terms| terms.standby.is_some()) {
            return Some(rests_on.is_some() || permanent(base)?.digest == permanent(last)?.digest);
        }
        let mut later = Vec::new();
        for previous in base..last {
            later.push(self.get(namespace, key, previous + 1)?.source);
        }
        let is_scheduled = terms.is_some_and(|terms| terms.publish_at.is_some());
        if later.is_empty() || (is_scheduled && !later.contains(&Source::Direct)) {
            return Some(true);
        }
        let is_reviewed_layer_on_top = self.layer(namespace, key, last)? <= base;
        let are_temporary = !later.contains(&Source::Direct) && !later.contains(&Source::Request);
        let is_unchanged = are_temporary || (rests_on.is_some() && permanent(base)?.layer == permanent(last)?.layer);
        Some(is_reviewed_layer_on_top && is_unchanged)
    }
}
