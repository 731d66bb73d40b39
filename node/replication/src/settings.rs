//! Builds the openraft configuration. `docs/adr/0011-elections.md` explains the timing.

use std::sync::Arc;

use openraft::{Config, ConfigError, SnapshotPolicy};

/// Timeout for sending a snapshot to a follower, in milliseconds. A large snapshot takes minutes over a slow link.
const SNAPSHOT_TIMEOUT_MS: u64 = 30 * 60 * 1000;

/// Heartbeat and election timing, in milliseconds. Determines how soon an unresponsive leader is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaftTiming {
    pub heartbeat: u64,
    /// Shortest election timeout; must be at least twice `heartbeat`. The longest timeout is 7/4 of this value.
    pub election_timeout: u64,
}

impl Default for RaftTiming {
    fn default() -> Self {
        Self {
            heartbeat: 150,
            election_timeout: 400,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// The election timeout is so short that one late heartbeat would trigger an election.
    #[error(
        "--election-timeout-milliseconds ({}) must be at least twice --heartbeat-milliseconds ({})",
        .0.election_timeout,
        .0.heartbeat
    )]
    Pace(RaftTiming),
    #[error(transparent)]
    Config(#[from] ConfigError),
}

/// Builds the openraft configuration. `keep_entries` log entries are retained behind a snapshot, so that a follower
/// that lags only slightly can catch up from the log.
pub fn raft_config(cluster_name: &str, keep_entries: u64, timing: RaftTiming) -> Result<Arc<Config>, SettingsError> {
    let RaftTiming {
        heartbeat,
        election_timeout,
    } = timing;
    if election_timeout < 2 * heartbeat {
        return Err(SettingsError::Pace(timing));
    }
    let max_timeout = election_timeout * 7 / 4;
    let config = Config {
        cluster_name: cluster_name.to_owned(),
        heartbeat_interval: heartbeat,
        // A follower that has acknowledged a message this recently gets no heartbeat. openraft requires both intervals
        // together to be shorter than the election timeout, which the check above ensures.
        heartbeat_min_interval: Some(heartbeat * 2 / 3),
        // A follower waits for the leader's lease (the maximum timeout) and then for its own election timeout. By
        // default it starts an election after 1.1 to 1.4 s without a heartbeat.
        election_timeout_min: election_timeout,
        election_timeout_max: max_timeout,
        // Pre-vote keeps a member that returns from a partition from deposing the leader.
        enable_pre_vote: Some(true),
        // A restarted leader must win an election again, instead of resuming its term.
        enable_leader_restore: Some(false),
        // A leader that has lost its quorum sends nothing for this long at a time, so that the others can elect a new
        // one. It must be at least twice the longest election timeout.
        quorum_loss_probe_interval: Some(4000.max(2 * max_timeout)),
        // The node triggers snapshots itself, by the size of the log in bytes (`node/src/raft/snapshots.rs`).
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: keep_entries,
        install_snapshot_timeout: SNAPSHOT_TIMEOUT_MS,
        max_payload_entries: 1024,
        // A write never waits for others to fill its batch.
        api_batch_linger_ms: Some(0),
        // A follower's log must never go back. A node that loses its volume joins as a new member instead.
        allow_log_reversion: None,
        backoff: Some("100ms 200ms ...2s".to_owned()),
        ..Config::default()
    };
    Ok(Arc::new(config.validate()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn election_timeout_below_two_heartbeats_is_rejected() {
        let with = |heartbeat, election_timeout| {
            let timing = RaftTiming {
                heartbeat,
                election_timeout,
            };
            raft_config("test", 0, timing)
        };
        for (heartbeat, election_timeout) in [(150, 400), (50, 100), (1000, 2000), (1000, 10_000)] {
            let result = with(heartbeat, election_timeout);
            assert!(result.is_ok(), "{heartbeat} {election_timeout}");
        }
        let result = with(300, 599).map(drop).map_err(|error| error.to_string());
        let expected = "--election-timeout-milliseconds (599) must be at least twice --heartbeat-milliseconds (300)";
        assert_eq!(result, Err(expected.to_owned()));
    }
}
