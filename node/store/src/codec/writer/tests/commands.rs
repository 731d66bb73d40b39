//! Builds the proposals that have hand-written encoders. Their literals name every field, so a new one cannot be left
//! out. A part that prost or serde encodes only needs to differ from its neighbours.

use std::collections::BTreeMap;

use confman_core::idempotency::Idempotency;
use confman_core::principal::Actor;
use confman_core::proposal::{
    AuthenticatedReview, Command, Precondition, Proposal, PutEntry, Review, ReviewRequest, SubmitRequest,
    WithdrawCause, WithdrawRequest,
};
use confman_core::publish_request::Decision;
use confman_core::schema::{KeyRules, Violation};
use confman_core::stamp::{RequesterStatement, ReviewStatement, Signed, StampedUser};
use confman_core::verdict::Verdict;
use confman_core::warning::Warning;
use confman_store_samples as samples;
use serde_json::json;

use super::rows::spec;
use super::values::Values;

pub(super) fn proposal(values: &mut Values, command: Command) -> Proposal {
    Proposal {
        proposed_at: values.time(),
        trace_id: values.optional(|values| values.text().into()),
        idempotency: values.optional(|values| Idempotency {
            key: values.digest(),
            fingerprint: values.digest(),
        }),
        command,
    }
}

pub(super) fn put(values: &mut Values) -> PutEntry {
    PutEntry {
        actor: actor(values),
        namespace: values.path(),
        key: values.key(),
        value: values.value(),
        expected: match values.arm(4) {
            0 => Precondition::Any,
            1 => Precondition::Present,
            2 => Precondition::Absent,
            _ => Precondition::Digest(values.digest()),
        },
        verdict: values.optional(verdict),
    }
}

pub(super) fn submit(values: &mut Values) -> SubmitRequest {
    SubmitRequest {
        request_id: values.request_id(),
        spec: spec(values),
        requester: signed(RequesterStatement {
            cluster_id: samples::cluster_id(),
            kubernetes_namespace: values.text(),
            name: values.text(),
            spec_digest: values.digest(),
            user: stamped_user(values),
            nonce: values.text(),
            time: values.time(),
        }),
        verdict: values.optional(verdict),
    }
}

pub(super) fn review(values: &mut Values) -> ReviewRequest {
    ReviewRequest {
        request_id: values.request_id(),
        review: if values.arm(2) == 0 {
            Review::Stamped(Box::new(stamped_review(values)))
        } else {
            Review::Authenticated(authenticated_review(values))
        },
        verdict: values.optional(verdict),
    }
}

pub(super) fn withdraw(values: &mut Values) -> WithdrawRequest {
    WithdrawRequest {
        request_id: values.request_id(),
        cause: match values.arm(3) {
            0 => WithdrawCause::ByRequester(Box::new(stamped_review(values))),
            1 => WithdrawCause::ByActor(authenticated_review(values)),
            _ => WithdrawCause::ObjectDeleted,
        },
    }
}

fn actor(values: &mut Values) -> Actor {
    Actor {
        principal: values.principal(),
        groups: values.list(Values::principal),
        ip: values.optional(|values| values.text().into()),
    }
}

fn authenticated_review(values: &mut Values) -> AuthenticatedReview {
    AuthenticatedReview {
        actor: actor(values),
        digest: values.digest(),
        comment: values.optional(Values::text),
        is_kubernetes_login: values.flag(),
    }
}

fn stamped_review(values: &mut Values) -> Signed<ReviewStatement> {
    signed(ReviewStatement {
        cluster_id: samples::cluster_id(),
        object_uid: values.text(),
        requester: values.text(),
        digest: values.digest(),
        user: stamped_user(values),
        decision: Decision::Approve,
        comment: values.optional(Values::text),
        time: values.time(),
    })
}

fn stamped_user(values: &mut Values) -> StampedUser {
    StampedUser {
        username: values.text(),
        uid: values.optional(Values::text),
        groups: values.list(Values::text),
    }
}

fn signed<S>(statement: S) -> Signed<S> {
    Signed {
        statement,
        key_id: "key-1".to_owned(),
        signature: vec![9; 64],
    }
}

fn verdict(values: &mut Values) -> Verdict {
    Verdict {
        namespaces: values.list(|values| (values.path(), values.number())),
        content_revision: values.optional(Values::number),
        live_version: values.optional(Values::number),
        rules: values.optional(key_rules).unwrap_or_default(),
        violations: values.list(violation),
        key_rules: values.list(|values| (values.key(), key_rules(values))),
        warnings: values.optional(|values| values.list(warning)),
        views: values.optional(|values| {
            let views = json!({"fingerprint": values.digest(), "read": {}});
            serde_json::from_value(views).expect("validated views")
        }),
    }
}

fn key_rules(values: &mut Values) -> KeyRules {
    KeyRules {
        deprecated: Some(values.text()),
        ..KeyRules::default()
    }
}

fn violation(values: &mut Values) -> Violation {
    Violation {
        pointer: values.text(),
        keyword: values.text(),
        message: values.text(),
        choices: BTreeMap::new(),
    }
}

fn warning(values: &mut Values) -> Warning {
    Warning::new(Warning::INVALID_SYNTAX, &values.key(), values.text())
}
