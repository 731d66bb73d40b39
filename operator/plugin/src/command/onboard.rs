//! `onboard`: sets up a Kubernetes namespace for a team, and moves a workload from its `ConfigMap`s to Confman or,
//! with `--reader`, lets it read over HTTP.
//!
//! Each run reads the objects involved (`observe`), computes what is missing (`planner`), and prints it (`print`) or writes
//! it (`apply`). Only a move stores progress, and any run continues where the last one stopped. The order keeps the
//! application working throughout:
//!
//! ```text
//! setup                 approvals                   switch
//! RoleBindings          1. the delegation           1. the workload uses the projected ConfigMap
//! delegation       ──▶  2. the roles, rarely   ──▶  2. the ConfigSet is left to the team
//! ConfigNamespace       3. the values, which        3. the rollout and automatic undo begin
//! ConfigSet                are then projected
//! ```
//!
//! The rollout comes last because it holds values back from a workload that does not use its `ConfigMap` yet.
//!
//! With `--adopt`, the `ConfigMap`s keep their names. The setup adds their consent, the operator adopts each once its
//! content is published, and the switch changes no pod template. With `--accept-deploys`, a plain request takes the place of
//! the `ConfigSet`.
//!
//! A reader has no `ConfigSet`. Its setup grants a role, and its switch and rollout wait until that is in force.
//!
//! While review is off there are no approvals, so one run does it all, and then waits for the canary's `protection`.

mod admin_bindings;
mod adopt;
mod apply;
mod approvers;
mod bindings;
mod canary;
mod checks;
mod config_namespace;
mod config_set;
mod consumers;
mod extra_keys;
mod inheritance;
mod input;
mod messages;
mod observe;
mod own_path;
mod plan;
mod planner;
mod pod_admission;
mod print;
mod progress;
mod protection;
mod reader;
mod reader_template;
mod rebuild;
mod restarts;
mod sources;
mod startup;
mod switch;
#[cfg(test)]
mod tests;
mod undo;
mod workload;
mod workload_patch;
mod write;
mod writers;

pub(super) use self::admin_bindings::{
    AdminBinding, admin_bindings_in, approver_role_name, root_admin_binding_name, root_admin_bindings,
};
pub(super) use self::apply::{approve, write_all, write_for_approver};
pub(super) use self::bindings::config_map_role_name;
pub(crate) use self::input::{Onboard, projection_name};
pub(super) use self::pod_admission::label_command;
pub(super) use self::progress::Approval;
pub(super) use self::write::{Write, is_applied_by_argo_cd, is_applied_by_gitops, manifest};
pub(super) use self::writers::deployer_obstacle;
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::output::{can_prompt, confirm, print_notice};
use crate::text::{comma_separated, sanitize};

pub(crate) async fn run(connection: &Connection, args: &Onboard) -> Result<(), Failure> {
    let writes = args.apply || args.approve;
    if writes && connection.options.output.is_machine_readable() {
        return Err(FailureKind::Usage.with_message("--apply and --approve print text only; leave out -o"));
    }

    if args.apply {
        Box::pin(startup::wait(connection, args.pod_timeout())).await?;
    }

    let (mut input, mut state) = Box::pin(read(connection, args)).await?;
    let mut notes = checks::check_input(&input, &state)?;
    let mut plan = planner::plan(&input, &state)?;

    if let Some((own, note)) = own_path::offer(&input, &state, &plan) {
        print_notice(&sanitize(&note));
        if !input.is_unreviewed
            && is_interactive(connection)
            && confirm(&format!("Use {} instead?", own.path), "Name that path")?
        {
            (input, state) = Box::pin(read(connection, &own)).await?;
            notes = checks::check_input(&input, &state)?;
            plan = planner::plan(&input, &state)?;
        }
    }

    if choose_deploys(connection, &plan.undecided_maps)? {
        input.args.accept_deploys = Some(true);
        plan = planner::plan(&input, &state)?;
    }

    if !writes && state.origin.is_none() {
        let sets = Box::pin(observe::visible_config_sets(connection)).await?;
        rebuild::add_config_sets(&input, &sets, &mut plan)?;
        approvers::add_manifests(&input, &state, &mut plan)?;
    }

    notes.extend(plan.notes.iter().cloned());
    notes.extend(canary::limits(&input, &state, &plan));
    for note in notes {
        print_notice(&sanitize(&format!("note: {note}")));
    }

    if writes {
        Box::pin(apply::run(connection, &input)).await
    } else {
        print::run(connection, &input, &state, &plan)
    }
}

async fn read(connection: &Connection, args: &Onboard) -> Result<(input::Input, observe::State), Failure> {
    let explain = |failure| name_required_user(args, failure);
    let input = Box::pin(observe::input(connection, args)).await.map_err(explain)?;
    let state = Box::pin(observe::state(connection, &input)).await.map_err(explain)?;
    Ok((input, state))
}

fn is_interactive(connection: &Connection) -> bool {
    can_prompt() && !connection.options.output.is_machine_readable()
}

/// Asks at a terminal whether deploys may change `config_maps`. Elsewhere it only warns that they cannot.
fn choose_deploys(connection: &Connection, config_maps: &[String]) -> Result<bool, Failure> {
    if config_maps.is_empty() {
        return Ok(false);
    }
    print_notice(&sanitize(&format!(
        "warning: a deployer applies ConfigMap {}. Its edits will be ignored until they are imported and reviewed, \
         while the rest of the release applies.\nWith --accept-deploys, they are published without a review in Confman. \
         --accept-deploys=false keeps the review, without this warning",
        comma_separated(config_maps)
    )));
    if !is_interactive(connection) {
        return Ok(false);
    }
    confirm("Accept deploys?", "Pass --accept-deploys or --accept-deploys=false")
}

/// Replaces the advice of an RBAC refusal with who should run the command. Onboarding needs much more than the one
/// missing permission, unless it only adds a reader.
fn name_required_user(args: &Onboard, failure: Failure) -> Failure {
    match failure.advice() {
        Some(_) if failure.is_forbidden() && args.approve => failure.kind.with_message(format!(
            "{}\nA root admin who is also a Kubernetes admin gives you what you need in the team's namespace by \
             running this with --apply",
            failure.message
        )),
        Some(_) if failure.is_forbidden() && !args.reader => failure
            .with_advice("Ask a root admin of the ConfmanCluster who is also a Kubernetes cluster admin to run this"),
        Some(_) | None => failure,
    }
}
