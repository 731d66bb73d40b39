//! `promote`: copies values from one namespace to another, in the same context or in two, as one request.

use std::collections::BTreeMap;

use confman_api::ids::ConfigKey;

use super::key_path::spelling_hint;
use super::submit::ChangeSetArgs;
use crate::change::proposal::Proposal;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::contexts::{Context, ContextPair, name_context};
use crate::failure::{Failure, FailureKind};
use crate::output::{print_notice, warnings};
use crate::text::{excerpt, sanitize, shown_keys, shown_path};

/// How much of the reason the names of failed keys may take.
const MAX_FAILED_KEYS_CHARS: usize = 200;

/// Arguments of `promote`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Promote {
    /// The namespace to copy from.
    from: String,
    /// The namespace to copy to. Nothing is deleted there. Default between contexts: the same as FROM.
    #[arg(required_unless_present_any = ["from_context", "to_context"])]
    to: Option<String>,
    /// The keys to copy, which follow TO. Default: all of FROM's own keys, without inherited and failed ones.
    #[arg(value_parser = ConfigKey::parse_typed)]
    keys: Vec<ConfigKey>,
    #[command(flatten)]
    contexts: ContextPair,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn run(options: &Options, args: &Promote) -> Result<(), Failure> {
    let to_name = args.to.as_ref().unwrap_or(&args.from);
    let [from_context, to_context] = args.contexts.open(options, &args.from, to_name).await?;
    let from = from_context.read(&args.from).await?;
    let to = to_context.read(to_name).await?;
    let crosses_clusters = args.contexts.is_given() && !from.is_in_cluster_of(&to);
    let named = |key: &ConfigKey| {
        let missing = || {
            FailureKind::NotFound.with_message(format!(
                "{} has no value{}",
                shown_path(&from.path, key),
                spelling_hint(&from, key)
            ))
        };
        from.values
            .get(key)
            .ok_or_else(|| name_context(from_context.name.as_deref(), missing()))
    };
    let mut values = args.keys.iter().map(named).collect::<Result<Vec<_>, _>>()?;
    if values.is_empty() {
        values.extend(from.own_values());
    }
    let only_there = to
        .own_values()
        .map(|live| &live.key)
        .filter(|key| !from.values.contains_key(*key));
    let message = format!(
        "the list is longer in {}, and promote deletes nothing; use `edit` to remove",
        to.path
    );
    warnings::print_mixed_lists(values.iter().map(|source| &source.key), only_there, &message);
    let mut changes = BTreeMap::new();
    let mut failed = Vec::new();
    for source in values {
        let (key, target) = (&source.key, to.values.get(&source.key));
        let value = Some(parse_value(source.value.get(), source.value_type)?);
        let current = target.map(|it| parse_value(it.value.get(), it.value_type));
        let is_sensitive = source.sensitive || target.is_some_and(|target| target.sensitive);
        let may_skip = target.is_some_and(|live| args.change_set.may_skip(live));
        if may_skip && !(is_sensitive && crosses_clusters) && value == current.transpose()? {
            continue;
        }
        if is_sensitive {
            let why = if crosses_clusters {
                "is neither compared nor copied between clusters"
            } else if to_context.backend.kubernetes().is_some() {
                "a request object would show it"
            } else {
                "is not copied"
            };
            let why = format!("{} is sensitive, and {why}; use `submit --draft`", key.shown());
            if !args.keys.is_empty() {
                return Err(FailureKind::Rejected.with_message(why));
            }
            print_notice(&format!("skipped: {why}"));
            continue;
        }
        if source.failure.is_some() {
            failed.push(key);
            if args.keys.is_empty() {
                print_notice(&sanitize(&format!(
                    "skipped: {} has a failed value; undo or fix it in {}, or name the key to copy it anyway",
                    key.shown(),
                    from.path
                )));
                continue;
            }
        }
        changes.insert(key.clone(), value);
    }
    if changes.is_empty() {
        print_notice(&sanitize(&format!("nothing to promote to {}", to_context.label(&to))));
        return Ok(());
    }
    let mut request_args = args.change_set.to_request_args(None);
    let reason = match (request_args.reason.take(), args.contexts.is_given()) {
        (Some(given), true) => format!(
            "{given}; promoted from {}",
            describe_source(&from_context, &from).await?
        ),
        (None, true) => format!("promote from {}", describe_source(&from_context, &from).await?),
        (Some(given), false) => given,
        (None, false) => format!("promote from {}", from.path),
    };
    request_args.reason = Some(name_failures(reason, &failed, !args.keys.is_empty()));
    let proposal = Proposal::Values(&to, &changes);
    let submitted = to_context
        .backend
        .submit(options, &proposal, &request_args, args.change_set.wait);
    to_context.run(submitted).await
}

/// Tells the reviewers about the `failed` keys. That goes first, because lists show only the start of a reason.
fn name_failures(reason: String, failed: &[&ConfigKey], are_copied: bool) -> String {
    if failed.is_empty() {
        return reason;
    }
    let verb = if are_copied { "copies" } else { "leaves out" };
    let keys = excerpt(&shown_keys(failed.iter().copied()), MAX_FAILED_KEYS_CHARS);
    format!("{verb} values that failed or were aborted in a rollout ({keys}); {reason}")
}

/// Says where the values come from. It includes the cluster's ID, because a context's name is only the caller's own.
async fn describe_source(context: &Context, view: &EffectiveView) -> Result<String, Failure> {
    let index = context.run(view.confirm_index()).await?;
    let id = view.nodes.cluster_id.as_ref().map(|id| format!(" ({id})"));
    let (namespace, cluster, id) = (context.label(view), &view.nodes.cluster, id.unwrap_or_default());
    Ok(format!("{namespace}, cluster {cluster}{id}, at index {index}"))
}
