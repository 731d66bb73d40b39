//! Publishes an approved request: a new version of each key, or a governance change.

use std::collections::BTreeMap;

use crate::access::Action;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, granting_groups, invalid_field};
use crate::apply::governance::change::GovernanceAudit;
use crate::apply::governance::enact;
use crate::apply::governance::owner;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::new_step;
use crate::apply::unsettled::check_request_reveals_settled_values;
use crate::apply::validation::{check_governance_verdict, live_version_of_request, rules_for_key};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::audit::{AuditAction, AuditChange};
use crate::cluster_version::Feature;
use crate::effect::Effect;
use crate::entry::Origin;
use crate::ids::ConfigKey;
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{
    GovernanceChange, Operation, PublishRequest, RequestState, Step as RequestStep, StepKind, Subject,
};
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::composition::bases_for_audit;
use super::machine_review::record_passed_rules;
use super::publish::{Lifetime, NewVersion, publish_version};
use super::recursive_deletion::empty_subtree;

/// The principal in whose name a request is published.
#[derive(Clone, Copy)]
pub(crate) enum Publisher<'a> {
    /// The last approver, when publishing is automatic. The audit event of the approval already has that approver's
    /// details.
    LastApprover(&'a Principal),
    /// The caller of a manual publish, with an optional comment.
    Manual(&'a Caller, Option<&'a StoredText>),
}

impl<'a> Publisher<'a> {
    pub(super) fn principal(self) -> &'a Principal {
        match self {
            Self::LastApprover(principal) => principal,
            Self::Manual(caller, _) => caller.principal(),
        }
    }

    fn published_step<V: StateView>(self, context: &Context<'_, V>) -> RequestStep {
        let comment = match self {
            Self::LastApprover(_) => None,
            Self::Manual(_, comment) => comment.cloned(),
        };
        new_step(context, StepKind::Published, self.principal(), comment)
    }

    fn audit_event<V: StateView>(
        self,
        context: &Context<'_, V>,
        journal: &Journal,
        action: AuditAction,
        request: &PublishRequest,
        lineage: &Lineage,
    ) -> AuditEventBuilder {
        let event = AuditEventBuilder::new(action, self.principal(), &request.namespace).for_request(request);
        match self {
            Self::LastApprover(_) if context.has(Feature::PublisherAddress) => event.address_from(journal),
            Self::LastApprover(_) => event,
            Self::Manual(caller, comment) => {
                let groups = granting_groups(&caller.actor, Action::Publish, lineage);
                event.caller(caller, groups).comment(comment.cloned())
            }
        }
    }
}

/// An approved request whose base is unchanged, with everything needed to publish it.
pub(crate) struct Publication<'a> {
    pub(crate) request: &'a mut PublishRequest,
    pub(crate) lineage: &'a Lineage,
    pub(crate) publisher: Publisher<'a>,
    pub(crate) approvers: Vec<Principal>,
    pub(crate) verdict: Option<&'a Verdict>,
    pub(crate) effect: Option<&'a Effect>,
}

impl Publication<'_> {
    const fn to_write(&self) -> Write<'_> {
        let request = &*self.request;
        Write::new(
            WriteKind::Publish(request),
            &request.namespace,
            self.lineage,
            self.verdict,
        )
    }
}

/// What publishing did to one key of a request.
struct PublishedKey {
    version: u64,
    is_sensitive: bool,
    /// `None` if the key had its value already.
    change: Option<AuditChange>,
}

pub(crate) fn publish_request<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    publication: Publication<'_>,
) -> ApplyResult<(), V> {
    match &publication.request.subject {
        Subject::Key(_) => publish_keys(context, journal, publication),
        Subject::Governance(change) => {
            let change = change.clone();
            apply_governance_change(context, journal, publication, &change)
        }
    }
}

/// Publishes `request` in the name of the last of its `approvers`, or of its requester if it needed none.
pub(crate) fn publish_automatically<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &mut PublishRequest,
    lineage: &Lineage,
    approvers: Vec<Principal>,
    verdict: Option<&Verdict>,
    effect: Option<&Effect>,
) -> ApplyResult<(), V> {
    let publisher = approvers.last().unwrap_or(&request.requested_by).clone();
    let publication = Publication {
        request,
        lineage,
        publisher: Publisher::LastApprover(&publisher),
        approvers,
        verdict,
        effect,
    };
    publish_request(context, journal, publication)
}

/// Publishes every key of the request in this one log entry, or none of them.
fn publish_keys<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    mut publication: Publication<'_>,
) -> ApplyResult<(), V> {
    let keys = publication.request.effective_values();
    publication.to_write().check(context, Stage::Start, &keys)?;
    publication.to_write().check(context, Stage::Values, &keys)?;
    let reviewed_bases = close_review(context, journal, &mut publication)?;

    let live_version = live_version_of_request(context, publication.request)?;
    let write = publication.to_write().with_effect(publication.effect, live_version);
    write.check(context, Stage::Effect, &publication.request.effective_values())?;

    let published = write_versions(context, journal, &publication, &write, &reviewed_bases)?;
    mark_published(context, &mut publication, &published)?;
    record_publication(context, journal, &publication, published)
}

/// Audits how the request has passed its review, and bases it on the current versions. Returns the versions that its
/// reviewers saw, where the audit log must name them.
fn close_review<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    publication: &mut Publication<'_>,
) -> ApplyResult<BTreeMap<ConfigKey, u64>, V> {
    record_passed_rules(
        journal,
        publication.request,
        publication.lineage,
        &context.cluster()?.identity,
    );
    let reviewed_bases = bases_for_audit(context, publication.request)?;
    rebase(context, publication.request)?;
    Ok(reviewed_bases)
}

/// Writes a new version of each key that the request changes. Returns a result for every key that it lists.
fn write_versions<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    publication: &Publication<'_>,
    write: &Write<'_>,
    reviewed_bases: &BTreeMap<ConfigKey, u64>,
) -> ApplyResult<Vec<PublishedKey>, V> {
    let (request, namespace) = (&*publication.request, &publication.request.namespace);
    let lifetime = request
        .options
        .expires_after
        .map_or(Lifetime::Permanent, Lifetime::ExpiresAfter);

    let mut published = Vec::new();
    for change in request.changes() {
        let key = change.key;
        let is_sensitive = rules_for_key(publication.verdict, key).is_masked() || change.is_sensitive;
        if change.is_unchanged {
            published.push(PublishedKey {
                version: change.base_version,
                is_sensitive,
                change: None,
            });
            continue;
        }

        write.check(context, Stage::End, &[(key, change.value)])?;
        let live = context.live_head(namespace, key)?;
        let new = NewVersion {
            namespace,
            key,
            live_version: live.map_or(0, |version| version.number),
            value: change.value.cloned(),
            published_by: publication.publisher.principal(),
            request_id: Some(&request.id),
            approvers: publication.approvers.clone(),
            is_sensitive,
            lifetime,
        };
        let version = publish_version(context, journal, publication.lineage, new)?;
        published.push(PublishedKey {
            version: version.number,
            is_sensitive,
            change: Some(AuditChange {
                rests_on: reviewed_bases.get(key).copied(),
                ..AuditChange::from_versions(live.as_ref(), &version)
            }),
        });
    }
    Ok(published)
}

/// Records in the request what it has published, and what that has replaced.
fn mark_published<V: StateView>(
    context: &Context<'_, V>,
    publication: &mut Publication<'_>,
    published: &[PublishedKey],
) -> ApplyResult<(), V> {
    let request = &mut *publication.request;
    for (index, key) in published.iter().enumerate() {
        request.set_published_version(index, key.version, key.is_sensitive);
    }
    if let Some(effect) = publication.effect {
        // An undo is allowed only if it reveals the same inherited values again.
        let inherited = replaced_inherited_values(context, request, effect)?;
        request.inheritance.get_or_insert_default().inherited = inherited;
    }

    request.state = RequestState::Published;
    request.steps.push(publication.publisher.published_step(context));
    Ok(())
}

/// Adds the audit events, webhook deliveries and other rows that follow from a published request.
fn record_publication<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    publication: &Publication<'_>,
    published: Vec<PublishedKey>,
) -> ApplyResult<(), V> {
    let (request, lineage) = (&*publication.request, publication.lineage);
    journal.put_all(applied_spec_row(request));

    // Pull requests that were merged up to the last one used here cannot cover another request.
    let last_used = request.evidence().and_then(|evidence| evidence.pull_requests.last());
    let expired = last_used.and_then(|last| lineage.first()?.expire_pull_requests(last.record.merged_at));
    journal.put_all(expired.map(Box::new).map(Change::PutNamespace));

    let action = if request.is_unreviewed() {
        AuditAction::ConfigUnreviewed
    } else {
        AuditAction::ConfigPublished
    };
    let event = publication
        .publisher
        .audit_event(context, journal, action, request, lineage);
    let changes = published.into_iter().filter_map(|key| key.change);
    for ((position, requested), change) in (1..).zip(request.effective_changes()).zip(changes) {
        journal.record_event(event.clone().for_change(&requested, position).change(change));
    }
    journal.index_for_descendants(publication.effect);
    journal.enqueue_webhooks(context, lineage, webhook_event(request.operation()))
}

/// Records the versions that `request` really replaces. Temporary or scheduled changes may have come between.
fn rebase<V: StateView>(context: &Context<'_, V>, request: &mut PublishRequest) -> ApplyResult<(), V> {
    if !context.has(Feature::TemporaryChanges) {
        return Ok(());
    }
    let last = request
        .changes()
        .map(|change| context.last_version(&request.namespace, change.key));
    for (index, version) in last.collect::<Result<Vec<_>, _>>()?.into_iter().enumerate() {
        request.set_base_version(index, version);
    }
    Ok(())
}

/// Returns the inherited values that `request` replaces. Where it replaces a temporary value, they are those that the
/// temporary one replaced: what is inherited now has been hidden, and may not be reviewed.
fn replaced_inherited_values<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    effect: &Effect,
) -> ApplyResult<BTreeMap<ConfigKey, Origin>, V> {
    let mut inherited = effect.inherited().clone();
    if !context.has(Feature::TemporaryChanges) {
        return Ok(inherited);
    }
    let mut earlier_requests = BTreeMap::new();
    for change in request.effective_changes() {
        let base = context
            .view
            .temporary_version(&request.namespace, change.key, change.base_version);
        let temporary = base.map_err(ApplyError::Storage)?.filter(|it| it.value.is_some());
        let Some(id) = temporary.and_then(|it| it.request_id) else {
            continue;
        };
        if !earlier_requests.contains_key(&id) {
            earlier_requests.insert(id.clone(), context.load_request(&id)?.inheritance);
        }
        let recorded = earlier_requests
            .get(&id)
            .into_iter()
            .flatten()
            .find_map(|it| it.inherited.get(change.key));
        inherited.remove(change.key);
        inherited.extend(recorded.map(|origin| (change.key.clone(), origin.clone())));
    }
    Ok(inherited)
}

fn webhook_event(operation: Operation) -> WebhookEvent {
    match operation {
        Operation::Put | Operation::Delete | Operation::Govern | Operation::Unknown => WebhookEvent::Published,
        Operation::Rollback => WebhookEvent::RolledBack,
    }
}

fn apply_governance_change<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    publication: Publication<'_>,
    change: &GovernanceChange,
) -> ApplyResult<(), V> {
    let Publication {
        request,
        lineage,
        publisher,
        approvers,
        verdict,
        effect,
    } = publication;

    check_request_reveals_settled_values(context, request, lineage)?;
    check_governance_verdict(context, effect, verdict)?;
    let namespace = lineage.first().ok_or_else(|| namespace_missing_rejection(request))?;
    if request.subtree().is_some() {
        // Its events name the state in which they leave the request.
        request.state = RequestState::Published;
        empty_subtree(context, journal, request, lineage, (publisher.principal(), &approvers))?;
    }
    let audit = match change {
        GovernanceChange::Settings(change) => enact::apply_settings(context, journal, namespace, request, change)?,
        GovernanceChange::Entry { key, meta } => enact::apply_entry_meta(context, journal, namespace, key, meta)?,
        GovernanceChange::Identity(identity) => enact::apply_identity(context, journal, identity)?,
        GovernanceChange::StampKey(key) => enact::apply_stamp_key(context, journal, key)?,
        GovernanceChange::Erasure(erasure) => enact::start_erasure(context, journal, &request.id, erasure)?,
        GovernanceChange::Cluster(change) => {
            enact::apply_cluster_governance(context, journal, namespace, &request.requested_by, change)?
        }
    };

    request.state = RequestState::Published;
    request.steps.push(publisher.published_step(context));
    let GovernanceAudit { action, change } = audit;
    let event = publisher.audit_event(context, journal, action, request, lineage);
    journal.record_event(event.change(change));
    journal.index_for_descendants(effect);

    if effect.is_some_and(|effect| effect.own_view().changes().next().is_some()) {
        // Bump the content revision as a write does, so that a restore or undo based on the earlier values detects the
        // change.
        journal.put(Change::PutContentRevision {
            path: namespace.path.clone(),
            revision: context.position.index,
        });
    }

    owner::update_ownership(context, journal, request)
}

fn namespace_missing_rejection(request: &PublishRequest) -> Rejection {
    invalid_field("namespace", format!("{} is gone", request.namespace))
}

/// The row that marks the object's spec as published, so that a later object with the same name and spec is recognised.
pub(super) fn applied_spec_row(request: &PublishRequest) -> Option<Change> {
    let object = request.object.as_ref()?;
    Some(Change::PutAppliedSpec {
        kubernetes_namespace: object.kubernetes_namespace.clone(),
        name: object.name.clone(),
        spec_digest: request.spec_digest,
        request_id: request.id.clone(),
    })
}
