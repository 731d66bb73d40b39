//! `compare`: the keys whose effective values differ between two namespaces, or for one namespace between several
//! kubeconfig contexts.

mod keys;
mod many;

use std::time::Duration;

use clap_complete::engine::ArgValueCandidates;
use confman_translate::changes;
use serde_json::json;

use self::keys::{Comparison, warn_if_same_namespace};
use crate::candidates;
use crate::client::connection::Options;
use crate::contexts::ContextPair;
use crate::failure::{Failure, FailureKind};
use crate::request::colorize_diff;
use crate::request::outcome::parse_duration;
use crate::text::sanitize;

/// Arguments of `compare`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Compare {
    /// The first namespace, whose values are shown with -.
    a: String,
    /// The second namespace, whose values are shown with +. Default between contexts: the same as the first.
    #[arg(required_unless_present_any = ["from_context", "to_context", "contexts"])]
    b: Option<String>,
    #[command(flatten)]
    context_pair: ContextPair,
    /// Show whether these kubeconfig contexts, separated by commas, serve the same values for the namespace.
    #[arg(long, value_delimiter = ',', conflicts_with_all = ["b", "from_context", "to_context"])]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    #[arg(add = ArgValueCandidates::new(candidates::contexts))]
    contexts: Vec<String>,
    /// Maximum time to wait for each of --contexts.
    #[arg(long, default_value = "30s", value_parser = parse_duration)]
    #[arg(conflicts_with_all = ["b", "from_context", "to_context"])]
    timeout: Duration,
    /// Exit with 7 if any value differs.
    #[arg(long)]
    exit_code: bool,
}

pub(crate) async fn run(options: &Options, args: &Compare) -> Result<(), Failure> {
    let has_differences = if args.contexts.is_empty() {
        compare_two(options, args).await?
    } else {
        many::compare(options, &args.a, &args.contexts, args.timeout).await?
    };
    if args.exit_code && has_differences {
        return Err(FailureKind::DiffFound.with_message(""));
    }
    Ok(())
}

/// Prints a diff for each key that differs, and returns whether any does. The values of a sensitive key are not shown.
async fn compare_two(options: &Options, args: &Compare) -> Result<bool, Failure> {
    let [from, to] = args.context_pair.open(options)?;
    let first = from.read(&args.a).await?;
    let second = to.read(args.b.as_ref().unwrap_or(&args.a)).await?;
    let (a, b) = (from.label(&first), to.label(&second));
    let has_contexts = args.context_pair.is_given();
    if has_contexts {
        warn_if_same_namespace(&[(&a, &first), (&b, &second)]);
    }
    let comparison = Comparison::new(&[&first, &second], has_contexts)?;
    let (mut items, mut lines) = (Vec::new(), vec![format!("--- {a}\n+++ {b}\n")]);
    for difference in &comparison.differences {
        let (key, is_sensitive) = (difference.key, difference.is_sensitive);
        let diff = if is_sensitive {
            " a sensitive value, which is not shown\n".to_owned()
        } else {
            changes::render_between(difference.value(0), difference.value(1))
        };
        let [a, b] = [0, 1].map(|side| difference.to_json(side));
        items.push(json!({"key": key, "a": a, "b": b, "sensitive": is_sensitive}));
        lines.push(format!("@ {key}\n{diff}"));
    }
    let mut data = json!({"items": items});
    if has_contexts {
        data["notCompared"] = json!(comparison.not_compared);
    }
    options.output.print(&data, || {
        let result = match items.len() {
            0 => sanitize(&format!("{a} and {b} see the same {}.\n", comparison.compared_values())),
            _ => colorize_diff(&lines.concat()),
        };
        result + &comparison.not_compared_note()
    })?;
    Ok(!items.is_empty())
}
