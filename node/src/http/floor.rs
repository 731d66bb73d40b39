//! Closes the API of a node whose cluster version is below the floor, so that no handler needs to know older rules.

use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::RouteId;
use confman_store::StateReader;

use crate::raft::upgrade::is_below_floor;

/// Why such a node serves nothing, and what ends that.
pub(super) const REASON: &str = "the cluster version is too old for this release, and rises once every member runs it: \
    start or upgrade the other members, or remove one that is lost for good";

/// What an admin or the operator needs to complete the upgrade, also after a member was lost.
const OPEN_ROUTES: &[RouteId] = &[
    RouteId::Health,
    RouteId::Ready,
    RouteId::Metrics,
    RouteId::ClusterStatus,
    RouteId::InternalStatus,
    RouteId::ClusterStanding,
    RouteId::ChangeMembership,
    RouteId::ChangeMembers,
    RouteId::TransferLeader,
    RouteId::MoveLeader,
    RouteId::TakeBackup,
    RouteId::BeginBackup,
    RouteId::ListBackups,
];

pub(super) fn check_route(state: &StateReader, route: RouteId) -> Result<(), Problem> {
    if is_below_floor(state) && !OPEN_ROUTES.contains(&route) {
        return Err(Problem::new(ProblemType::NotInitialised, REASON));
    }
    Ok(())
}
