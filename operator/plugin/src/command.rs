//! What the plugin can do: one command, one file.

mod audit;
mod compare;
mod decide;
mod diff;
mod doctor;
mod edit;
mod explain;
mod get;
mod history;
mod promote;
mod render;
mod restore;
mod resubmit;
mod review;
mod rollback;
mod status;
mod submit;
mod tree;
mod ui;
mod watch;
mod whoami;
mod withdraw;

use clap::Subcommand;

use self::decide::Consent;
use crate::connection::{Connection, Options};
use crate::failure::{Failure, Kind};
use crate::output::Format;
use crate::verdict::Decision;

/// The commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// How the cluster does, which namespaces there are, and what waits to be approved.
    Status,
    /// Show a value, or everything that a namespace sees.
    Get(get::Get),
    /// Show namespaces and keys as a tree.
    Tree(tree::Tree),
    /// Show what a request or some manifests change, or what changed between two versions of a key.
    Diff(diff::Diff),
    /// Show the values that differ between two namespaces.
    Compare(compare::Compare),
    /// Print the manifest of a publish request, for Git.
    Render(render::Render),
    /// Ask for a change of a key.
    Submit(submit::Submit),
    /// Edit the values of a namespace in your editor, and submit the changes as one request.
    Edit(edit::Edit),
    /// Copy values from one namespace to another, as one request.
    Promote(promote::Promote),
    /// Submit the spec of a `ConfigSet` again, after it was rejected or has drifted.
    Resubmit(resubmit::Resubmit),
    /// List the requests that wait for you, or show one.
    Review(review::Review),
    /// Approve a request of somebody else.
    Approve(Consent),
    /// Say no to a request of somebody else.
    Reject(Consent),
    /// Put an approved request live, where the namespace leaves that to a publisher.
    Publish(Consent),
    /// Take your own request back.
    Withdraw(withdraw::Withdraw),
    /// List the versions of a key.
    History(history::History),
    /// Ask for an earlier version of a key.
    Rollback(rollback::Rollback),
    /// Submit the inverse of a published request, as one change set.
    Revert(restore::Revert),
    /// Submit the change set that returns a namespace to an earlier time.
    Restore(restore::Restore),
    /// Show who did what, or verify that the trail is whole.
    Audit(audit::Audit),
    /// Say why a request is not published, and who can do what about it.
    Explain(explain::Explain),
    /// Show changes as they happen.
    Watch(watch::Watch),
    /// Open the web console, as the user of your kubeconfig.
    Ui(ui::Ui),
    /// Show your subject, whether you count as a person, and your roles.
    Whoami,
    /// Check the installation, your RBAC, admission and identity settings, and say how to fix them.
    Doctor,
}

/// Does what was asked.
pub(crate) async fn run(options: Options, command: Command) -> Result<(), Failure> {
    let connection = || Connection::open(&options);
    if options.output == Format::Markdown && !matches!(&command, Command::Diff(args) if args.has_files()) {
        return Err(Kind::Usage.because("only `diff -f` prints Markdown"));
    }
    match command {
        Command::Status => status::run(&connection()?).await,
        Command::Get(args) => get::run(&connection()?, &args).await,
        Command::Tree(args) => tree::run(&connection()?, &args).await,
        Command::Diff(args) => Box::pin(diff::run(&connection()?, &args)).await,
        Command::Compare(args) => Box::pin(compare::run(&connection()?, &args)).await,
        Command::Edit(args) => Box::pin(edit::run(&connection()?, &args)).await,
        Command::Promote(args) => Box::pin(promote::run(&connection()?, &args)).await,
        Command::Resubmit(args) => resubmit::run(&connection()?, &args).await,
        // Works without any Kubernetes, too.
        Command::Render(args) => render::run(&options, &args).await,
        Command::Submit(args) => submit::run(&connection()?, &args).await,
        Command::Review(args) => review::run(&connection()?, &args).await,
        Command::Approve(args) => decide::run(&connection()?, &args, Decision::Approve).await,
        Command::Reject(args) => decide::run(&connection()?, &args, Decision::Reject).await,
        Command::Publish(args) => decide::run(&connection()?, &args, Decision::Publish).await,
        Command::Withdraw(args) => withdraw::run(&connection()?, &args).await,
        Command::History(args) => history::run(&connection()?, &args).await,
        Command::Rollback(args) => rollback::run(&connection()?, &args).await,
        Command::Revert(args) => restore::revert(&connection()?, &args).await,
        Command::Restore(args) => restore::restore(&connection()?, &args).await,
        Command::Audit(args) => audit::run(&connection()?, &args).await,
        Command::Explain(args) => explain::run(&connection()?, &args).await,
        Command::Watch(args) => watch::run(&connection()?, &args).await,
        Command::Ui(args) => Box::pin(ui::run(connection()?, &args)).await,
        Command::Whoami => whoami::run(&connection()?).await,
        Command::Doctor => doctor::run(&connection()?).await,
    }
}
