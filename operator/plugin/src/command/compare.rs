//! `compare`: the keys whose effective values differ between two namespaces, or for one namespace between several
//! kubeconfig contexts.

mod children;
mod keys;
mod many;
mod pair;

use std::future::ready;
use std::time::Duration;

use clap_complete::engine::ArgValueCandidates;
use futures::future::join;

use self::keys::warn_if_same_namespace;
use self::pair::Report;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::contexts::{Context, ContextPair};
use crate::failure::{Failure, FailureKind};
use crate::optional::or_warn;
use crate::output::print_notice;
use crate::request::outcome::parse_duration;
use crate::text::sanitize;
use crate::{candidates, concurrent};

/// Arguments of `compare`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Compare {
    /// The first namespace, whose values are shown with -. For the signs of `promote`, name its target first.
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
    /// Also compare the namespaces below the two, paired by their relative paths.
    #[arg(short = 'R', long, conflicts_with = "contexts")]
    recursive: bool,
    /// Exit with 7 if any value differs.
    #[arg(long)]
    exit_code: bool,
}

pub(crate) async fn run(options: &Options, args: &Compare) -> Result<(), Failure> {
    let has_differences = if args.contexts.is_empty() {
        Box::pin(compare_two(options, args)).await?
    } else {
        many::compare(options, &args.a, &args.contexts, args.timeout).await?
    };
    if args.exit_code && has_differences {
        return Err(FailureKind::DiffFound.with_message(""));
    }
    Ok(())
}

/// Prints the differences, and returns whether there are any. If a descendant cannot be read, prints those of the
/// others, and then fails.
async fn compare_two(options: &Options, args: &Compare) -> Result<bool, Failure> {
    let second_name = args.b.as_ref().unwrap_or(&args.a);
    let [from, to] = args.context_pair.open(options, &args.a, second_name).await?;
    let wants_note = !args.recursive && !options.output.is_machine_readable();
    let (views, has_children) = Box::pin(read_two(
        [&from, &to],
        [args.a.as_str(), second_name.as_str()],
        wants_note,
    ))
    .await?;
    let [first, second] = views;

    let (a, b) = (from.label(&first), to.label(&second));
    let has_contexts = args.context_pair.is_given();
    if has_contexts {
        warn_if_same_namespace(&[(&a, &first), (&b, &second)]);
    }
    let (mut report, mut subject) = (Report::new(has_contexts), format!("{a} and {b}"));
    let legend = format!("- is {a}, + is {b}. To see what promoting would change, use `promote --dry-run`.");
    report.data = report.add_pair([a, b], [&first, &second])?;
    let mut unread = None;
    if args.recursive {
        unread = Box::pin(children::compare(&mut report, [&from, &to], [&first, &second])).await?;
        subject.push_str(", and the namespaces that you may read below them,");
    }
    options.output.print(&report.data, || report.render(&subject))?;
    if report.has_differences() && !options.output.is_machine_readable() {
        print_notice(&sanitize(&legend));
    }
    if has_children {
        print_notice("The namespaces below them were not compared; --recursive includes those.");
    }
    unread.map_or(Ok(report.has_differences()), Err)
}

/// Reads the permanent values of both sides. If the caller `wants_note`, also finds whether either has descendants.
async fn read_two(
    [from, to]: [&Context; 2],
    [a, b]: [&str; 2],
    wants_note: bool,
) -> Result<([EffectiveView; 2], bool), Failure> {
    let live = concurrent::both(from.run(from.backend.read(a)), to.run(to.backend.read(b))).await?;
    let roots = live.each_ref().map(|view| (view.nodes.clone(), view.path.clone()));
    let find_children = Box::pin(async {
        // A failure here only costs the note.
        wants_note && or_warn("a note on the namespaces below them", children::exist(&roots).await) == Some(true)
    });

    let [first, second] = live.map(|view| ready(Ok(view)));
    let permanent = concurrent::both(from.read_permanent(first), to.read_permanent(second));
    let (views, has_children) = join(permanent, find_children).await;
    Ok((views?, has_children))
}
