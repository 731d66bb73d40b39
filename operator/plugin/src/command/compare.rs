//! `compare`: the keys whose effective values differ between two namespaces.

use std::collections::BTreeSet;

use confman_api::effective::EffectiveValueView;
use confman_translate::changes;
use serde_json::json;

use crate::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::nodes::parse_value;
use crate::request::colorize_diff;
use crate::view::EffectiveView;

/// Arguments of `compare`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Compare {
    /// The first namespace, whose values are shown with -.
    a: String,
    /// The second namespace, whose values are shown with +.
    b: String,
    /// Exit with 7 if any value differs.
    #[arg(long)]
    exit_code: bool,
}

/// Prints a diff for each key that differs between the two namespaces. The values of a sensitive key are not shown.
pub(crate) async fn run(connection: &Connection, args: &Compare) -> Result<(), Failure> {
    let first = EffectiveView::read(connection, &args.a).await?;
    let second = EffectiveView::read(connection, &args.b).await?;
    let keys: BTreeSet<_> = first.values.keys().chain(second.values.keys()).collect();
    let (mut items, mut lines) = (Vec::new(), vec![format!("--- {}\n+++ {}\n", first.path, second.path)]);
    for key in keys {
        let sides = [first.values.get(key), second.values.get(key)];
        let [before, after] = sides.map(|side| side.map(|it| parse_value(it.value.get(), it.value_type)).transpose());
        let (before, after) = (before?, after?);
        if before == after {
            continue;
        }
        let is_sensitive = sides.iter().flatten().any(|side| side.sensitive);
        let diff = if is_sensitive {
            " a sensitive value, which is not shown\n".to_owned()
        } else {
            changes::render_between(before.as_ref(), after.as_ref())
        };
        let to_json = |side: Option<&EffectiveValueView>| {
            side.map(
                |it| json!({"origin": it.origin, "version": it.version, "value": (!is_sensitive).then_some(&it.value)}),
            )
        };
        let [a, b] = sides.map(to_json);
        items.push(json!({"key": key, "a": a, "b": b, "sensitive": is_sensitive}));
        lines.push(format!("@ {key}\n{diff}"));
    }
    connection.print(&json!({"items": items}), || match items.len() {
        0 => format!("{} and {} see the same values.\n", first.path, second.path),
        _ => colorize_diff(&lines.concat()),
    })?;
    if args.exit_code && !items.is_empty() {
        return Err(FailureKind::DiffFound.with_message(""));
    }
    Ok(())
}
