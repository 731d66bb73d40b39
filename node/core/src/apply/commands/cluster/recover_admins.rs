//! Adds root admins to a cluster that has too few left to approve that. The request needs no approval, but waits long
//! enough for any remaining root admin to reject it.
//!
//! In a cluster with an owner, one person replaces the owner. Two turn review on, and so must approve the request.

use std::collections::BTreeSet;

use crate::access::Role;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, check_length, invalid_field};
use crate::apply::governance::request::{
    RequestOptions, open_governance_request_with, open_settings_requests, pending_outcome_of,
};
use crate::apply::governance::rules::{check_root_admins, check_settings, find_loosenings};
use crate::apply::journal::Journal;
use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::loosening::Loosening;
use crate::namespace::Channel;
use crate::obstacles::People;
use crate::outcome::Rejection;
use crate::ownership::find_unstable_owner;
use crate::principal::{Actor, Principal};
use crate::proposal::RecoverAdmins;
use crate::publish_request::{GovernanceChange, SettingsChange, SettingsScope};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RecoverAdmins) -> ApplyResult<StateUpdate, V> {
    let (identity, path) = (&context.cluster()?.identity, NamespacePath::root());
    let lineage = context.existing_lineage(&path)?;
    let root = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;

    check_length("reason", Some(&command.reason), RecoverAdmins::MAX_REASON_BYTES)?;
    let people = People::at_version_of(context.cluster()?);
    if let Some(machine) = command.admins.iter().find(|it| people.count([*it]) == 0) {
        let detail = format!("{machine} cannot approve; name a person, not a machine or an alias");
        Err(invalid_field("admins", detail))?;
    }

    // If the cluster has an owner, a single named person succeeds them. Otherwise the admins are only added.
    let mut settings = root.settings.clone();
    let admins = settings.governance.roles.entry(Role::Admin).or_default();
    let is_succession =
        context.has(Feature::ProvenAdmins) && identity.owner.is_some() && people.count(&command.admins) == 1;
    let successor = command.admins.first().filter(|_| is_succession);
    if let Some(successor) = successor {
        if let Some(detail) = find_unstable_owner(successor) {
            Err(invalid_field("admins", detail))?;
        }
        admins.retain(|admin| !identity.is_owner(admin));
    }
    admins.extend(command.admins.iter().cloned());

    let next_identity = Identity {
        owner: successor.or(identity.owner.as_ref()).cloned(),
        ..identity.clone()
    };
    check_root_admins("admins", &*admins, &next_identity)?;
    check_settings(context, &settings)?;

    let fields = root.settings.differing_fields(&settings);
    if fields.is_empty() {
        Err(invalid_field("admins", "they are admins of / already"))?;
    }
    let scope = SettingsScope::AdminRecovery(fields);
    let open = open_settings_requests(context, &path)?;
    let mut earlier = open.iter();
    if let Some(same) = earlier.find(|it| it.settings_change().is_some_and(|change| change.scope == scope)) {
        return Ok(StateUpdate::unchanged(pending_outcome_of(same)));
    }

    let loosened = find_loosenings(context, root, &settings, &[])?;
    let changes = Loosening::summarize(&loosened).with_clause(successor.map(stored_text::replaces_owner));
    let change = SettingsChange {
        settings,
        claim: None,
        governance_stamp: None,
        stamped_at: None,
        loosens: stored_text::admin_recovery(RecoverAdmins::DELAY, &changes, &StoredText::text_of(command)).into(),
        loosened: Loosening::assign_authors(loosened, &[], &BTreeSet::new()),
        scope,
    };

    let nodes = Caller {
        actor: Actor::new(Principal::nodes()),
        login: Principal::nodes(),
        channel: Channel::Http,
        stamp_key_id: None,
    };
    let change = GovernanceChange::Settings(change);
    let options = RequestOptions {
        successor,
        ..RequestOptions::default()
    };
    open_governance_request_with(context, Journal::new(context), &nodes, &lineage, change, options)
}
