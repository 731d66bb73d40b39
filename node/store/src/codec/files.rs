//! Protobuf conversions for the identity file and the snapshot manifest.

use super::field::{parse_optional_id, required};
use super::proto::{IdentityBody, SnapshotFileBody, SnapshotManifestBody};
use super::{AppliedRow, CodecError, Kind, Record};
use crate::model::{NodeIdentity, SnapshotFile, SnapshotManifest, SnapshotMeta};

impl Record for NodeIdentity {
    const KIND: Kind = Kind::Identity;
    type Body = IdentityBody;

    fn to_body(&self) -> IdentityBody {
        let Self {
            node_id,
            incarnation,
            cluster_id,
        } = self;
        IdentityBody {
            node_id: *node_id,
            incarnation: *incarnation,
            cluster_id: cluster_id.as_ref().map(ToString::to_string),
        }
    }

    fn from_body(body: IdentityBody) -> Result<Self, CodecError> {
        Ok(Self {
            node_id: body.node_id,
            incarnation: body.incarnation,
            cluster_id: parse_optional_id(body.cluster_id.as_deref(), "identity.clusterId")?,
        })
    }
}

impl Record for SnapshotManifest {
    const KIND: Kind = Kind::SnapshotManifest;
    type Body = SnapshotManifestBody;

    fn to_body(&self) -> SnapshotManifestBody {
        let Self { meta, files } = self;
        let SnapshotMeta {
            last_log_id,
            last_membership,
        } = meta;
        let applied = AppliedRow {
            last_applied: *last_log_id,
            membership: last_membership.clone(),
            ..AppliedRow::default()
        };
        let files = files
            .iter()
            .map(|SnapshotFile { name, length, crc32c }| SnapshotFileBody {
                name: name.clone(),
                length: *length,
                crc32c: *crc32c,
            });
        SnapshotManifestBody {
            applied: Some(applied.to_body()),
            files: files.collect(),
        }
    }

    fn from_body(body: SnapshotManifestBody) -> Result<Self, CodecError> {
        let SnapshotManifestBody { applied, files } = body;
        let applied = AppliedRow::from_body(required(applied, "snapshot.applied")?)?;
        let files = files
            .into_iter()
            .map(|SnapshotFileBody { name, length, crc32c }| SnapshotFile { name, length, crc32c });
        Ok(Self {
            meta: SnapshotMeta {
                last_log_id: applied.last_applied,
                last_membership: applied.membership,
            },
            files: files.collect(),
        })
    }
}
