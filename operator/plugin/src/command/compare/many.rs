//! `compare --contexts`: reads one namespace in several contexts at once, and shows the differing keys in a table.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::value::{ConfigValue, ValueType};
use futures::future::join_all;
use serde_json::{Value, json};

use super::keys::{Comparison, Difference, warn_if_same_namespace};
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::contexts::{Context, name_context, reject_single_cluster_options};
use crate::failure::{Failure, FailureKind};
use crate::output::table::{Cell, DIM, Table, WARNING};
use crate::text::{comma_separated, excerpt, sanitize};

const MAX_CELL_CHARS: usize = 32;

/// Prints the comparison and returns whether any value differs. If a context cannot be read, prints that of the others,
/// and then fails.
pub(super) async fn compare(
    options: &Options,
    namespace: &str,
    names: &[String],
    timeout: Duration,
) -> Result<bool, Failure> {
    reject_single_cluster_options(options, "--contexts")?;
    if names.len() < 2 || BTreeSet::from_iter(names).len() < names.len() {
        return Err(FailureKind::Usage.with_message("--contexts takes two or more contexts, each once, such as eu,us"));
    }
    let results = read_all(options, namespace, names, timeout).await;
    let results: Vec<_> = names.iter().map(String::as_str).zip(&results).collect();
    let readable = results.iter().filter_map(|(name, it)| Some((*name, it.as_ref().ok()?)));
    let readable: Vec<_> = readable.collect();
    warn_if_same_namespace(&readable);
    let (read_names, views): (Vec<_>, Vec<_>) = readable.into_iter().unzip();
    let comparison = Comparison::new(&views, true)?;
    let failures: Vec<_> = results.iter().filter_map(|(_, it)| it.as_ref().err()).collect();
    let to_item = |difference: &Difference<'_>| {
        let sides = read_names.iter().enumerate();
        let values: BTreeMap<_, _> = sides.map(|(side, name)| (name, difference.to_json(side))).collect();
        json!({"key": difference.key, "values": values, "sensitive": difference.is_sensitive})
    };
    let data = json!({
        "same": failures.is_empty() && comparison.differences.is_empty(),
        "contexts": results.iter().map(|(name, result)| context_json(name, result)).collect::<Vec<_>>(),
        "items": comparison.differences.iter().map(to_item).collect::<Vec<_>>(),
        "notCompared": comparison.not_compared,
    });
    options.output.print(&data, || {
        context_table(&results) + &render_comparison(&read_names, &comparison, options.output.is_wide())
    })?;
    let Some(first) = failures.first() else {
        return Ok(!comparison.differences.is_empty());
    };
    let messages: Vec<_> = failures.iter().map(|failure| failure.message.as_str()).collect();
    let summary = format!("{} of {} contexts could not be read", failures.len(), names.len());
    Err(first.kind.with_message(format!("{summary}.\n{}", messages.join("\n"))))
}

async fn read_all(
    options: &Options,
    namespace: &str,
    names: &[String],
    timeout: Duration,
) -> Vec<Result<EffectiveView, Failure>> {
    // Opening may run a credential plugin that blocks on the user, so it happens before any timeout starts.
    let open = |name: &String| Context::open(options, Some(name)).map_err(|it| name_context(Some(name), it));
    let contexts: Vec<_> = names.iter().map(open).collect();
    let read = async |context: Result<Context, Failure>| {
        let context = context?;
        let read = tokio::time::timeout(timeout, context.read(namespace)).await;
        let timed_out =
            FailureKind::Timeout.with_message(format!("no answer within {timeout:?}; --timeout waits longer"));
        read.map_err(|_| name_context(context.name.as_deref(), timed_out))?
    };
    join_all(contexts.into_iter().map(read)).await
}

fn context_json(name: &str, result: &Result<EffectiveView, Failure>) -> Value {
    match result {
        Ok(view) => json!({"name": name, "cluster": view.nodes.cluster, "clusterId": view.nodes.cluster_id,
            "path": view.path, "keys": view.values.len()}),
        Err(failure) => json!({"name": name, "error": failure.message}),
    }
}

fn context_table(results: &[(&str, &Result<EffectiveView, Failure>)]) -> String {
    let mut table = Table::new(&["CONTEXT", "CLUSTER", "PATH", "KEYS"]);
    for (name, result) in results {
        match result {
            Ok(view) => {
                let keys = view.values.len().to_string();
                table.add_row([*name, view.nodes.cluster.as_str(), view.path.as_str(), keys.as_str()].map(Cell::from));
            }
            Err(_) => table.add_row([Cell::from(name), Cell::styled("(not read)", WARNING)]),
        }
    }
    table.to_string()
}

fn render_comparison(names: &[&str], comparison: &Comparison<'_>, is_wide: bool) -> String {
    if names.len() < 2 {
        return String::new();
    }
    let note = comparison.not_compared_note();
    if comparison.differences.is_empty() {
        let (names, values) = (sanitize(&comma_separated(names)), comparison.compared_values());
        return format!("\n{names} serve the same {values}.\n{note}");
    }
    let mut table = Table::new(&[&["KEY"], names].concat());
    for difference in &comparison.differences {
        let cells = (0..names.len()).map(|side| match difference.value(side) {
            _ if difference.is_sensitive && difference.identity(side).is_some() => Cell::styled("(sensitive)", DIM),
            None => Cell::styled("(no value)", DIM),
            Some(value) => format_value(value, is_wide).into(),
        });
        table.add_row([difference.key.shown().into()].into_iter().chain(cells));
    }
    format!("\n{table}{note}")
}

/// Formats a value so that different values look different: with its type where JSON hides that, and with the start of
/// its digest if it is cut.
fn format_value(value: &ConfigValue, is_wide: bool) -> String {
    let mut text = value.to_json_text();
    if [ValueType::Binary, ValueType::SecretRef].contains(&value.value_type()) {
        text = format!("{} {text}", value.value_type());
    }
    if is_wide || text.chars().count() <= MAX_CELL_CHARS {
        return text;
    }
    format!("{} ({:.8})", excerpt(&text, MAX_CELL_CHARS), value.digest().hex())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_values_have_different_cells() {
        let long = "x".repeat(100);
        let values = [
            ConfigValue::from_text(&format!("{long}1")),
            ConfigValue::from_text(&format!("{long}2")),
            ConfigValue::from_text("/w=="),
            ConfigValue::from_base64("/w=="),
            ConfigValue::from_text("1"),
            ConfigValue::from_json_text("1"),
        ];
        let cells = values.map(|value| format_value(&value.expect("a value"), false));
        assert_eq!(BTreeSet::from_iter(&cells).len(), cells.len(), "{cells:?}");
        assert!(cells.iter().all(|cell| cell.len() < 50), "{cells:?}");
    }
}
