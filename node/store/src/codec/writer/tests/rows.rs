//! Builds the rows that have hand-written encoders. Their literals name every field, so a new one cannot be left out.
//! A part that prost or serde encodes only needs to differ from its neighbours.

use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditResource, AuditWorkflow};
use confman_core::entry::{Expiry, Version};
use confman_core::ids::{Period, StandbyName};
use confman_core::publish_request::{
    Inheritance, KeyChange, KeyState, Operation, PublishRequest, PublishingOptions, RequestObject, RequestSpec,
    RequestState, Step, StepKind, Subject, TemporaryState,
};
use confman_store_samples as samples;

use super::values::Values;

pub(super) fn version(values: &mut Values) -> Version {
    Version {
        namespace: values.path(),
        key: values.key(),
        number: values.number(),
        value: values.optional(Values::value),
        digest: values.optional(Values::digest),
        published_at: values.time(),
        published_by: values.principal(),
        request_id: values.optional(Values::request_id),
        approvers: values.list(Values::principal),
        position: values.position(),
        is_sensitive: values.flag(),
        schema_revision: values.optional(Values::number),
        expiry: values.optional(|values| Expiry {
            at: values.time(),
            returns_to: values.number(),
        }),
        restores: values.optional(Values::number),
    }
}

pub(super) fn request(values: &mut Values) -> PublishRequest {
    let subject = if values.arm(2) == 0 {
        Subject::Key(spec(values))
    } else {
        samples::governance_request(None, Vec::new()).subject
    };
    let verified = samples::pull_requests::request();
    PublishRequest {
        id: values.request_id(),
        object: values.optional(|values| RequestObject {
            kubernetes_namespace: values.text(),
            name: values.text(),
            requested_by_username: values.text(),
        }),
        namespace: values.path(),
        subject,
        value: values.optional(Values::value),
        spec_digest: values.digest(),
        digest: values.digest(),
        base_version: values.number(),
        requested_by: values.principal(),
        contributors: values.list(Values::principal),
        required_approvals: values.byte(),
        state: RequestState::Published,
        steps: values.list(step),
        published_version: values.optional(Values::number),
        resubmits: values.optional(Values::request_id),
        revised_by: values.optional(Values::request_id),
        is_sensitive: values.flag(),
        waits_for_publisher: values.flag(),
        key_states: values.list(key_state),
        options: values.optional(options).unwrap_or_default(),
        is_delayed: values.flag(),
        undone: values.optional(|_| samples::undone_request().undone.expect("a sample")),
        inheritance: values.optional(|values| {
            Box::new(Inheritance {
                revealed: Some(values.digest()),
                ..Inheritance::default()
            })
        }),
        requirements: values.optional(|_| verified.requirements).unwrap_or_default(),
        pull_request_check: values.optional(|_| verified.pull_request_check.expect("a sample")),
        temporary: values.optional(|values| {
            Box::new(TemporaryState {
                activation: Some(values.request_id()),
                ..TemporaryState::default()
            })
        }),
    }
}

pub(super) fn spec(values: &mut Values) -> RequestSpec {
    RequestSpec {
        namespace_ref: values.text(),
        key: values.key(),
        operation: Operation::Delete,
        value: values.optional(Values::value),
        expected_version: values.optional(Values::number),
        reason: values.optional(Values::text),
        on_behalf_of: values.list(Values::text),
        to_version: values.optional(Values::number),
        draft: values.optional(Values::digest),
        more: values.list(key_change),
        options: values.optional(options).unwrap_or_default(),
        expected_revision: values.optional(Values::number),
        amends: values.optional(Values::request_id),
        reverts: values.optional(Values::request_id),
    }
}

fn key_change(values: &mut Values) -> KeyChange {
    KeyChange {
        key: values.key(),
        operation: Operation::Put,
        value: Some(values.value()),
        expected_version: Some(values.number()),
        to_version: Some(values.number()),
        draft: Some(values.digest()),
    }
}

fn key_state(values: &mut Values) -> KeyState {
    KeyState {
        value: values.optional(Values::value),
        base_version: values.number(),
        is_sensitive: values.flag(),
        is_unchanged: values.flag(),
        published_version: values.optional(Values::number),
    }
}

fn options(values: &mut Values) -> PublishingOptions {
    PublishingOptions {
        undo_window: Some(Period::from_secs(values.count())),
        auto_undo: values.flag(),
        publish_at: Some(values.time()),
        urgent: values.flag(),
        expires_after: Some(Period::from_secs(values.count())),
        standby: Some(StandbyName::parse("payments-off").expect("a name")),
        available_for: Some(Period::from_secs(values.count())),
    }
}

fn step(values: &mut Values) -> Step {
    Step {
        kind: StepKind::Approved,
        actor: values.principal(),
        login: values.optional(Values::principal),
        groups: values.list(Values::principal),
        at: values.time(),
        position: values.position(),
        comment: values.optional(Values::text),
        dismissed_at: values.optional(Values::time),
        is_by_machine: values.flag(),
        key_issuers: values.list(Values::principal),
    }
}

pub(super) fn audit_event(values: &mut Values) -> AuditEvent {
    AuditEvent {
        id: values.text(),
        position: values.position(),
        seq: values.count(),
        time: values.time(),
        action: AuditAction::RequestApproved,
        actor: AuditActor {
            principal: values.principal(),
            login: values.optional(Values::principal),
            groups: values.list(Values::principal),
            stamp_key_id: values.optional(Values::text),
            ip: values.optional(|values| values.text().into()),
        },
        resource: AuditResource {
            namespace: values.path(),
            key: values.optional(Values::key),
        },
        change: values.optional(audit_change),
        workflow: values.optional(audit_workflow),
        comment: values.optional(Values::text),
        trace_id: values.optional(|values| values.text().into()),
        previous_hash: values.digest(),
        hash: values.digest(),
    }
}

fn audit_change(values: &mut Values) -> AuditChange {
    AuditChange {
        previous_version: values.optional(Values::number),
        new_version: values.optional(Values::number),
        previous_digest: values.optional(Values::digest),
        new_digest: values.optional(Values::digest),
        rests_on: values.optional(Values::number),
        undoes: values.optional(Values::number),
    }
}

fn audit_workflow(values: &mut Values) -> AuditWorkflow {
    let verified = samples::pull_requests::audit_event().workflow.expect("a sample");
    AuditWorkflow {
        request_id: values.request_id(),
        state: RequestState::Published,
        digest: values.digest(),
        operation: values.optional(|_| Operation::Delete),
        base_version: values.optional(Values::number),
        to_version: values.optional(Values::number),
        required_approvals: values.optional(Values::byte),
        contributors: values.list(Values::principal),
        set_size: values.optional(Values::count),
        set_position: values.optional(Values::count),
        options: values.optional(options).unwrap_or_default(),
        pull_request: values.optional(|_| verified.pull_request.expect("a sample")),
    }
}
