//! Finds out whether the other members have a leader, from a node's start until it has caught up.
//!
//! The leader may need long to reach a restarted pod. Such a node must not mistake the silence for a lost quorum, in
//! which it would become ready with old values and let a drain evict the next pod.

use std::time::Duration;

use confman_store::Member;
use confman_store::types::NodeId;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::{Reader, remote_read_index};
use crate::raft::peers::Peers;
use crate::raft::report::request_report;
use crate::raft::wire::ReportRequest;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a leader's confirmation counts. It spans an election among the other members.
const CONFIRMATION_LIFETIME: Duration = Duration::from_secs(10);

/// What the other members have told this node since it started.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PeerLeader {
    NotAskedYet,
    /// No member has a leader, or this node has caught up.
    NoneAhead,
    /// A leader has committed `index`.
    Confirmed {
        index: u64,
        at: Instant,
    },
}

impl PeerLeader {
    /// The log index that this node must reach before it serves.
    pub(super) fn required_index(self) -> Option<u64> {
        match self {
            Self::Confirmed { index, at } if at.elapsed() < CONFIRMATION_LIFETIME => Some(index),
            Self::NotAskedYet | Self::NoneAhead | Self::Confirmed { .. } => None,
        }
    }
}

/// Asks every other member at least once, as the call also tells it this node's IP address.
pub(super) async fn ask_until_caught_up(reader: Reader, peers: Peers, answer: watch::Sender<PeerLeader>) {
    loop {
        let membership = reader.raft.server_metrics().borrow_watched().membership_config.clone();
        let mut calls = FuturesUnordered::new();
        for (id, member) in membership.nodes().filter(|(id, _)| *id != reader.raft.node_id()) {
            calls.push(ask(&peers, *id, member));
        }
        while let Some(index) = calls.next().await {
            if let Some(index) = index {
                let at = Instant::now();
                answer.send_replace(PeerLeader::Confirmed { index, at });
            }
        }
        let is_caught_up = reader.state_age().is_some();
        if is_caught_up || *answer.borrow() == PeerLeader::NotAskedYet {
            answer.send_replace(PeerLeader::NoneAhead);
        }
        if is_caught_up {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns a committed index if the member leads a quorum, or follows a leader that this node may be unable to reach.
async fn ask(peers: &Peers, id: NodeId, member: &Member) -> Option<u64> {
    if let Some(index) = remote_read_index(peers, id, member).await {
        return Some(index);
    }
    let report = request_report(peers.clients_for(id, member)?.control, ReportRequest::default()).await?;
    report.is_following.then_some(report.last_applied_index)
}
