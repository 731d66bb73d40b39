//! Defines the subcommands and dispatches to them. Those that can work without Kubernetes choose their mode with
//! `backend`.

mod activate;
mod activity;
mod amend;
mod approve;
mod audit;
mod batch;
mod comment;
mod compare;
mod decide;
mod delete;
mod diff;
mod dismiss;
mod doctor;
mod edit;
mod enable_review;
mod encryption_keys;
mod erase;
mod explain;
mod export;
mod freeze;
mod get;
mod history;
mod import;
mod key_path;
mod keys;
mod offboard;
mod onboard;
mod promote;
mod readers;
mod recover;
mod render;
mod reset_time;
mod restore;
mod resubmit;
mod review;
mod rollback;
mod rollout;
mod search;
mod secrets;
mod status;
mod submit;
mod tree;
mod ui;
mod validate;
mod watch;
mod way_back;
mod whoami;

use clap::Subcommand;

use self::decide::{DecisionArgs, undo, withdraw};
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::output::{Format, closed_pipe};
use crate::request::outcome::Decision;

/// The subcommands of `kubectl confman`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show what needs attention now, cluster health, namespaces and open requests.
    Status,
    /// List recent changes with their authors, values and delivery.
    Activity(activity::Activity),
    /// Find the keys whose name or value contains a text.
    Search(search::Search),
    /// Show a value, or a namespace's effective view.
    Get(get::Get),
    /// Show namespaces and keys as a tree.
    #[command(aliases = ["ls", "list"])]
    Tree(tree::Tree),
    /// List who has read a namespace in the last 24 hours, and whether they fetched its current values.
    Readers(readers::Readers),
    /// Show what a request or some manifests change, or what changed between two versions of a key.
    Diff(diff::Diff),
    /// Check manifests against their schemas and rules, without a cluster or a credential.
    Validate(validate::Validate),
    /// Show the values that differ between two namespaces, or between the clusters of several contexts.
    Compare(compare::Compare),
    /// Print the manifest of a publish request, or with --from-file of a `ConfigSet`, for Git.
    Render(render::Render),
    /// Submit a change of one key for review.
    #[command(aliases = ["set", "put"])]
    Submit(submit::Submit),
    /// Request the deletion of keys, or delete an empty namespace.
    #[command(visible_alias = "rm")]
    Delete(delete::Delete),
    /// Submit the keys of a file, a directory or a `ConfigMap` as one request.
    Import(import::Import),
    /// Write the keys of a namespace as a file or a directory.
    Export(export::Export),
    /// Edit a file, a key or a namespace in your editor, and submit the changes as one request.
    Edit(edit::Edit),
    /// Copy values from one namespace or context to another, as one request.
    Promote(promote::Promote),
    /// Submit an undone request again, or the spec of a `ConfigSet` that was rejected or has drifted.
    Resubmit(resubmit::Resubmit),
    /// Submit the next revision of a request, merged with what was published since. It keeps the conversation.
    Amend(amend::Amend),
    /// List the requests that await your review, or show some, with each distinct change once.
    Review(review::Review),
    /// Ask or answer a question on a request, without deciding it.
    Comment(comment::Comment),
    /// Approve other people's requests. Default: the only one that awaits you.
    Approve(approve::Approve),
    /// Stop a person's approval from counting, such as after they left the team.
    Dismiss(dismiss::Dismiss),
    /// Reject another person's request.
    Reject(DecisionArgs),
    /// Publish an approved request, in a namespace with manual publishing.
    Publish(DecisionArgs),
    /// Withdraw your own request.
    Withdraw(withdraw::Withdraw),
    /// Undo a published request without a new review, or show the quickest other way back.
    Undo(undo::Undo),
    /// Activate a standby change on your own, end its activation, or list the standby changes.
    Activate(activate::Activate),
    /// Make all changes of a namespace wait, for some time or until it is unfrozen.
    Freeze(freeze::FreezeArgs),
    /// Lift the freeze of a namespace. Unless review is off, it needs approval.
    Unfreeze(freeze::NamespaceArgs),
    /// Show, promote or abort the staged delivery of published changes.
    #[command(subcommand)]
    Rollout(rollout::Rollout),
    /// List the versions of a key.
    History(history::History),
    /// Submit a rollback of a key to an earlier version.
    Rollback(rollback::Rollback),
    /// Submit the inverse of a published request, as one change set.
    Revert(restore::Revert),
    /// Submit the change set that returns a namespace to an earlier time.
    Restore(restore::Restore),
    /// Show the audit log, or verify its hash chain.
    Audit(audit::Audit),
    /// Erase every copy of a pasted secret from the history. Unless review is off, it needs approval.
    Erase(erase::Erase),
    /// Show which encryption keys are in use, re-encrypt values with the current one, or retire one.
    EncryptionKeys(encryption_keys::EncryptionKeys),
    /// Issue, list and revoke API keys.
    Keys(keys::Keys),
    /// Explain why a request is not published, and who can unblock it.
    Explain(explain::Explain),
    /// Stream changes as they happen.
    Watch(watch::Watch),
    /// Open the web console, as the user of your kubeconfig.
    Ui(ui::Ui),
    /// Show your subject, whether you count as a person, and your roles; with --as, what someone else holds.
    Whoami,
    /// Set up a Kubernetes namespace for a team, and move a workload from its `ConfigMap`s or let it read over HTTP.
    Onboard(onboard::Onboard),
    /// Add admins to a cluster that one owner runs, and turn review on for good.
    EnableReview(enable_review::EnableReview),
    /// Hand a team's `ConfigMap`s back with the last good values, and remove what onboard added.
    Offboard(offboard::Offboard),
    /// After a restore or a lost cluster, submit what the held `ConfigMap`s of all teams have.
    Recover(recover::Recover),
    /// Check the installation, your access and the objects in the Kubernetes namespace, and suggest fixes.
    Doctor(doctor::Doctor),
    /// Set the log's time back after a wrong clock. Unless review is off, a second admin of / must run this too.
    ResetTime,
}

impl Command {
    /// Returns whether the command runs until it is stopped. It has no change to finish, and no result to report.
    fn is_endless(&self) -> bool {
        matches!(self, Self::Watch(_) | Self::Ui(_)) || matches!(self, Self::Audit(args) if args.is_following())
    }
}

pub(crate) async fn run(options: Options, command: Command) -> Result<(), Failure> {
    if command.is_endless() {
        closed_pipe::let_end_command();
    }

    let connection = |instead: &str| open_or_suggest(&options, instead);
    let is_validate = matches!(&command, Command::Validate(_));
    let reads_manifests = is_validate || matches!(&command, Command::Diff(args) if args.has_files());
    if options.output == Format::Markdown && !reads_manifests {
        return Err(FailureKind::Usage.with_message("only `validate` and `diff -f` print Markdown"));
    }
    if options.output == Format::Github && !is_validate {
        return Err(FailureKind::Usage.with_message("only `validate` prints GitHub annotations"));
    }
    if options.output == Format::Csv && !matches!(&command, Command::Audit(args) if args.prints_csv()) {
        return Err(FailureKind::Usage.with_message("only `audit` prints CSV, without --values, --verify or --follow"));
    }
    match command {
        Command::Validate(args) => validate::run(&options, &args),
        Command::Diff(args) => Box::pin(diff::run(&options, &args)).await,
        Command::Edit(args) => Box::pin(edit::run(&options, &args)).await,
        Command::Rollback(args) => rollback::run(&options, &args).await,
        Command::Revert(args) => Box::pin(restore::revert(&options, &args)).await,
        Command::Restore(args) => Box::pin(restore::restore(&options, &args)).await,
        Command::Explain(args) => Box::pin(explain::run(&options, &args)).await,
        Command::Watch(args) => watch::run(&options, &args).await,
        Command::Ui(args) => Box::pin(ui::run(connection("the nodes' own console at /ui/")?, &args)).await,
        Command::Onboard(args) => Box::pin(onboard::run(&connection("`import`")?, &args)).await,
        Command::EnableReview(args) => {
            Box::pin(enable_review::run(
                &connection("the HTTP API to add admins of /")?,
                &args,
            ))
            .await
        }
        Command::Offboard(args) => Box::pin(offboard::run(&connection("`export`")?, &args)).await,
        Command::Recover(args) => Box::pin(recover::run(&connection("`import`")?, &args)).await,
        Command::Doctor(args) => Box::pin(doctor::run(&connection("`status` and `whoami`")?, &args)).await,
        // These commands can use several contexts.
        Command::Compare(args) => Box::pin(compare::run(&options, &args)).await,
        Command::Promote(args) => Box::pin(promote::run(&options, &args)).await,
        // These commands can also work without Kubernetes.
        Command::Status => Box::pin(status::run(&options)).await,
        Command::Activity(args) => Box::pin(activity::run(&options, &args)).await,
        Command::Search(args) => Box::pin(search::run(&options, &args)).await,
        Command::Tree(args) => Box::pin(tree::run(&options, &args)).await,
        Command::History(args) => Box::pin(history::run(&options, &args)).await,
        Command::Audit(args) => Box::pin(audit::run(&options, &args)).await,
        Command::Render(args) => Box::pin(render::run(&options, &args)).await,
        Command::Import(args) => Box::pin(import::run(&options, &args)).await,
        Command::Export(args) => Box::pin(export::run(&options, &args)).await,
        Command::Get(args) => Box::pin(get::run(&options, &args)).await,
        Command::Readers(args) => Box::pin(readers::run(&options, &args)).await,
        Command::Rollout(command) => Box::pin(rollout::run(&options, &command)).await,
        Command::Activate(args) => Box::pin(activate::run(&options, &args)).await,
        Command::Freeze(args) => Box::pin(freeze::freeze(&options, &args)).await,
        Command::Unfreeze(args) => Box::pin(freeze::unfreeze(&options, &args)).await,
        Command::Dismiss(args) => Box::pin(dismiss::run(&options, &args)).await,
        Command::Comment(args) => Box::pin(comment::run(&options, &args)).await,
        Command::Erase(args) => Box::pin(erase::run(&options, &args)).await,
        Command::EncryptionKeys(args) => Box::pin(encryption_keys::run(&options, &args)).await,
        Command::Keys(args) => Box::pin(keys::run(&options, &args)).await,
        Command::ResetTime => Box::pin(reset_time::run(&options)).await,
        Command::Whoami => Box::pin(whoami::run(&options)).await,
        Command::Submit(args) => Box::pin(submit::run(&options, &args)).await,
        Command::Delete(args) => Box::pin(delete::run(&options, &args)).await,
        Command::Resubmit(args) => Box::pin(resubmit::run(&options, &args)).await,
        Command::Amend(args) => Box::pin(amend::run(&options, &args)).await,
        Command::Review(args) => Box::pin(review::run(&options, &args)).await,
        Command::Approve(args) => Box::pin(approve::run(&options, &args)).await,
        Command::Reject(args) => decide::run(&options, args.to_input(Decision::Reject)).await,
        Command::Publish(args) => decide::run(&options, args.to_input(Decision::Publish)).await,
        Command::Withdraw(args) => decide::run(&options, args.to_input()).await,
        Command::Undo(args) => Box::pin(way_back::undo(&options, args.decision.to_input(Decision::Undo))).await,
    }
}

/// Connects to Kubernetes for a command that needs it. If there is none, the failure says what to use `instead`.
fn open_or_suggest(options: &Options, instead: &str) -> Result<Connection, Failure> {
    Connection::open(options).map_err(|failure| {
        if failure.kind == FailureKind::Usage && (options.no_kubernetes || !options.url.is_empty()) {
            FailureKind::Usage.with_message(format!("{}.\nWithout Kubernetes, use {instead}", failure.message))
        } else {
            failure
        }
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::args::Args;

    #[test]
    fn closed_pipe_ends_only_endless_commands() {
        let is_endless = |line: &str| {
            let args = Args::try_parse_from(format!("kubectl-confman {line}").split(' '));
            args.expect("valid arguments").command.is_endless()
        };
        for line in ["watch /shop", "audit --follow"] {
            assert!(is_endless(line), "{line}");
        }
        for line in ["import /shop --from-file a.env", "audit --verify", "doctor"] {
            assert!(!is_endless(line), "{line}");
        }
    }

    #[test]
    fn command_that_needs_kubernetes_names_an_alternative() {
        let options = Options {
            no_kubernetes: true,
            ..Options::default()
        };
        let message = open_or_suggest(&options, "`review`")
            .err()
            .map(|failure| failure.message);
        assert!(message.is_some_and(|it| it.ends_with("Without Kubernetes, use `review`")));
    }
}
