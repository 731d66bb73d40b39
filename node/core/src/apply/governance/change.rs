//! Creates and changes config namespaces, wherever that was asked for: what tightens holds at once, what loosens becomes
//! a request that others decide.

use std::sync::Arc;

use crate::access::{Action, Role};
use crate::apply::Accepted;
use crate::apply::caller::Caller;
use crate::apply::context::{Context, Lineage, Step, Stop, check_may, granting_groups, id_of_entry};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{Journal, Transition};
use crate::apply::steps::{submitted, withdraw};
use crate::audit::AuditAction;
use crate::cluster::ClusterRecord;
use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{Claim, ConfigNamespace, NamespaceSettings, each, effective_retention};
use crate::outcome::{Outcome, Rejection};
use crate::principal::{Actor, Principal};
use crate::publish_request::{GovernanceChange, PublishRequest, RequestState, SettingsChange, Subject, Terms};
use crate::stamp::{GovernanceStatement, Signed, stamp_digest};
use crate::state::{Change, StateView};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::base::content_digest;
use super::initial_roles;
use super::rules::{self, check_root_admins, check_workflow_fits, loosening, loosens};

/// What a namespace is asked to be.
pub(crate) struct Wanted<'a> {
    pub(crate) path: &'a NamespacePath,
    pub(crate) settings: &'a NamespaceSettings,
    /// The object that asks, and its stamp; none over HTTP.
    pub(crate) claim: Option<(&'a Claim, &'a Signed<GovernanceStatement>)>,
    pub(crate) caller: &'a Caller,
}

impl Wanted<'_> {
    fn claim(&self) -> Option<Claim> {
        self.claim.map(|(claim, _)| claim.clone())
    }

    fn stamp(&self) -> Option<Digest> {
        self.claim.map(|(_, stamp)| stamp_digest(stamp))
    }

    /// The change to submit for approval. `asked_before` is what an earlier request asked for and was not granted.
    fn change(&self, loosened: Vec<Loosening>, asked_before: &[Loosening]) -> SettingsChange {
        SettingsChange {
            settings: self.settings.clone(),
            claim: self.claim(),
            governance_stamp: self.stamp(),
            stamped_at: self.claim.map(|(_, stamp)| stamp.statement.time),
            loosens: Loosening::in_a_line(&loosened),
            loosened: Loosening::attribute(loosened, asked_before, &self.caller.names()),
        }
    }
}

/// Creates a namespace below the nearest of `ancestors`.
pub(crate) fn create<V: StateView>(
    context: &Context<'_, V>,
    wanted: &Wanted<'_>,
    ancestors: &Lineage,
) -> Step<Accepted, V> {
    // `/` exists from bootstrap on, so only a state without a cluster has none.
    let parent = ancestors.first().ok_or(Rejection::ClusterNotInitialised)?;
    let actor = &wanted.caller.actor;
    check_may(actor, Action::Govern, ancestors, &parent.path)?;
    check_names_no_key(context, wanted.path)?;
    let governance = &wanted.settings.governance;
    check_workflow_fits(context, wanted.path, governance.workflow, ancestors)?;
    if let Some(detail) = rules::looser_than_inherited(governance, ancestors, context.cluster()?) {
        Err(loosening(format!(
            "{detail}; create it with the inherited settings, then request this change"
        )))?;
    }
    rules::check_new_schema(context, actor, None, governance)?;
    let below = context.view.namespaces_below(wanted.path).map_err(Stop::Fault)?;
    check_children(context, wanted, actor, parent, &below)?;
    check_past(context, wanted, ancestors, &below)?;
    let mut namespace = ConfigNamespace {
        path: wanted.path.clone(),
        claim: wanted.claim(),
        settings: wanted.settings.clone(),
        governance_stamp: wanted.stamp(),
        created_at: context.time,
        created_by: wanted.caller.principal().clone(),
        updated_at: context.time,
        updated_by: wanted.caller.principal().clone(),
        revision: context.at.index,
        governance_request: None,
    };
    let lineage_of = |own: &ConfigNamespace| [&[Arc::new(own.clone())], ancestors].concat();
    let withheld = initial_roles::withheld(context, &lineage_of(&namespace))?;
    if let Some(withheld) = &withheld {
        // As when an object adopts a namespace: its claim and stamp take effect with the approval.
        (namespace.claim, namespace.governance_stamp) = (None, None);
        namespace.settings.governance.roles.clone_from(&withheld.granted);
    }
    let groups = granting_groups(actor, Action::Govern, ancestors);
    let transition = Transition::new(AuditAction::NamespaceCreated, wanted.caller.principal(), wanted.path)
        .by(wanted.caller, groups)
        .change(rules::change(None, &namespace.settings));
    let mut journal = Journal::new(context);
    put(&mut journal, namespace.clone());
    journal.record(transition);
    let Some(withheld) = withheld else {
        return Ok(journal.accept(declared(&namespace)));
    };
    let loosened = loosens(context, &namespace, wanted.settings, ancestors)?;
    let mut change = wanted.change(loosened, &[]);
    change.loosens = format!("{}: {}", withheld.reason, change.loosens);
    let change = GovernanceChange::Settings(change);
    ask(context, journal, wanted.caller, &lineage_of(&namespace), change)
}

fn check_names_no_key<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> Step<(), V> {
    let Some((above, name)) = path.split_last() else {
        return Ok(());
    };
    let Ok(key) = ConfigKey::parse(name) else {
        return Ok(());
    };
    match context.entry(&above, &key)? {
        Some(entry) if entry.live.is_some() => Err(Rejection::NameTaken { path: path.to_string() })?,
        Some(_) | None => Ok(()),
    }
}

/// Where keys of an earlier namespace are, or other namespaces below, nothing may hold that would have to be asked for
/// there: shorter retention, or roles of people who could not read what is kept.
fn check_past<V: StateView>(
    context: &Context<'_, V>,
    wanted: &Wanted<'_>,
    ancestors: &Lineage,
    below: &Lineage,
) -> Step<(), V> {
    let governance = &wanted.settings.governance;
    let has_past = context.view.has_entries(wanted.path).map_err(Stop::Fault)?;
    if !has_past && below.is_empty() {
        return Ok(());
    }
    let was = effective_retention(each(ancestors));
    let becomes = governance.history_retention.or(was);
    if let Some(detail) = rules::looser_retention(was, becomes) {
        Err(loosening(format!(
            "{detail}; create it without that setting, then request this change"
        )))?;
    }
    if has_past && governance.roles.values().any(|subjects| !subjects.is_empty()) {
        Err(loosening(format!(
            "{} existed before and its history is kept, which the roles would open; create it without roles, then \
             request them",
            wanted.path
        )))?;
    }
    Ok(())
}

/// A namespace put between others governs the ones below it: their admins must agree, and nothing may get looser there.
fn check_children<V: StateView>(
    context: &Context<'_, V>,
    wanted: &Wanted<'_>,
    actor: &Actor,
    parent: &ConfigNamespace,
    below: &Lineage,
) -> Step<(), V> {
    let Some(first) = below.first() else {
        return Ok(());
    };
    for child in below {
        check_may(actor, Action::Govern, &context.lineage(&child.path)?, &child.path)?;
    }
    let governance = &wanted.settings.governance;
    if !governance.inherit {
        Err(loosening(format!(
            "inherit would be cut between {} and {}",
            parent.path, first.path
        )))?;
    }
    if governance.roles.values().any(|subjects| !subjects.is_empty()) {
        Err(loosening(format!("the roles would also hold in {}", first.path)))?;
    }
    Ok(())
}

/// Changes `present`, the first of `lineage`: at once, or by a request where it gets looser.
pub(crate) fn update<V: StateView>(
    context: &Context<'_, V>,
    wanted: &Wanted<'_>,
    lineage: &Lineage,
) -> Step<Accepted, V> {
    let (Some(present), Some(ancestors)) = (lineage.first(), lineage.get(1..)) else {
        return Err(Rejection::ClusterNotInitialised)?;
    };
    let actor = &wanted.caller.actor;
    check_may(actor, Action::Govern, lineage, wanted.path)?;
    let governance = &wanted.settings.governance;
    check_workflow_fits(context, wanted.path, governance.workflow, ancestors)?;
    if wanted.path.is_root() {
        let admins = governance.roles.get(&Role::Admin);
        check_root_admins(
            "roles.admin",
            admins.into_iter().flatten(),
            &context.cluster()?.identity,
        )?;
    }
    let before = &present.settings.governance;
    rules::check_new_schema(context, actor, Some(before), governance)?;
    let mut journal = Journal::new(context);
    let last = present.governance_request.as_ref();
    let asked_before = replace_pending(context, &mut journal, last, wanted.caller)?;
    let loosened = loosens(context, present, wanted.settings, ancestors)?;
    if !loosened.is_empty() {
        let change = GovernanceChange::Settings(wanted.change(loosened, &asked_before));
        return ask(context, journal, wanted.caller, lineage, change);
    }
    let groups = granting_groups(actor, Action::Govern, lineage);
    let transition = Transition::new(AuditAction::NamespaceUpdated, wanted.caller.principal(), wanted.path)
        .by(wanted.caller, groups)
        .change(rules::change(Some(&present.settings), wanted.settings));
    let namespace = ConfigNamespace {
        claim: wanted.claim(),
        settings: wanted.settings.clone(),
        governance_stamp: wanted.stamp(),
        updated_at: context.time,
        updated_by: wanted.caller.principal().clone(),
        revision: context.at.index,
        // What was refused is in the settings no more, so whoever asks for it next does so in their own words.
        governance_request: None,
        ..ConfigNamespace::clone(present)
    };
    put(&mut journal, namespace.clone());
    journal.record(transition);
    Ok(journal.accept(declared(&namespace)))
}

/// Whether words of `time` are later than the settings of `namespace`. Of `/` as the bootstrap has left it nobody has said anything yet.
pub(crate) fn is_later(time: Timestamp, namespace: &ConfigNamespace) -> bool {
    let nobody_spoke = namespace.governance_stamp.is_none() && namespace.updated_by == Principal::courier();
    nobody_spoke || time > namespace.updated_at
}

/// The answer that names `namespace`.
pub(crate) fn declared(namespace: &ConfigNamespace) -> Outcome {
    Outcome::NamespaceDeclared {
        path: namespace.path.clone(),
        revision: namespace.revision,
    }
}

/// Writes the namespace, and the claim of its object.
pub(crate) fn put(journal: &mut Journal, namespace: ConfigNamespace) {
    if let Some(claim) = &namespace.claim {
        journal.put(Change::PutClaim {
            kubernetes_namespace: claim.kubernetes_namespace.clone(),
            name: claim.name.clone(),
            path: namespace.path.clone(),
        });
    }
    journal.put(Change::PutNamespace(Box::new(namespace)));
}

/// Opens the request that decides about `change` of the first namespace of `lineage`.
pub(crate) fn ask<V: StateView>(
    context: &Context<'_, V>,
    journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
) -> Step<Accepted, V> {
    ask_with_verdict(context, journal, caller, lineage, change, None)
}

/// The same for a change that the leader has validated.
pub(crate) fn ask_with_verdict<V: StateView>(
    context: &Context<'_, V>,
    mut journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
    verdict: Option<&Verdict>,
) -> Step<Accepted, V> {
    let present = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let id = id_of_entry(context)?;
    let identity = &context.cluster()?.identity;
    // Where the next one to ask finds it. The revision stays: the settings in force are what they were.
    let found_by = match &change {
        GovernanceChange::Settings(_) => Some(Change::PutNamespace(Box::new(ConfigNamespace {
            governance_request: Some(id.clone()),
            ..ConfigNamespace::clone(present)
        }))),
        GovernanceChange::Cluster(_) => Some(Change::PutCluster(ClusterRecord {
            governance_request: Some(id.clone()),
            ..context.cluster()?.clone()
        })),
        GovernanceChange::Entry { .. } | GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) => None,
    };
    let writers = change.loosened().iter().flat_map(|loosened| &loosened.written_by);
    let contributors = writers.cloned().chain(caller.names()).collect();
    let spec_digest = Digest::of_canonical(&change);
    let digest = content_digest(context, &present.path, &change, present.revision)?;
    let mut request = PublishRequest {
        id,
        object: None,
        namespace: present.path.clone(),
        subject: Subject::Governance(Box::new(change)),
        value: None,
        spec_digest,
        digest,
        base_version: present.revision,
        requested_by: caller.principal().clone(),
        contributors,
        required_approvals: 1 + u8::from(!caller.is_person(identity)),
        state: RequestState::PendingReview,
        steps: Vec::new(),
        published_version: None,
        resubmits: None,
        is_sensitive: false,
        waits_for_publisher: false,
        key_states: Vec::new(),
        terms: Terms::default(),
        is_held: false,
        undone: None,
        inheritance: None,
    };
    let reason = request.reason().map(str::to_owned);
    let submitted = submitted(context, identity, caller, reason.as_deref());
    request.steps.push(submitted);
    if let Some(effect) = effect_of_request(context, &request, lineage, verdict)? {
        request.record_effect(&effect, context.cluster()?);
    }
    let groups = granting_groups(&caller.actor, Action::Govern, lineage);
    let transition = Transition::new(AuditAction::RequestSubmitted, caller.principal(), &present.path);
    journal.record(
        transition
            .by(caller, groups)
            .of_request(&request)
            .comment(reason.as_deref()),
    );
    journal.tell(context, lineage, WebhookEvent::Submitted)?;
    journal.put_all(found_by);
    let outcome = Outcome::GovernancePending {
        path: present.path.clone(),
        request_id: request.id.clone(),
    };
    journal.put(Change::PutRequest(Box::new(request)));
    Ok(journal.accept(outcome))
}

/// Newer settings take the place of those that still wait, if the `last` that were asked for do. Gives what was asked for then and
/// not granted: it may be asked for again.
pub(crate) fn replace_pending<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    last: Option<&RequestId>,
    caller: &Caller,
) -> Step<Vec<Loosening>, V> {
    let Some(mut request) = last_request(context, last)? else {
        return Ok(Vec::new());
    };
    let not_granted = match &request.subject {
        Subject::Governance(change) => change.loosened().to_vec(),
        Subject::Key(_) => Vec::new(),
    };
    match request.state {
        RequestState::PendingReview | RequestState::Approved => {}
        RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => return Ok(not_granted),
        RequestState::Published => return Ok(Vec::new()),
    }
    let said = (Some(caller), Some("newer settings were asked for"));
    withdraw(context, journal, said, &mut request);
    Ok(not_granted)
}

/// The last request for looser governance, by its id, if there is one.
fn last_request<V: StateView>(context: &Context<'_, V>, last: Option<&RequestId>) -> Step<Option<PublishRequest>, V> {
    last.map(|id| context.request(id)).transpose()
}

/// The answer while what an object asked for under `stamp` waits for others to agree: it is the `last` that was asked for. What
/// they refused is not asked for again, and nothing is that was stamped before the last that was asked for.
pub(crate) fn pending<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
    stamp: &Signed<GovernanceStatement>,
) -> Step<Option<Outcome>, V> {
    let Some(request) = last_request(context, last)? else {
        return Ok(None);
    };
    let Subject::Governance(change) = &request.subject else {
        return Ok(None);
    };
    if change.governance_stamp() != Some(stamp_digest(stamp)) {
        let asked_at = request.steps.first().map(|step| step.at);
        if change.stamped_at().or(asked_at) > Some(stamp.statement.time) {
            Err(Rejection::StaleGovernanceStamp)?;
        }
        return Ok(None);
    }
    match request.state {
        RequestState::PendingReview | RequestState::Approved => Ok(Some(Outcome::GovernancePending {
            path: request.namespace,
            request_id: request.id,
        })),
        RequestState::Rejected | RequestState::Withdrawn => Err(loosening(format!(
            "publish request {} for it is {}",
            request.id, request.state
        )))?,
        RequestState::Published | RequestState::Superseded => Ok(None),
    }
}
