//! `approve`. One request goes to `decide`. Many are shown together and confirmed once, and then each goes to `decide`
//! with the digest that was shown, as `approve NAME --yes --digest DIGEST` would.

use confman_api::ids::NamespacePath;
use futures::StreamExt as _;
use serde_json::json;

use super::batch::{self, Batch, Request, RequestName, Selection, Standing, count_requests};
use super::decide::{self, CommentArgs, DecisionInput};
use crate::backend::Backend;
use crate::client::connection::Options;
use crate::concurrent;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::{capture, confirm};
use crate::request::details::Comments;
use crate::request::outcome::Decision;
use crate::request::unknown;

/// Arguments of `approve`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Approve {
    #[command(flatten)]
    selection: Selection,
    /// Do not prompt. Requires --digest, which `kubectl confman review NAME` shows.
    #[arg(short, long, requires = "digests")]
    yes: bool,
    /// Fail unless the request has this digest. For many requests, repeat it for each.
    #[arg(long = "digest", value_name = "DIGEST")]
    digests: Vec<String>,
    #[command(flatten)]
    comment_args: CommentArgs,
}

impl Approve {
    fn to_input<'a>(&'a self, name: Option<&'a str>, digest: Option<&'a str>, prompt: bool) -> DecisionInput<'a> {
        DecisionInput {
            decision: Decision::Approve,
            name,
            digest,
            prompt,
            comment: self.comment_args.comment.as_deref(),
            timeout: self.comment_args.wait.timeout,
        }
    }
}

pub(crate) async fn run(options: &Options, args: &Approve) -> Result<(), Failure> {
    if args.selection.is_batch() {
        return Box::pin(run_batch(options, args)).await;
    }
    if args.digests.len() > 1 {
        return Err(FailureKind::Usage.with_message("one request has one --digest; name each request, or use -l or -A"));
    }
    let digest = args.digests.first().map(String::as_str);
    Box::pin(decide::run(
        options,
        args.to_input(args.selection.first_name(), digest, !args.yes),
    ))
    .await
}

async fn run_batch(options: &Options, args: &Approve) -> Result<(), Failure> {
    let mut batch = Box::pin(Batch::load(options, &args.selection, Comments::Latest)).await?;
    fail_unused_digests(&mut batch, &args.digests);
    if args.selection.is_search() {
        batch.skip_those_not_awaiting(&args.digests)?;
    }
    // After an integrity failure, nothing may be approved.
    if batch.report.has_alarm() {
        batch.requests.clear();
    }
    for request in std::mem::take(&mut batch.requests) {
        let name = &request.shown.name;
        let checking = async { check(&request, &args.digests) };
        let checked = name.suggesting_namespace(checking).await;
        match checked {
            Ok(()) => batch.requests.push(request),
            Err(failure) => batch.report.fail(name, failure),
        }
    }

    if !batch.requests.is_empty() {
        options.output.print_aside(&batch.render())?;
        if !args.yes {
            confirm_all(&batch, &args.selection)?;
        }
    }

    Box::pin(approve_all(options, &mut batch, args)).await?;

    options
        .output
        .print(&json!({"items": batch.report.items}), String::new)?;
    batch.report.check()?;
    if batch.requests.is_empty() {
        return Err(FailureKind::NotFound.with_message(format!(
            "no selected request awaits your approval.\n`{KUBECTL_CONFMAN} review` lists those that do"
        )));
    }
    Ok(())
}

/// Approves the requests of unrelated namespaces at once. The others take turns, so that of two requests for one key the
/// first is published.
async fn approve_all(options: &Options, batch: &mut Batch, args: &Approve) -> Result<(), Failure> {
    let (backend, mut rest) = (&batch.backend, batch.requests.as_slice());
    while !rest.is_empty() && !batch.report.has_alarm() {
        let (together, later) = rest.split_at(count_unrelated(rest.iter().map(|request| &request.scope)));
        let mut approvals = concurrent::in_order(together.iter().map(|request| async move {
            let (name, approval) = (&request.shown.name, Box::pin(approve(options, backend, request, args)));
            (name, name.suggesting_namespace(capture(approval)).await)
        }));
        while let Some((name, result)) = approvals.next().await {
            match result {
                Ok(printed) => batch.report.approve(name, &printed)?,
                Err(failure) => batch.report.fail(name, failure),
            }
        }
        rest = later;
    }
    Ok(())
}

/// Counts the leading `paths` of which none is at or below another, up to as many as can be approved at once.
fn count_unrelated<'a>(paths: impl Iterator<Item = &'a NamespacePath>) -> usize {
    let mut earlier = Vec::<&NamespacePath>::new();
    for path in paths.take(concurrent::MAX_CALLS) {
        if earlier
            .iter()
            .any(|&other| other == path || other.is_below(path) || path.is_below(other))
        {
            break;
        }
        earlier.push(path);
    }
    earlier.len()
}

/// Fails each digest that no selected request has, since the caller expects a change to be approved that will not be.
fn fail_unused_digests(batch: &mut Batch, digests: &[String]) {
    for digest in digests {
        if batch.requests.iter().all(|request| request.shown.digest != *digest) {
            let name = RequestName {
                name: digest.clone(),
                kubernetes_namespace: None,
            };
            let why = "no selected request has this digest: it has changed, or is no longer open";
            batch.report.fail(&name, FailureKind::Rejected.with_message(why));
        }
    }
}

/// Fails unless the caller may approve `request`, and either is shown all of it or has given its digest.
fn check(request: &Request, digests: &[String]) -> Result<(), Failure> {
    let (name, digest) = (&request.shown.name.name, &request.shown.digest);
    if let Standing::Refused(why) = &request.standing {
        return Err(FailureKind::Rejected.with_message(why.clone()));
    }
    unknown::refuse(name, &request.unknown_content)?;
    if digests.is_empty() && request.is_truncated {
        return Err(FailureKind::Rejected.with_message(format!(
            "its diff cannot be shown whole, so approve it alone: {KUBECTL_CONFMAN} approve {name}"
        )));
    }
    if !digests.is_empty() && !digests.contains(digest) {
        return Err(FailureKind::Rejected.with_message(format!(
            "it has the digest {digest}, which you did not give.\nRead it: {KUBECTL_CONFMAN} review {name}"
        )));
    }
    Ok(())
}

fn confirm_all(batch: &Batch, selection: &Selection) -> Result<(), Failure> {
    let mut arguments = selection.to_arguments();
    arguments.push("--yes");
    for request in &batch.requests {
        arguments.extend(["--digest", request.shown.digest.as_str()]);
    }
    let arguments: Vec<_> = arguments.into_iter().map(shell_quote).collect();
    let advice = format!(
        "Read the changes above, then confirm:\n  {KUBECTL_CONFMAN} approve {}",
        arguments.join(" ")
    );
    if !confirm(&format!("Approve {}?", count_requests(batch.requests.len())), &advice)? {
        return Err(FailureKind::Rejected.with_message("no review was submitted"));
    }
    Ok(())
}

async fn approve(options: &Options, backend: &Backend, request: &Request, args: &Approve) -> Result<(), Failure> {
    let (name, digest) = (&request.shown.name, request.shown.digest.as_str());
    let input = args.to_input(Some(name.name.as_str()), Some(digest), false);
    // The request may have changed during the prompt, or through an earlier approval.
    if let Some(connection) = backend.kubernetes() {
        connection.forget_reads();
    }
    match backend.kubernetes().filter(|_| request.is_object) {
        Some(connection) => Box::pin(decide::run_in_kubernetes(&name.connection(connection), &input)).await,
        None => Box::pin(decide::run(&batch::with_text_output(options), input)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_waits_for_an_earlier_one_of_its_namespace_an_ancestor_or_a_descendant() {
        for (paths, count) in [
            ("/a /ab /b/c /b/d", 4),
            ("/a /b /a /c", 2),
            ("/a /b /a/c", 2),
            ("/a/c /b /a", 2),
            ("/ /a", 1),
        ] {
            let parsed: Vec<_> = paths
                .split(' ')
                .map(|it| NamespacePath::parse(it).expect("a path"))
                .collect();
            assert_eq!(count_unrelated(parsed.iter()), count, "{paths}");
        }
    }
}
