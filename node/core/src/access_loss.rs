//! Finds who loses access to a namespace when its settings change.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Role;
use crate::cluster::ClusterRecord;
use crate::ids::Timestamp;
use crate::namespace::{ConfigNamespace, NamespaceSettings, RoleClock, iter_lineage, strongest_role};
use crate::principal::{Actor, Principal};
use crate::secret_access::may_read_secrets;

/// What someone may do in a namespace, through its own roles and inherited ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Access {
    pub role: Option<Role>,
    pub reads_secrets: bool,
}

impl Access {
    fn lacks_part_of(self, other: Self) -> bool {
        self.role < other.role || (other.reads_secrets && !self.reads_secrets)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessLoss {
    pub subject: Principal,
    pub before: Access,
    pub after: Access,
}

/// Lists who would lose access at `time` if the first namespace of `lineage` had `settings`.
///
/// Only the groups of `caller` are known. Anyone else may keep through a group what they lose by name.
pub fn find_access_losses(
    cluster: &ClusterRecord,
    lineage: &[Arc<ConfigNamespace>],
    settings: &NamespaceSettings,
    caller: &Actor,
    time: Timestamp,
) -> Vec<AccessLoss> {
    let judged = lineage.iter().map(|it| Arc::clone(it).judged_by(RoleClock::Log(time)));
    let before: Vec<_> = judged.collect();
    let mut after = before.clone();
    if let Some(changed) = after.first_mut().map(Arc::make_mut) {
        changed.settings = settings.clone();
        changed.role_clock = RoleClock::Log(time);
    }

    let named = iter_lineage(lineage).flat_map(|it| it.settings.governance.subjects());
    let others: BTreeSet<&Principal> = named.filter(|subject| **subject != caller.principal).collect();
    let actors = std::iter::once(caller.clone()).chain(others.into_iter().cloned().map(Actor::new));
    let compared = actors.map(|actor| AccessLoss {
        before: access_of(cluster, &before, &actor),
        after: access_of(cluster, &after, &actor),
        subject: actor.principal,
    });
    compared.filter(|it| it.after.lacks_part_of(it.before)).collect()
}

fn access_of(cluster: &ClusterRecord, lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> Access {
    Access {
        role: strongest_role(iter_lineage(lineage), actor),
        reads_secrets: may_read_secrets(cluster, iter_lineage(lineage), actor, actor),
    }
}
