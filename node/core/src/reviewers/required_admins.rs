//! The admins who must be among the approvers of a governance change, or of a final value that overrides a descendant's.
//!
//! Such a request needs an admin of the namespace and one of its parent, who may be the same person.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Approvals, eligible_subjects, is_submitted_by_machine, native_candidates, parent_lineage};
use crate::access::Action;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal};
use crate::publish_request::{PublishRequest, Subject};

/// Approvals by admins that a request still needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedAdmins {
    pub namespace: NamespacePath,
    pub count: u8,
    /// The admins who have approved so far.
    pub approvers: Vec<Principal>,
    /// The admins who may approve, including those who have.
    pub subjects: BTreeSet<Principal>,
}

/// `count` approvals by people who are admins of either lineage.
struct Requirement<'l> {
    lineages: [&'l [Arc<ConfigNamespace>]; 2],
    count: u8,
}

impl<'l> Requirement<'l> {
    fn one_admin_of(lineage: &'l [Arc<ConfigNamespace>]) -> Self {
        Self {
            lineages: [lineage, &[]],
            count: 1,
        }
    }

    fn accepts(&self, actor: &Actor) -> bool {
        self.lineages
            .iter()
            .any(|lineage| is_authorized(iter_lineage(lineage), actor, Action::Govern))
    }

    fn approvers(&self, request: &PublishRequest, identity: &Identity) -> Vec<Principal> {
        native_candidates(request, identity)
            .count(&|actor| self.accepts(actor))
            .0
    }
}

/// Lists the parent's requirement first, since its admins usually meet the others too.
fn requirements<'l>(
    request: &PublishRequest,
    lineage: &'l [Arc<ConfigNamespace>],
    identity: &Identity,
) -> Vec<Requirement<'l>> {
    let is_governance = matches!(request.subject, Subject::Governance(_));
    // The owner governs alone, and needs approvals only for the values that a recursive deletion ends.
    let is_by_owner = request.subtree().is_some() && identity.is_owner(&request.requested_by);
    if is_by_owner || !(is_governance || request.needs_admin()) {
        return Vec::new();
    }

    let above = parent_lineage(lineage).unwrap_or(lineage);
    let mut found = vec![Requirement::one_admin_of(above), Requirement::one_admin_of(lineage)];
    // Publishers may give the extra approvals of a governance change that alters values. Admins must still give those
    // that every governance change needs: one, or two if a machine submitted the request.
    if is_governance && request.needs_admin() {
        found.push(Requirement {
            lineages: [lineage, above],
            count: 1 + u8::from(is_submitted_by_machine(request, identity)),
        });
    }
    found
}

pub(super) fn have_approved(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    requirements(request, lineage, identity)
        .iter()
        .all(|required| required.approvers(request, identity).len() >= usize::from(required.count))
}

/// The admins whom `request` still needs, as far as its `approvals` do not tell. A requirement is left out if whoever
/// can give an approval that is missing anyway would also meet it.
pub fn awaited_admins(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    approvals: &Approvals,
) -> Vec<AwaitedAdmins> {
    if approvals.has_all_sides || request.awaits_new_admins() {
        return Vec::new();
    }

    // Each entry is a number of missing approvals, and who can give them.
    let eligible = eligible_subjects(request, lineage, identity);
    let mut known = vec![(
        usize::from(approvals.required).saturating_sub(approvals.approvers.len()),
        &eligible - &approvals.persons,
    )];
    let for_people = approvals.unmet_rules.iter().filter(|it| !it.required.rule.machines);
    known.extend(for_people.map(|unmet| (1, &unmet.required.rule.subjects & &eligible)));

    let mut awaited = Vec::new();
    for required in requirements(request, lineage, identity) {
        let approvers = required.approvers(request, identity);
        let missing = usize::from(required.count).saturating_sub(approvers.len());
        let is_admin = |subject: &&Principal| required.accepts(&Actor::new((*subject).clone()));
        let subjects: BTreeSet<Principal> = eligible.iter().filter(is_admin).cloned().collect();
        let is_implied = known
            .iter()
            .any(|(count, givers)| *count >= missing && givers.is_subset(&subjects));
        if missing > 0
            && !is_implied
            && let Some(namespace) = required.lineages[0].first()
        {
            known.push((missing, subjects.clone()));
            awaited.push(AwaitedAdmins {
                namespace: namespace.path.clone(),
                count: required.count,
                approvers,
                subjects,
            });
        }
    }
    awaited
}
