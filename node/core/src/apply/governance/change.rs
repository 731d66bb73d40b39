//! Creates and updates config namespaces, for both HTTP and `ConfigNamespace` objects. A change that tightens
//! governance applies immediately; one that loosens it opens a governance request.

use std::sync::Arc;

use crate::access::{Action, Role};
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, authorize, granting_groups, new_request_id};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::{submission_step, withdraw_open_request};
use crate::audit::AuditAction;
use crate::cluster::ClusterRecord;
use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{Claim, ConfigNamespace, NamespaceSettings, effective_retention, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::{Actor, Principal};
use crate::publish_request::{
    GovernanceChange, PublishRequest, RequestState, Requirements, SettingsChange, Subject, Terms,
};
use crate::stamp::{GovernanceStatement, Signed, stamp_digest};
use crate::state::{Change, StateView};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::base::content_digest;
use super::initial_roles;
use super::rules::{self, check_root_admins, check_workflow_in_hierarchy, find_loosenings, loosening_needs_approval};

/// The desired state of a namespace, and who requests it.
pub(crate) struct DesiredNamespace<'a> {
    pub(crate) path: &'a NamespacePath,
    pub(crate) settings: &'a NamespaceSettings,
    /// The requesting `ConfigNamespace` object and its stamp; `None` over HTTP.
    pub(crate) claim: Option<(&'a Claim, &'a Signed<GovernanceStatement>)>,
    pub(crate) caller: &'a Caller,
}

impl DesiredNamespace<'_> {
    fn claim(&self) -> Option<Claim> {
        self.claim.map(|(claim, _)| claim.clone())
    }

    fn stamp_digest(&self) -> Option<Digest> {
        self.claim.map(|(_, stamp)| stamp_digest(stamp))
    }

    /// Builds the change to submit for approval. `earlier_loosenings` are those of an earlier request that was not
    /// approved.
    fn to_settings_change(&self, loosened: Vec<Loosening>, earlier_loosenings: &[Loosening]) -> SettingsChange {
        SettingsChange {
            settings: self.settings.clone(),
            claim: self.claim(),
            governance_stamp: self.stamp_digest(),
            stamped_at: self.claim.map(|(_, stamp)| stamp.statement.time),
            loosens: Loosening::summarize(&loosened),
            loosened: Loosening::assign_authors(loosened, earlier_loosenings, &self.caller.principal_and_login()),
        }
    }
}

/// Creates a namespace under the nearest of `ancestors`. Roles that need a second admin, and
/// `workflow.pullRequests`, go into a governance request.
pub(crate) fn create_namespace<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    // `/` exists from bootstrap on, so only an uninitialised cluster has no ancestors.
    let parent = ancestors.first().ok_or(Rejection::ClusterNotInitialised)?;
    let actor = &desired.caller.actor;
    authorize(actor, Action::Govern, ancestors, &parent.path)?;
    check_path_is_not_key(context, desired.path)?;
    let governance = &desired.settings.governance;
    check_workflow_in_hierarchy(context, desired.path, governance.workflow, ancestors)?;
    if let Some(detail) = rules::find_inherited_workflow_loosening(governance, ancestors, context.cluster()?) {
        Err(loosening_needs_approval(format!(
            "{detail}; create it with the inherited settings, then request this change"
        )))?;
    }
    rules::check_new_schema(context, actor, None, governance)?;
    let descendants = context
        .view
        .namespaces_below(desired.path)
        .map_err(ApplyError::Storage)?;
    check_descendants(context, desired, actor, parent, &descendants)?;
    check_existing_history(context, desired, ancestors, &descendants)?;
    let mut namespace = ConfigNamespace {
        path: desired.path.clone(),
        claim: desired.claim(),
        settings: desired.settings.clone(),
        governance_stamp: desired.stamp_digest(),
        created_at: context.time,
        created_by: desired.caller.principal().clone(),
        updated_at: context.time,
        updated_by: desired.caller.principal().clone(),
        revision: context.position.index,
        governance_request: None,
        pull_requests_merged_after: None,
    };
    let lineage_of = |own: &ConfigNamespace| [&[Arc::new(own.clone())], ancestors].concat();
    let partial = initial_roles::split_initial_roles(context, &lineage_of(&namespace))?;
    if let Some(partial) = &partial {
        namespace.settings.governance.roles.clone_from(&partial.granted);
    }
    let source = namespace.settings.governance.review_rules.pull_requests.take();
    let reason = partial.map(|partial| partial.reason);
    let reason = reason.or_else(|| source.map(|_| format!("{} is new", desired.path)));
    if reason.is_some() {
        // The claim and stamp take effect only with the approval, as they do when an object adopts an existing
        // namespace.
        (namespace.claim, namespace.governance_stamp) = (None, None);
    }
    let groups = granting_groups(actor, Action::Govern, ancestors);
    let event = AuditEventBuilder::new(AuditAction::NamespaceCreated, desired.caller.principal(), desired.path)
        .caller(desired.caller, groups)
        .change(rules::settings_audit_change(None, &namespace.settings));
    let mut journal = Journal::new(context);
    write_namespace(&mut journal, namespace.clone());
    journal.record_event(event);
    let Some(reason) = reason else {
        return Ok(journal.finish(declared_outcome(&namespace)));
    };
    let loosened = find_loosenings(context, &namespace, desired.settings, ancestors)?;
    let mut change = desired.to_settings_change(loosened, &[]);
    change.loosens = format!("{reason}: {}", change.loosens);
    let change = GovernanceChange::Settings(change);
    open_governance_request(context, journal, desired.caller, &lineage_of(&namespace), change)
}

fn check_path_is_not_key<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> ApplyResult<(), V> {
    let Some((parent, name)) = path.split_last() else {
        return Ok(());
    };
    let Ok(key) = ConfigKey::parse(name) else {
        return Ok(());
    };
    match context.entry(&parent, &key)? {
        Some(entry) if entry.live.is_some() => Err(Rejection::NameTaken { path: path.to_string() })?,
        Some(_) | None => Ok(()),
    }
}

/// If the path has history from a deleted namespace, or already has descendants, rejects settings that would need
/// approval there: shorter retention, or roles that would expose the history.
fn check_existing_history<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
    descendants: &Lineage,
) -> ApplyResult<(), V> {
    let governance = &desired.settings.governance;
    let has_history = context.view.has_entries(desired.path).map_err(ApplyError::Storage)?;
    if !has_history && descendants.is_empty() {
        return Ok(());
    }
    let inherited = effective_retention(iter_lineage(ancestors));
    let effective = governance.history_retention.or(inherited);
    if let Some(detail) = rules::retention_loosening(inherited, effective) {
        Err(loosening_needs_approval(format!(
            "{detail}; create it without that setting, then request this change"
        )))?;
    }
    if has_history && governance.roles.values().any(|subjects| !subjects.is_empty()) {
        Err(loosening_needs_approval(format!(
            "{} existed before and its history is kept, which the roles would open; create it without roles, then \
             request them",
            desired.path
        )))?;
    }
    Ok(())
}

/// Checks a namespace that is created above existing ones, which it will then govern. The caller must be an admin of
/// each of them, and the new namespace must neither turn off `inherit` nor grant roles.
fn check_descendants<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    actor: &Actor,
    parent: &ConfigNamespace,
    descendants: &Lineage,
) -> ApplyResult<(), V> {
    let Some(first) = descendants.first() else {
        return Ok(());
    };
    for child in descendants {
        authorize(actor, Action::Govern, &context.lineage(&child.path)?, &child.path)?;
    }
    let governance = &desired.settings.governance;
    if !governance.inherit {
        Err(loosening_needs_approval(format!(
            "inherit would be cut between {} and {}",
            parent.path, first.path
        )))?;
    }
    if governance.roles.values().any(|subjects| !subjects.is_empty()) {
        Err(loosening_needs_approval(format!(
            "the roles would also hold in {}",
            first.path
        )))?;
    }
    Ok(())
}

/// Updates the first namespace of `lineage` immediately, or opens a governance request if the change is a loosening.
pub(crate) fn update_namespace<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    lineage: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    let (Some(current), Some(ancestors)) = (lineage.first(), lineage.get(1..)) else {
        return Err(Rejection::ClusterNotInitialised)?;
    };
    let actor = &desired.caller.actor;
    authorize(actor, Action::Govern, lineage, desired.path)?;
    let governance = &desired.settings.governance;
    check_workflow_in_hierarchy(context, desired.path, governance.workflow, ancestors)?;
    if desired.path.is_root() {
        let admins = governance.roles.get(&Role::Admin);
        check_root_admins(
            "roles.admin",
            admins.into_iter().flatten(),
            &context.cluster()?.identity,
        )?;
    }
    let before = &current.settings.governance;
    rules::check_new_schema(context, actor, Some(before), governance)?;
    let mut journal = Journal::new(context);
    let last_request = current.governance_request.as_ref();
    let earlier_loosenings = withdraw_pending_request(context, &mut journal, last_request, desired.caller)?;
    let loosened = find_loosenings(context, current, desired.settings, ancestors)?;
    if !loosened.is_empty() {
        let change = GovernanceChange::Settings(desired.to_settings_change(loosened, &earlier_loosenings));
        return open_governance_request(context, journal, desired.caller, lineage, change);
    }
    let groups = granting_groups(actor, Action::Govern, lineage);
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, desired.caller.principal(), desired.path)
        .caller(desired.caller, groups)
        .change(rules::settings_audit_change(Some(&current.settings), desired.settings));
    let namespace = ConfigNamespace {
        claim: desired.claim(),
        settings: desired.settings.clone(),
        governance_stamp: desired.stamp_digest(),
        updated_at: context.time,
        updated_by: desired.caller.principal().clone(),
        revision: context.position.index,
        // Unlink the last request. The settings no longer contain its loosening, so the next user who requests that
        // loosening counts as its author.
        governance_request: None,
        ..ConfigNamespace::clone(current)
    };
    write_namespace(&mut journal, namespace.clone());
    journal.record_event(event);
    Ok(journal.finish(declared_outcome(&namespace)))
}

/// Returns whether a stamp made at `time` is newer than the namespace's settings. Always true for `/` while it is
/// unchanged since bootstrap.
pub(crate) fn is_newer_than_settings(time: Timestamp, namespace: &ConfigNamespace) -> bool {
    let is_bootstrap_state = namespace.governance_stamp.is_none() && namespace.updated_by == Principal::operator();
    is_bootstrap_state || time > namespace.updated_at
}

pub(crate) fn declared_outcome(namespace: &ConfigNamespace) -> Outcome {
    Outcome::NamespaceDeclared {
        path: namespace.path.clone(),
        revision: namespace.revision,
    }
}

/// Writes the namespace and, if an object claims it, the claim.
pub(crate) fn write_namespace(journal: &mut Journal, namespace: ConfigNamespace) {
    if let Some(claim) = &namespace.claim {
        journal.put(Change::PutClaim {
            kubernetes_namespace: claim.kubernetes_namespace.clone(),
            name: claim.name.clone(),
            path: namespace.path.clone(),
        });
    }
    journal.put(Change::PutNamespace(Box::new(namespace)));
}

/// Opens a governance request for `change` in the first namespace of `lineage`.
pub(crate) fn open_governance_request<V: StateView>(
    context: &Context<'_, V>,
    journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
) -> ApplyResult<StateUpdate, V> {
    open_governance_request_with_verdict(context, journal, caller, lineage, change, None)
}

/// Like `open_governance_request`, for a change that the leader has validated against the schemas.
pub(crate) fn open_governance_request_with_verdict<V: StateView>(
    context: &Context<'_, V>,
    mut journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
    verdict: Option<&Verdict>,
) -> ApplyResult<StateUpdate, V> {
    let current = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let id = new_request_id(context)?;
    let identity = &context.cluster()?.identity;
    // Link the request from its namespace or cluster so that the next change finds it. Do not bump the revision, since
    // the settings in force are unchanged.
    let link = match &change {
        GovernanceChange::Settings(_) => Some(Change::PutNamespace(Box::new(ConfigNamespace {
            governance_request: Some(id.clone()),
            ..ConfigNamespace::clone(current)
        }))),
        GovernanceChange::Cluster(_) => Some(Change::PutCluster(ClusterRecord {
            governance_request: Some(id.clone()),
            ..context.cluster()?.clone()
        })),
        GovernanceChange::Entry { .. } | GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) => None,
    };
    let writers = change.loosenings().iter().flat_map(|loosened| &loosened.written_by);
    let contributors = writers.cloned().chain(caller.principal_and_login()).collect();
    let spec_digest = Digest::of_canonical(&change);
    let digest = content_digest(context, &current.path, &change, current.revision)?;
    let mut request = PublishRequest {
        id,
        object: None,
        namespace: current.path.clone(),
        subject: Subject::Governance(Box::new(change)),
        value: None,
        spec_digest,
        digest,
        base_version: current.revision,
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
        requirements: Requirements::default(),
        pull_request_check: None,
    };
    let reason = request.reason().map(str::to_owned);
    let submitted = submission_step(context, identity, caller, reason.as_deref());
    request.steps.push(submitted);
    if let Some(effect) = effect_of_request(context, &request, lineage, verdict)? {
        request.record_effect(&effect, context.cluster()?);
    }
    let groups = granting_groups(&caller.actor, Action::Govern, lineage);
    let event = AuditEventBuilder::new(AuditAction::RequestSubmitted, caller.principal(), &current.path);
    let event = event.caller(caller, groups).for_request(&request);
    journal.record_event(event.comment(reason.as_deref()));
    journal.enqueue_webhooks(context, lineage, WebhookEvent::Submitted)?;
    journal.put_all(link);
    let outcome = Outcome::GovernancePending {
        path: current.path.clone(),
        request_id: request.id.clone(),
    };
    journal.put(Change::PutRequest(Box::new(request)));
    Ok(journal.finish(outcome))
}

/// Withdraws the `last` governance request if it is still open, because newer settings replace it. Returns its
/// loosenings unless it was published, so that they keep their authors if they are requested again.
pub(crate) fn withdraw_pending_request<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    last: Option<&RequestId>,
    caller: &Caller,
) -> ApplyResult<Vec<Loosening>, V> {
    let Some(mut request) = load_last_request(context, last)? else {
        return Ok(Vec::new());
    };
    let not_granted = match &request.subject {
        Subject::Governance(change) => change.loosenings().to_vec(),
        Subject::Key(_) => Vec::new(),
    };
    match request.state {
        RequestState::PendingReview | RequestState::Approved => {}
        RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => return Ok(not_granted),
        RequestState::Published => return Ok(Vec::new()),
    }
    let comment = Some("newer settings were asked for");
    withdraw_open_request(context, journal, Some(caller), comment, &mut request);
    Ok(not_granted)
}

fn load_last_request<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
) -> ApplyResult<Option<PublishRequest>, V> {
    last.map(|id| context.load_request(id)).transpose()
}

/// Returns `GovernancePending` if `stamp` opened the `last` governance request and that request is still open.
///
/// Fails if that request was rejected or withdrawn, so that it is not opened again, or if `stamp` is older than it.
pub(crate) fn pending_outcome<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
    stamp: &Signed<GovernanceStatement>,
) -> ApplyResult<Option<Outcome>, V> {
    let Some(request) = load_last_request(context, last)? else {
        return Ok(None);
    };
    let Subject::Governance(change) = &request.subject else {
        return Ok(None);
    };
    if change.governance_stamp() != Some(stamp_digest(stamp)) {
        let submitted_at = request.steps.first().map(|step| step.at);
        if change.stamped_at().or(submitted_at) > Some(stamp.statement.time) {
            Err(Rejection::StaleGovernanceStamp)?;
        }
        return Ok(None);
    }
    match request.state {
        RequestState::PendingReview | RequestState::Approved => Ok(Some(Outcome::GovernancePending {
            path: request.namespace,
            request_id: request.id,
        })),
        RequestState::Rejected | RequestState::Withdrawn => Err(loosening_needs_approval(format!(
            "publish request {} for it is {}",
            request.id, request.state
        )))?,
        RequestState::Published | RequestState::Superseded => Ok(None),
    }
}
