//! The warnings of a request, as lines for a terminal.

use confman_api::warning::Warning;
use confman_crds::PublishRequest;
use confman_translate::text::escape_unprintable;

use crate::output::tell;
use crate::table::WAITING;

/// The warnings in the status of `object`, a line each.
pub(crate) fn of_object(object: &PublishRequest) -> Vec<String> {
    let warnings = object.status.iter().flat_map(|status| &status.warnings);
    warnings.map(|it| line(&it.key, &it.message)).collect()
}

/// The warnings that a node answered with, a line each.
pub(crate) fn of_answer(warnings: &[Warning]) -> Vec<String> {
    warnings.iter().map(|it| line(it.key.as_str(), &it.message)).collect()
}

fn line(key: &str, message: &str) -> String {
    escape_unprintable(&format!("warning: {key}: {message}"))
}

/// `lines` in colour, for standard output.
pub(crate) fn text(lines: &[String]) -> String {
    let coloured = lines.iter().map(|line| format!("{WAITING}{line}{WAITING:#}\n"));
    coloured.collect::<Vec<_>>().concat()
}

/// Writes `lines` to standard error.
pub(crate) fn tell_all(lines: &[String]) {
    for line in lines {
        tell(&format!("{WAITING}{line}{WAITING:#}"));
    }
}
