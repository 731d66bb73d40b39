//! `offboard`: hands a team's `ConfigMap`s back with the last good values, and removes what `onboard` added.
//!
//! As in `onboard`, each run reads the objects (`observe`), looks for obstacles (`checks`), computes what is left to do
//! (`plan`), and prints it (`print`) or does it (`apply`). No progress is stored. The order is:
//!
//! 1. The rollout and automatic undo go, which another admin approves. The nodes would otherwise keep a rollout that no
//!    operator moves.
//! 2. The team's roles and `acceptDeploys` go. Revoking needs no approval, so in the first edit it would apply even if that
//!    were rejected.
//! 3. The `ConfigSet`s and the `ConfigNamespace` are deleted, which ends the operator's writes and the other roles.
//! 4. The `ConfigMap`s are released, and the other traces are removed.
//!
//! An approver with only Confman's roles leaves steps 2 to 4 to the first admin. While review is off, nobody approves.

mod apply;
mod checks;
mod observe;
mod plan;
mod print;
#[cfg(test)]
mod tests;

use confman_api::ids::NamespacePath;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::print_notice;
use crate::request::outcome::TimeoutArgs;
use crate::text::sanitize;

/// Arguments of `offboard`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Offboard {
    /// Path of the team's config namespace, such as /teams/shop. -n names the team's Kubernetes namespace.
    #[arg(value_parser = NamespacePath::parse)]
    path: NamespacePath,
    /// Name that the `ConfigNamespace` had, if it is already deleted. Default: the last segment of the path.
    #[arg(long)]
    name: Option<String>,
    /// Make the changes instead of printing them.
    #[arg(long)]
    apply: bool,
    /// As the second admin: review what --apply has submitted, then finish if you may.
    #[arg(long, conflicts_with = "apply")]
    approve: bool,
    #[command(flatten)]
    wait: TimeoutArgs,
}

pub(crate) async fn run(connection: &Connection, args: &Offboard) -> Result<(), Failure> {
    let writes = args.apply || args.approve;
    if writes && connection.options.output.is_machine_readable() {
        return Err(FailureKind::Usage.with_message("--apply and --approve print text only; leave out -o"));
    }

    let (mut team, nodes) = Box::pin(observe::connect(connection, &args.path, args.name.as_deref())).await?;
    if args.approve {
        team.cleanup_refusal = Box::pin(cleanup_refusal(connection, &nodes, &team)).await?;
    }

    let state = Box::pin(observe::state(connection, &nodes, &team)).await?;
    if !plan::has_traces(&team, &state) {
        let message = format!(
            "{} is not onboarded in Kubernetes namespace {}",
            team.path, team.namespace
        );
        if !state.stored.exists
            || state
                .stored
                .owner
                .as_ref()
                .is_some_and(|(home, _)| *home != team.namespace)
        {
            return Err(FailureKind::NotFound.with_message(format!(
                "{message}.\n`kubectl get confignamespaces -A` lists the paths; -n chooses another Kubernetes namespace"
            )));
        }
        print_notice(&format!("{message}; nothing was changed"));
        return Ok(());
    }

    checks::require_settled(&team, &state)?;
    let readers = Box::pin(observe::http_readers(&nodes, &team)).await?;
    if writes {
        checks::require_no_readers(&team, &state, &readers)?;
    }
    for warning in checks::warnings(&team, &state, &readers) {
        print_notice(&sanitize(&format!("warning: {warning}")));
    }

    if !writes {
        return print::preview(connection, &team, &state);
    }

    let mode = if args.approve {
        apply::Mode::Approve
    } else {
        apply::Mode::Apply
    };
    let run = apply::Run {
        connection,
        nodes: &nodes,
        team: &team,
        mode,
        timeout: args.wait.timeout,
    };
    Box::pin(run.execute(&state)).await
}

/// Returns `None` if the user may read all that the cleanup changes, and revoke the delegation.
async fn cleanup_refusal(
    connection: &Connection,
    nodes: &NodeConnection,
    team: &observe::Team,
) -> Result<Option<Failure>, Failure> {
    let state = match Box::pin(observe::state(connection, nodes, team)).await {
        Err(failure) if failure.is_forbidden() => return Ok(Some(failure)),
        other => other?,
    };
    let Some(patch) = plan::revoke_delegation(team, &state) else {
        return Ok(None);
    };
    let dry_run = patch.send(&connection.client, true).await;
    let forbidden = dry_run
        .err()
        .filter(|error| matches!(error, kube::Error::Api(status) if status.code == 403));
    Ok(forbidden.map(|error| kube_failure(&format!("patch confmancluster/{}", patch.name), &error)))
}
