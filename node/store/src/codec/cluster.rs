//! Protobuf conversions for the cluster record, stamp keys and used nonces.

use confman_core::cluster::{ClusterRecord, FIRST_VERSION, StampKey};
use confman_core::identity::{Identity, VersionRules};
use confman_core::ids::{RequestId, Timestamp};

use super::document::{decode_json_list, decode_optional_json};
use super::field::{
    decode_optional_digest, decode_optional_u16, decode_time, encode_digest, parse_id, parse_optional_id,
};
use super::proto::{ClusterRecordBody, DocumentBody, NonceUseBody, StampKeyBody};
use super::{CodecError, Kind, Record};

impl Record for ClusterRecord {
    const KIND: Kind = Kind::ClusterRecord;
    type Body = ClusterRecordBody;

    fn to_body(&self) -> ClusterRecordBody {
        let Self {
            cluster_id,
            kubernetes_namespace,
            name,
            initialised_at,
            identity,
            recoveries,
            version,
            delegations,
            governance_stamp,
            governance_request,
            identity_set_at,
            initial_version,
            sweeps,
            layers_since,
            merged_since,
            time_resets,
            unprotected_paths,
        } = self;
        let kept_admins = &identity.rules.kept_admins;
        ClusterRecordBody {
            cluster_id: cluster_id.to_string(),
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            initialised_at: initialised_at.as_millis(),
            identity: (*identity != Identity::default()).then(|| DocumentBody::from_value(identity)),
            recoveries: recoveries.iter().map(DocumentBody::from_value).collect(),
            version: (*version != FIRST_VERSION).then(|| (*version).into()),
            delegations: (!delegations.is_empty()).then(|| DocumentBody::from_value(delegations)),
            governance_stamp: governance_stamp.map(encode_digest),
            governance_request: governance_request.as_ref().map(ToString::to_string),
            identity_set_at: identity_set_at.map(Timestamp::as_millis),
            initial_version: initial_version.map(u32::from),
            layers_since: *layers_since,
            merged_since: *merged_since,
            time_resets: (!time_resets.is_unused()).then(|| DocumentBody::from_value(time_resets)),
            sweeps: (!sweeps.is_unused()).then(|| DocumentBody::from_value(sweeps)),
            kept_admins: (!kept_admins.is_empty()).then(|| DocumentBody::from_value(kept_admins)),
            unprotected_paths: (!unprotected_paths.is_empty()).then(|| DocumentBody::from_value(unprotected_paths)),
        }
    }

    fn from_body(body: ClusterRecordBody) -> Result<Self, CodecError> {
        let version = decode_optional_u16(body.version, "cluster.version")?.unwrap_or(FIRST_VERSION);
        let mut identity: Identity =
            decode_optional_json(body.identity.as_ref(), "cluster.identity")?.unwrap_or_default();
        identity.rules = VersionRules {
            cluster_version: version,
            kept_admins: decode_optional_json(body.kept_admins.as_ref(), "cluster.keptAdmins")?.unwrap_or_default(),
        };
        Ok(Self {
            cluster_id: parse_id(&body.cluster_id, "cluster.clusterId")?,
            kubernetes_namespace: body.kubernetes_namespace,
            name: body.name,
            initialised_at: decode_time(body.initialised_at),
            identity,
            recoveries: decode_json_list(&body.recoveries, "cluster.recoveries")?,
            version,
            delegations: decode_optional_json(body.delegations.as_ref(), "cluster.delegations")?.unwrap_or_default(),
            governance_stamp: decode_optional_digest(body.governance_stamp.as_deref(), "cluster.governanceStamp")?,
            governance_request: parse_optional_id(body.governance_request.as_deref(), "cluster.governanceRequest")?,
            identity_set_at: body.identity_set_at.map(decode_time),
            initial_version: decode_optional_u16(body.initial_version, "cluster.initialVersion")?,
            layers_since: body.layers_since,
            merged_since: body.merged_since,
            time_resets: decode_optional_json(body.time_resets.as_ref(), "cluster.timeResets")?.unwrap_or_default(),
            sweeps: decode_optional_json(body.sweeps.as_ref(), "cluster.sweeps")?.unwrap_or_default(),
            unprotected_paths: decode_optional_json(body.unprotected_paths.as_ref(), "cluster.unprotectedPaths")?
                .unwrap_or_default(),
        })
    }

    /// The record needs the current cluster version, so an older binary cannot open an upgraded cluster's state or
    /// snapshots.
    fn min_cluster_version(&self) -> u16 {
        self.version
    }
}

impl Record for StampKey {
    const KIND: Kind = Kind::StampKey;
    type Body = StampKeyBody;

    fn to_body(&self) -> StampKeyBody {
        let Self {
            key_id,
            public_key,
            not_after,
        } = self;
        StampKeyBody {
            key_id: key_id.clone(),
            public_key: public_key.clone(),
            not_after: not_after.as_millis(),
        }
    }

    fn from_body(body: StampKeyBody) -> Result<Self, CodecError> {
        Ok(Self {
            key_id: body.key_id,
            public_key: body.public_key,
            not_after: decode_time(body.not_after),
        })
    }
}

/// Records which request used a stamp's nonce.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NonceUse {
    pub request_id: RequestId,
}

impl Record for NonceUse {
    const KIND: Kind = Kind::NonceUse;
    type Body = NonceUseBody;

    fn to_body(&self) -> NonceUseBody {
        let Self { request_id } = self;
        NonceUseBody {
            request_id: request_id.to_string(),
        }
    }

    fn from_body(body: NonceUseBody) -> Result<Self, CodecError> {
        let NonceUseBody { request_id } = body;
        Ok(Self {
            request_id: parse_id(&request_id, "nonce.requestId")?,
        })
    }
}
