//! Collects the row changes, audit events and webhook deliveries of one command, and extends the audit hash chain.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use crate::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditHead, AuditResource, AuditWorkflow};
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::effect::Effect;
use crate::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::namespace::{inheritance_chain, iter_lineage, role_chain};
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, PullRequestRecord, RequestedChange};
use crate::state::{Change, StateView};
use crate::stored_text::{StoredText, marks};
use crate::text::SmolStr;
use crate::webhook::{
    Delivery, TargetHealth, TargetName, WebhookEvent, WebhookTarget, deliveries_for, deliveries_for_outcome,
};

use super::StateUpdate;
use super::caller::Caller;
use super::context::{ApplyError, ApplyResult, Context, Lineage};
use super::inherited_events;

/// Enough rows for an approval that publishes one key.
const USUAL_CHANGES: usize = 8;

/// Accumulates the changes of one log entry until `finish` turns them into a `StateUpdate`.
pub(crate) struct Journal {
    position: LogPosition,
    time: Timestamp,
    trace_id: Option<SmolStr>,
    audit_head: AuditHead,
    next_seq: u32,
    /// Whether the cluster version has [`Feature::InheritedRuns`].
    lists_runs: bool,
    /// Whether it has [`Feature::InheritedAtSource`].
    lists_at_source: bool,
    changes: Vec<Change>,
    /// Health records of the notified webhook targets. Written once at the end, since an entry may notify a target
    /// several times.
    target_health: BTreeMap<(NamespacePath, TargetName), TargetHealth>,
}

/// The parts of an audit event that a command supplies. `Journal::record_event` adds the position, time and hashes.
#[derive(Clone)]
pub(crate) struct AuditEventBuilder {
    action: AuditAction,
    actor: AuditActor,
    resource: AuditResource,
    change: Option<AuditChange>,
    workflow: Option<AuditWorkflow>,
    comment: Option<StoredText>,
}

impl AuditEventBuilder {
    pub(crate) fn new(action: AuditAction, principal: &Principal, namespace: &NamespacePath) -> Self {
        Self {
            action,
            actor: AuditActor {
                principal: principal.clone(),
                login: None,
                groups: BTreeSet::new(),
                stamp_key_id: None,
                ip: None,
            },
            resource: AuditResource {
                namespace: namespace.clone(),
                key: None,
            },
            change: None,
            workflow: None,
            comment: None,
        }
    }

    /// Sets the actor to `caller`, with the `groups` that authorized the action.
    pub(crate) fn caller(mut self, caller: &Caller, groups: BTreeSet<Principal>) -> Self {
        self.actor = AuditActor {
            principal: caller.actor.principal.clone(),
            login: (caller.login != caller.actor.principal).then(|| caller.login.clone()),
            groups,
            stamp_key_id: caller.stamp_key_id.clone(),
            ip: caller.actor.ip.clone(),
        };
        self
    }

    /// Takes the IP address from an event that the same actor already has in `journal`.
    pub(crate) fn address_from(mut self, journal: &Journal) -> Self {
        for change in &journal.changes {
            if let Change::AppendAudit(event) = change
                && event.actor.principal == self.actor.principal
            {
                self.actor.ip.clone_from(&event.actor.ip);
                break;
            }
        }
        self
    }

    pub(crate) fn key(mut self, key: &ConfigKey) -> Self {
        self.resource.key = Some(key.clone());
        self
    }

    pub(crate) fn change(mut self, change: AuditChange) -> Self {
        self.change = Some(change);
        self
    }

    /// Attaches `request` and its key. Pass the request in its state after the event.
    pub(crate) fn for_request(mut self, request: &PublishRequest) -> Self {
        let is_single = !request.is_change_set();
        let size = || u32::try_from(request.effective_changes().count()).unwrap_or(u32::MAX);
        self.workflow = Some(AuditWorkflow {
            request_id: request.id.clone(),
            state: request.state,
            digest: request.digest,
            operation: is_single.then(|| request.operation()),
            base_version: is_single.then_some(request.base_version),
            to_version: request.spec().filter(|_| is_single).and_then(|spec| spec.to_version),
            required_approvals: Some(request.required_approvals),
            contributors: request.contributors.clone(),
            set_size: (!is_single).then(size),
            set_position: None,
            options: request.options,
            pull_request: None,
        });
        self.resource.key = request.key().cloned();
        self
    }

    /// Says that only `size` keys of a change set are concerned. Call it after `for_request`.
    pub(crate) fn limit_set(mut self, size: usize) -> Self {
        if let Some(set_size) = self.workflow.as_mut().and_then(|it| it.set_size.as_mut()) {
            *set_size = u32::try_from(size).unwrap_or(u32::MAX);
        }
        self
    }

    /// Narrows the event to the key at `position` among those that its request changes. Call it after `for_request`.
    pub(crate) fn for_change(mut self, change: &RequestedChange<'_>, position: u32) -> Self {
        if let Some(workflow) = &mut self.workflow {
            workflow.operation = Some(change.operation);
            workflow.base_version = Some(change.base_version);
            workflow.to_version = change.to_version;
            workflow.set_position = workflow.set_size.map(|_| position);
        }
        self.key(change.key)
    }

    /// Call it after `for_request`.
    pub(crate) fn pull_request(mut self, record: PullRequestRecord) -> Self {
        if let Some(workflow) = &mut self.workflow {
            workflow.pull_request = Some(Box::new(record));
        }
        self
    }

    pub(crate) fn comment(mut self, comment: impl Into<Option<StoredText>>) -> Self {
        self.comment = comment.into();
        self
    }
}

impl Journal {
    pub(crate) fn new<V: StateView>(context: &Context<'_, V>) -> Self {
        Self {
            position: context.position,
            time: context.time,
            trace_id: context.trace_id.clone(),
            audit_head: context.audit_head.clone(),
            next_seq: 0,
            lists_runs: context.has(Feature::InheritedRuns),
            lists_at_source: context.has(Feature::InheritedAtSource),
            changes: Vec::with_capacity(USUAL_CHANGES),
            target_health: BTreeMap::new(),
        }
    }

    /// Gives the events this `time`, which becomes the log's.
    pub(crate) fn dated(self, time: Timestamp) -> Self {
        Self { time, ..self }
    }

    pub(crate) fn put(&mut self, change: Change) {
        self.changes.push(change);
    }

    pub(crate) fn put_all(&mut self, changes: impl IntoIterator<Item = Change>) {
        self.changes.extend(changes);
    }

    /// The rows so far, oldest first.
    pub(crate) fn rows(&self) -> &[Change] {
        &self.changes
    }

    pub(crate) fn has_closed_request(&self, id: &RequestId) -> bool {
        let closes =
            |row: &Change| matches!(row, Change::PutRequest(request) if request.id == *id && request.state.is_final());
        self.changes.iter().any(closes)
    }

    pub(crate) fn next_event_id(&self) -> String {
        AuditEvent::format_id(self.position.index, self.next_seq)
    }

    /// Completes an audit event, links it into the hash chain and appends it.
    pub(crate) fn record_event(&mut self, builder: AuditEventBuilder) {
        let AuditEventBuilder {
            action,
            actor,
            resource,
            change,
            workflow,
            comment,
        } = builder;
        let mut event = AuditEvent {
            id: self.next_event_id(),
            position: self.position,
            seq: self.next_seq,
            time: self.time,
            action,
            actor,
            resource,
            change,
            workflow,
            comment: comment.map(String::from),
            trace_id: self.trace_id.clone(),
            previous_hash: self.audit_head.hash,
            hash: Digest::ZERO,
        };
        event.hash = event.compute_hash();
        self.audit_head.hash = event.hash;
        self.next_seq += 1;
        self.changes.push(Change::AppendAudit(Box::new(event)));
    }

    /// Queues a delivery of the last recorded audit event for each webhook in `lineage` that subscribes to `event`.
    pub(crate) fn enqueue_webhooks<V: StateView>(
        &mut self,
        context: &Context<'_, V>,
        lineage: &Lineage,
        event: WebhookEvent,
    ) -> ApplyResult<(), V> {
        if webhook_targets(lineage).all(|(_, targets)| targets.is_empty()) {
            return Ok(());
        }
        let event_id = AuditEvent::format_id(self.position.index, self.next_seq.saturating_sub(1));
        let deliveries = deliveries_for(webhook_targets(lineage), event, &event_id, self.time);
        self.enqueue(context, deliveries)
    }

    /// Returns the deliveries of the next audit event, which must be the outcome of a rollout.
    pub(crate) fn outcome_deliveries<V: StateView>(
        &self,
        context: &Context<'_, V>,
        lineage: &Lineage,
    ) -> Vec<Delivery> {
        if !context.has(Feature::OutcomeWebhooks) {
            return Vec::new();
        }
        deliveries_for_outcome(webhook_targets(lineage), &self.next_event_id(), self.time)
    }

    /// Queues `deliveries`. A target whose queue is full is skipped.
    pub(crate) fn enqueue<V: StateView>(
        &mut self,
        context: &Context<'_, V>,
        deliveries: Vec<Delivery>,
    ) -> ApplyResult<(), V> {
        for delivery in deliveries {
            let target_key = (delivery.namespace.clone(), delivery.target.clone());
            let health = match self.target_health.entry(target_key) {
                Entry::Occupied(occupied) => occupied.into_mut(),
                Entry::Vacant(target_key) => target_key.insert(load_target_health(context, &delivery)?),
            };
            // Any viewer can comment, and must not be able to crowd out the other events.
            if delivery.event == WebhookEvent::Commented && health.waiting >= TargetHealth::MAX_WAITING / 2 {
                health.dead += 1;
            } else if health.try_enqueue() {
                self.changes.push(Change::PutDelivery(Box::new(delivery)));
            }
        }
        Ok(())
    }

    /// Adds the recorded audit events to the audit view of each descendant whose values `effect` changes.
    pub(crate) fn index_for_descendants(&mut self, effect: Option<&Effect>) {
        let Some(effect) = effect.filter(|effect| !effect.descendants().is_empty()) else {
            return;
        };
        let index = self.position.index;
        if self.lists_at_source {
            let row = inherited_events::record_effect(effect, index, &self.changes);
            self.changes.extend(row);
        } else {
            let rows = inherited_events::list_in_each_view(effect, index, &self.changes, self.lists_runs);
            self.changes.extend(rows);
        }
    }

    pub(crate) fn finish(self, outcome: Outcome) -> StateUpdate {
        let mut changes = self.changes;
        let health = self.target_health.into_values().map(Box::new);
        changes.extend(health.map(Change::PutTargetHealth));
        StateUpdate { outcome, changes }
    }
}

/// An ancestor's webhooks go only as far as its roles. Those of `/` pass `inheritRoles: false`, as root admins do.
fn webhook_targets(lineage: &Lineage) -> impl Iterator<Item = (&NamespacePath, &[WebhookTarget])> {
    let with_roles = role_chain(iter_lineage(lineage)).count();
    let beyond = inheritance_chain(iter_lineage(lineage)).skip(with_roles);
    let root = beyond.filter(|namespace| namespace.path.is_root());
    role_chain(iter_lineage(lineage))
        .chain(root)
        .map(|namespace| (&namespace.path, namespace.settings.webhooks.as_slice()))
}

/// Spells the name of a principal or a stage for a sentence that a person's text may follow.
pub(crate) fn name_in_event<V: StateView>(context: &Context<'_, V>, name: &impl std::fmt::Display) -> String {
    if context.has(Feature::EventDetails) {
        marks::escape_name(&name.to_string())
    } else {
        name.to_string()
    }
}

/// Prepares the text of `author` for an event whose action the nodes also use for their own words.
pub(crate) fn text_in_event<V: StateView>(
    context: &Context<'_, V>,
    author: &Principal,
    text: StoredText,
) -> StoredText {
    if context.has(Feature::EventDetails) {
        marks::quote_if_ambiguous(author, text)
    } else {
        text
    }
}

/// Loads the health record of the target of `delivery`, or returns an empty one if the target has none yet.
pub(crate) fn load_target_health<V: StateView>(
    context: &Context<'_, V>,
    delivery: &Delivery,
) -> ApplyResult<TargetHealth, V> {
    let (namespace, target) = (&delivery.namespace, &delivery.target);
    let stored = context.view.target_health(namespace, target.as_str());
    Ok(stored
        .map_err(ApplyError::Storage)?
        .unwrap_or_else(|| TargetHealth::new(namespace, target)))
}
