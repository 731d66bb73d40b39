//! Bounds the CPU time that validating one change may take.

use confman_api::limits;
use confman_core::outcome::Rejection;
use confman_schema::Stopwatch;

/// Rejects a change whose validation, begun at `started`, has exceeded its limit of CPU time.
pub(super) fn check_deadline(started: Stopwatch) -> Result<(), Rejection> {
    if started.elapsed() <= limits::VALIDATION_TIMEOUT.duration() {
        return Ok(());
    }
    Err(Rejection::InvalidField {
        field: "namespace".to_owned(),
        detail: format!(
            "validating the namespaces that inherit the change takes more than {} of CPU time; change fewer keys at once, \
             or set them further down",
            limits::VALIDATION_TIMEOUT.format_value()
        ),
    })
}
