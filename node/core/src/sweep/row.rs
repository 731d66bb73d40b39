//! The kinds of rows that can hold a value or a person's text, behind one interface.

use std::sync::Arc;

use crate::audit::{AuditAction, AuditEvent};
use crate::cluster_version::Feature;
use crate::comment::Comment;
use crate::entry::{Draft, Version};
use crate::erasure::Part;
use crate::idempotency::IdempotencyRecord;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::namespace::ConfigNamespace;
use crate::outcome::Outcome;
use crate::publish_request::{GovernanceChange, PublishRequest, Subject};
use crate::rollout::{ChangeState, WithheldChange};
use crate::state::{SettingsRecord, StateView};
use crate::sweep_record::RowId;
use crate::value::ConfigValue;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Table {
    Versions,
    Requests,
    Drafts,
    Comments,
    Audit,
    Idempotency,
    Namespaces,
    Settings,
}

impl Table {
    pub const ALL: [Self; 8] = [
        Self::Versions,
        Self::Requests,
        Self::Drafts,
        Self::Comments,
        Self::Audit,
        Self::Idempotency,
        Self::Namespaces,
        Self::Settings,
    ];
    /// Versions come first: retention keeps a request's value as long as its version.
    pub const WITH_VALUES: [Self; 4] = [Self::Versions, Self::Requests, Self::Drafts, Self::Idempotency];
    pub(super) const WITH_TEXTS: [Self; 6] = [
        Self::Requests,
        Self::Comments,
        Self::Audit,
        Self::Idempotency,
        Self::Namespaces,
        Self::Settings,
    ];
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Row {
    Version(Box<Version>),
    Request(Box<PublishRequest>),
    Draft(Box<Draft>),
    Comment(Box<Comment>),
    Event(Box<AuditEvent>),
    /// The stored response to a write, which may repeat a request or a comment.
    Idempotency(Box<IdempotencyRecord>),
    /// Its rollout says why changes have failed or were aborted.
    Namespace(Box<ConfigNamespace>),
    /// The old and new settings of an audit event.
    Settings(Box<SettingsRecord>),
}

impl Row {
    pub(crate) fn load<V: StateView>(view: &V, id: &RowId) -> Result<Option<Self>, V::Error> {
        Ok(match id {
            RowId::Version(path, key, number) => view.version(path, key, *number)?.map(Box::new).map(Self::Version),
            RowId::Request(id) => view.request(id)?.map(Box::new).map(Self::Request),
            RowId::Draft(path, key) => view.draft(path, key)?.map(Box::new).map(Self::Draft),
            RowId::Comment(id, number) => {
                let comment = view.comments(id)?.into_iter().find(|it| it.number == *number);
                comment.map(Box::new).map(Self::Comment)
            }
            RowId::Event(index, seq) => view.audit_event(*index, *seq)?.map(Box::new).map(Self::Event),
            RowId::Settings(index, seq) => view.event_settings(*index, *seq)?.map(Box::new).map(Self::Settings),
            RowId::Namespace(path) => view
                .namespace(path)?
                .map(|it| Self::Namespace(Box::new(Arc::unwrap_or_clone(it)))),
            RowId::Idempotency(key) => view.idempotency(*key)?.map(Box::new).map(Self::Idempotency),
        })
    }

    pub fn id(&self) -> RowId {
        match self {
            Self::Version(it) => RowId::Version(it.namespace.clone(), it.key.clone(), it.number),
            Self::Request(it) => RowId::Request(it.id.clone()),
            Self::Draft(it) => RowId::Draft(it.namespace.clone(), it.key.clone()),
            Self::Comment(it) => RowId::Comment(it.request_id.clone(), it.number),
            Self::Event(it) => RowId::Event(it.position.index, it.seq),
            Self::Idempotency(it) => RowId::Idempotency(it.key),
            Self::Namespace(it) => RowId::Namespace(it.path.clone()),
            Self::Settings(record) => RowId::Settings(record.index, record.seq),
        }
    }

    /// The request that the row's texts belong to.
    pub(crate) fn request_id(&self) -> Option<&RequestId> {
        match self {
            Self::Version(_) | Self::Draft(_) | Self::Namespace(_) | Self::Settings(_) => None,
            Self::Request(it) => Some(&it.id),
            Self::Comment(it) => Some(&it.request_id),
            Self::Event(it) => it.workflow.as_ref().map(|workflow| &workflow.request_id),
            Self::Idempotency(it) => {
                if let Outcome::Request(request) = &it.outcome {
                    Some(&request.id)
                } else if let Outcome::CommentAdded(comment) = &it.outcome {
                    Some(&comment.request_id)
                } else {
                    None
                }
            }
        }
    }

    /// `None` only for a row without values and texts.
    pub(crate) fn namespace<V: StateView>(&self, view: &V) -> Result<Option<NamespacePath>, V::Error> {
        Ok(match self {
            Self::Version(it) => Some(it.namespace.clone()),
            Self::Request(it) => Some(it.namespace.clone()),
            Self::Draft(it) => Some(it.namespace.clone()),
            Self::Namespace(it) => Some(it.path.clone()),
            Self::Event(it) => Some(it.resource.namespace.clone()),
            Self::Settings(record) => view
                .audit_event(record.index, record.seq)?
                .map(|event| event.resource.namespace),
            Self::Comment(_) | Self::Idempotency(_) => {
                let request = self.request_id().map(|id| view.request(id)).transpose()?;
                request.flatten().map(|it| it.namespace)
            }
        })
    }

    /// The row's namespace, if a sweep of `scope` reaches it.
    pub fn namespace_within<V: StateView>(
        &self,
        view: &V,
        scope: &NamespacePath,
    ) -> Result<Option<NamespacePath>, V::Error> {
        let Some(namespace) = self.namespace(view)? else {
            return Ok(None);
        };
        Ok(super::covers(view, scope, &namespace)?.then_some(namespace))
    }

    /// The values that are not erased, each with its key.
    pub fn values_mut(&mut self) -> Vec<(ConfigKey, &mut ConfigValue)> {
        let mut values = match self {
            Self::Version(it) => Vec::from_iter(it.value.as_mut().map(|value| (it.key.clone(), value))),
            Self::Draft(it) if !it.is_deletion => vec![(it.key.clone(), &mut it.value)],
            Self::Request(request) => request_values(request),
            Self::Idempotency(it) => {
                if let Outcome::Request(request) = &mut it.outcome {
                    request_values(request)
                } else {
                    Vec::new()
                }
            }
            Self::Draft(_) | Self::Comment(_) | Self::Event(_) | Self::Namespace(_) | Self::Settings(_) => Vec::new(),
        };
        values.retain(|(_, value)| !value.is_erased());
        values
    }

    /// Lists the texts that an erasure reaches. Several can belong to one part.
    pub(crate) fn texts<V: StateView>(&mut self, view: &V) -> Result<Vec<(Part, String)>, V::Error> {
        let mut texts = Vec::new();
        self.edit_texts(view, &mut |part, text| texts.push((part, text.clone())))?;
        Ok(texts)
    }

    /// Calls `edit` for each of [`Self::texts`].
    pub(super) fn edit_texts<V: StateView>(
        &mut self,
        view: &V,
        edit: &mut dyn FnMut(Part, &mut String),
    ) -> Result<(), V::Error> {
        for (part, text) in self.comments_mut() {
            edit(part, text);
        }
        if !view.has(Feature::ErasedDescriptions)? {
            return Ok(());
        }
        if let Self::Namespace(namespace) = self
            && let Some(rollout) = &mut namespace.rollout
        {
            for (part, text) in Arc::make_mut(rollout).covered.iter_mut().filter_map(failure_reason) {
                edit(part, text);
            }
        }
        self.edit_descriptions(edit);
        Ok(())
    }

    fn comments_mut(&mut self) -> Vec<(Part, &mut String)> {
        // The comments of these actions say what the event is about, so they cannot be erased.
        let descriptive = [
            AuditAction::ApiKeyIssued,
            AuditAction::ApiKeyRevoked,
            AuditAction::StampKeyRegistered,
            AuditAction::ClusterRecovered,
        ];
        match self {
            Self::Request(request) => request_texts(request),
            Self::Comment(it) => vec![(Part::Comment, &mut it.text)],
            Self::Event(it) if !descriptive.contains(&it.action) && it.attested_hashes().is_none() => {
                it.comment.iter_mut().map(|text| (Part::Comment, text)).collect()
            }
            Self::Namespace(it) => {
                let changes = it.rollout.iter_mut().flat_map(|it| &mut Arc::make_mut(it).changes);
                changes.filter_map(failure_reason).collect()
            }
            Self::Idempotency(it) => {
                let outcome = &mut it.outcome;
                if let Outcome::Request(request) = outcome {
                    request_texts(request)
                } else if let Outcome::CommentAdded(comment) = outcome {
                    vec![(Part::Comment, &mut comment.text)]
                } else {
                    Vec::new()
                }
            }
            Self::Version(_) | Self::Draft(_) | Self::Event(_) | Self::Settings(_) => Vec::new(),
        }
    }
}

fn failure_reason(change: &mut WithheldChange) -> Option<(Part, &mut String)> {
    match &mut change.state {
        ChangeState::Failed(reason) => Some((Part::RolloutFailure(change.index), reason)),
        ChangeState::Queued | ChangeState::Running | ChangeState::Paused => None,
    }
}

fn request_values(request: &mut PublishRequest) -> Vec<(ConfigKey, &mut ConfigValue)> {
    let Subject::Key(spec) = &mut request.subject else {
        return Vec::new();
    };
    let keys: Vec<ConfigKey> = spec.keys().cloned().collect();
    let only = keys.first().cloned().zip(request.value.as_mut());
    let states = keys.into_iter().zip(&mut request.key_states);
    let loaded = states.filter_map(|(key, state)| Some((key, state.value.as_mut()?)));
    let inline = spec.values_mut().map(|(key, value)| (key.clone(), value));
    inline.chain(only).chain(loaded).collect()
}

fn request_texts(request: &mut PublishRequest) -> Vec<(Part, &mut String)> {
    // The digest of an open governance request covers its summary.
    let has_own_summary = request.is_admin_recovery() && request.state.is_final();
    let reason = match &mut request.subject {
        Subject::Key(spec) => spec.reason.as_mut(),
        Subject::Governance(change) => {
            if let GovernanceChange::Settings(change) = change.as_mut() {
                has_own_summary.then_some(&mut change.loosens)
            } else {
                None
            }
        }
    };
    let steps = request.steps.iter_mut().enumerate();
    let steps = steps.filter_map(|(index, step)| Some((Part::Step(index), step.comment.as_mut()?)));
    let undo = request.undone.as_mut().and_then(|it| it.comment.as_mut());
    let failure = request.temporary.as_mut().and_then(|it| it.failure.as_mut());
    let others = [(Part::Reason, reason), (Part::Undo, undo), (Part::Failure, failure)];
    steps
        .chain(others.into_iter().filter_map(|(part, text)| Some((part, text?))))
        .collect()
}
