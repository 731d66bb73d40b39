//! Resolves what an admin wants erased to digests, and opens the request for a second admin.

use std::collections::BTreeMap;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, invalid_field, load_retained_version};
use crate::apply::governance::enact::check_erasable;
use crate::apply::governance::request::open_governance_request;
use crate::apply::journal::Journal;
use crate::audit::AuditEvent;
use crate::erasure::{ErasedText, Erasure, ErasureTarget, text_digest};
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::RequestErasure;
use crate::publish_request::{GovernanceChange, PublishRequest, RequestSpec};
use crate::state::StateView;
use crate::sweep::{Row, RowId, covers};

const MAX_SUMMARIZED_TARGETS: usize = 2;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RequestErasure) -> ApplyResult<StateUpdate, V> {
    let (scope, targets) = (&command.namespace, &command.targets);
    let caller = context.authenticated_caller(&command.actor, scope)?;
    let lineage = context.existing_lineage(scope)?;
    authorize(&caller.actor, Action::Govern, &lineage, scope)?;
    if !(1..=Erasure::MAX_TARGETS).contains(&targets.len()) {
        Err(invalid_field("targets", format!("name 1 to {}", Erasure::MAX_TARGETS)))?;
    }
    let mut resolver = Resolver {
        context,
        scope,
        erasure: Erasure {
            targets: targets.clone(),
            summary: summarize(targets),
            values: BTreeMap::new(),
            texts: Vec::new(),
        },
    };
    targets.iter().try_for_each(|target| resolver.add(target))?;
    let erasure = resolver.erasure;
    if erasure.values.len() > RequestSpec::MAX_KEYS {
        let detail = format!(
            "they have more than {} values; erase them in parts",
            RequestSpec::MAX_KEYS
        );
        Err(invalid_field("targets", detail))?;
    }
    check_erasable(context, &erasure)?;
    if context.is_dry_run {
        return Ok(StateUpdate::unchanged(Outcome::ErasurePlanned(Box::new(erasure))));
    }
    let change = GovernanceChange::Erasure(erasure);
    open_governance_request(context, Journal::new(context), &caller, &lineage, change)
}

fn summarize(targets: &[ErasureTarget]) -> String {
    let named = targets.iter().take(MAX_SUMMARIZED_TARGETS).map(ToString::to_string);
    let rest = targets.len().checked_sub(MAX_SUMMARIZED_TARGETS).filter(|it| *it > 0);
    let parts: Vec<String> = named.chain(rest.map(|count| format!("{count} more"))).collect();
    format!("erase every copy of {}", parts.join(" and "))
}

struct Resolver<'c, 'v, V: StateView> {
    context: &'c Context<'v, V>,
    scope: &'c NamespacePath,
    erasure: Erasure,
}

impl<V: StateView> Resolver<'_, '_, V> {
    fn add(&mut self, target: &ErasureTarget) -> ApplyResult<(), V> {
        let is_found = match target {
            ErasureTarget::Version {
                namespace,
                key,
                version,
            } => self.add_version(namespace, key, *version)?,
            ErasureTarget::Values { request_id, key } => {
                let request = self.load_request(request_id)?;
                self.add_values(&request, key.as_ref())
            }
            ErasureTarget::Reason { request_id } => {
                let request = self.load_request(request_id)?;
                let is_written = request.spec().is_some() || request.is_admin_recovery();
                self.add_text(request.reason().filter(|_| is_written), Some(request_id))
            }
            ErasureTarget::Step { request_id, index } => {
                let request = self.load_request(request_id)?;
                let comment = request.steps.get(*index).and_then(|it| it.comment.as_deref());
                let is_activation = request.activates().is_some();
                let comment = if is_activation {
                    comment.and_then(without_own_words)
                } else {
                    comment
                };
                self.add_text(comment, Some(request_id))
            }
            ErasureTarget::Comment { request_id, number } => {
                self.load_request(request_id)?;
                self.add_row(&RowId::Comment(request_id.clone(), *number))?
            }
            ErasureTarget::Event { id } => match AuditEvent::parse_id(id) {
                Some((index, seq)) => self.add_row(&RowId::Event(index, seq))?,
                None => Err(invalid_field(
                    "targets",
                    "the ID of an audit event has the form evt_12_0",
                ))?,
            },
        };
        if is_found {
            return Ok(());
        }
        let detail = format!("in {} there is nothing to erase in {target}", self.scope);
        Err(invalid_field("targets", detail).into())
    }

    fn covers(&self, namespace: &NamespacePath) -> ApplyResult<bool, V> {
        covers(self.context.view, self.scope, namespace).map_err(ApplyError::Storage)
    }

    /// A request outside the scope looks like one that does not exist.
    fn load_request(&self, id: &RequestId) -> ApplyResult<PublishRequest, V> {
        let request = self.context.load_request(id)?;
        if !self.covers(&request.namespace)? {
            Err(Rejection::RequestNotFound { request_id: id.clone() })?;
        }
        Ok(request)
    }

    /// An erased value keeps its digest, so it can be named again to erase the copies that have stayed.
    fn add_version(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> ApplyResult<bool, V> {
        if !self.covers(namespace)? {
            return Ok(false);
        }
        let Some(digest) = load_retained_version(self.context, namespace, key, number)?.digest else {
            return Ok(false);
        };
        let places = self.erasure.values.entry(digest).or_default();
        places.insert((namespace.clone(), key.clone()));
        Ok(true)
    }

    fn add_values(&mut self, request: &PublishRequest, only: Option<&ConfigKey>) -> bool {
        let mut is_found = false;
        for change in request.changes().filter(|it| only.is_none_or(|key| key == it.key)) {
            let Some(value) = change.value else { continue };
            let places = self.erasure.values.entry(value.digest()).or_default();
            places.insert((request.namespace.clone(), change.key.clone()));
            is_found = true;
        }
        is_found
    }

    fn add_row(&mut self, id: &RowId) -> ApplyResult<bool, V> {
        let view = self.context.view;
        let Some(mut row) = Row::load(view, id).map_err(ApplyError::Storage)? else {
            return Ok(false);
        };
        let namespace = row.namespace_within(view, self.scope).map_err(ApplyError::Storage)?;
        let text = row.texts_mut().pop().cloned();
        let text = text.filter(|_| namespace.is_some());
        let text = text.as_deref();
        let text = if let Row::Event(_) = row {
            text.and_then(without_own_words)
        } else {
            text
        };
        Ok(self.add_text(text, row.request_id()))
    }

    fn add_text(&mut self, text: Option<&str>, request_id: Option<&RequestId>) -> bool {
        let text = text.filter(|it| !is_marker(it));
        self.erasure.texts.extend(text.map(|text| ErasedText {
            digest: text_digest(text),
            request_id: request_id.cloned(),
        }));
        text.is_some()
    }
}

/// The part of an event's comment that a person wrote. What the nodes put before it says what has happened.
fn without_own_words(comment: &str) -> Option<&str> {
    let starts = ["to version ", "dismissed the approval of ", "activates ", "rollout: "];
    let outcome = comment
        .strip_prefix("rollout ")
        .and_then(|it| it.split_once(": revision "));
    let rest = starts.iter().find_map(|start| comment.strip_prefix(start));
    match rest.or(outcome.map(|(_, rest)| rest)) {
        Some(rest) => rest.split_once(": ").map(|(_, quoted)| quoted),
        None => Some(comment),
    }
}

/// Whether `text` is what an erasure has left.
fn is_marker(text: &str) -> bool {
    let rest = ["[erased by pr-", "[erased in evt_"]
        .iter()
        .find_map(|start| text.strip_prefix(start));
    let number = rest.and_then(|it| it.strip_suffix(']'));
    number.is_some_and(|it| it.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_'))
}
