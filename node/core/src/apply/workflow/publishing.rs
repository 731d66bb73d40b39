//! Validates a request's undo window and schedule, and rejects publishing during a hold.

use crate::apply::context::{Lineage, invalid_field};
use crate::hold::Hold;
use crate::ids::{Period, Timestamp};
use crate::namespace::{SOAK_LABEL, effective_workflow, iter_lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishingOptions;

/// Fills in the namespace's default undo window and `autoUndo`. An undo window of zero opts out of both, and a request
/// that `has_secrets` gets no automatic undo by default, which could bring back a revoked credential.
pub(crate) fn with_defaults(requested: PublishingOptions, lineage: &Lineage, has_secrets: bool) -> PublishingOptions {
    let workflow = effective_workflow(iter_lineage(lineage));
    let default = workflow
        .default_undo_window
        .map(|window| window.min(workflow.effective_max_undo_window()));
    let automatic = workflow.auto_undo_window();
    let undo_window = requested.undo_window.or(default).or(automatic);
    let undo_window = undo_window.filter(|window| *window > Period::ZERO);
    PublishingOptions {
        undo_window,
        auto_undo: requested.auto_undo || (automatic.is_some() && undo_window.is_some() && !has_secrets),
        expires_after: requested
            .expires_after
            .or(requested.standby.map(|_| PublishingOptions::DEFAULT_ACTIVATION)),
        available_for: requested
            .available_for
            .or(requested.standby.map(|_| PublishingOptions::DEFAULT_AVAILABILITY)),
        ..requested
    }
}

/// Rejects options that the workflow or rollout of the first namespace of `lineage` cannot honour.
pub(crate) fn check_options(options: PublishingOptions, lineage: &Lineage, now: Timestamp) -> Result<(), Rejection> {
    check_temporary_options(options)?;
    let workflow = effective_workflow(iter_lineage(lineage));
    let longest = workflow.effective_max_undo_window();
    if let Some(window) = options.undo_window.filter(|window| *window > longest) {
        let fix = if longest == Period::ZERO { "remove" } else { "shorten" };
        let detail = format!("{window} is longer than workflow.maxUndoWindow ({longest}); {fix} it");
        return Err(invalid_field("undoWindow", detail));
    }
    if options.auto_undo {
        let missing = || invalid_field("autoUndo", "it needs an undo window; set undoWindow, such as 1h");
        check_window_outlasts_soak(options.undo_window.ok_or_else(missing)?, lineage)?;
    }
    let detail = match options.publish_at {
        Some(time) if time <= now => {
            format!("{time} is in the past; give a later time, or remove it to publish on approval")
        }
        Some(_) if workflow.waits_for_publisher() => {
            "workflow.publish is manual, so a reviewer chooses the time; remove it".to_owned()
        }
        Some(_) | None => return Ok(()),
    };
    Err(invalid_field("publishAt", detail))
}

fn check_window_outlasts_soak(window: Period, lineage: &Lineage) -> Result<(), Rejection> {
    let label = lineage.first().and_then(|own| own.settings.labels.get(SOAK_LABEL));
    match label.and_then(|soak| Period::parse(soak).ok()) {
        Some(soak) if window <= soak => Err(invalid_field(
            "undoWindow",
            format!(
                "{window} would end during the rollout, whose stages soak for {soak}; lengthen it, or remove autoUndo"
            ),
        )),
        Some(_) | None => Ok(()),
    }
}

/// Rejects publishing during a freeze or before `publishAt`.
pub(crate) fn reject_hold(hold: Option<Hold<'_>>) -> Result<(), Rejection> {
    hold.map_or(Ok(()), |hold| {
        Err(Rejection::Frozen {
            detail: hold.to_string(),
        })
    })
}

fn check_temporary_options(options: PublishingOptions) -> Result<(), Rejection> {
    for (field, period, longest) in [
        ("expiresAfter", options.expires_after, PublishingOptions::MAX_EXPIRY),
        (
            "availableFor",
            options.available_for,
            PublishingOptions::MAX_AVAILABILITY,
        ),
    ] {
        if let Some(period) = period.filter(|it| *it == Period::ZERO || *it > longest) {
            return Err(invalid_field(field, format!("{period} given; give 1s to {longest}")));
        }
    }
    match (options.standby, options.publish_at, options.available_for) {
        (Some(_), Some(_), _) => Err(invalid_field(
            "publishAt",
            "a standby change waits for its activation; remove it",
        )),
        (None, _, Some(_)) => Err(invalid_field(
            "availableFor",
            "it is for a standby change; set standby, or remove it",
        )),
        _ => Ok(()),
    }
}
