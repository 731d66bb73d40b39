//! Protobuf conversions for publish requests.

use confman_core::ids::{Period, RequestId, Timestamp};
use confman_core::publish_request::{
    GovernanceChange, KeyChange, KeyState, Operation, PublishRequest, PublishingOptions, RequestObject, RequestSpec,
    RequestState, Step, StepKind, Subject,
};

use super::document::decode_optional_json;
use super::field::{
    Tagged, decode_digest, decode_optional, decode_optional_digest, decode_repeated, decode_time, decode_u8,
    encode_digest, parse_id, parse_optional_id, required, tags,
};
use super::proto::{
    AppliedSpecBody, DocumentBody, KeyChangeBody, KeyStateBody, PositionBody, PublishRequestBody, RequestObjectBody,
    RequestSpecBody, StepBody, TermsBody,
};
use super::writer::{Encode, fields};
use super::{CodecError, Kind, Record};

tags!(Operation, "operation": Put = 1, Delete = 2, Rollback = 3, Govern = 4; Unknown);
tags!(
    RequestState, "request state":
    PendingReview = 1, Approved = 2, Published = 3, Rejected = 4, Withdrawn = 5, Superseded = 6; Unknown
);
tags!(
    StepKind, "step kind":
    Submitted = 1, Approved = 2, Rejected = 3, Withdrawn = 4, Published = 5, Superseded = 6; Unknown
);

impl TermsBody {
    /// Returns `None` for empty options, so that the encoding of records without options does not change.
    pub(super) fn from_options(options: PublishingOptions) -> Option<Self> {
        let PublishingOptions {
            undo_window,
            auto_undo,
            publish_at,
            urgent,
            expires_after,
            standby,
            available_for,
        } = options;
        (!options.is_empty()).then(|| Self {
            undo_window: undo_window.map(Period::as_secs),
            auto_undo,
            publish_at: publish_at.map(Timestamp::as_millis),
            urgent,
            expires_after: expires_after.map(Period::as_secs),
            standby: standby.map(String::from),
            available_for: available_for.map(Period::as_secs),
        })
    }

    pub(super) fn decode_options(body: Option<Self>) -> Result<PublishingOptions, CodecError> {
        let body = body.unwrap_or_default();
        Ok(PublishingOptions {
            undo_window: body.undo_window.map(Period::from_secs),
            auto_undo: body.auto_undo,
            publish_at: body.publish_at.map(decode_time),
            urgent: body.urgent,
            expires_after: body.expires_after.map(Period::from_secs),
            standby: parse_optional_id(body.standby.as_deref(), "terms.standby")?,
            available_for: body.available_for.map(Period::from_secs),
        })
    }
}

pub(super) fn spec_body(spec: &RequestSpec) -> impl Encode {
    let RequestSpec {
        namespace_ref,
        key,
        operation,
        value,
        expected_version,
        reason,
        on_behalf_of,
        to_version,
        draft,
        more,
        options,
        expected_revision,
        amends,
        reverts,
    } = spec;
    let more: Vec<KeyChangeBody> = more.iter().map(Into::into).collect();
    let terms = TermsBody::from_options(*options);

    fields(move |out| {
        out.text(1, namespace_ref);
        out.text(2, key.as_str());
        out.number(3, operation.tag());
        out.value(4, value.as_ref());
        out.optional_number(5, *expected_version);
        out.optional_text(6, reason.as_deref());
        for subject in on_behalf_of {
            out.optional_text(7, Some(subject.as_str()));
        }
        out.optional_number(8, *to_version);
        out.optional_digest(9, *draft);
        for change in &more {
            out.message(10, change);
        }
        out.optional_message(11, terms.as_ref());
        out.optional_number(12, *expected_revision);
        out.optional_text(13, amends.as_ref().map(RequestId::as_str));
        out.optional_text(14, reverts.as_ref().map(RequestId::as_str));
    })
}

impl TryFrom<RequestSpecBody> for RequestSpec {
    type Error = CodecError;
    fn try_from(body: RequestSpecBody) -> Result<Self, CodecError> {
        Ok(Self {
            namespace_ref: body.namespace_ref,
            key: parse_id(&body.key, "spec.key")?,
            operation: Operation::from_tag(body.operation)?,
            value: decode_optional(body.value)?,
            expected_version: body.expected_version,
            reason: body.reason,
            on_behalf_of: body.on_behalf_of.into_iter().collect(),
            to_version: body.to_version,
            draft: decode_optional_digest(body.draft.as_deref(), "spec.draft")?,
            more: decode_repeated(body.more)?,
            options: TermsBody::decode_options(body.terms)?,
            expected_revision: body.expected_revision,
            amends: parse_optional_id(body.amends.as_deref(), "spec.amends")?,
            reverts: parse_optional_id(body.reverts.as_deref(), "spec.reverts")?,
        })
    }
}

impl From<&KeyChange> for KeyChangeBody {
    fn from(change: &KeyChange) -> Self {
        let KeyChange {
            key,
            operation,
            value,
            expected_version,
            to_version,
            draft,
        } = change;
        Self {
            key: key.to_string(),
            operation: operation.tag(),
            value: value.as_ref().map(Into::into),
            expected_version: *expected_version,
            to_version: *to_version,
            draft: draft.map(encode_digest),
        }
    }
}

impl TryFrom<KeyChangeBody> for KeyChange {
    type Error = CodecError;
    fn try_from(body: KeyChangeBody) -> Result<Self, CodecError> {
        Ok(Self {
            key: parse_id(&body.key, "change.key")?,
            operation: Operation::from_tag(body.operation)?,
            value: decode_optional(body.value)?,
            expected_version: body.expected_version,
            to_version: body.to_version,
            draft: decode_optional_digest(body.draft.as_deref(), "change.draft")?,
        })
    }
}

impl From<&KeyState> for KeyStateBody {
    fn from(state: &KeyState) -> Self {
        let KeyState {
            value,
            base_version,
            is_sensitive,
            is_unchanged,
            published_version,
        } = state;
        Self {
            value: value.as_ref().map(Into::into),
            base_version: *base_version,
            is_sensitive: *is_sensitive,
            is_unchanged: *is_unchanged,
            published_version: *published_version,
        }
    }
}

impl TryFrom<KeyStateBody> for KeyState {
    type Error = CodecError;
    fn try_from(body: KeyStateBody) -> Result<Self, CodecError> {
        Ok(Self {
            value: decode_optional(body.value)?,
            base_version: body.base_version,
            is_sensitive: body.is_sensitive,
            is_unchanged: body.is_unchanged,
            published_version: body.published_version,
        })
    }
}

fn step_body(step: &Step) -> impl Encode {
    let Step {
        kind,
        actor,
        login,
        groups,
        at,
        position,
        comment,
        dismissed_at,
        is_by_machine,
        key_issuers,
    } = step;
    fields(move |out| {
        out.number(1, kind.tag());
        out.principal(2, actor);
        out.time(3, *at);
        out.message(4, &PositionBody::from(*position));
        out.optional_text(5, comment.as_deref());
        out.principals(6, groups.iter());
        out.principals(7, login.iter());
        out.optional_time(8, *dismissed_at);
        out.number(9, *is_by_machine);
        out.principals(10, key_issuers.iter());
    })
}

impl TryFrom<StepBody> for Step {
    type Error = CodecError;
    fn try_from(body: StepBody) -> Result<Self, CodecError> {
        Ok(Self {
            kind: StepKind::from_tag(body.kind)?,
            actor: required(body.actor, "step.actor")?.try_into()?,
            login: body.login.map(TryInto::try_into).transpose()?,
            at: decode_time(body.at),
            groups: decode_repeated(body.groups)?,
            position: required(body.position, "step.position")?.into(),
            comment: body.comment,
            dismissed_at: body.dismissed_at.map(decode_time),
            is_by_machine: body.is_by_machine,
            key_issuers: decode_repeated(body.key_issuers)?,
        })
    }
}

impl From<&RequestObject> for RequestObjectBody {
    fn from(object: &RequestObject) -> Self {
        let RequestObject {
            kubernetes_namespace,
            name,
            requested_by_username,
        } = object;
        Self {
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            requested_by_username: requested_by_username.clone(),
        }
    }
}

impl From<RequestObjectBody> for RequestObject {
    fn from(body: RequestObjectBody) -> Self {
        Self {
            kubernetes_namespace: body.kubernetes_namespace,
            name: body.name,
            requested_by_username: body.requested_by_username,
        }
    }
}

impl Record for PublishRequest {
    const KIND: Kind = Kind::PublishRequest;
    type Body = PublishRequestBody;

    fn to_body(&self) -> impl Encode {
        let Self {
            id,
            object,
            namespace,
            subject,
            value,
            spec_digest,
            digest,
            base_version,
            requested_by,
            contributors,
            required_approvals,
            state,
            steps,
            published_version,
            resubmits,
            revised_by,
            is_sensitive,
            waits_for_publisher,
            key_states,
            options,
            is_delayed,
            undone,
            inheritance,
            requirements,
            pull_request_check,
            temporary,
        } = self;

        let (spec, governance) = match subject {
            Subject::Key(spec) => (Some(spec_body(spec)), None),
            Subject::Governance(change) => (None, Some(DocumentBody::from_value(change.as_ref()))),
        };
        let object = object.as_ref().map(RequestObjectBody::from);
        let key_states: Vec<KeyStateBody> = key_states.iter().map(Into::into).collect();
        let terms = TermsBody::from_options(*options);
        let undone = undone.as_ref().map(DocumentBody::from_value);
        let inheritance = inheritance.as_ref().map(DocumentBody::from_value);
        let requirements = (!requirements.is_empty()).then(|| DocumentBody::from_value(requirements));
        let pull_request_check = pull_request_check.as_ref().map(DocumentBody::from_value);
        let temporary = temporary.as_ref().map(DocumentBody::from_value);

        fields(move |out| {
            out.text(1, id.as_str());
            out.optional_message(2, object.as_ref());
            out.text(4, namespace.as_str());
            out.optional_message(5, spec.as_ref());
            out.digest(6, *spec_digest);
            out.digest(7, *digest);
            out.number(8, *base_version);
            out.principal(10, requested_by);
            out.number(11, *required_approvals);
            out.number(12, state.tag());
            for step in steps {
                out.message(13, &step_body(step));
            }
            out.optional_number(14, *published_version);
            out.optional_message(15, governance.as_ref());
            out.principals(16, contributors.iter());
            out.optional_text(17, resubmits.as_ref().map(RequestId::as_str));
            out.number(18, *is_sensitive);
            out.value(19, value.as_ref());
            out.number(20, *waits_for_publisher);
            for key_state in &key_states {
                out.message(21, key_state);
            }
            out.optional_message(22, terms.as_ref());
            out.number(23, *is_delayed);
            out.optional_message(24, undone.as_ref());
            out.optional_message(25, inheritance.as_ref());
            out.optional_message(26, requirements.as_ref());
            out.optional_message(27, pull_request_check.as_ref());
            out.optional_message(28, temporary.as_ref());
            out.optional_text(29, revised_by.as_ref().map(RequestId::as_str));
        })
    }

    fn from_body(body: PublishRequestBody) -> Result<Self, CodecError> {
        let governance: Option<GovernanceChange> =
            decode_optional_json(body.governance.as_ref(), "request.governance")?;
        let subject = match governance {
            Some(change) => Subject::Governance(Box::new(change)),
            None => Subject::Key(required(body.spec, "request.spec")?.try_into()?),
        };
        Ok(Self {
            id: parse_id(&body.id, "request.id")?,
            object: body.object.map(Into::into),
            namespace: parse_id(&body.namespace, "request.namespace")?,
            subject,
            value: decode_optional(body.value)?,
            spec_digest: decode_digest(&body.spec_digest, "request.specDigest")?,
            digest: decode_digest(&body.digest, "request.digest")?,
            base_version: body.base_version,
            requested_by: required(body.requested_by, "request.requestedBy")?.try_into()?,
            contributors: decode_repeated(body.contributors)?,
            required_approvals: decode_u8(body.required_approvals, "request.requiredApprovals")?,
            state: RequestState::from_tag(body.state)?,
            steps: decode_repeated(body.steps)?,
            published_version: body.published_version,
            resubmits: parse_optional_id(body.resubmits.as_deref(), "request.resubmits")?,
            revised_by: parse_optional_id(body.revised_by.as_deref(), "request.revisedBy")?,
            is_sensitive: body.is_sensitive,
            waits_for_publisher: body.waits_for_publisher,
            key_states: decode_repeated(body.key_states)?,
            options: TermsBody::decode_options(body.terms)?,
            is_delayed: body.is_held,
            undone: decode_optional_json(body.undone.as_ref(), "request.undone")?,
            inheritance: decode_optional_json(body.inheritance.as_ref(), "request.inheritance")?,
            requirements: decode_optional_json(body.requirements.as_ref(), "request.requirements")?.unwrap_or_default(),
            temporary: decode_optional_json(body.temporary.as_ref(), "request.temporary")?,
            pull_request_check: decode_optional_json(body.pull_request_check.as_ref(), "request.pullRequestCheck")?,
        })
    }
}

/// Records which request published a given spec of a Kubernetes object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppliedSpec {
    pub request_id: RequestId,
}

impl Record for AppliedSpec {
    const KIND: Kind = Kind::AppliedSpec;
    type Body = AppliedSpecBody;

    fn to_body(&self) -> AppliedSpecBody {
        let Self { request_id } = self;
        AppliedSpecBody {
            request_id: request_id.to_string(),
        }
    }

    fn from_body(body: AppliedSpecBody) -> Result<Self, CodecError> {
        let AppliedSpecBody { request_id } = body;
        Ok(Self {
            request_id: parse_id(&request_id, "appliedSpec.requestId")?,
        })
    }
}
