//! Protobuf conversions for audit events and the head of the audit chain.

use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditHead, AuditResource, AuditWorkflow};
use confman_core::publish_request::{Operation, RequestState};

use super::document::decode_optional_json;
use super::field::{
    Tagged, decode_digest, decode_optional, decode_optional_digest, decode_repeated, decode_time, decode_u8,
    encode_digest, parse_id, parse_optional_id, required, tags,
};
use super::proto::{
    AuditActorBody, AuditChangeBody, AuditEventBody, AuditHeadBody, AuditResourceBody, AuditWorkflowBody, DocumentBody,
    TermsBody,
};
use super::{CodecError, Kind, Record};

tags!(
    AuditAction, "audit action":
    ClusterInitialised = 1, StampKeyRegistered = 2, NamespaceCreated = 3, NamespaceUpdated = 4, NamespaceReleased = 5,
    RequestSubmitted = 6, RequestApproved = 7, RequestRejected = 8, RequestWithdrawn = 9, RequestSuperseded = 10,
    ConfigPublished = 11, ConfigUnreviewed = 12, ConfigRolledBack = 13, DraftUpdated = 14, DraftDeleted = 15,
    NamespaceDeleted = 16, EntryDescribed = 17, SchemaStored = 18, IdentityUpdated = 19, ApiKeyIssued = 20,
    ApiKeyRevoked = 21, RotationDue = 22, ClusterRecovered = 23, ClusterGoverned = 24, RequestCommented = 25; Unknown
);

impl From<&AuditActor> for AuditActorBody {
    fn from(actor: &AuditActor) -> Self {
        let AuditActor {
            principal,
            login,
            groups,
            stamp_key_id,
            ip,
        } = actor;
        Self {
            principal: Some(principal.into()),
            ip: ip.clone(),
            groups: groups.iter().map(Into::into).collect(),
            stamp_key_id: stamp_key_id.clone(),
            login: login.as_ref().map(Into::into),
        }
    }
}

impl TryFrom<AuditActorBody> for AuditActor {
    type Error = CodecError;
    fn try_from(body: AuditActorBody) -> Result<Self, CodecError> {
        Ok(Self {
            principal: required(body.principal, "event.actor.principal")?.try_into()?,
            login: decode_optional(body.login)?,
            groups: decode_repeated(body.groups)?,
            stamp_key_id: body.stamp_key_id,
            ip: body.ip,
        })
    }
}

impl From<&AuditResource> for AuditResourceBody {
    fn from(resource: &AuditResource) -> Self {
        let AuditResource { namespace, key } = resource;
        Self {
            namespace: namespace.to_string(),
            key: key.as_ref().map(ToString::to_string),
        }
    }
}

impl TryFrom<AuditResourceBody> for AuditResource {
    type Error = CodecError;
    fn try_from(body: AuditResourceBody) -> Result<Self, CodecError> {
        Ok(Self {
            namespace: parse_id(&body.namespace, "event.resource.namespace")?,
            key: parse_optional_id(body.key.as_deref(), "event.resource.key")?,
        })
    }
}

impl From<&AuditChange> for AuditChangeBody {
    fn from(change: &AuditChange) -> Self {
        let AuditChange {
            previous_version,
            new_version,
            previous_digest,
            new_digest,
            rests_on,
            undoes,
        } = change;
        Self {
            previous_version: *previous_version,
            new_version: *new_version,
            previous_digest: previous_digest.map(encode_digest),
            new_digest: new_digest.map(encode_digest),
            rests_on: *rests_on,
            undoes: *undoes,
        }
    }
}

impl TryFrom<AuditChangeBody> for AuditChange {
    type Error = CodecError;
    fn try_from(body: AuditChangeBody) -> Result<Self, CodecError> {
        Ok(Self {
            previous_version: body.previous_version,
            new_version: body.new_version,
            previous_digest: decode_optional_digest(body.previous_digest.as_deref(), "event.change.previousDigest")?,
            new_digest: decode_optional_digest(body.new_digest.as_deref(), "event.change.newDigest")?,
            rests_on: body.rests_on,
            undoes: body.undoes,
        })
    }
}

impl From<&AuditWorkflow> for AuditWorkflowBody {
    fn from(workflow: &AuditWorkflow) -> Self {
        let AuditWorkflow {
            request_id,
            state,
            digest,
            operation,
            base_version,
            to_version,
            required_approvals,
            contributors,
            set_size,
            set_position,
            options,
            pull_request,
        } = workflow;
        Self {
            request_id: request_id.to_string(),
            state: state.tag(),
            digest: encode_digest(*digest),
            operation: operation.map(Tagged::tag),
            base_version: *base_version,
            required_approvals: required_approvals.map(u32::from),
            contributors: contributors.iter().map(Into::into).collect(),
            to_version: *to_version,
            set_size: *set_size,
            set_position: *set_position,
            terms: TermsBody::from_options(*options),
            pull_request: pull_request.as_ref().map(DocumentBody::from_value),
        }
    }
}

impl TryFrom<AuditWorkflowBody> for AuditWorkflow {
    type Error = CodecError;
    fn try_from(body: AuditWorkflowBody) -> Result<Self, CodecError> {
        Ok(Self {
            request_id: parse_id(&body.request_id, "event.workflow.requestId")?,
            state: RequestState::from_tag(body.state)?,
            digest: decode_digest(&body.digest, "event.workflow.digest")?,
            operation: body.operation.map(Operation::from_tag).transpose()?,
            base_version: body.base_version,
            to_version: body.to_version,
            required_approvals: body
                .required_approvals
                .map(|approvals| decode_u8(approvals, "event.workflow.requiredApprovals"))
                .transpose()?,
            contributors: decode_repeated(body.contributors)?,
            set_size: body.set_size,
            set_position: body.set_position,
            options: TermsBody::decode_options(body.terms)?,
            pull_request: decode_optional_json(body.pull_request.as_ref(), "event.workflow.pullRequest")?,
        })
    }
}

impl Record for AuditEvent {
    const KIND: Kind = Kind::AuditEvent;
    type Body = AuditEventBody;

    fn to_body(&self) -> AuditEventBody {
        let Self {
            id,
            position,
            seq,
            time,
            action,
            actor,
            resource,
            change,
            workflow,
            comment,
            trace_id,
            previous_hash,
            hash,
        } = self;
        AuditEventBody {
            id: id.clone(),
            position: Some((*position).into()),
            seq: *seq,
            time: time.as_millis(),
            action: action.tag(),
            actor: Some(actor.into()),
            resource: Some(resource.into()),
            change: change.as_ref().map(Into::into),
            workflow: workflow.as_ref().map(Into::into),
            comment: comment.clone(),
            trace_id: trace_id.clone(),
            previous_hash: encode_digest(*previous_hash),
            hash: encode_digest(*hash),
        }
    }

    fn from_body(body: AuditEventBody) -> Result<Self, CodecError> {
        Ok(Self {
            id: body.id,
            position: required(body.position, "event.position")?.into(),
            seq: body.seq,
            time: decode_time(body.time),
            action: AuditAction::from_tag(body.action)?,
            actor: required(body.actor, "event.actor")?.try_into()?,
            resource: required(body.resource, "event.resource")?.try_into()?,
            change: decode_optional(body.change)?,
            workflow: decode_optional(body.workflow)?,
            comment: body.comment,
            trace_id: body.trace_id,
            previous_hash: decode_digest(&body.previous_hash, "event.previousHash")?,
            hash: decode_digest(&body.hash, "event.hash")?,
        })
    }
}

impl Record for AuditHead {
    const KIND: Kind = Kind::AuditHead;
    type Body = AuditHeadBody;

    fn to_body(&self) -> AuditHeadBody {
        let Self { count, hash, time } = self;
        AuditHeadBody {
            count: *count,
            hash: encode_digest(*hash),
            time: time.as_millis(),
        }
    }

    fn from_body(body: AuditHeadBody) -> Result<Self, CodecError> {
        Ok(Self {
            count: body.count,
            hash: decode_digest(&body.hash, "auditHead.hash")?,
            time: decode_time(body.time),
        })
    }
}
