//! `promote`: takes values, or one request's change, from one namespace to another, in the same context or in two.

mod patch;
mod request;
mod selection;
mod values;

use confman_api::ids::ConfigKey;
use confman_translate::changes::render_between;
use futures::future::join;
use serde_json::Value;

use self::selection::{Selection, Sides};
use super::submit::ChangeSetArgs;
use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::change::proposal::Proposal;
use crate::change::sensitive::SensitiveKeys;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::contexts::{Context, ContextPair};
use crate::failure::{Failure, FailureKind};
use crate::output::{can_prompt, confirm, print_notice, warnings};
use crate::request::colorize_diff;
use crate::text::{excerpt, sanitize};

/// How much of the new reason the original one may take.
const MAX_ORIGINAL_REASON_CHARS: usize = 300;

/// Arguments of `promote`.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("credentials", |flag| flag.requires("resolve")))]
pub(crate) struct Promote {
    /// The namespace to copy from.
    from: String,
    /// The namespace to copy to. Default between contexts: the same as FROM.
    #[arg(required_unless_present_any = ["from_context", "to_context"])]
    to: Option<String>,
    /// The keys to copy, which follow TO. Default: all of FROM's own keys, without inherited and failed ones.
    #[arg(value_parser = ConfigKey::parse_typed)]
    keys: Vec<ConfigKey>,
    /// Carry only what this published request of FROM changed, merged by line. Without it, whole values are copied,
    /// and nothing is deleted.
    #[arg(long, value_name = "NAME")]
    request: Option<String>,
    /// If a file conflicts, open it in your editor with conflict markers.
    #[arg(long, requires = "request")]
    resolve: bool,
    #[command(flatten)]
    credentials: CredentialsFlag,
    /// Show the diff, and submit nothing. Exits as the submission would.
    #[arg(long)]
    dry_run: bool,
    /// Do not prompt. There is no prompt without a terminal either, or with -o json or yaml.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    contexts: ContextPair,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn run(options: &Options, args: &Promote) -> Result<(), Failure> {
    let mut editor = Editor::default();
    let result = Box::pin(promote(options, args, &mut editor)).await;
    editor.finish(result)
}

async fn promote(options: &Options, args: &Promote, editor: &mut Editor) -> Result<(), Failure> {
    let sides = Box::pin(read_sides(options, args)).await?;
    let (context, to, wait) = (&sides.to_context, &sides.to, args.change_set.wait);
    let list_sets = Box::pin(async {
        match context.backend.kubernetes() {
            Some(connection) => to.config_sets(connection).await,
            None => Vec::new(),
        }
    });
    let (selection, sets) = join(Box::pin(select(&sides, args, editor)), list_sets).await;
    let selection = selection?;

    let target = sanitize(&context.label(to));
    if selection.changes.is_empty() {
        print_notice(&format!("nothing to promote to {target}"));
        if args.dry_run {
            options.output.print(&Value::Null, String::new)?;
        }
        return Ok(());
    }

    patch::refuse_drift(options.output, &sets, &selection.changes)?;

    let mut request_args = args.change_set.to_request_args(None);
    let given = request_args.reason.take();
    request_args.reason = Some(Box::pin(full_reason(args, &sides, &selection, given)).await?);
    let preview = Box::pin(render_preview(&sides, &selection, &request_args)).await?;
    let proposal = Proposal::Values(to, &selection.changes);

    if args.dry_run {
        options.output.print_aside(&preview)?;
        let plan = context
            .run(context.backend.dry_run(&to.nodes, &proposal, &request_args, wait))
            .await?;
        if let Some(plan) = &plan {
            warnings::print_all(&warnings::from_response(&plan.warnings));
        }
        print_notice("This was a dry run; nothing was submitted");
        return options.output.print(&plan, String::new);
    }

    // Scripts read the new request from standard output.
    print_notice(preview.trim_end());
    let is_interactive = can_prompt() && !options.output.is_machine_readable();
    if is_interactive && !args.yes && !confirm(&format!("Submit this change to {target}?"), "Add --yes")? {
        return Err(FailureKind::Rejected.with_message("nothing was submitted"));
    }

    context
        .run(context.backend.submit(options, &proposal, &request_args, wait))
        .await
}

async fn select(sides: &Sides, args: &Promote, editor: &mut Editor) -> Result<Selection, Failure> {
    let Some(name) = &args.request else {
        return Box::pin(values::select(sides, &args.keys, &args.change_set)).await;
    };
    let editor = args.resolve.then_some(editor);
    Box::pin(request::select(sides, name, &args.keys, editor, args.credentials)).await
}

async fn read_sides(options: &Options, args: &Promote) -> Result<Sides, Failure> {
    let to_name = args.to.as_ref().unwrap_or(&args.from);
    let [from_context, to_context] = args.contexts.open(options, &args.from, to_name).await?;
    let (from, to) = join(
        Box::pin(from_context.read(&args.from)),
        Box::pin(to_context.read(to_name)),
    )
    .await;
    let (from, to) = (from?, to?);
    let crosses_clusters = args.contexts.is_given() && !from.is_in_cluster_of(&to);
    Ok(Sides {
        from_context,
        from,
        to_context,
        to,
        crosses_clusters,
    })
}

/// Shows how the target would change, and how far each value got at the source.
async fn render_preview(sides: &Sides, selection: &Selection, args: &RequestArgs) -> Result<String, Failure> {
    let (source, target) = (sides.from_context.label(&sides.from), sides.to_context.label(&sides.to));
    let sensitive = SensitiveKeys::find(&sides.to, &selection.changes, args).await?;
    let mut parts = vec![format!("--- {target}, now\n+++ {target}, after the promotion\n")];
    for (key, after) in &selection.changes {
        let progress = selection.source.progress.iter().find(|item| item.key == *key);
        let progress = progress.map_or("delivery unknown", |item| item.delivery.message.as_str());
        // The cause of a failure or wait must not pass for lines of the diff.
        parts.push(format!(
            "@ {} (in {source}: {})\n",
            key.shown(),
            progress.replace('\n', " ")
        ));
        if sensitive.marked.contains(key) {
            parts.push(" a sensitive value, which is not shown\n".to_owned());
            continue;
        }
        let before = sides
            .to
            .values
            .get(key)
            .map(|live| parse_value(live.value.get(), live.value_type));
        let before = before.transpose()?;
        parts.push(render_between(
            selection.last_good.get(key).or(before.as_ref()),
            after.as_ref(),
        ));
    }
    Ok(colorize_diff(&parts.concat()))
}

/// Tells the reviewers where the change comes from. A caveat goes first, because lists show only the start of a reason.
async fn full_reason(
    args: &Promote,
    sides: &Sides,
    selection: &Selection,
    given: Option<String>,
) -> Result<String, Failure> {
    let source = if args.contexts.is_given() {
        describe_source(&sides.from_context, &sides.from).await?
    } else {
        sides.from.path.to_string()
    };
    let origin = match &args.request {
        Some(name) if args.keys.is_empty() => format!("{name} from {source}"),
        Some(name) => format!("some keys of {name} from {source}"),
        None => format!("from {source}"),
    };
    let mut parts: Vec<String> = selection.caveat.iter().cloned().collect();
    let original = selection.source.reason.as_ref();
    let mut original = original.map(|reason| excerpt(&reason.replace('\n', " "), MAX_ORIGINAL_REASON_CHARS));
    parts.push(match given.or_else(|| original.take()) {
        Some(given) => format!("{given}; promoted {origin}"),
        None => format!("promote {origin}"),
    });
    parts.extend(original.map(|reason| format!("original reason: {reason}")));
    if !selection.source.summary.is_empty() {
        parts.push(format!("at the source: {}", selection.source.summary));
    }
    Ok(parts.join("; "))
}

/// Says where the values come from. It includes the cluster's ID, because a context's name is only the caller's own.
async fn describe_source(context: &Context, view: &EffectiveView) -> Result<String, Failure> {
    let index = context.run(view.confirm_index()).await?;
    let id = view.nodes.cluster_id.as_ref().map(|id| format!(" ({id})"));
    let (namespace, cluster, id) = (context.label(view), &view.nodes.cluster, id.unwrap_or_default());
    Ok(format!("{namespace}, cluster {cluster}{id}, at index {index}"))
}
