//! Carries out what was approved: a version of each key, or new governance of the namespace.

use crate::access::Action;
use crate::apply::caller::Caller;
use crate::apply::context::{Context, Lineage, Step, granting_groups, invalid};
use crate::apply::governance::enact::{self, Enacted};
use crate::apply::journal::{Journal, Transition};
use crate::apply::steps::step;
use crate::apply::validation::{Judged, check, check_governance, check_protected, rules_of};
use crate::audit::{AuditAction, AuditChange};
use crate::effect::Effect;
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{
    GovernanceChange, Operation, PublishRequest, RequestState, Step as RequestStep, StepKind, Subject,
};
use crate::state::{Change, StateView};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::opening::applied_spec;
use super::publish::{NewVersion, check_not_final, publish};
use super::spec::check_key_count;

/// In whose name a request is carried out.
#[derive(Clone, Copy)]
pub(crate) enum Publisher<'a> {
    /// That of the last approver; how they approved is said by the event of their approval.
    LastApprover(&'a Principal),
    /// That of someone who publishes by hand and may say why.
    ByHand(&'a Caller, Option<&'a str>),
}

impl<'a> Publisher<'a> {
    fn principal(self) -> &'a Principal {
        match self {
            Self::LastApprover(principal) => principal,
            Self::ByHand(caller, _) => caller.principal(),
        }
    }

    fn step<V: StateView>(self, context: &Context<'_, V>) -> RequestStep {
        let comment = match self {
            Self::LastApprover(_) => None,
            Self::ByHand(_, comment) => comment,
        };
        step(context, StepKind::Published, self.principal(), comment)
    }

    /// `action` on what `request` is about, as the audit tells it.
    fn transition(self, action: AuditAction, request: &PublishRequest, lineage: &Lineage) -> Transition {
        let transition = Transition::new(action, self.principal(), &request.namespace).of_request(request);
        match self {
            Self::LastApprover(_) => transition,
            Self::ByHand(caller, comment) => {
                let groups = granting_groups(&caller.actor, Action::Publish, lineage);
                transition.by(caller, groups).comment(comment)
            }
        }
    }
}

/// A request that is approved and whose base has not moved.
pub(crate) struct GoingLive<'a> {
    pub(crate) request: &'a mut PublishRequest,
    pub(crate) lineage: &'a Lineage,
    pub(crate) publisher: Publisher<'a>,
    pub(crate) approvers: Vec<Principal>,
    pub(crate) verdict: Option<&'a Verdict>,
    pub(crate) effect: Option<&'a Effect>,
}

/// Carries the request out.
pub(crate) fn go_live<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    going: GoingLive<'_>,
) -> Step<(), V> {
    match &going.request.subject {
        Subject::Key(_) => publish_keys(context, journal, going),
        Subject::Governance(change) => {
            let change = change.clone();
            enact(context, journal, going, &change)
        }
    }
}

/// Publishes every key of the request in this one log entry, or none of them.
fn publish_keys<V: StateView>(context: &Context<'_, V>, journal: &mut Journal, going: GoingLive<'_>) -> Step<(), V> {
    let GoingLive {
        request,
        lineage,
        publisher,
        approvers,
        verdict,
        effect,
    } = going;
    let namespace = &request.namespace;
    check_key_count(lineage, request.effective_changes().count())?;
    check(
        context,
        &Judged::of_request(context, request, lineage, effect)?,
        verdict,
    )?;
    let (mut versions, mut changes) = (Vec::new(), Vec::new());
    for change in request.changes() {
        let (key, rules) = (change.key, rules_of(verdict, change.key));
        let is_sensitive = rules.hidden() || change.is_sensitive;
        if change.is_unchanged {
            versions.push((change.base_version, is_sensitive));
            continue;
        }
        if let Some(value) = change.value {
            check_not_final(context, lineage, key)?;
            check_protected(&rules, key, value)?;
        }
        let live = context.live(namespace, key)?;
        let new = NewVersion {
            namespace,
            key,
            live: live.map_or(0, |version| version.number),
            value: change.value.cloned(),
            published_by: publisher.principal(),
            request_id: Some(&request.id),
            approvers: approvers.clone(),
            is_sensitive,
        };
        let version = publish(context, journal, lineage, new)?;
        versions.push((version.number, is_sensitive));
        changes.push(AuditChange::of_versions(live.as_ref(), &version));
    }
    for (index, (version, is_sensitive)) in versions.into_iter().enumerate() {
        request.set_published(index, version, is_sensitive);
    }
    if let Some(effect) = effect {
        // What an undo may reveal again is what applications read until now.
        request
            .inheritance
            .get_or_insert_default()
            .inherited
            .clone_from(effect.inherited());
    }
    request.state = RequestState::Published;
    request.steps.push(publisher.step(context));
    journal.put_all(applied_spec(request));
    let transition = publisher.transition(AuditAction::ConfigPublished, request, lineage);
    for ((position, requested), change) in (1..).zip(request.effective_changes()).zip(changes) {
        journal.record(transition.clone().of_change(&requested, position).change(change));
    }
    journal.list_for_descendants(effect);
    journal.tell(context, lineage, told(request.operation()))
}

fn told(operation: Operation) -> WebhookEvent {
    match operation {
        Operation::Put | Operation::Delete | Operation::Govern => WebhookEvent::Published,
        Operation::Rollback => WebhookEvent::RolledBack,
    }
}

fn enact<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    going: GoingLive<'_>,
    change: &GovernanceChange,
) -> Step<(), V> {
    let GoingLive {
        request,
        lineage,
        publisher,
        approvers: _,
        verdict,
        effect,
    } = going;
    check_governance(context, effect, verdict)?;
    let namespace = lineage.first().ok_or_else(|| not_there(request))?;
    let enacted = match change {
        GovernanceChange::Settings(change) => {
            enact::settings(context, journal, namespace, &request.requested_by, change)?
        }
        GovernanceChange::Entry { key, meta } => enact::entry(context, journal, namespace, key, meta)?,
        GovernanceChange::Identity(identity) => enact::identity(context, journal, identity)?,
        GovernanceChange::StampKey(key) => enact::stamp_key(context, journal, key)?,
        GovernanceChange::Cluster(change) => {
            enact::cluster(context, journal, namespace, &request.requested_by, change)?
        }
    };
    request.state = RequestState::Published;
    request.steps.push(publisher.step(context));
    let Enacted { action, change } = enacted;
    let transition = publisher.transition(action, request, lineage);
    journal.record(transition.change(change));
    journal.list_for_descendants(effect);
    if effect.is_some_and(|effect| effect.own().changes().next().is_some()) {
        // As after a write: a restore or an undo that was made for the earlier values must notice.
        journal.put(Change::PutContentRevision {
            path: namespace.path.clone(),
            revision: context.at.index,
        });
    }
    Ok(())
}

fn not_there(request: &PublishRequest) -> Rejection {
    invalid("namespace", format!("{} is gone", request.namespace))
}
