//! `offboard --apply` and `--approve`: writes, approves and waits until the offboarding is done or needs another person.
//! Standard output gets only the `ConfigMap`s, so that it can be saved and applied.

use std::time::{Duration, Instant};

use confman_crds::{CANARY_LABEL, ConfigNamespace};
use k8s_openapi::api::core::v1::Namespace;
use kube::Api;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::json;

use super::observe::{self, State, Team};
use super::plan::{self, Deletion};
use super::{checks, print};
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::command::onboard::{Approval, Write, approve, root_admin_bindings, write_all, write_for_approver};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::governance::Governed as _;
use crate::objects::conditions::find_true;
use crate::objects::ownership::is_review_off;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{self, print_notice};
use crate::text::sanitize;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Apply,
    Approve,
}

enum Step {
    /// Removes the rollout and automatic undo from the spec. While review is on, another admin must approve that.
    Submit(Write),
    Approve(Approval),
    /// Removes the team's roles or `acceptDeploys`, which needs no approval.
    Revoke(Write),
    DeleteObjects,
    CleanUp,
    WaitForOperator,
    /// The rest needs more than Confman's roles.
    HandBack(Failure),
    /// Another person, or the end of a freeze, must come first.
    Delayed(String),
    /// Something needs a fix. Unlike `Delayed`, this makes the command fail.
    Stalled(String),
}

/// Returns the first unfinished step, in the order that the header of `offboard.rs` gives.
fn next_step(team: &Team, state: &State, user: &KubernetesUser) -> Step {
    let object = state.governing_object(team);
    let is_root_admin = user.is_among(&state.cluster.spec.all_root_admins());
    let is_unreviewed = is_root_admin && is_review_off(&state.cluster);
    match object.and_then(|object| governance_step(team, object, user)) {
        // While review is off, the admin's own edit applies without an approval, unless the status gives a reason why
        // it needs one. No second admin will continue either, so a freeze is an error.
        Some(Step::Approve(approval)) if approval.is_own && is_unreviewed => {
            let reason = object.and_then(|object| object.governance_state().review_reason());
            return reason.map_or(Step::WaitForOperator, |why| {
                Step::Stalled(format!("{}: {why}", approval.target))
            });
        }
        Some(Step::Delayed(why)) if is_unreviewed => return Step::Stalled(why),
        Some(step) => return step,
        None if let Some(refusal) = &team.cleanup_refusal => return Step::HandBack(refusal.clone()),
        None => {}
    }
    if !is_root_admin {
        return Step::Delayed("The remaining steps need a root admin".to_owned());
    }
    if let Some(patch) =
        object.and_then(|object| plan::revoke_roles(state, object).or_else(|| plan::stop_deploys(object)))
    {
        Step::Revoke(Write::Patch(patch))
    } else if state.config_namespace.is_some() || !state.config_sets.is_empty() {
        Step::DeleteObjects
    } else {
        Step::CleanUp
    }
}

/// Returns `None` once the nodes have applied a spec without rollout settings.
fn governance_step(team: &Team, object: &ConfigNamespace, user: &KubernetesUser) -> Option<Step> {
    if let Some(patch) = plan::remove_rollout_settings(object) {
        return Some(Step::Submit(Write::Patch(patch)));
    }
    let observed = object.status.as_ref().and_then(|status| status.observed_generation);
    if observed != object.metadata.generation {
        return Some(Step::WaitForOperator);
    }
    let (governance, target) = (object.governance_state(), object.qualified_name());
    if let Some(reason) = governance.hold_reason() {
        return Some(Step::Delayed(format!("{target}: {reason}")));
    }
    if let Some(pending) = governance.pending {
        return Some(Step::Approve(Approval {
            namespace: team.namespace.clone(),
            description: format!("{target}, by another admin: {}", pending.loosens),
            target,
            digest: pending.digest.clone(),
            is_for_values: false,
            is_own: user.is_among(std::slice::from_ref(&pending.requested_by)),
        }));
    }
    if object.is_applied() {
        return None;
    }
    Some(match find_true(governance.conditions, "Stalled") {
        Some(stalled) => Step::Stalled(format!("{target}: {}", stalled.message)),
        None => Step::WaitForOperator,
    })
}

pub(super) struct Run<'a> {
    pub(super) connection: &'a Connection,
    pub(super) nodes: &'a NodeConnection,
    pub(super) team: &'a Team,
    pub(super) mode: Mode,
    pub(super) timeout: Duration,
}

impl Run<'_> {
    /// `initial` is the state whose values were found to be good.
    pub(super) async fn execute(&self, initial: &State) -> Result<(), Failure> {
        let (connection, team) = (self.connection, self.team);
        let user = KubernetesUser::current(connection).await?;
        let mut may_approve = self.mode == Mode::Approve;
        let mut waiting_since = Instant::now();

        while waiting_since.elapsed() <= self.timeout {
            let state = Box::pin(observe::state(connection, self.nodes, team)).await?;
            checks::require_settled(team, &state)?;
            self.require_same_values(initial, &state)?;

            match next_step(team, &state, &user) {
                Step::Submit(_) if self.mode == Mode::Approve => {
                    let command = team.command("--apply");
                    return Err(FailureKind::Rejected.with_message(format!(
                        "nothing is submitted yet. Another admin first runs:\n  {command}"
                    )));
                }
                Step::Submit(write) | Step::Revoke(write) => {
                    let written = output::on_stderr(Box::pin(write_all(connection, &[write]))).await;
                    written.map_err(|failure| self.unfinished(failure.kind, &failure.message))?;
                }

                Step::Approve(approval) if may_approve && approval.is_own => {
                    return Err(self.unfinished(
                        FailureKind::Rejected,
                        "you submitted this, so another admin must approve it",
                    ));
                }
                Step::Approve(approval) if may_approve => {
                    let command = team.command("--approve");
                    output::on_stderr(Box::pin(approve(connection, &approval, self.timeout, &command))).await?;
                    (may_approve, waiting_since) = (false, Instant::now());
                }
                Step::Approve(approval) => {
                    Box::pin(self.bind_approvers(&state)).await?;
                    return self.hand_over(&state, &format!("Waiting for approval:\n  {}", approval.description));
                }

                Step::HandBack(refusal) => {
                    return Err(refusal.with_advice(&format!(
                        "Your part is done. Changes now get no canary, and Confman still writes the ConfigMaps.\nA \
                         root admin who is a Kubernetes admin finishes with:\n  {}",
                        team.command("--apply")
                    )));
                }
                Step::Delayed(why) => return self.hand_over(&state, &why),
                Step::Stalled(why) => return Err(self.unfinished(FailureKind::Rejected, &why)),

                Step::DeleteObjects => {
                    let deleted = Box::pin(self.delete_all(&plan::delete_objects(&state))).await;
                    deleted.map_err(|failure| self.unfinished(failure.kind, &failure.message))?;
                }
                Step::CleanUp => {
                    // A released ConfigMap cannot be found again, so all are printed even if a step fails.
                    let cleaned = Box::pin(self.clean_up()).await;
                    output::write(&print::config_maps(&state)?)?;
                    cleaned.map_err(|failure| self.unfinished(failure.kind, &failure.message))?;
                    print_notice(&format!(
                        "{} is offboarded. Its values and history stay in Confman",
                        team.path
                    ));
                    return Ok(());
                }
                Step::WaitForOperator => {}
            }

            tokio::time::sleep(POLL_INTERVAL).await;
        }

        let why = format!(
            "ConfigNamespace {} is waiting for the cluster; `{KUBECTL_CONFMAN} doctor` may say why",
            team.name
        );
        Err(self.unfinished(FailureKind::Timeout, &why))
    }

    /// The team may have been onboarded by an earlier release, or before the approver became a root admin.
    async fn bind_approvers(&self, state: &State) -> Result<(), Failure> {
        if self.mode == Mode::Apply {
            let planned = root_admin_bindings(self.connection, &state.cluster).await;
            output::on_stderr(Box::pin(write_for_approver(self.connection, planned))).await?;
        }
        Ok(())
    }

    /// Removing the rollout also lets through a change that was published while the approver read the prompt.
    fn require_same_values(&self, initial: &State, state: &State) -> Result<(), Failure> {
        let before = initial.stored.values.values().map(|live| (&live.key, live.digest));
        let after = state.stored.values.values().map(|live| (&live.key, live.digest));
        if before.eq(after) {
            return Ok(());
        }
        let why = format!(
            "a change was published during this run, and no rollout may have tested it. Check it or take it back:\n  \
             {KUBECTL_CONFMAN} activity {}",
            self.team.path
        );
        Err(self.unfinished(FailureKind::Rejected, &why))
    }

    fn hand_over(&self, state: &State, why: &str) -> Result<(), Failure> {
        output::write(&print::config_maps(state)?)?;
        let command = self.team.command("--approve");
        print_notice(&sanitize(&format!(
            "{why}\nConfman still writes the ConfigMaps. Another root admin continues with:\n  {command}"
        )));
        Ok(())
    }

    fn unfinished(&self, kind: FailureKind, why: &str) -> Failure {
        let command = self.team.command(match self.mode {
            Mode::Apply => "--apply",
            Mode::Approve => "--approve",
        });
        kind.with_message(format!(
            "{why}\nThe offboarding is not finished. Continue it with:\n  {command}"
        ))
    }

    /// Repeats until nothing is left, since admission restores the marks until it has seen the `ConfigNamespace` go.
    async fn clean_up(&self) -> Result<(), Failure> {
        let started = Instant::now();
        while started.elapsed() <= self.timeout {
            let state = Box::pin(observe::state(self.connection, self.nodes, self.team)).await?;
            if state.config_namespace.is_some() {
                return Err(
                    FailureKind::Rejected.with_message("the ConfigNamespace was created again; remove it from Git")
                );
            }
            let cleanup = plan::cleanup(self.team, &state);
            if cleanup.is_empty() {
                return Ok(());
            }
            if cleanup.removes_canary_label {
                Box::pin(self.remove_canary_label()).await?;
            }
            Box::pin(self.delete_all(&cleanup.deletions)).await?;
            output::on_stderr(Box::pin(write_all(self.connection, &cleanup.patches))).await?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Err(FailureKind::Timeout.with_message("the objects keep changing; suspend any tool that applies them"))
    }

    /// Tries all deletions as dry runs first, so that a refusal leaves nothing half done.
    async fn delete_all(&self, deletions: &[Deletion]) -> Result<(), Failure> {
        for dry_run in [true, false] {
            for deletion in deletions {
                let client = self.connection.client.clone();
                let api = Api::<DynamicObject>::namespaced_with(client, &self.team.namespace, &deletion.resource);
                let mut params = deletion.params.clone();
                params.dry_run = dry_run;
                match api.delete(&deletion.name, &params).await {
                    Ok(_) if dry_run => {}
                    Ok(_) => print_notice(&format!("{} deleted", deletion.target())),
                    Err(kube::Error::Api(status)) if status.code == 404 => {}
                    Err(error) => return Err(kube_failure(&format!("delete {}", deletion.target()), &error)),
                }
            }
        }
        Ok(())
    }

    async fn remove_canary_label(&self) -> Result<(), Failure> {
        let name = &self.team.namespace;
        let api = Api::<Namespace>::all(self.connection.client.clone());
        let patch = Patch::Merge(json!({"metadata": {"labels": {CANARY_LABEL: null}}}));
        let result = api.patch(name, &PatchParams::default(), &patch).await;
        result.map_err(|error| kube_failure(&format!("patch namespace/{name}"), &error))?;
        print_notice(&format!("namespace/{name} patched"));
        Ok(())
    }
}
