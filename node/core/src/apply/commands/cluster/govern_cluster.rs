//! Changes what governs the cluster as a whole, as a present admin of `/` has asked for in the `ConfmanCluster`: what loosens
//! waits for another one.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::context::{Context, Step, bound, check_may, granting_groups, invalid};
use crate::apply::governance::delegation::check_delegations;
use crate::apply::governance::enact::{self, with_admins};
use crate::apply::governance::rules::{check_root_admins, check_settings};
use crate::apply::governance::{change, identity};
use crate::apply::journal::{Journal, Transition};
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::ids::{NamespacePath, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::ConfigNamespace;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::GovernCluster;
use crate::publish_request::{ClusterChange, GovernanceChange};
use crate::stamp::stamp_digest;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &GovernCluster) -> Step<Accepted, V> {
    let (cluster, stamp) = (context.cluster()?, stamp_digest(&command.stamp));
    if cluster.governance_stamp == Some(stamp) {
        // What was changed elsewhere since is not taken back by a word that was said before.
        return Ok(Accepted::unchanged(Outcome::ClusterGoverned));
    }
    let last = cluster.governance_request.as_ref();
    if let Some(pending) = change::pending(context, last, &command.stamp)? {
        return Ok(Accepted::unchanged(pending));
    }
    context.verify(&command.stamp, |statement| &statement.cluster_id)?;
    let (statement, wanted) = (&command.stamp.statement, &command.governance);
    let root = NamespacePath::root();
    bound("path", &statement.path, &root)?;
    bound(
        "governance fields with digest",
        &statement.governance_digest,
        &wanted.digest(),
    )?;
    let lineage = context.lineage(&root)?;
    let present = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let caller = context.stamped(&statement.user, &command.stamp.key_id)?;
    check_may(&caller.actor, Action::Govern, &lineage, &root)?;
    if statement.previous != cluster.governance_stamp {
        Err(Rejection::StaleGovernanceStamp)?;
    }
    let before = ClusterGovernance::in_force(cluster, present);
    let wanted = &ClusterGovernance {
        identity: identity::wanted(context, &wanted.identity)?,
        ..wanted.clone()
    };
    check(context, wanted, &before, present)?;
    identity::check_stays_a_person(&before.identity, &wanted.identity, &caller)?;
    if says_again(statement.time, wanted, &before, cluster, present) {
        Err(Rejection::StaleGovernanceStamp)?;
    }
    let mut journal = Journal::new(context);
    let asked_before = change::replace_pending(context, &mut journal, last, &caller)?;
    let loosened = loosens(&before, wanted);
    let change = ClusterChange {
        cluster_id: cluster.cluster_id.clone(),
        governance: wanted.clone(),
        governance_stamp: stamp,
        stamped_at: Some(statement.time),
        loosens: Loosening::in_a_line(&loosened),
        loosened: Loosening::attribute(loosened, &asked_before, &caller.names()),
    };
    if !change.loosened.is_empty() {
        return change::ask(context, journal, &caller, &lineage, GovernanceChange::Cluster(change));
    }
    let enacted = enact::cluster(context, &mut journal, present, caller.principal(), &change)?;
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let transition = Transition::new(enacted.action, caller.principal(), &root).by(&caller, groups);
    journal.record(transition.change(enacted.change));
    Ok(journal.accept(Outcome::ClusterGoverned))
}

fn check<V: StateView>(
    context: &Context<'_, V>,
    wanted: &ClusterGovernance,
    before: &ClusterGovernance,
    root: &ConfigNamespace,
) -> Result<(), Rejection> {
    check_root_admins("rootAdmins", &wanted.root_admins, &wanted.identity)?;
    check_delegations(&wanted.delegations)?;
    check_settings(context, &with_admins(root, wanted))?;
    match &root.claim {
        // Two objects that say who is in charge would take it from each other.
        Some(claim) if wanted.root_admins != before.root_admins => {
            let admins: Vec<String> = before.root_admins.iter().map(ToString::to_string).collect();
            let detail = format!(
                "ConfigNamespace {claim} declares / and says who its admins are: {}. Change them there, and write the same here",
                admins.join(", ")
            );
            Err(invalid("rootAdmins", detail))
        }
        Some(_) | None => Ok(()),
    }
}

/// Whether words of `time` would take back what others have changed elsewhere since. The object still has them, and asked for in the
/// name of who wrote them, they would need one other admin only: nobody of today would have asked.
fn says_again(
    time: Timestamp,
    wanted: &ClusterGovernance,
    before: &ClusterGovernance,
    cluster: &ClusterRecord,
    root: &ConfigNamespace,
) -> bool {
    let admins = wanted.root_admins != before.root_admins && !change::is_later(time, root);
    let identity = wanted.identity != before.identity && cluster.identity_set_at.is_some_and(|set_at| time <= set_at);
    admins || identity
}

/// Everything that gets looser. Who can log in, and as whom, gives rights whatever changes.
fn loosens(before: &ClusterGovernance, after: &ClusterGovernance) -> Vec<Loosening> {
    let admins = after.root_admins.difference(&before.root_admins);
    let admins = admins.map(|admin| Loosening::said(format!("{admin} becomes admin of /")));
    let identity = (before.identity != after.identity && !identity::is_adopted_alone(before, &after.identity))
        .then(|| Loosening::of_text("identity says anew who can log in as whom", &after.identity));
    let delegations = after.delegations.beyond(&before.delegations).map(Loosening::said);
    admins.chain(identity).chain(delegations).collect()
}
