//! Formats the warnings of a request for a terminal.

use confman_api::warning::Warning;
use confman_crds::PublishRequest;
use confman_translate::text::escape_unprintable;

use crate::output::print_notice;
use crate::table::WAITING;

/// Returns one line per warning in the status of `object`.
pub(crate) fn from_object(object: &PublishRequest) -> Vec<String> {
    let warnings = object.status.iter().flat_map(|status| &status.warnings);
    warnings.map(|it| format_line(&it.key, &it.message)).collect()
}

/// Returns one line per warning in a node's response.
pub(crate) fn from_response(warnings: &[Warning]) -> Vec<String> {
    warnings
        .iter()
        .map(|it| format_line(it.key.as_str(), &it.message))
        .collect()
}

fn format_line(key: &str, message: &str) -> String {
    escape_unprintable(&format!("warning: {key}: {message}"))
}

/// Colours and joins `lines`, for standard output.
pub(crate) fn render(lines: &[String]) -> String {
    let coloured = lines.iter().map(|line| format!("{WAITING}{line}{WAITING:#}\n"));
    coloured.collect::<Vec<_>>().concat()
}

/// Writes `lines` to standard error.
pub(crate) fn print_all(lines: &[String]) {
    for line in lines {
        print_notice(&format!("{WAITING}{line}{WAITING:#}"));
    }
}
