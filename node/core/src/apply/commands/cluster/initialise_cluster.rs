//! Bootstraps the state, once: the cluster record, `/` with its admins and workflow floor, and the first stamp key.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::Role;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, check_kubernetes_name, invalid_field};
use crate::apply::governance::delegation::check_delegations;
use crate::apply::governance::rules::{self, check_retention, check_root_admins, check_workflow};
use crate::apply::governance::stamp_key;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::{ClusterRecord, FIRST_VERSION};
use crate::cluster_version::{BindingVersion, Feature};
use crate::ids::NamespacePath;
use crate::log_time::TimeResets;
use crate::namespace::{ConfigNamespace, Governance, HistoryRetention, NamespaceSettings, RoleClock, Workflow};
use crate::outcome::{Outcome, Rejection};
use crate::ownership::{are_two_people, find_namesakes, find_unstable_owner};
use crate::principal::Principal;
use crate::proposal::InitialiseCluster;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::sweep::Sweeps;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &InitialiseCluster,
) -> ApplyResult<StateUpdate, V> {
    let outcome = Outcome::ClusterInitialised {
        cluster_id: command.cluster_id.clone(),
    };
    if let Some(cluster) = context.cluster_if_initialised() {
        if cluster.cluster_id == command.cluster_id {
            return Ok(StateUpdate::unchanged(outcome));
        }
        let cluster_id = cluster.cluster_id.clone();
        Err(Rejection::ClusterAlreadyInitialised { cluster_id })?;
    }
    check_kubernetes_name("metadata.namespace", &command.kubernetes_namespace)?;
    check_kubernetes_name("metadata.name", &command.name)?;
    check_workflow(
        "defaults.workflow",
        command.workflow,
        command.initial_version.unwrap_or(FIRST_VERSION),
    )?;
    check_retention("defaults.historyRetention", command.history_retention)?;
    command
        .identity
        .validate()
        .map_err(|error| invalid_field("identity", error.to_string()))?;
    let version = command.starting_cluster_version();
    if Feature::IdentityPresets.is_in(version) && command.identity.preset.is_none() {
        Err(invalid_field("identity", "these settings need a preset"))?;
    }
    let mut identity = command.identity.clone().at_version(version);
    check_root_admins("rootAdmins", &command.root_admins, &identity)?;
    if Feature::Namesakes.is_in(version)
        && let Some(detail) = find_namesakes(&command.root_admins.iter().cloned().collect(), &identity)
    {
        Err(invalid_field("rootAdmins", detail))?;
    }
    check_delegations(&command.delegations, version)?;
    if let Some(key) = &command.stamp_key {
        stamp_key::validate_stamp_key(key, context.time)?;
    }
    if are_two_people(&command.root_admins, &identity) {
        // A spec can still name the owner after review was turned on.
        identity.owner = None;
    }
    if Feature::ProvenAdmins.is_in(version)
        && let Some(detail) = identity.owner.as_ref().and_then(find_unstable_owner)
    {
        Err(invalid_field("owner", detail))?;
    }
    let mut workflow = command.workflow;
    if identity.owner.is_some() {
        (workflow.require_approval, workflow.min_approvers) = (false, 0);
    }
    let owner_note = identity.owner.as_ref().map(stored_text::owned_by);

    let mut journal = Journal::new(context);
    journal.put(Change::PutCluster(ClusterRecord {
        cluster_id: command.cluster_id.clone(),
        kubernetes_namespace: command.kubernetes_namespace.clone(),
        name: command.name.clone(),
        initialised_at: context.time,
        identity,
        recoveries: Vec::new(),
        version,
        delegations: command.delegations.clone(),
        governance_stamp: None,
        governance_request: None,
        identity_set_at: None,
        initial_version: command.initial_version,
        layers_since: None,
        merged_since: None,
        unprotected_paths: BTreeSet::new(),
        time_resets: TimeResets::default(),
        sweeps: Sweeps::default(),
    }));
    let root = root_namespace(context, command, workflow);
    let change = rules::settings_audit_change(None, &root.settings);
    journal.put(Change::PutNamespace(Box::new(root)));
    if let Some(key) = &command.stamp_key {
        journal.put(Change::PutStampKey(key.clone()));
    }
    let operator = Principal::operator();
    let event = AuditEventBuilder::new(AuditAction::ClusterInitialised, &operator, &NamespacePath::root());
    journal.record_event(event.change(change).comment(owner_note));
    Ok(journal.finish(outcome))
}

fn root_namespace<V: StateView>(
    context: &Context<'_, V>,
    command: &InitialiseCluster,
    workflow: Workflow,
) -> ConfigNamespace {
    let admins = command.root_admins.iter().cloned().collect();
    let mut history_retention = command.history_retention;
    if Feature::RetainedCopies.is_in(command.starting_cluster_version()) {
        history_retention = history_retention.map(HistoryRetention::for_all_copies);
    }
    ConfigNamespace {
        path: NamespacePath::root(),
        claim: None,
        settings: NamespaceSettings::from_governance(Governance {
            roles: BTreeMap::from([(Role::Admin, admins)]),
            workflow: Some(workflow),
            history_retention,
            ..Governance::inherited()
        }),
        governance_stamp: None,
        created_at: context.time,
        created_by: Principal::operator(),
        updated_at: context.time,
        updated_by: Principal::operator(),
        revision: context.position.index,
        pull_requests_merged_after: None,
        pull_request_ledger: None,
        schema_bound_at: BindingVersion::default(),
        created_over_keys: false,
        released: None,
        role_clock: RoleClock::Unset,
        rollout: None,
        governance_request: None,
    }
}
