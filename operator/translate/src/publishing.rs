//! Parses, checks and describes the options of a request (such as `undoWindow` and `publishAt`), which reviewers
//! approve together with its values.

use std::fmt::Display;

use confman_api::ids::{Period, StandbyName, Timestamp};
use confman_api::names::actor_name;
use confman_api::namespace::Workflow;
use confman_api::publish_request::PublishingOptions;
use confman_crds::{ConfigNamespace, PublishMode, PublishRequest, PublishRequestSpec, PublishRequestStatus};

use super::{FieldError, in_field};

/// Condition and Event reason for a published request that was undone.
pub const UNDONE: &str = "Undone";
/// Reason in conditions and rejections while a freeze applies. Also a condition type of `ConfigNamespace`.
pub const FROZEN: &str = "Frozen";

const UNDO_WINDOW_FIELD: &str = "spec.undoWindow";
const PUBLISH_AT_FIELD: &str = "spec.publishAt";
const AVAILABLE_FOR_FIELD: &str = "spec.availableFor";

pub fn from_request(spec: &PublishRequestSpec) -> Result<PublishingOptions, FieldError> {
    parse(&spec.options())
}

/// Returns the options that reviewers approve: those in the spec, with the undo window and `autoUndo` from the status if
/// the spec has none, and with the defaults of a standby change.
pub fn effective_options(request: &PublishRequest) -> Result<PublishingOptions, FieldError> {
    let requested = from_request(&request.spec)?;
    let reported = request.status.as_ref().and_then(|status| status.undo_window.as_deref());
    let window = requested.undo_window.or(parse_period("status.undoWindow", reported)?);
    let standby = requested.standby;
    Ok(PublishingOptions {
        undo_window: window.filter(|window| *window != Period::ZERO),
        auto_undo: requested.auto_undo || request.status.as_ref().is_some_and(|it| it.auto_undo == Some(true)),
        expires_after: requested
            .expires_after
            .or(standby.map(|_| PublishingOptions::DEFAULT_ACTIVATION)),
        available_for: requested
            .available_for
            .or(standby.map(|_| PublishingOptions::DEFAULT_AVAILABILITY)),
        ..requested
    })
}

pub(crate) fn parse(options: &confman_crds::PublishingOptions) -> Result<PublishingOptions, FieldError> {
    let undo_window = parse_undo_window(UNDO_WINDOW_FIELD, options.undo_window.as_deref())?;
    if options.auto_undo && undo_window == Some(Period::ZERO) {
        let detail = "it needs an undo window; set spec.undoWindow to a period such as 1h, or remove autoUndo";
        return Err(FieldError::new("spec.autoUndo", detail));
    }
    if options.standby.is_some() && options.publish_at.is_some() {
        let detail = "a standby change waits for its activation; remove it";
        return Err(FieldError::new(PUBLISH_AT_FIELD, detail));
    }
    if options.standby.is_none() && options.available_for.is_some() {
        let detail = "it is for a standby change; set spec.standby, or remove it";
        return Err(FieldError::new(AVAILABLE_FOR_FIELD, detail));
    }
    let standby = options.standby.as_deref().map(StandbyName::parse).transpose();
    Ok(PublishingOptions {
        undo_window,
        auto_undo: options.auto_undo,
        publish_at: parse_time(PUBLISH_AT_FIELD, options.publish_at.as_deref())?,
        urgent: options.urgent,
        expires_after: parse_lifetime(
            "spec.expiresAfter",
            options.expires_after.as_deref(),
            PublishingOptions::MAX_EXPIRY,
        )?,
        standby: in_field("spec.standby", standby)?,
        available_for: parse_lifetime(
            AVAILABLE_FOR_FIELD,
            options.available_for.as_deref(),
            PublishingOptions::MAX_AVAILABILITY,
        )?,
    })
}

/// Converts `options` to their CRD form; the inverse of [`parse`].
pub(crate) fn to_crd(options: PublishingOptions) -> confman_crds::PublishingOptions {
    confman_crds::PublishingOptions {
        undo_window: options.undo_window.map(|window| window.to_string()),
        auto_undo: options.auto_undo,
        publish_at: options.publish_at.map(|at| at.to_string()),
        urgent: options.urgent,
        expires_after: options.expires_after.map(|period| period.to_string()),
        standby: options.standby.map(String::from),
        available_for: options.available_for.map(|period| period.to_string()),
    }
}

fn parse_lifetime(field: &str, text: Option<&str>, limit: Period) -> Result<Option<Period>, FieldError> {
    match parse_period(field, text)? {
        Some(period) if period == Period::ZERO || period > limit => {
            Err(FieldError::new(field, format!("{period} given; give 1s to {limit}")))
        }
        period => Ok(period),
    }
}

pub(crate) fn parse_period(field: &str, text: Option<&str>) -> Result<Option<Period>, FieldError> {
    in_field(field, text.map(Period::parse).transpose())
}

/// Parses an undo window and checks it against the global limit.
pub(crate) fn parse_undo_window(field: &str, text: Option<&str>) -> Result<Option<Period>, FieldError> {
    let limit = Workflow::MAX_UNDO_WINDOW;
    match parse_period(field, text)? {
        Some(window) if window > limit => Err(FieldError::new(field, format!("{window} given, the limit is {limit}"))),
        window => Ok(window),
    }
}

pub(crate) fn parse_time(field: &str, text: Option<&str>) -> Result<Option<Timestamp>, FieldError> {
    in_field(field, text.map(Timestamp::parse).transpose())
}

/// Rejects a `publishAt` that has passed.
pub fn check_schedule(options: PublishingOptions, now: Timestamp) -> Result<(), FieldError> {
    options
        .past_schedule(now)
        .map_or(Ok(()), |at| Err(past_schedule_error(at)))
}

pub(crate) fn past_schedule_error(at: Timestamp) -> FieldError {
    let detail = format!("{at} is in the past; give a later time, or remove it to publish on approval");
    FieldError::new(PUBLISH_AT_FIELD, detail)
}

/// Rejects options that the workflow of `namespace` itself forbids. Inherited rules are not checked, because only the
/// nodes know them.
pub fn check_allowed(options: PublishingOptions, namespace: &ConfigNamespace) -> Result<(), FieldError> {
    let workflow = namespace.spec.workflow.as_ref();
    if options.publish_at.is_some() && workflow.is_some_and(|workflow| workflow.publish == Some(PublishMode::Manual)) {
        let detail = "workflow.publish is manual, so a reviewer chooses the time; remove it";
        return Err(FieldError::new(PUBLISH_AT_FIELD, detail));
    }
    let limit = workflow.and_then(|workflow| Period::parse(workflow.max_undo_window.as_deref()?).ok());
    match options.undo_window.zip(limit) {
        Some((window, limit)) if window > limit => Err(FieldError::new(
            UNDO_WINDOW_FIELD,
            format!(
                "{window} is longer than workflow.maxUndoWindow of {}, which is {limit}; shorten it",
                namespace.spec.path
            ),
        )),
        Some(_) | None => Ok(()),
    }
}

/// Rejects an undo unless `status` shows a published request with an open, unused undo window. The nodes also check
/// that no key has changed since. An expiring request stays undoable until it has been taken back.
pub fn check_undoable(status: &PublishRequestStatus, now: Timestamp) -> Result<(), String> {
    const REVERT_HINT: &str = "request the old values with `kubectl confman revert`";
    let state = status.state.as_deref().unwrap_or("not accepted yet");
    let until = status.undo_until.as_deref();
    let until = until.and_then(|until| Timestamp::parse(until).ok());
    Err(match (&status.undone, until) {
        _ if state != "Published" => format!("the request is {state}; only a published one can be undone"),
        (Some(undone), _) => format!("the request was undone already, by {}", undone.by),
        (None, None) => format!("the request has no undo window; {REVERT_HINT}"),
        (None, Some(until)) if until < now && status.expires_at.is_none() => {
            format!("its undo window ended at {until}; {REVERT_HINT}")
        }
        (None, Some(_)) => return Ok(()),
    })
}

pub fn describe_undo(by: &impl Display, at: &impl Display, comment: Option<&str>) -> String {
    let why = comment.map(|comment| format!(": {comment}"));
    format!("undone by {} at {at}{}", actor_name(by), why.unwrap_or_default())
}

/// Describes the options, such as `undo window 1h`; `None` if none is set.
pub fn describe(options: PublishingOptions) -> Option<String> {
    let window = options.undo_window.filter(|window| *window != Period::ZERO);
    let expiry = match options.available_for {
        Some(_) => "each activation lasts up to",
        None => "expires after",
    };
    let parts = [
        options.urgent.then(|| "urgent".to_owned()),
        options.standby.map(|name| format!("standby change {name}")),
        options.available_for.map(|period| format!("available for {period}")),
        options.expires_after.map(|period| format!("{expiry} {period}")),
        options.publish_at.map(|at| format!("scheduled for {at}")),
        window.map(|window| format!("undo window {window}")),
        options
            .auto_undo
            .then(|| "automatic undo if the rollout fails".to_owned()),
    ];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn request(mut spec: Value) -> PublishRequest {
        spec["namespaceRef"] = json!({"name": "payments"});
        PublishRequest::new("change", serde_json::from_value(spec).expect("a spec"))
    }

    #[test]
    fn omitted_options_are_neither_stored_nor_stamped() {
        let plain = request(json!({}));
        assert_eq!(json!(plain.spec), json!({"namespaceRef": {"name": "payments"}}));
        assert!(effective_options(&plain).expect("valid terms").is_empty());
    }

    #[test]
    fn standby_defaults_are_approved_but_not_stamped() {
        let standby = request(json!({"standby": "payments-off", "urgent": true}));
        let stamped = from_request(&standby.spec).expect("valid terms");
        assert_eq!(to_crd(stamped), standby.spec.options());
        let approved = effective_options(&standby).expect("valid terms");
        assert_eq!(parse(&to_crd(approved)).expect("valid terms"), approved);
        assert_eq!(
            describe(approved).as_deref(),
            Some("urgent, standby change payments-off, available for 90d, each activation lasts up to 1h")
        );
    }

    #[test]
    fn invalid_temporary_options_name_their_field() {
        for (spec, field) in [
            (json!({"expiresAfter": "0s"}), "spec.expiresAfter"),
            (json!({"expiresAfter": "31d"}), "spec.expiresAfter"),
            (json!({"standby": "Off"}), "spec.standby"),
            (json!({"availableFor": "1d"}), "spec.availableFor"),
            (json!({"standby": "off", "availableFor": "367d"}), "spec.availableFor"),
            (
                json!({"standby": "off", "publishAt": "2030-01-01T00:00:00Z"}),
                "spec.publishAt",
            ),
        ] {
            assert_eq!(
                from_request(&request(spec).spec).expect_err("invalid terms").field,
                field
            );
        }
    }
}
