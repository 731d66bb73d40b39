//! Client methods for cluster administration: status, membership, leadership, snapshots, backups and stamp keys.

use confman_core::cluster::StampKey;
use confman_core::ids::Timestamp;
use reqwest::Method;

use super::{Client, ClientError, GovernedResult};
use crate::cluster::{
    BackupView, BackupsView, ClusterStatusView, LeaderView, MembershipBody, MembershipView, SnapshotView,
    StampKeysView, TimeResetBody, TimeResetView, TransferBody,
};

impl Client {
    /// Returns the status of every cluster member.
    pub async fn get_cluster_status(&self) -> Result<ClusterStatusView, ClientError> {
        self.get("/api/v1/admin/status".to_owned()).await
    }

    /// Adds the node at `address` (`host:port`), which must have been started for this cluster with an empty volume.
    /// Repeating the request reports its progress.
    pub async fn add_member(&self, address: &str) -> Result<MembershipView, ClientError> {
        self.change_membership(MembershipBody {
            add: Some(address.to_owned()),
            remove: None,
        })
        .await
    }

    /// Removes a node from the cluster.
    pub async fn remove_member(&self, node_id: &str) -> Result<MembershipView, ClientError> {
        self.change_membership(MembershipBody {
            add: None,
            remove: Some(node_id.to_owned()),
        })
        .await
    }

    async fn change_membership(&self, body: MembershipBody) -> Result<MembershipView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/admin/membership".to_owned(), &body)?;
        self.send_write(&request).await
    }

    /// Transfers leadership to the voter with the ID `to`, or by default to the most up-to-date voter.
    pub async fn transfer_leader(&self, to: Option<&str>) -> Result<LeaderView, ClientError> {
        let body = TransferBody {
            to: to.map(str::to_owned),
        };
        let request = self.json_request(Method::POST, "/api/v1/admin/transfer-leader".to_owned(), &body)?;
        self.send_write(&request).await
    }

    /// Asks to set the log's time back to the leader's clock, which the caller's current `time` must confirm.
    pub async fn reset_time(&self, time: Timestamp) -> Result<TimeResetView, ClientError> {
        let request = self.json_request(
            Method::POST,
            "/api/v1/admin/reset-time".to_owned(),
            &TimeResetBody { time },
        )?;
        self.send_write(&request).await
    }

    /// Takes a snapshot on the responding node.
    pub async fn take_snapshot(&self) -> Result<SnapshotView, ClientError> {
        let request = self.write_request(Method::POST, "/api/v1/admin/snapshot".to_owned());
        self.send_write(&request).await
    }

    /// Takes a backup from the responding node.
    pub async fn take_backup(&self) -> Result<BackupView, ClientError> {
        let request = self.write_request(Method::POST, "/api/v1/admin/backup".to_owned());
        self.send_write(&request).await
    }

    /// Lists the cluster's complete backups, oldest first.
    pub async fn list_backups(&self) -> Result<BackupsView, ClientError> {
        self.get(self.read_query().into_path("/api/v1/admin/backups")).await
    }

    /// Lists the public keys that verify admission's stamps.
    pub async fn list_stamp_keys(&self) -> Result<StampKeysView, ClientError> {
        self.get(self.read_query().into_path("/api/v1/admin/stamp-keys")).await
    }

    /// Submits a new stamp key without a signature from a current key. Another admin must approve the addition.
    pub async fn add_stamp_key(&self, key: &StampKey) -> Result<GovernedResult<StampKey>, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/admin/stamp-keys".to_owned(), key)?;
        self.send_governed(&request).await
    }
}
