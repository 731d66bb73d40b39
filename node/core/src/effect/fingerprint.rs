//! A digest of everything that the leader read to validate an [`Effect`].
//!
//! Apply never evaluates a schema. It computes the effect again and compares this digest, so a verdict counts only for the state
//! that it was made for.
//!
//! A verdict's `ReadSet` says what the leader read besides the edited keys. The digest must cover all of that, or a
//! stale verdict could pass. It should cover no more, or unrelated writes would force another validation. Each field
//! has a one-letter tag, which only keeps different kinds of field apart.

use std::collections::BTreeSet;

use super::{Effect, EffectiveValue, KeyEffect};
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::state::StateView;
use crate::verdict::ReadSet;

/// The bytes that a fingerprint hashes. They are part of the log format, so changing them needs a new cluster version.
#[derive(Default)]
struct FingerprintInput(Vec<u8>);

impl FingerprintInput {
    /// Appends one tagged field. A zero byte terminates `text`, since paths and keys cannot contain one.
    fn push_field(&mut self, tag: u8, text: &str, number: u64) {
        self.0.push(tag);
        self.0.extend_from_slice(text.as_bytes());
        self.0.push(0);
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    /// Appends a key's origin before and after the edit. Value digests are left out, because they change when the
    /// leader encrypts a new value after validating it.
    fn push_key(&mut self, key: &KeyEffect) {
        self.push_field(b'k', key.key.as_str(), 0);
        for side in [&key.before, &key.after] {
            match side {
                Some(EffectiveValue { origin, is_final }) => {
                    let tag = if *is_final { b'f' } else { b'o' };
                    self.push_field(tag, origin.namespace.as_str(), origin.version);
                }
                None => self.push_field(b'n', "", 0),
            }
        }
    }
}

impl Effect {
    /// A digest of the state that validating this effect depends on. It changes whenever the validation result could
    /// change, provided that validation read no more than `read`.
    pub fn fingerprint<V: StateView>(&self, view: &V, read: &ReadSet) -> Result<Digest, V::Error> {
        let mut input = FingerprintInput::default();
        self.own.keys().for_each(|key| input.push_key(key));

        // These namespaces add their content revision, because the leader read all of their keys rather than the edited
        // ones.
        let mut read_whole = BTreeSet::new();
        for view_effect in self.views() {
            // The leader had no reason to read a view without a schema, unless it searched descendants for overrides.
            if !read.all_descendants && self.merged_keys.is_empty() && view_effect.schema_owners().next().is_none() {
                continue;
            }

            input.push_field(b'v', view_effect.path().as_str(), view_effect.layer_count as u64);
            // A cross-key schema relates keys to each other, so validating a changed view reads every key that it has.
            let mut is_cross_key = false;
            for owner in view_effect.schema_owners() {
                input.push_field(b's', owner.path.as_str(), owner.revision);
                is_cross_key |= read.cross_key_schemas.contains(&owner.path);
            }
            view_effect.overrides.values().for_each(|key| input.push_key(key));

            if is_cross_key && view_effect.keys().any(KeyEffect::changes_origin) {
                read_whole.extend(view_effect.layers().map(|layer| &layer.path));
            } else if read.all_descendants {
                read_whole.insert(view_effect.path());
            }
        }

        for path in read_whole {
            input.push_field(b'c', path.as_str(), view.content_revision(path)?);
        }

        // The leader has matched these patterns against the settings inside these stored values.
        if read.approver_rules {
            for pattern in self.rule_patterns() {
                input.push_field(b'p', pattern, 0);
            }
            for (key, origin) in self.stored_values(view.has(Feature::Places)?) {
                input.push_field(b'r', &origin.namespace.join(key), origin.version);
            }
        }

        // What a rollout serves depends on its newest change, and on its revision, which rises when it moves.
        for path in &read.rollouts {
            let rollout = view.namespace(path)?.and_then(|owner| owner.rollout.clone());
            let newest = rollout.as_ref().and_then(|rollout| rollout.changes.last());
            input.push_field(b'q', path.as_str(), newest.map_or(0, |change| change.index));
            input.push_field(b'm', path.as_str(), rollout.map_or(0, |rollout| rollout.revision));
        }

        Ok(Digest::of(&input.0))
    }
}
