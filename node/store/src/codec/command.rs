//! Protobuf conversions for commands that have their own protobuf message, rather than being embedded as JSON.

use confman_core::identity::Identity;
use confman_core::ids::Period;
use confman_core::proposal::{
    AuthenticatedReview, DeclareNamespace, InitialiseCluster, ReleaseNamespace, Review, ReviewRequest, SubmitRequest,
    WithdrawCause, WithdrawRequest,
};

use super::document::decode_optional_json;
use super::field::{
    decode_digest, decode_optional, decode_optional_u16, decode_repeated, parse_id, required, unknown_variant_error,
};
use super::proto::{
    AuthenticatedReviewBody, DeclareNamespaceBody, DocumentBody, InitialiseClusterBody, ReleaseNamespaceBody,
    ReviewRequestBody, SignedRequesterBody, SignedReviewBody, SubmitRequestBody, WithdrawRequestBody,
};
use super::publish_request::spec_body;
use super::verdict::verdict_body;
use super::writer::{Encode, fields};
use super::{CodecError, Record};

impl From<&InitialiseCluster> for InitialiseClusterBody {
    fn from(command: &InitialiseCluster) -> Self {
        let InitialiseCluster {
            cluster_id,
            kubernetes_namespace,
            name,
            root_admins,
            workflow,
            history_retention,
            stamp_key,
            identity,
            delegations,
            initial_version,
        } = command;
        Self {
            cluster_id: cluster_id.to_string(),
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            root_admins: root_admins.iter().map(Into::into).collect(),
            workflow: Some((*workflow).into()),
            stamp_key: stamp_key.as_ref().map(Record::to_body),
            identity: (*identity != Identity::default()).then(|| DocumentBody::from_value(identity)),
            delegations: (!delegations.is_empty()).then(|| DocumentBody::from_value(delegations)),
            history_retention: history_retention.map(Into::into),
            initial_version: initial_version.map(u32::from),
        }
    }
}

impl TryFrom<InitialiseClusterBody> for InitialiseCluster {
    type Error = CodecError;
    fn try_from(body: InitialiseClusterBody) -> Result<Self, CodecError> {
        Ok(Self {
            cluster_id: parse_id(&body.cluster_id, "initialise.clusterId")?,
            kubernetes_namespace: body.kubernetes_namespace,
            name: body.name,
            root_admins: decode_repeated(body.root_admins)?,
            workflow: required(body.workflow, "initialise.workflow")?.try_into()?,
            history_retention: body.history_retention.map(Into::into),
            stamp_key: body.stamp_key.map(Record::from_body).transpose()?,
            identity: decode_optional_json(body.identity.as_ref(), "initialise.identity")?.unwrap_or_default(),
            delegations: decode_optional_json(body.delegations.as_ref(), "initialise.delegations")?.unwrap_or_default(),
            initial_version: decode_optional_u16(body.initial_version, "initialise.initialVersion")?,
        })
    }
}

impl From<&DeclareNamespace> for DeclareNamespaceBody {
    fn from(command: &DeclareNamespace) -> Self {
        let DeclareNamespace {
            claim,
            path,
            settings,
            governance,
        } = command;
        Self {
            claim: Some(claim.into()),
            path: path.to_string(),
            settings: Some(settings.into()),
            governance: Some(governance.into()),
        }
    }
}

impl TryFrom<DeclareNamespaceBody> for DeclareNamespace {
    type Error = CodecError;
    fn try_from(body: DeclareNamespaceBody) -> Result<Self, CodecError> {
        Ok(Self {
            claim: required(body.claim, "declare.claim")?.into(),
            path: parse_id(&body.path, "declare.path")?,
            settings: required(body.settings, "declare.settings")?.try_into()?,
            governance: required(body.governance, "declare.governance")?.try_into()?,
        })
    }
}

impl From<&ReleaseNamespace> for ReleaseNamespaceBody {
    fn from(command: &ReleaseNamespace) -> Self {
        let ReleaseNamespace { path, claim, grace } = command;
        Self {
            path: path.to_string(),
            claim: Some(claim.into()),
            grace_seconds: grace.map(Period::as_secs),
        }
    }
}

impl TryFrom<ReleaseNamespaceBody> for ReleaseNamespace {
    type Error = CodecError;
    fn try_from(body: ReleaseNamespaceBody) -> Result<Self, CodecError> {
        Ok(Self {
            path: parse_id(&body.path, "release.path")?,
            claim: required(body.claim, "release.claim")?.into(),
            grace: body.grace_seconds.map(Period::from_secs),
        })
    }
}

pub(super) fn submit_body(command: &SubmitRequest) -> impl Encode {
    let SubmitRequest {
        request_id,
        spec,
        requester,
        verdict,
    } = command;
    let (spec, requester) = (spec_body(spec), SignedRequesterBody::from(requester));
    let verdict = verdict.as_ref().map(verdict_body);
    fields(move |out| {
        out.text(1, request_id.as_str());
        out.message(2, &spec);
        out.message(3, &requester);
        out.optional_message(4, verdict.as_ref());
    })
}

impl TryFrom<SubmitRequestBody> for SubmitRequest {
    type Error = CodecError;
    fn try_from(body: SubmitRequestBody) -> Result<Self, CodecError> {
        Ok(Self {
            request_id: parse_id(&body.request_id, "submit.requestId")?,
            spec: required(body.spec, "submit.spec")?.try_into()?,
            requester: required(body.requester, "submit.requester")?.try_into()?,
            verdict: decode_optional(body.verdict)?,
        })
    }
}

fn authenticated_review_body(review: &AuthenticatedReview) -> impl Encode {
    let AuthenticatedReview {
        actor,
        digest,
        comment,
        is_kubernetes_login,
    } = review;
    fields(move |out| {
        out.actor(1, actor);
        out.digest(2, *digest);
        out.optional_text(3, comment.as_deref());
        out.number(4, *is_kubernetes_login);
    })
}

impl TryFrom<AuthenticatedReviewBody> for AuthenticatedReview {
    type Error = CodecError;
    fn try_from(body: AuthenticatedReviewBody) -> Result<Self, CodecError> {
        Ok(Self {
            actor: required(body.actor, "review.actor")?.try_into()?,
            digest: decode_digest(&body.digest, "review.digest")?,
            comment: body.comment,
            is_kubernetes_login: body.is_kubernetes_login,
        })
    }
}

pub(super) fn review_body(command: &ReviewRequest) -> impl Encode {
    let ReviewRequest {
        request_id,
        review,
        verdict,
    } = command;
    let (stamped, authenticated) = match review {
        Review::Stamped(signed) => (Some(SignedReviewBody::from(&**signed)), None),
        Review::Authenticated(review) => (None, Some(authenticated_review_body(review))),
    };
    let verdict = verdict.as_ref().map(verdict_body);
    fields(move |out| {
        out.text(1, request_id.as_str());
        out.optional_message(2, stamped.as_ref());
        out.optional_message(3, authenticated.as_ref());
        out.optional_message(4, verdict.as_ref());
    })
}

impl TryFrom<ReviewRequestBody> for ReviewRequest {
    type Error = CodecError;
    fn try_from(body: ReviewRequestBody) -> Result<Self, CodecError> {
        let review = match (body.stamped, body.authenticated) {
            (Some(signed), None) => Review::Stamped(Box::new(signed.try_into()?)),
            (None, Some(review)) => Review::Authenticated(review.try_into()?),
            (Some(_), Some(_)) | (None, None) => return Err(unknown_variant_error("kind of a review", 0)),
        };
        Ok(Self {
            request_id: parse_id(&body.request_id, "review.requestId")?,
            review,
            verdict: decode_optional(body.verdict)?,
        })
    }
}

pub(super) fn withdrawal_body(command: &WithdrawRequest) -> impl Encode {
    let WithdrawRequest { request_id, cause } = command;
    let (by_requester, by_actor, object_deleted) = match cause {
        WithdrawCause::ByRequester(review) => (Some(SignedReviewBody::from(&**review)), None, false),
        WithdrawCause::ByActor(review) => (None, Some(authenticated_review_body(review)), false),
        WithdrawCause::ObjectDeleted => (None, None, true),
    };
    fields(move |out| {
        out.text(1, request_id.as_str());
        out.optional_message(2, by_requester.as_ref());
        out.number(3, object_deleted);
        out.optional_message(4, by_actor.as_ref());
    })
}

impl TryFrom<WithdrawRequestBody> for WithdrawRequest {
    type Error = CodecError;
    fn try_from(body: WithdrawRequestBody) -> Result<Self, CodecError> {
        let cause = match (body.by_requester, body.by_actor, body.object_deleted) {
            (Some(review), None, false) => WithdrawCause::ByRequester(Box::new(review.try_into()?)),
            (None, Some(review), false) => WithdrawCause::ByActor(review.try_into()?),
            (None, None, true) => WithdrawCause::ObjectDeleted,
            (_, _, _) => return Err(unknown_variant_error("cause of a withdrawal", 0)),
        };
        Ok(Self {
            request_id: parse_id(&body.request_id, "withdraw.requestId")?,
            cause,
        })
    }
}
