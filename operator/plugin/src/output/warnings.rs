//! Formats the warnings of a request for a terminal.

use std::collections::BTreeMap;

use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, RequestId};
use confman_api::names::request_name;
use confman_api::publish_request::ObjectView;
use confman_api::setting_name::to_shown;
use confman_api::warning::Warning;
use confman_crds::PublishRequest;
use confman_formats::lists::{summarize, trailing_items};
use confman_translate::text::escape_unprintable;

use crate::output::print_notice;
use crate::output::table::WARNING;
use crate::text::shown_path;

pub(crate) fn from_object(object: &PublishRequest) -> Vec<String> {
    let warnings = object.status.iter().flat_map(|status| &status.warnings);
    warnings.map(|it| format_line(&it.key, &it.message)).collect()
}

pub(crate) fn from_response(warnings: &[Warning]) -> Vec<String> {
    warnings
        .iter()
        .map(|it| format_line(it.key.as_str(), &it.message))
        .collect()
}

pub(crate) fn describe_failure(
    value: &EffectiveValueView,
    objects: &BTreeMap<RequestId, ObjectView>,
) -> Option<String> {
    let failure = value.failure.as_ref()?;
    let verb = if failure.version == value.version {
        "is"
    } else {
        "repeats"
    };
    let request = failure.request_id.as_ref().map(|id| {
        let name = request_name(id, objects.get(id).map(|object| object.name.as_str()));
        format!(" (request {name})")
    });
    let rollout = failure
        .rollout
        .as_ref()
        .map(|path| format!(" in the rollout of {path}"));
    let message = format!(
        "this value {verb} version {}{}, which failed or was aborted{} at {}",
        failure.version,
        request.unwrap_or_default(),
        rollout.unwrap_or_default(),
        failure.at
    );
    Some(format_line(&shown_path(&value.origin, &value.key), &message))
}

/// Warns about each flattened list of `overrides` that `base` continues. The items' names follow `message`.
pub(crate) fn print_mixed_lists<'k>(
    overrides: impl IntoIterator<Item = &'k ConfigKey>,
    base: impl IntoIterator<Item = &'k ConfigKey>,
    message: &str,
) {
    for (list, items) in trailing_items(overrides, base) {
        print_all(&[format_line(
            list,
            &format!("{message} {}", to_shown(&summarize(&items))),
        )]);
    }
}

fn format_line(key: &str, message: &str) -> String {
    escape_unprintable(&format!("warning: {}: {message}", to_shown(key)))
}

pub(crate) fn render(lines: &[String]) -> String {
    let coloured = lines.iter().map(|line| format!("{WARNING}{line}{WARNING:#}\n"));
    coloured.collect::<Vec<_>>().concat()
}

pub(crate) fn print_all(lines: &[String]) {
    for line in lines {
        print_notice(&format!("{WARNING}{line}{WARNING:#}"));
    }
}
