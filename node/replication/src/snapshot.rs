//! Installs a snapshot received from the leader, working around a bug in openraft.

use openraft::alias::{SmSnapshotOf, VoteOf};
use openraft::errors::Fatal;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse};
use openraft::storage::RaftStateMachine;
use openraft::{Raft, RaftTypeConfig};

/// Installs `snapshot`. If the local log already has the snapshot's last entry, commits up to that entry instead.
///
/// A leader that missed acknowledgements may send a snapshot that ends inside the follower's log. openraft
/// 0.10.0-alpha.37 then moves its log cursor back, and applies nothing after the snapshot until another entry arrives.
/// Version 0.10.2 does not have this bug.
pub async fn install<C: RaftTypeConfig, SM: RaftStateMachine<C>>(
    raft: &Raft<C, SM>,
    vote: VoteOf<C>,
    snapshot: SmSnapshotOf<C, SM>,
) -> Result<SnapshotResponse<C>, Fatal<C>> {
    let probe = AppendEntriesRequest {
        vote: vote.clone(),
        prev_log_id: snapshot.meta.last_log_id.clone(),
        entries: Vec::new(),
        leader_commit: snapshot.meta.last_log_id.clone(),
    };
    if let Ok(AppendEntriesResponse::Success) = raft.append_entries(probe).await {
        return Ok(SnapshotResponse::new(vote));
    }
    raft.install_full_snapshot(vote, snapshot).await
}
