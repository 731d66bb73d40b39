//! Decides which requests enter the access log, for every route and protocol: refusals, and reads of secrets.
//!
//! A caller who may not read something gets a 404, like one who asks for something missing. The response cannot tell
//! the two apart, so role checks leave `RequestNotes` on the request's task. The notes also name the user whose stamped
//! command the operator has relayed, so that the log names that user rather than the operator.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use confman_api::access_log::{self, Entry, Event};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::{Access, Route};
use confman_core::outcome::Rejection;
use confman_core::principal::Principal;
use http::{Response, StatusCode};
use serde_json::Value;

use crate::auth::notes::{self, RequestNotes};
use crate::http::extract::context::Caller;
use crate::http::response::reply;

/// Logs the current request if its `result` calls for that.
pub(in crate::http) fn record(route: &Route, path: &str, address: IpAddr, result: &Result<Response<Body>, Problem>) {
    if result.as_ref().is_ok_and(is_plain) {
        return;
    }

    let mut notes = notes::take();
    // `None` means that nothing is logged. An entry with a reason is a refusal, and one without is a read of a secret,
    // which is the only other response that is not plain.
    let cause = match result {
        Ok(response) if response.status() == StatusCode::NOT_FOUND => hidden_refusal(&notes),
        Ok(_) => Some(Entry::default()),
        Err(problem) => refusal(problem, &notes),
    };
    let Some(cause) = cause else {
        return;
    };

    // The name in an invalid stamp proves nothing.
    if matches!(result, Err(problem) if problem.kind() == Some(ProblemType::InvalidStamp)) {
        notes.relayed = None;
    }
    let principal = principal(route, &notes);
    let event = match (&principal, &cause.reason) {
        (_, None) => Event::SecretRead,
        (None, Some(_)) => Event::Unauthenticated,
        (Some(_), Some(_)) => Event::Refused,
    };

    let method = route.method.name();
    let request = match notes.relayed.and_then(|relayed| relayed.object) {
        Some(object) => format!("{method} {path} for {object}"),
        None => format!("{method} {path}"),
    };

    let entry = Entry {
        principal,
        address: Some(address.to_canonical()),
        request: Some(request),
        ..cause
    };
    access_log::record(event, entry);
}

/// Notes the caller for the access log. Skip this for a response that [`is_plain`], because it clones an `Arc` whose
/// reference count all requests of the caller contend for.
pub(in crate::http) fn note_caller(caller: &Caller) {
    if let Caller::Known(known, _) | Caller::Anonymous(known) = caller {
        notes::update(|notes| notes.caller = Some(Arc::clone(known)));
    }
}

/// Whether `response` certainly needs no entry: it returns no secret, and is not a 404, which may hide a refusal.
pub(in crate::http) fn is_plain(response: &Response<Body>) -> bool {
    response.status() != StatusCode::NOT_FOUND && !reply::returns_secret(response)
}

fn principal(route: &Route, notes: &RequestNotes) -> Option<String> {
    match (&notes.relayed, &notes.caller) {
        (Some(relayed), _) => Some(relayed.user.to_string()),
        (None, Some(caller)) => Some(caller.login.principal.to_string()),
        (None, None) => (route.access == Access::Operator).then(|| Principal::operator().to_string()),
    }
}

/// Returns the cause of `problem` if it is a refusal of authentication, of authorization or by a rule.
fn refusal(problem: &Problem, notes: &RequestNotes) -> Option<Entry> {
    let kind = problem.kind()?;
    let named = |reason: &str| Entry {
        reason: Some(reason.to_owned()),
        ..Entry::default()
    };
    match (kind, problem.rejection.as_deref()) {
        (ProblemType::NotFound, _) => hidden_refusal(notes),
        // These say that the state is not as the caller expected, and not that the caller is forbidden something.
        (ProblemType::NotInitialised | ProblemType::PreconditionFailed, Some(_)) => None,
        (_, Some(rejection)) => Some(rejection_cause(rejection)),
        // These details are the node's own words, with at most a path in them.
        (ProblemType::Unauthorized | ProblemType::Forbidden, None) => Some(Entry {
            namespace: notes.denied_in.as_ref().map(ToString::to_string),
            detail: Some(problem.detail.clone()),
            ..named(kind.name())
        }),
        (_, None) => {
            // Of all rate limits, only that on failed logins is logged.
            let is_throttled_login =
                kind == ProblemType::RateLimited && problem.limit == Some(limits::LOGIN_FAILURES.format_value());
            is_throttled_login.then(|| named("throttled"))
        }
    }
}

/// A 404 is a refusal if a role check failed on the way to it.
fn hidden_refusal(notes: &RequestNotes) -> Option<Entry> {
    Some(Entry {
        namespace: Some(notes.denied_in.as_ref()?.to_string()),
        reason: Some("hidden".to_owned()),
        ..Entry::default()
    })
}

/// Takes only the name and the namespace of `rejection`, because its other fields can quote a value.
fn rejection_cause(rejection: &Rejection) -> Entry {
    let json = serde_json::to_value(rejection).unwrap_or_default();
    // A variant is serialized as `{"name": {fields}}`, or as just its name if it has no fields.
    let (name, fields) = match json.as_object().and_then(|variant| variant.iter().next()) {
        Some((name, fields)) => (name.as_str(), fields),
        None => (json.as_str().unwrap_or_default(), &json),
    };
    Entry {
        namespace: fields.get("namespace").and_then(Value::as_str).map(str::to_owned),
        reason: Some(name.to_owned()),
        ..Entry::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_is_logged_by_name_without_its_text() {
        let quoting = Rejection::InvalidField {
            field: "value".to_owned(),
            detail: "hunter2".to_owned(),
        };
        for (rejection, name) in [(quoting, "invalidField"), (Rejection::StampReplayed, "stampReplayed")] {
            let expected = Entry {
                reason: Some(name.to_owned()),
                ..Entry::default()
            };
            assert_eq!(
                refusal(&Problem::from_rejection(rejection), &RequestNotes::default()),
                Some(expected)
            );
        }
    }
}
