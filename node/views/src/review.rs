//! Builds a request's review details: its diff, who has approved, who may approve, and what it is waiting for. The
//! modules add the parts that depend on who asks.

pub mod conflicts;
pub mod denials;
pub mod impact;
pub mod lost_roles;
mod settings;
pub mod unreached;

use std::collections::BTreeSet;
use std::ops::Bound;

use confman_api::approval_status::UnmetRuleView;
use confman_api::diff::DiffView;
use confman_api::limits;
use confman_api::publish_request::{ReviewView, WaitingView};
use confman_api::subtree::SubtreeView;
use confman_api::watch::ChangeKind;
use confman_core::apply::outdated_reason;
use confman_core::cluster::{ClusterGovernance, ClusterRecord};
use confman_core::effect::{Effect, FROZEN_DESCENDANT_MESSAGE};
use confman_core::hold::Hold;
use confman_core::identity::Identity;
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::publish_request::{GovernanceChange, PublishRequest, Subject};
use confman_core::reviewers::{
    Approvals, UnmetRule, authors_needing_review, awaited_admins, can_rule_be_met, could_be_people, count_approvals,
    eligible_subjects, is_key_of_contributor,
};
use confman_core::snapshot::lineage;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};
use confman_validate::baseline::{Baseline, superseding_version};
use confman_validate::large_work::diff;
use confman_validate::{MayRead, changes};
use serde::Serialize;

use crate::Gate;
use crate::request_names::ReadableNames;
use crate::reverted::target_of;

/// Builds the review details of `request` from one snapshot. `effect` is given if the request is open and can change an
/// effective view.
pub fn review_view(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    effect: Option<&Effect>,
    may_read: MayRead<'_>,
    names: &ReadableNames<'_, '_>,
    now: Timestamp,
) -> Result<ReviewView, ReadError> {
    let view = gate.view;
    let lineage = lineage(view.namespaces(), &request.namespace);
    let cluster = view.cluster()?;
    let default_identity = Identity::default();
    let identity = cluster.as_ref().map_or(&default_identity, |cluster| &cluster.identity);

    let counted = count_approvals(request, &lineage, identity);
    let (eligible_approvers, reviewed_authors) = if request.state.is_final() {
        (BTreeSet::new(), BTreeSet::new())
    } else {
        (
            eligible_subjects(request, &lineage, identity),
            authors_needing_review(request, &lineage, identity),
        )
    };

    // Clients learn of a conflict from `last_version` if the request has one key, and from `outdated_keys` if it is a
    // change set. A closed change set reports neither.
    let (mut last_version, mut outdated_keys) = (None, Vec::new());
    let mut outdated = outdated_reason(view, request, effect)?;
    if let Some(reason) = &mut outdated {
        names.add_to(reason);
    }

    if outdated.is_none() && !request.state.is_final() {
        // Clients take a `lastVersion` other than `baseVersion` for a conflict. This request is not outdated, so report
        // its base even if the key has later versions.
        last_version = request
            .changes()
            .next()
            .filter(|_| !request.is_change_set())
            .map(|it| it.base_version);
    } else if !(request.is_change_set() && request.state.is_final()) {
        for change in request.changes() {
            let last = view
                .entry(&request.namespace, change.key)?
                .map_or(0, |entry| entry.last_version);
            if !request.is_change_set() {
                last_version = Some(last);
            } else if superseding_version(view, &request.namespace, change.key, change.base_version)?.is_some() {
                outdated_keys.push(change.key.clone());
            }
        }
    }

    // A key is also outdated if deleting it would now uncover another inherited value than at submission, or if it has
    // changed since the request's `expectedRevision`.
    let outdated_deletions = effect
        .into_iter()
        .flat_map(|effect| request.keys_with_outdated_inheritance(effect));
    for key in outdated_deletions
        .cloned()
        .chain(keys_changed_since_revision(view, request)?)
    {
        if !outdated_keys.contains(&key) {
            outdated_keys.push(key);
        }
    }

    // The baseline supplies the old side of each diff, which leaves out temporary changes.
    let mut baseline = Baseline::new(gate, &request.namespace)?.with_names(names);
    let key_diffs = request
        .effective_changes()
        .map(|change| changes::diff_for_request(&mut baseline, request, &change, effect));
    let key_diffs = key_diffs.collect::<Result<Vec<_>, _>>()?;
    let inherited = key_diffs
        .iter()
        .filter(|key_diff| key_diff.involves_inheritance(&request.namespace));
    let diff = match &request.subject {
        Subject::Key(_) => changes::diff_keys(request, &key_diffs),
        Subject::Governance(change) => diff_governance(view, request, change, cluster.as_deref())?,
    };

    let is_open = !request.state.is_final();
    let approvals_missing = is_open.then(|| counted.missing());
    let unmet_rules = if is_open {
        unmet_requirements(view, request, identity, &counted, may_read)?
    } else {
        Vec::new()
    };

    Ok(ReviewView {
        reverts: target_of(gate.view, request)?,
        approvals_missing,
        // The callers fill in the fields that are left empty here, since those depend on who asks.
        own_approval: None,
        reason_erased: None,
        comment_erased: None,
        unmet_rules,
        native_approvals_missing: Some(counted.missing_native).filter(|missing| is_open && *missing > 0),
        diff,
        settings: settings::find(view, request)?,
        last_version,
        approvals_needed: counted.required,
        approvals_counted: counted.approvers,
        eligible_approvers,
        authors_needing_review: reviewed_authors,
        outdated_keys,
        outdated,
        conflicts: Vec::new(),
        impact: None,
        rollouts: Vec::new(),
        effective: inherited.map(|key_diff| key_diff.to_view(&request.namespace)).collect(),
        // These are the temporary or withheld changes through which readers can have another value than the old side.
        unsettled: changes::unsettled_changes(&mut baseline, request, may_read)?,
        needs_admin: request.needs_admin(),
        subtree: request.subtree().map(|subtree| SubtreeView::new(subtree, may_read)),
        waiting: waiting_view(view, request, effect, may_read, now)?,
        refusals: None,
    })
}

/// Lists what the open `request` needs that the number of its `approvals` does not tell.
fn unmet_requirements(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    identity: &Identity,
    approvals: &Approvals,
    may_read: MayRead<'_>,
) -> Result<Vec<UnmetRuleView>, ReadError> {
    // An unmet approver rule may belong to a descendant, whose name only its readers may see.
    let may_name = |path: &NamespacePath| !path.is_below(&request.namespace) || may_read(path);
    let mut unmet = Vec::new();
    for rule in &approvals.unmet_rules {
        unmet.push(unmet_rule_view(view, request, identity, rule.clone(), may_name)?);
    }

    let lineage = lineage(view.namespaces(), &request.namespace);
    for admins in awaited_admins(request, &lineage, identity, approvals) {
        let can_be_met = could_be_people(&admins.subjects, admins.count, identity);
        unmet.push(UnmetRuleView::from_admins(admins, can_be_met));
    }

    // Approvals on a forge can come from people who have no role here.
    let uses_pull_requests = request.spec().is_some()
        && lineage
            .first()
            .is_some_and(|own| own.settings.governance.review_rules.pull_requests.is_some());
    let lacks_people = approvals.approvers.len() < usize::from(approvals.required);
    if lacks_people && !uses_pull_requests && unmet.iter().all(|rule| !rule.unmeetable) {
        let eligible = eligible_subjects(request, &lineage, identity);
        if !could_be_people(&eligible, approvals.required, identity) {
            unmet.push(UnmetRuleView::too_few_people(
                request.namespace.clone(),
                approvals,
                eligible,
            ));
        }
    }
    Ok(unmet)
}

/// Describes an approver rule that is not met yet, and marks it if those who may still approve cannot meet it. The API
/// keys of the request's authors are not among those.
fn unmet_rule_view(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    identity: &Identity,
    unmet: UnmetRule,
    may_name: impl Fn(&NamespacePath) -> bool,
) -> Result<UnmetRuleView, ReadError> {
    let mut usable = unmet.required.clone();
    for subject in &unmet.required.rule.subjects {
        if is_key_of_contributor(view, request, identity, subject)? {
            usable.rule.subjects.remove(subject);
        }
    }
    let lineage = lineage(view.namespaces(), &request.namespace);
    let can_be_met = can_rule_be_met(request, &lineage, identity, &usable);
    let shown = UnmetRuleView::new(unmet, may_name);
    Ok(if can_be_met { shown } else { shown.unmeetable() })
}

/// Returns the schedule or freeze that holds back an open request. Finding a descendant's freeze needs `effect`.
pub fn waiting_view(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    effect: Option<&Effect>,
    may_read: MayRead<'_>,
    now: Timestamp,
) -> Result<Option<WaitingView>, ReadError> {
    let (lineage, cluster) = (lineage(view.namespaces(), &request.namespace), view.cluster()?);
    let open = cluster.as_ref().filter(|_| !request.state.is_final());
    let hold = open.and_then(|cluster| request.current_hold(&lineage, &cluster.identity, now));
    let descendant_freeze = effect
        .zip(cluster.as_deref())
        .and_then(|(effect, cluster)| blocking_freeze(request, effect, cluster, may_read, now));
    // A freeze of the namespace or an ancestor is reported first, then that of a descendant, and last the schedule.
    Ok(match hold {
        Some(frozen @ Hold::Frozen(..)) => Some(describe_hold(request, frozen)),
        Some(Hold::Scheduled(_)) | None => descendant_freeze.or(hold.map(WaitingView::from_hold)),
    })
}

/// Describes `hold`, and for an urgent request who can let it pass a freeze.
fn describe_hold(request: &PublishRequest, hold: Hold<'_>) -> WaitingView {
    let waiting = WaitingView::from_hold(hold);
    let (Hold::Frozen(frozen, _), true) = (hold, request.options.urgent) else {
        return waiting;
    };
    let above = frozen
        .parent()
        .map(|parent| format!(", one of them an admin of {parent},"));
    let role = frozen
        .is_below(&request.namespace)
        .then(|| format!(", as reviewers or admins of {}", request.namespace));
    let [above, role] = [above, role].map(Option::unwrap_or_default);
    WaitingView {
        message: format!(
            "{}. It passes this freeze once two admins of {frozen}{above} have requested or approved it{role}",
            waiting.message
        ),
        ..waiting
    }
}

/// Returns up to one page of the keys that changed after the revision that an open request expects.
fn keys_changed_since_revision(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Vec<ConfigKey>, ReadError> {
    let expected = request.spec().and_then(|spec| spec.expected_revision);
    let Some(index) = expected.filter(|_| !request.state.is_final()) else {
        return Ok(Vec::new());
    };
    let revision = view.content_revision(&request.namespace)?;
    if revision <= index {
        return Ok(Vec::new());
    }
    let range = AuditRange {
        from: Bound::Excluded(AuditPosition { index, seq: u32::MAX }),
        to: Bound::Included(AuditPosition {
            index: revision,
            seq: u32::MAX,
        }),
        order: ScanOrder::NewestFirst,
        limit: limits::DEFAULT_PAGE_SIZE.value,
        walk: limits::AUDIT_EVENTS_SCANNED.value,
    };
    let page = view.audit_in_subtree(&request.namespace, range, |event| {
        let is_change = ChangeKind::from_action(event.action) == ChangeKind::Values && event.change.is_some();
        if is_change && event.resource.namespace == request.namespace {
            FilterAction::Keep
        } else {
            FilterAction::PassOver
        }
    })?;
    Ok(page.items.into_iter().filter_map(|event| event.resource.key).collect())
}

/// Returns the freeze that would delay the request in a namespace that protects its inherited values. The freeze's
/// details are hidden unless the caller may read that namespace.
fn blocking_freeze(
    request: &PublishRequest,
    effect: &Effect,
    cluster: &ClusterRecord,
    may_read: MayRead<'_>,
    now: Timestamp,
) -> Option<WaitingView> {
    let (view, hold) =
        request.freeze_below(effect, cluster, request.options.publish_at.unwrap_or_default().max(now))?;
    let waiting = describe_hold(request, hold);
    Some(if *view.path() == request.namespace || may_read(view.path()) {
        waiting
    } else {
        WaitingView {
            message: FROZEN_DESCENDANT_MESSAGE.to_owned(),
            until: None,
            ..waiting
        }
    })
}

/// Diffs the requested governance against the current one. Returns `None` once the request is decided.
fn diff_governance(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    change: &GovernanceChange,
    cluster: Option<&ClusterRecord>,
) -> Result<Option<DiffView>, ReadError> {
    if request.state.is_final() {
        return Ok(None);
    }

    let (before, after) = match change {
        GovernanceChange::Settings(change) => {
            let Some(namespace) = view.namespace(&request.namespace)? else {
                return Ok(None);
            };
            let current = to_config_value(&namespace.settings);
            if request.deletes_namespace() {
                return Ok(Some(DiffView::from_diff(diff(current.as_ref(), None, false), false)));
            }
            (current, to_config_value(&change.applied_to(&namespace.settings)))
        }
        GovernanceChange::Entry { key, meta } => {
            let entry = view.entry(&request.namespace, key)?;
            (
                entry.and_then(|entry| to_config_value(&entry.meta)),
                to_config_value(meta),
            )
        }
        GovernanceChange::Identity(identity) => (
            cluster.and_then(|cluster| to_config_value(&cluster.identity)),
            to_config_value(identity),
        ),
        GovernanceChange::Erasure(erasure) => (None, to_config_value(&erasure.targets)),
        GovernanceChange::StampKey(key) => (None, to_config_value(key)),
        GovernanceChange::Cluster(change) => {
            let root = view.namespace(&request.namespace)?;
            let current = cluster.zip(root.as_deref());
            let before = current.map(|(cluster, root)| ClusterGovernance::in_force(cluster, root));
            (
                before.as_ref().and_then(to_config_value),
                to_config_value(&change.governance),
            )
        }
    };

    let diff_to = |after: ConfigValue| DiffView::from_diff(diff(before.as_ref(), Some(&after), false), false);
    Ok(after.map(diff_to))
}

fn to_config_value(settings: &impl Serialize) -> Option<ConfigValue> {
    let text = serde_json::to_string(settings).ok()?;
    ConfigValue::from_json_text(&text).ok()
}
