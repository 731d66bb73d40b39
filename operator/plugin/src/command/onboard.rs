//! `onboard`: sets up a Kubernetes namespace for a team, and moves a workload from its `ConfigMap`s to Confman or,
//! with `--reader`, lets it read over HTTP.
//!
//! Each run reads the objects involved (`observe`), computes what is missing (`planner`), and prints it (`print`) or writes
//! it (`apply`). No progress is stored, so any run continues where the last one stopped. The order keeps the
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
//! content is published, and the switch changes no pod template.
//!
//! A reader has no `ConfigSet`. Its setup grants a role, and its switch and rollout wait until that is in force.

mod adopt;
mod apply;
mod bindings;
mod canary;
mod checks;
mod config_namespace;
mod config_set;
mod consumers;
mod extra_keys;
mod input;
mod observe;
mod plan;
mod planner;
mod pod_admission;
mod print;
mod progress;
mod reader;
mod reader_template;
mod rebuild;
mod restarts;
mod sources;
mod switch;
#[cfg(test)]
mod tests;
mod undo;
mod workload;
mod workload_patch;
mod write;

pub(super) use self::apply::{approve, write_all};
pub(crate) use self::input::{Onboard, projection_name};
pub(super) use self::pod_admission::label_command;
pub(super) use self::progress::Approval;
pub(super) use self::write::{Write, is_applied_by_argo_cd, is_applied_by_gitops, manifest};
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::sanitize;

pub(crate) async fn run(connection: &Connection, args: &Onboard) -> Result<(), Failure> {
    let writes = args.apply || args.approve;
    if writes && connection.options.output.is_machine_readable() {
        return Err(FailureKind::Usage.with_message("--apply and --approve print text only; leave out -o"));
    }
    let input = Box::pin(observe::input(connection, args))
        .await
        .map_err(|failure| name_required_user(args, failure))?;
    let state = Box::pin(observe::state(connection, &input))
        .await
        .map_err(|failure| name_required_user(args, failure))?;
    let mut notes = checks::check_input(&input, &state)?;
    let mut plan = planner::plan(&input, &state)?;
    if !writes {
        let sets = Box::pin(observe::visible_config_sets(connection)).await?;
        rebuild::add_config_sets(&input, &sets, &mut plan)?;
    }
    notes.extend(plan.notes.iter().cloned());
    for note in notes {
        print_notice(&sanitize(&format!("note: {note}")));
    }
    if writes {
        Box::pin(apply::run(connection, &input)).await
    } else {
        print::run(connection, &input, &state, &plan)
    }
}

/// Replaces the advice of an RBAC refusal with who should run the command. Onboarding needs much more than the one
/// missing permission, unless it only adds a reader.
fn name_required_user(args: &Onboard, failure: Failure) -> Failure {
    match failure.message.split_once('\n') {
        Some((refusal, _)) if failure.is_forbidden() && !args.reader => failure.kind.with_message(format!(
            "{refusal}\nAsk a root admin of the ConfmanCluster who is also a Kubernetes cluster admin to run this"
        )),
        Some(_) | None => failure,
    }
}
