//! Converts between Kubernetes objects (`confman-crds`) and the state machine's types, validating fields on the way.
//!
//! Admission, the controllers and the kubectl plugin all use this crate, so what admission signs is exactly what a node
//! verifies. It also holds the text that reviewers read (`changes`, `inheritance`), and the one model of a team's
//! `ConfigMap`s and workloads (`config_map`, `workload`). Only `users` does I/O.

pub mod adoption;
pub mod changes;
mod cluster;
pub mod cluster_roles;
pub mod config_map;
pub mod config_set;
mod identity;
pub mod inheritance;
pub mod kubectl;
pub mod mac;
mod namespace;
pub mod object_size;
pub mod pending;
pub mod pod_template;
pub mod projection;
pub mod publishing;
pub mod pull_requests;
pub mod quantity;
pub mod reader_rollout;
mod request;
mod review_rules;
pub mod rollout;
mod subject;
pub mod text;
pub mod tracking;
pub mod users;
pub mod warnings;
mod webhook;
pub mod workload;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::digest::Digest;
use confman_api::ids::{ClusterId, Timestamp};
use confman_api::internal::Decision;
use confman_api::stamp::{RequesterStatement, ReviewStatement, Signed, StampedUser};
use confman_crds::{RequestedBy, Review, ReviewStamp};
use serde_json::Value;

pub use cluster::{
    admins_warning, check_new_owner, cluster_defaults, cluster_governance, initial_governance, names_two_people,
    restore_warning,
};
pub use namespace::{
    governance_digest, governance_digest_with_defaults, namespace_path, namespace_settings, schema_in_config_map,
};
pub use request::request_spec;
pub use subject::parse_subjects;
pub use webhook::secret_file_name;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldError {
    /// Path of the invalid field, such as `spec.key`.
    pub field: String,
    /// What is wrong with the field, including any limit that it exceeds.
    pub detail: String,
    /// The errors of further fields, which are reported together with this one.
    others: Vec<Self>,
}

impl std::fmt::Display for FieldError {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}: {}", self.field, self.detail)?;
        self.others.iter().try_for_each(|other| write!(formatter, "; {other}"))
    }
}

impl std::error::Error for FieldError {}

impl FieldError {
    #[expect(clippy::needless_pass_by_value, reason = "callers pass errors by value")]
    pub fn new(field: &str, detail: impl ToString) -> Self {
        Self {
            field: field.to_owned(),
            detail: detail.to_string(),
            others: Vec::new(),
        }
    }

    /// Returns one error for each invalid field.
    pub fn into_each(mut self) -> Vec<Self> {
        let others = std::mem::take(&mut self.others);
        std::iter::once(self).chain(others).collect()
    }
}

/// Maximum nesting depth of `spec.value` and `spec.json`.
pub const MAX_DEPTH: usize = 32;

/// Rejects JSON text that is nested deeper than `MAX_DEPTH`. Scans the text instead of parsing it, because deep nesting
/// can break a parser.
pub fn check_depth(field: &str, text: &str) -> Result<(), FieldError> {
    let depth = nesting_depth(text.as_bytes());
    if depth > MAX_DEPTH {
        let detail = format!("it is nested {depth} levels deep, the limit is {MAX_DEPTH}");
        return Err(FieldError::new(field, detail));
    }
    Ok(())
}

/// Returns whether `value` contains a number above 2^53 in magnitude, where an `f64` no longer holds every integer.
pub fn has_large_number(value: &Value) -> bool {
    const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;
    match value {
        Value::Number(number) => number.as_f64().is_none_or(|number| number.abs() > MAX_EXACT_INTEGER),
        Value::Array(items) => items.iter().any(has_large_number),
        Value::Object(members) => members.values().any(has_large_number),
        Value::Null | Value::Bool(_) | Value::String(_) => false,
    }
}

pub fn nesting_depth(text: &[u8]) -> usize {
    let (mut depth, mut deepest, mut in_string, mut escaped) = (0_usize, 0, false, false);
    for byte in text {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            b'{' | b'[' if !in_string => {
                depth += 1;
                deepest = deepest.max(depth);
            }
            b'}' | b']' if !in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    deepest
}

pub fn to_requested_by(signed: &Signed<RequesterStatement>) -> RequestedBy {
    let RequesterStatement {
        cluster_id,
        kubernetes_namespace: _,
        name: _,
        spec_digest,
        user,
        nonce,
        time,
    } = &signed.statement;
    RequestedBy {
        username: user.username.clone(),
        uid: user.uid.clone(),
        groups: user.groups.clone(),
        cluster_id: cluster_id.to_string(),
        spec_digest: spec_digest.to_string(),
        nonce: nonce.clone(),
        time: time.to_string(),
        key_id: signed.key_id.clone(),
        signature: STANDARD.encode(&signed.signature),
    }
}

/// Reconstructs the requester stamp from `requestedBy` of the object `kubernetes_namespace/name`.
pub fn requester_stamp(
    given: &RequestedBy,
    kubernetes_namespace: &str,
    name: &str,
) -> Result<Signed<RequesterStatement>, FieldError> {
    let field = |name: &str| format!("spec.requestedBy.{name}");
    Ok(Signed {
        statement: RequesterStatement {
            cluster_id: in_field(&field("clusterId"), ClusterId::parse(&given.cluster_id))?,
            kubernetes_namespace: kubernetes_namespace.to_owned(),
            name: name.to_owned(),
            spec_digest: in_field(&field("specDigest"), Digest::parse(&given.spec_digest))?,
            user: StampedUser {
                username: given.username.clone(),
                uid: given.uid.clone(),
                groups: given.groups.clone(),
            },
            nonce: given.nonce.clone(),
            time: in_field(&field("time"), Timestamp::parse(&given.time))?,
        },
        key_id: given.key_id.clone(),
        signature: in_field(&field("signature"), STANDARD.decode(&given.signature))?,
    })
}

pub fn to_review_stamp(signed: &Signed<ReviewStatement>) -> ReviewStamp {
    let ReviewStatement {
        cluster_id,
        object_uid,
        requester,
        digest: _,
        user,
        decision: _,
        comment: _,
        time,
    } = &signed.statement;
    ReviewStamp {
        username: user.username.clone(),
        uid: user.uid.clone(),
        groups: user.groups.clone(),
        cluster_id: cluster_id.to_string(),
        object_uid: object_uid.clone(),
        requester: requester.clone(),
        time: time.to_string(),
        key_id: signed.key_id.clone(),
        signature: STANDARD.encode(&signed.signature),
    }
}

/// Combines a review and its stamp into the signed statement that a node expects.
pub fn to_signed_review(review: &Review, stamp: &ReviewStamp) -> Result<Signed<ReviewStatement>, FieldError> {
    Ok(Signed {
        statement: ReviewStatement {
            cluster_id: in_field("stamp.clusterId", ClusterId::parse(&stamp.cluster_id))?,
            object_uid: stamp.object_uid.clone(),
            requester: stamp.requester.clone(),
            digest: in_field("reviewedDigest", Digest::parse(&review.reviewed_digest))?,
            user: StampedUser {
                username: stamp.username.clone(),
                uid: stamp.uid.clone(),
                groups: stamp.groups.clone(),
            },
            decision: parse_decision(&review.decision)?,
            comment: review.comment.clone(),
            time: in_field("stamp.time", Timestamp::parse(&stamp.time))?,
        },
        key_id: stamp.key_id.clone(),
        signature: in_field("stamp.signature", STANDARD.decode(&stamp.signature))?,
    })
}

pub fn parse_decision(text: &str) -> Result<Decision, FieldError> {
    match text {
        "Approve" => Ok(Decision::Approve),
        "Reject" => Ok(Decision::Reject),
        "Withdraw" => Ok(Decision::Withdraw),
        "Publish" => Ok(Decision::Publish),
        "Undo" => Ok(Decision::Undo),
        _ => Err(FieldError::new(
            "decision",
            "must be Approve, Reject, Publish or Withdraw, or Undo once it is published",
        )),
    }
}

/// Collects all values, or else combines the first 20 errors into one.
fn collect_or_combine_errors<T>(results: impl Iterator<Item = Result<T, FieldError>>) -> Result<Vec<T>, FieldError> {
    const MAX_LISTED: usize = 20;
    let (mut values, mut errors) = (Vec::new(), Vec::new());
    for result in results {
        match result {
            Ok(value) => values.push(value),
            Err(error) => errors.push(error),
        }
    }
    let omitted = errors.len().saturating_sub(MAX_LISTED);
    errors.truncate(MAX_LISTED);
    if let Some(last) = errors.last_mut().filter(|_| omitted > 0) {
        last.detail = format!("{}; and {omitted} more", last.detail);
    }
    let mut errors = errors.into_iter();
    let Some(mut first) = errors.next() else {
        return Ok(values);
    };
    first.others.extend(errors);
    Err(first)
}

/// The error for a limit of the state machine that the member `field` of `parent` violates.
fn violated_limit(parent: &str, field: &str, limit: &str) -> FieldError {
    FieldError::new(&format!("{parent}.{field}"), format!("it must be {limit}"))
}

fn in_field<T, E: ToString>(field: &str, result: Result<T, E>) -> Result<T, FieldError> {
    result.map_err(|error| FieldError::new(field, error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nesting_depth_ignores_brackets_in_strings() {
        assert_eq!(nesting_depth(br#"{"a":[1,{"b":"}]["}]}"#), 3);
        assert_eq!(nesting_depth(br#""\"[[[""#), 0);
        let deep = "[".repeat(100_000);
        let error = check_depth("spec.json", &deep).expect_err("too deep");
        assert_eq!(
            error.to_string(),
            "spec.json: it is nested 100000 levels deep, the limit is 32"
        );
    }
}
