//! Protobuf conversions for stamps: the statement, the signing key's ID and the signature.

use confman_core::publish_request::Decision;
use confman_core::stamp::{
    GovernanceStatement, RequesterStatement, ReviewStatement, Signed, StampKeyStatement, StampedUser,
};

use super::field::{
    Tagged, decode_digest, decode_optional_digest, decode_time, encode_digest, parse_id, required, tags,
};
use super::proto::{SignedGovernanceBody, SignedRequesterBody, SignedReviewBody, SignedStampKeyBody, StampedUserBody};
use super::{CodecError, Record};

tags!(Decision, "decision": Approve = 1, Reject = 2, Withdraw = 3, Publish = 4, Undo = 5);

impl From<&StampedUser> for StampedUserBody {
    fn from(user: &StampedUser) -> Self {
        let StampedUser { username, uid, groups } = user;
        Self {
            username: username.clone(),
            uid: uid.clone(),
            groups: groups.clone(),
        }
    }
}

impl From<StampedUserBody> for StampedUser {
    fn from(body: StampedUserBody) -> Self {
        let StampedUserBody { username, uid, groups } = body;
        Self { username, uid, groups }
    }
}

impl From<&Signed<RequesterStatement>> for SignedRequesterBody {
    fn from(signed: &Signed<RequesterStatement>) -> Self {
        let Signed {
            statement,
            key_id,
            signature,
        } = signed;
        let RequesterStatement {
            cluster_id,
            kubernetes_namespace,
            name,
            spec_digest,
            user,
            nonce,
            time,
        } = statement;
        Self {
            key_id: key_id.clone(),
            signature: signature.clone(),
            cluster_id: cluster_id.to_string(),
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            spec_digest: encode_digest(*spec_digest),
            user: Some(user.into()),
            nonce: nonce.clone(),
            time: time.as_millis(),
        }
    }
}

impl TryFrom<SignedRequesterBody> for Signed<RequesterStatement> {
    type Error = CodecError;
    fn try_from(body: SignedRequesterBody) -> Result<Self, CodecError> {
        Ok(Self {
            statement: RequesterStatement {
                cluster_id: parse_id(&body.cluster_id, "requester.clusterId")?,
                kubernetes_namespace: body.kubernetes_namespace,
                name: body.name,
                spec_digest: decode_digest(&body.spec_digest, "requester.specDigest")?,
                user: required(body.user, "requester.user")?.into(),
                nonce: body.nonce,
                time: decode_time(body.time),
            },
            key_id: body.key_id,
            signature: body.signature,
        })
    }
}

impl From<&Signed<ReviewStatement>> for SignedReviewBody {
    fn from(signed: &Signed<ReviewStatement>) -> Self {
        let Signed {
            statement,
            key_id,
            signature,
        } = signed;
        let ReviewStatement {
            cluster_id,
            object_uid,
            requester,
            digest,
            user,
            decision,
            comment,
            time,
        } = statement;
        Self {
            key_id: key_id.clone(),
            signature: signature.clone(),
            cluster_id: cluster_id.to_string(),
            object_uid: object_uid.clone(),
            requester: requester.clone(),
            digest: encode_digest(*digest),
            user: Some(user.into()),
            decision: decision.tag(),
            comment: comment.clone(),
            time: time.as_millis(),
        }
    }
}

impl TryFrom<SignedReviewBody> for Signed<ReviewStatement> {
    type Error = CodecError;
    fn try_from(body: SignedReviewBody) -> Result<Self, CodecError> {
        Ok(Self {
            statement: ReviewStatement {
                cluster_id: parse_id(&body.cluster_id, "review.clusterId")?,
                object_uid: body.object_uid,
                requester: body.requester,
                digest: decode_digest(&body.digest, "review.digest")?,
                user: required(body.user, "review.user")?.into(),
                decision: Decision::from_tag(body.decision)?,
                comment: body.comment,
                time: decode_time(body.time),
            },
            key_id: body.key_id,
            signature: body.signature,
        })
    }
}

impl From<&Signed<GovernanceStatement>> for SignedGovernanceBody {
    fn from(signed: &Signed<GovernanceStatement>) -> Self {
        let Signed {
            statement,
            key_id,
            signature,
        } = signed;
        let GovernanceStatement {
            cluster_id,
            kubernetes_namespace,
            name,
            path,
            governance_digest,
            previous,
            user,
            time,
        } = statement;
        Self {
            key_id: key_id.clone(),
            signature: signature.clone(),
            cluster_id: cluster_id.to_string(),
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            path: path.to_string(),
            governance_digest: encode_digest(*governance_digest),
            previous: previous.map(encode_digest),
            user: Some(user.into()),
            time: time.as_millis(),
        }
    }
}

impl TryFrom<SignedGovernanceBody> for Signed<GovernanceStatement> {
    type Error = CodecError;
    fn try_from(body: SignedGovernanceBody) -> Result<Self, CodecError> {
        Ok(Self {
            statement: GovernanceStatement {
                cluster_id: parse_id(&body.cluster_id, "governance.clusterId")?,
                kubernetes_namespace: body.kubernetes_namespace,
                name: body.name,
                path: parse_id(&body.path, "governance.path")?,
                governance_digest: decode_digest(&body.governance_digest, "governance.governanceDigest")?,
                previous: decode_optional_digest(body.previous.as_deref(), "governance.previous")?,
                user: required(body.user, "governance.user")?.into(),
                time: decode_time(body.time),
            },
            key_id: body.key_id,
            signature: body.signature,
        })
    }
}

impl From<&Signed<StampKeyStatement>> for SignedStampKeyBody {
    fn from(signed: &Signed<StampKeyStatement>) -> Self {
        let Signed {
            statement,
            key_id,
            signature,
        } = signed;
        let StampKeyStatement { cluster_id, key } = statement;
        Self {
            key_id: key_id.clone(),
            signature: signature.clone(),
            cluster_id: cluster_id.to_string(),
            key: Some(key.to_body()),
        }
    }
}

impl TryFrom<SignedStampKeyBody> for Signed<StampKeyStatement> {
    type Error = CodecError;
    fn try_from(body: SignedStampKeyBody) -> Result<Self, CodecError> {
        Ok(Self {
            statement: StampKeyStatement {
                cluster_id: parse_id(&body.cluster_id, "stampKey.clusterId")?,
                key: Record::from_body(required(body.key, "stampKey.key")?)?,
            },
            key_id: body.key_id,
            signature: body.signature,
        })
    }
}
