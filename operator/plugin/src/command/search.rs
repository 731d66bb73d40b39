//! `search`: finds the live keys whose name or value contains a text.

use clap_complete::engine::ArgValueCandidates;
use confman_api::search::SearchMatch;
use serde_json::json;

use super::activity::{collect_first, connect_to_subtree};
use crate::candidates;
use crate::client::connection::Options;
use crate::failure::Failure;
use crate::output::table::{Cell, DIM, Table};
use crate::text::{sanitize, shown_path};

/// Arguments of `search`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Search {
    /// Part of a key or value, in any case. Secrets match only by key.
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    text: String,
    /// Look only in this namespace, below it, and in what they inherit. Default: all that you can read.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    within: Option<String>,
    /// Maximum number of keys.
    #[arg(short, long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
}

pub(crate) async fn run(options: &Options, args: &Search) -> Result<(), Failure> {
    let (nodes, root) = connect_to_subtree(options, args.within.as_deref()).await?;
    let found = collect_first(args.limit, async |paging| {
        nodes.client.search(&root, &args.text, &paging).await
    })
    .await;
    let found = found.map_err(|error| nodes.to_failure(&format!("search {root}"), &error))?;
    options.output.print(&json!({"items": found}), || {
        if found.is_empty() {
            return sanitize(&format!(
                "No key or value that you can read in {root} contains {}.\n",
                args.text
            ));
        }
        format_table(&found)
    })
}

fn format_table(matches: &[SearchMatch]) -> String {
    let mut table = Table::new(&["KEY", "VERSION", "PUBLISHED", "VALUE"]);
    for found in matches {
        let placeholder = if found.sensitive { "(secret)" } else { "(binary)" };
        let note = if found.still_served { " (still served)" } else { "" };
        table.add_row([
            Cell::from(shown_path(&found.namespace, &found.key)),
            Cell::from(format!("{}{note}", found.version)),
            Cell::styled(found.published_at.to_string(), DIM),
            Cell::from(found.excerpt.as_deref().unwrap_or(placeholder)),
        ]);
    }
    table.to_string()
}
