//! Encodes the namespaces that a publish rewrites. Each descendant's ledger repeats the ancestor's withheld changes, so
//! their JSON is written once and then copied.

use std::collections::BTreeMap;

use confman_core::canonical_json::canonical_json;
use confman_core::ids::NamespacePath;
use confman_core::namespace::ConfigNamespace;
use confman_core::rollout::{Rollout, WithheldChange};

use super::namespace::body_without_rollout;
use super::proto::DocumentBody;
use super::{Record as _, encode, encode_envelope};

/// No member before it has this name, and inside a string its quotes would be escaped.
const CHANGES_MEMBER: &str = "\"changes\":[";
const TYPICAL_CHANGE_BYTES: usize = 256;

/// The last encoded form of each inherited change, by log index.
#[derive(Default)]
pub(crate) struct InheritedChanges(BTreeMap<u64, (WithheldChange, String)>);

impl InheritedChanges {
    /// Returns the same bytes as [`encode`].
    pub(crate) fn encode(&mut self, namespace: &ConfigNamespace) -> Vec<u8> {
        let rollout = namespace.rollout.as_deref();
        let Some(json) = rollout.and_then(|rollout| self.rollout_json(&namespace.path, rollout)) else {
            return encode(namespace);
        };
        let mut body = body_without_rollout(namespace);
        body.rollout = Some(DocumentBody { json });

        let mut bytes = Vec::new();
        encode_envelope(
            ConfigNamespace::KIND,
            namespace.min_cluster_version(),
            &body,
            &mut bytes,
        );
        bytes
    }

    /// Returns `None` if the ledger has no inherited change.
    fn rollout_json(&mut self, owner: &NamespacePath, rollout: &Rollout) -> Option<String> {
        if rollout.changes.iter().all(|change| change.namespace == *owner) {
            return None;
        }
        let frame = canonical_json(&Rollout {
            changes: Vec::new(),
            attempt: rollout.attempt.clone(),
            blocked: rollout.blocked.clone(),
            promotion: rollout.promotion.clone(),
            replaced_unproven: rollout.replaced_unproven.clone(),
            covered: rollout.covered.clone(),
            ..*rollout
        });
        let (head, tail) = frame.split_at(frame.find(CHANGES_MEMBER)? + CHANGES_MEMBER.len());
        let mut json = String::with_capacity(frame.len() + rollout.changes.len() * TYPICAL_CHANGE_BYTES);
        json.push_str(head);
        for (position, change) in rollout.changes.iter().enumerate() {
            if position > 0 {
                json.push(',');
            }
            if change.namespace == *owner {
                json.push_str(&canonical_json(change));
            } else {
                json.push_str(self.change_json(change));
            }
        }
        json.push_str(tail);
        Some(json)
    }

    fn change_json(&mut self, change: &WithheldChange) -> &str {
        let serialize = || (change.clone(), canonical_json(change));
        let known = self.0.entry(change.index).or_insert_with(serialize);
        if known.0 != *change {
            *known = serialize();
        }
        &known.1
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use confman_core::rollout::ChangeState;
    use confman_store_samples as samples;

    use super::*;

    #[test]
    fn siblings_share_encoded_changes_and_keep_their_bytes() {
        let mut inherited = InheritedChanges::default();
        for (index, state) in [
            (20, ChangeState::Queued),
            (21, ChangeState::Queued),
            (22, ChangeState::Paused),
        ] {
            let mut namespace = samples::namespace_with_rollout();
            let own = WithheldChange::new(namespace.path.clone(), index);
            let rollout = Arc::make_mut(namespace.rollout.as_mut().expect("a rollout"));
            rollout.blocked = Some(CHANGES_MEMBER.to_owned());
            rollout.changes[0].versions.insert(samples::key("größe"), 1);
            rollout.changes[1].state = state;
            rollout.changes.push(own);
            assert_eq!(inherited.encode(&namespace), encode(&namespace));
            assert_eq!(inherited.0.len(), 2);
        }
    }
}
