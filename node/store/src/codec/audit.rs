//! Protobuf conversions for audit events and the head of the audit chain.

use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditHead, AuditResource, AuditWorkflow};
use confman_core::ids::ConfigKey;
use confman_core::publish_request::{Operation, RequestState};

use super::document::decode_optional_json;
use super::field::{
    Tagged, decode_digest, decode_optional, decode_optional_digest, decode_repeated, decode_time, decode_u8,
    encode_digest, parse_id, parse_optional_id, required, tags,
};
use super::proto::{
    AuditActorBody, AuditChangeBody, AuditEventBody, AuditHeadBody, AuditResourceBody, AuditWorkflowBody, DocumentBody,
    PositionBody, TermsBody,
};
use super::writer::{Encode, fields};
use super::{CodecError, Kind, Record};

tags!(
    AuditAction, "audit action":
    ClusterInitialised = 1, StampKeyRegistered = 2, NamespaceCreated = 3, NamespaceUpdated = 4, NamespaceReleased = 5,
    RequestSubmitted = 6, RequestApproved = 7, RequestRejected = 8, RequestWithdrawn = 9, RequestSuperseded = 10,
    ConfigPublished = 11, ConfigUnreviewed = 12, ConfigRolledBack = 13, DraftUpdated = 14, DraftDeleted = 15,
    NamespaceDeleted = 16, EntryDescribed = 17, SchemaStored = 18, IdentityUpdated = 19, ApiKeyIssued = 20,
    ApiKeyRevoked = 21, RotationDue = 22, ClusterRecovered = 23, ClusterGoverned = 24, RequestCommented = 25; Unknown
);

fn actor_body(actor: &AuditActor) -> impl Encode {
    let AuditActor {
        principal,
        login,
        groups,
        stamp_key_id,
        ip,
    } = actor;
    fields(move |out| {
        out.principal(1, principal);
        out.optional_text(2, ip.as_deref());
        out.principals(3, groups.iter());
        out.optional_text(4, stamp_key_id.as_deref());
        out.principals(5, login.iter());
    })
}

impl TryFrom<AuditActorBody> for AuditActor {
    type Error = CodecError;
    fn try_from(body: AuditActorBody) -> Result<Self, CodecError> {
        Ok(Self {
            principal: required(body.principal, "event.actor.principal")?.try_into()?,
            login: decode_optional(body.login)?,
            groups: decode_repeated(body.groups)?,
            stamp_key_id: body.stamp_key_id,
            ip: body.ip.map(Into::into),
        })
    }
}

fn resource_body(resource: &AuditResource) -> impl Encode {
    let AuditResource { namespace, key } = resource;
    fields(move |out| {
        out.text(1, namespace.as_str());
        out.optional_text(2, key.as_ref().map(ConfigKey::as_str));
    })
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

fn change_body(change: &AuditChange) -> impl Encode {
    let AuditChange {
        previous_version,
        new_version,
        previous_digest,
        new_digest,
        rests_on,
        undoes,
    } = change;
    fields(move |out| {
        out.optional_number(1, *previous_version);
        out.optional_number(2, *new_version);
        out.optional_digest(3, *previous_digest);
        out.optional_digest(4, *new_digest);
        out.optional_number(5, *rests_on);
        out.optional_number(6, *undoes);
    })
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

fn workflow_body(workflow: &AuditWorkflow) -> impl Encode {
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
    let terms = TermsBody::from_options(*options);
    let pull_request = pull_request.as_ref().map(DocumentBody::from_value);
    fields(move |out| {
        out.text(1, request_id.as_str());
        out.number(2, state.tag());
        out.digest(3, *digest);
        out.optional_number(4, operation.map(Tagged::tag));
        out.optional_number(5, *base_version);
        out.optional_number(6, *required_approvals);
        out.principals(7, contributors.iter());
        out.optional_number(8, *to_version);
        out.optional_number(9, *set_size);
        out.optional_number(10, *set_position);
        out.optional_message(11, terms.as_ref());
        out.optional_message(12, pull_request.as_ref());
    })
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

    fn to_body(&self) -> impl Encode {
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
        let workflow = workflow.as_ref().map(workflow_body);
        fields(move |out| {
            out.text(1, id);
            out.message(2, &PositionBody::from(*position));
            out.number(3, *seq);
            out.time(4, *time);
            out.number(5, action.tag());
            out.message(6, &actor_body(actor));
            out.message(7, &resource_body(resource));
            out.optional_message(8, change.as_ref().map(change_body).as_ref());
            out.optional_message(9, workflow.as_ref());
            out.optional_text(10, comment.as_deref());
            out.optional_text(11, trace_id.as_deref());
            out.digest(12, *previous_hash);
            out.digest(13, *hash);
        })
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
            trace_id: body.trace_id.map(Into::into),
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
