//! Resolves what an admin wants erased to digests and places, and opens the request for a second admin.
//!
//! The request keeps only digests, by which a later sweep also finds the copies. `scope` is the namespace whose admin
//! asks, and limits which rows can be named. An erased text is replaced with a *marker*, such as `[erased by pr-12]`.

use std::collections::BTreeMap;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, authorize, invalid_field, load_retained_version, new_request_id,
};
use crate::apply::governance::enact::check_erasable;
use crate::apply::governance::request::open_governance_request;
use crate::apply::journal::Journal;
use crate::audit::{AuditEvent, AuditKind, step_text};
use crate::cluster_version::Feature;
use crate::erasure::{ErasedText, Erasure, ErasureTarget, looks_like_marker, text_digest};
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::RequestErasure;
use crate::publish_request::{GovernanceChange, PublishRequest, RequestSpec};
use crate::state::StateView;
use crate::stored_text::{self, marks};
use crate::sweep::{Row, RowId, covers};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RequestErasure) -> ApplyResult<StateUpdate, V> {
    let (scope, targets) = (&command.namespace, &command.targets);
    let caller = context.authenticated_caller(&command.actor, scope)?;
    let lineage = context.existing_lineage(scope)?;
    authorize(&caller.actor, Action::Govern, &lineage, scope)?;

    let has_only_places = !targets.is_empty() && targets.iter().all(ErasureTarget::is_place);
    let limit = if has_only_places {
        Erasure::MAX_PLACES
    } else {
        Erasure::MAX_TARGETS
    };
    if !(1..=limit).contains(&targets.len()) {
        Err(invalid_field("targets", format!("name 1 to {limit}")))?;
    }

    let targets = without_empty_places(context.view, scope, targets).map_err(ApplyError::Storage)?;
    if targets.is_empty() {
        Err(invalid_field(
            "targets",
            format!("in {scope} there is nothing to erase in these places; search again"),
        ))?;
    }

    let descriptions: Vec<_> = targets.iter().map(ErasureTarget::describe).collect();
    let mut resolver = Resolver {
        context,
        scope,
        erasure: Erasure {
            targets: targets.clone(),
            summary: stored_text::summary_of_erasure(&descriptions).into(),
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
    // This refuses a value that is still in use at its key.
    check_erasable(context, &erasure)?;

    if context.is_dry_run {
        return Ok(StateUpdate::unchanged(Outcome::ErasurePlanned(Box::new(erasure))));
    }
    let change = GovernanceChange::Erasure(erasure);
    open_governance_request(context, Journal::new(context), &caller, &lineage, change)
}

/// Drops the places that are out of reach or have nothing. That is no error, since drafts and stored responses come and
/// go. But they must not stay, or the erasure would remove whatever is written there later.
fn without_empty_places<V: StateView>(
    view: &V,
    scope: &NamespacePath,
    targets: &[ErasureTarget],
) -> Result<Vec<ErasureTarget>, V::Error> {
    let mut remaining = Vec::new();
    for target in targets {
        if let ErasureTarget::Place { row, part } = target {
            let Some(mut row) = Row::load(view, row)? else { continue };
            if row.namespace_within(view, scope)?.is_none() || !row.has_part(view, part)? {
                continue;
            }
        }
        remaining.push(target.clone());
    }
    Ok(remaining)
}

/// Collects the digests of the targets in `erasure`. Each `add_*` method returns whether it has found anything to
/// erase.
struct Resolver<'c, 'v, V: StateView> {
    context: &'c Context<'v, V>,
    scope: &'c NamespacePath,
    erasure: Erasure,
}

impl<V: StateView> Resolver<'_, '_, V> {
    fn add(&mut self, target: &ErasureTarget) -> ApplyResult<(), V> {
        let is_found = match target {
            ErasureTarget::Place { .. } => true,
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
                // The nodes write the reason of any other governance request, as a summary of its change.
                let is_written = request.spec().is_some() || request.is_admin_recovery();
                self.add_text(request.reason().filter(|_| is_written), Some(request_id))?
            }
            ErasureTarget::Step { request_id, index } => {
                let request = self.load_request(request_id)?;
                let text = match request.steps.get(*index) {
                    Some(step) if self.context.has(Feature::EventDetails) => step_text(&request, step),
                    Some(step) => legacy::step_text(&request, step),
                    None => None,
                };
                self.add_text(text, Some(request_id))?
            }
            ErasureTarget::Comment { request_id, number } => {
                self.load_request(request_id)?;
                self.add_row(&RowId::Comment(request_id.clone(), *number))?
            }
            ErasureTarget::Event { id } => match AuditEvent::parse_id(id) {
                Some((index, seq)) => self.add_event(index, seq)?,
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

    /// Adds the event's comment, and the descriptions that it has changed, except for those that are still in use.
    fn add_event(&mut self, index: u64, seq: u32) -> ApplyResult<bool, V> {
        let view = self.context.view;
        let mut is_found = self.add_row(&RowId::Event(index, seq))?;
        let Some(mut row) = Row::load(view, &RowId::Settings(index, seq)).map_err(ApplyError::Storage)? else {
            return Ok(is_found);
        };
        if row
            .namespace_within(view, self.scope)
            .map_err(ApplyError::Storage)?
            .is_none()
        {
            return Ok(is_found);
        }
        let mut in_use = row.descriptions_in_use(view).map_err(ApplyError::Storage)?;
        let mut obstacle = None;
        for text in row.changed_descriptions(view).map_err(ApplyError::Storage)? {
            match in_use.remove(&text) {
                Some(reason) => obstacle = Some(reason),
                None => is_found |= !text.is_empty() && self.add_text(Some(&text), None)?,
            }
        }
        // A description that is still in use is an error only if the event has nothing else to erase.
        match obstacle.filter(|_| !is_found) {
            Some(detail) => Err(Rejection::ValueInUse { detail }.into()),
            None => Ok(is_found),
        }
    }

    /// Adds the text of a comment or an audit event, if the row is within the scope.
    fn add_row(&mut self, id: &RowId) -> ApplyResult<bool, V> {
        let view = self.context.view;
        let Some(mut row) = Row::load(view, id).map_err(ApplyError::Storage)? else {
            return Ok(false);
        };
        let namespace = row.namespace_within(view, self.scope).map_err(ApplyError::Storage)?;
        let text = row
            .texts(view)
            .map_err(ApplyError::Storage)?
            .pop()
            .map(|(_, text)| text);
        let Some(whole) = text.filter(|_| namespace.is_some()) else {
            return Ok(false);
        };
        let text = if let Row::Event(event) = &row {
            self.event_text(event, &whole)?
        } else {
            Some(whole)
        };
        self.add_text(text.as_deref(), row.request_id())
    }

    /// Returns the part of an event's `comment` that can be erased. The words that say what has happened stay.
    fn event_text(&self, event: &AuditEvent, comment: &str) -> ApplyResult<Option<String>, V> {
        if !self.context.has(Feature::EventDetails) {
            return Ok(legacy::without_own_words(comment).map(str::to_owned));
        }
        let detail = event.detail();
        // A comment from an earlier cluster version may imitate these kinds. The request then has the same comment.
        if matches!(detail.kind, AuditKind::ApprovalDismissed | AuditKind::MachineApproved)
            && let Some(workflow) = &event.workflow
        {
            let comments = self
                .context
                .view
                .comments(&workflow.request_id)
                .map_err(ApplyError::Storage)?;
            if comments
                .iter()
                .any(|written| written.at == event.time && written.text == comment)
            {
                return Ok(Some(comment.to_owned()));
            }
        }
        Ok(detail.text.or(detail.note))
    }

    fn add_text(&mut self, text: Option<&str>, request_id: Option<&RequestId>) -> ApplyResult<bool, V> {
        let Some(text) = text else { return Ok(false) };
        if self.is_marker(text)? {
            return Ok(false);
        }
        self.erasure.texts.push(ErasedText {
            digest: text_digest(text),
            request_id: request_id.cloned(),
        });
        Ok(true)
    }

    /// Whether `text` is what an erasure leaves in a request. Erasing this erasure's own marker would never end.
    fn is_marker(&self, text: &str) -> ApplyResult<bool, V> {
        if !self.context.has(Feature::EventDetails) {
            return Ok(looks_like_marker(text));
        }
        let named = text
            .strip_prefix(marks::ERASED_BY)
            .and_then(|rest| rest.strip_suffix(']'));
        let Some(id) = named.and_then(|id| RequestId::parse(id).ok()) else {
            return Ok(false);
        };
        let request = self.context.view.request(&id).map_err(ApplyError::Storage)?;
        Ok(id == new_request_id(self.context)? || request.is_some_and(|request| request.erasure().is_some()))
    }
}

/// The rules before [`Feature::EventDetails`]. They go by a text alone, and so take a person's first words for the nodes'.
mod legacy {
    use crate::publish_request::{PublishRequest, Step};

    pub(super) fn step_text<'a>(request: &PublishRequest, step: &'a Step) -> Option<&'a str> {
        let comment = step.comment.as_deref()?;
        if request.activates().is_some() {
            without_own_words(comment)
        } else {
            Some(comment)
        }
    }

    pub(super) fn without_own_words(comment: &str) -> Option<&str> {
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
}
