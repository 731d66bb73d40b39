//! `onboard --apply` and `--approve`: writes, approves and waits until the onboarding is done or needs another person.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::input::Input;
use super::plan::Plan;
use super::progress::{Approval, Step, next_step};
use super::write::Write;
use super::{checks, observe, planner, pod_admission};
use crate::client::connection::Connection;
use crate::command::decide::{self, DecisionInput};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::{KUBECTL_CONFMAN, with_namespace};
use crate::output::{self, Progress};
use crate::request::outcome::Decision;
use crate::text::{comma_separated, sanitize};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn run(connection: &Connection, input: &Input) -> Result<(), Failure> {
    let (mut progress, mut waiting_since) = (Progress::default(), Instant::now());
    let (mut has_written, mut may_renew_stamp) = (false, input.args.apply);
    let (mut approved_digests, mut replaced) = (BTreeSet::new(), None::<BTreeSet<String>>);
    let mut may_label = true;
    loop {
        let state = Box::pin(observe::state(connection, input)).await?;
        let plan = planner::plan(input, &state)?;
        let mut writes = plan.setup.clone();
        if input.args.approve && !writes.is_empty() {
            return Err(checks::not_submitted(input));
        }
        if may_renew_stamp {
            writes.extend(checks::renew_stamp(input, &state, &plan)?.map(Write::Patch));
        }
        // The label follows the setup, so that a refused onboarding leaves none behind.
        if may_label && plan.labels_namespace && writes.is_empty() {
            may_label = false;
            has_written |= Box::pin(pod_admission::label_namespace(connection)).await?;
        }
        let (mut kind, mut message) = (FailureKind::Timeout, "the objects keep changing".to_owned());
        if writes.is_empty() {
            match next_step(input, &state, &plan) {
                Step::Done => {
                    return say(
                        &mut progress,
                        &done_message(input, &plan, has_written, replaced.as_ref()),
                    );
                }
                Step::Held(why) => return say(&mut progress, &held_message(input, &why)),
                Step::Approve(approval) if input.args.approve && approval.is_own => {
                    let waiting = approvals_message(input, &plan, &approval);
                    let message = format!("you submitted this, so you cannot approve it.\n{}", waiting.trim_end());
                    return Err(FailureKind::Rejected.with_message(message));
                }
                Step::Approve(approval) if input.args.approve && approved_digests.insert(approval.digest.clone()) => {
                    progress = Progress::default();
                    let command = input.command("--approve");
                    Box::pin(approve(connection, &approval, input.args.wait.timeout, &command)).await?;
                    (has_written, waiting_since) = (true, Instant::now());
                    continue;
                }
                Step::Approve(approval) => return say(&mut progress, &approvals_message(input, &plan, &approval)),
                Step::Repair => writes.extend(plan.repairs.iter().cloned().map(Write::Patch)),
                Step::CleanUp => writes.clone_from(&plan.cleanup),
                Step::Switch => {
                    writes.extend(plan.switch.iter().cloned().map(Write::Patch));
                    if plan.changes_pod_template() {
                        replaced.get_or_insert_default().extend(plan.sources.iter().cloned());
                    }
                }
                Step::Stalled(why) if !has_written => return Err(FailureKind::Rejected.with_message(why)),
                // The status may predate the fix that this run has just written.
                Step::Stalled(why) => (kind, message) = (FailureKind::Rejected, why),
                Step::Wait(what) => message = what,
            }
        }
        if writes.is_empty() {
            progress.update(sanitize(&message));
        } else {
            progress = Progress::default();
            checks::check_authority(input, &writes)?;
            may_renew_stamp &= !Box::pin(write_all(connection, &writes)).await?;
            has_written = true;
        }
        if waiting_since.elapsed() > input.args.wait.timeout {
            if plan.awaits_values() && plan.moves_from.is_none() {
                message.push_str(".\nA key that a schema marks as sensitive is never projected; move it to a Secret");
            }
            return Err(kind.with_message(format!(
                "the onboarding is not finished: {message}.\n`{KUBECTL_CONFMAN} doctor` lists what is missing. Running this \
                 again continues from here"
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Tries all writes as dry runs first, so that a refusal leaves nothing half done. Returns false if an object changed
/// after it was read, in which case the rest must be planned again.
pub(crate) async fn write_all(connection: &Connection, writes: &[Write]) -> Result<bool, Failure> {
    for dry_run in [true, false] {
        for write in writes {
            let (verb, done) = match write {
                Write::Create(..) => ("create", "created"),
                Write::Patch(_) => ("patch", "patched"),
                Write::Delete(..) => ("delete", "deleted"),
            };
            match write.send(&connection.client, dry_run).await {
                Ok(()) if dry_run => {}
                Ok(()) => output::write(&format!("{} {done}\n", write.target()))?,
                // Only those who may bind any role can bind one that the dry run has not created.
                Err(kube::Error::Api(status)) if dry_run && status.code == 404 && write.kind() == "RoleBinding" => {}
                // Admission also answers 409, for causes that a retry does not remove.
                Err(kube::Error::Api(status))
                    if status.code == 409 && !status.message.contains("admission webhook") =>
                {
                    return Ok(false);
                }
                Err(error) => return Err(kube_failure(&format!("{verb} {}", write.target()), &error)),
            }
        }
    }
    Ok(true)
}

/// Shows the change and prompts, exactly as `approve` does.
pub(crate) async fn approve(
    connection: &Connection,
    approval: &Approval,
    timeout: Duration,
    continue_command: &str,
) -> Result<(), Failure> {
    let mut connection = connection.clone();
    connection.namespace.clone_from(&approval.namespace);
    let decision = DecisionInput {
        decision: Decision::Approve,
        name: Some(&approval.target),
        digest: None,
        prompt: true,
        comment: None,
        timeout,
    };
    let deciding = Box::pin(decide::run_in_kubernetes(&connection, &decision));
    let result = with_namespace(approval.namespace.clone(), deciding).await;
    result.map_err(|Failure { kind, message }| {
        kind.with_message(format!(
            "{message}\nSome steps are not finished. Continue with:\n  {continue_command}"
        ))
    })
}

fn say(progress: &mut Progress, text: &str) -> Result<(), Failure> {
    *progress = Progress::default();
    output::write(&sanitize(text))
}

fn approvals_message(input: &Input, plan: &Plan, approval: &Approval) -> String {
    let mut lines = vec![
        "Waiting for approval:".to_owned(),
        format!("  {}", approval.description),
    ];
    if let Some(from) = &plan.moves_from {
        lines.push(format!(
            "Approve the edit of {from} only with the command below, which first compares the values."
        ));
    } else if plan.awaits_values() && !approval.is_for_values {
        let source = if plan.awaits_config_set() {
            format!("ConfigSet {}", input.name)
        } else {
            "the ConfigMaps".to_owned()
        };
        lines.push(format!(
            "  then the values of {source}, by another root admin or one of the team's reviewers"
        ));
    }
    let who = if input.args.reader {
        "The approver"
    } else {
        "Another root admin"
    };
    let is_unswitched = !plan.sources.is_empty() || (input.args.reader && !plan.is_switch_due());
    lines.push(match plan.workload.as_ref().filter(|_| is_unswitched) {
        Some(workload) => format!("{workload} is unchanged so far. {who} approves and switches it with:"),
        None => format!("{who} approves with:"),
    });
    format!("{}\n  {}\n", lines.join("\n"), input.command("--approve"))
}

fn held_message(input: &Input, why: &str) -> String {
    format!("{why}\nAfter that, continue with:\n  {}\n", input.command("--approve"))
}

/// `replaced` has the `ConfigMap`s that the workload gave up, and is `None` if this run switched nothing.
fn done_message(input: &Input, plan: &Plan, has_written: bool, replaced: Option<&BTreeSet<String>>) -> String {
    let (namespace, path) = (&input.namespace, &input.args.path);
    let unchanged = if has_written { "" } else { "; nothing was changed" };
    let summary = format!("{path} is onboarded in Kubernetes namespace {namespace}{unchanged}\n");
    if has_written && !plan.adoptions.is_empty() {
        return format!("{summary}{}", adoption_message(input, plan));
    }
    let (workload, change) = match (&plan.workload, replaced) {
        (Some(workload), Some(_)) if input.args.reader => (
            workload,
            "the address in CONFMAN_URL and a token in CONFMAN_TOKEN_FILE".to_owned(),
        ),
        (Some(workload), Some(replaced)) if !replaced.is_empty() => {
            let change = format!(
                "ConfigMap {}. Once all its pods are new and healthy, delete these ConfigMaps unless something else uses \
                 them: {}",
                input.projection_name(),
                comma_separated(replaced)
            );
            (workload, change)
        }
        _ => return summary,
    };
    match workload.restart_obstacle() {
        None => format!("{summary}{workload} restarts with {change}\n"),
        Some(why) => format!("{summary}{workload} does not restart by itself: {why}.\nIts new pods get {change}\n"),
    }
}

fn adoption_message(input: &Input, plan: &Plan) -> String {
    let (path, mut lines) = (&input.args.path, Vec::new());
    for projection in &plan.adoptions {
        let name = &projection.config_map_name;
        lines.push(match &projection.folder {
            Some(folder) => {
                format!("ConfigMap {name} is adopted. Its keys, also new ones, are named {folder}/KEY in {path}")
            }
            None => format!("ConfigMap {name} is adopted. Its keys have the same names in {path}"),
        });
    }
    let deployed = plan.deployed_maps();
    if !deployed.is_empty() {
        return format!(
            "{}\nDeploys publish their edits of {}, which stay in Git. This prints the marks that a rebuild needs there:\n  {}\n",
            lines.join("\n"),
            comma_separated(deployed),
            input.command("").trim_end()
        );
    }
    let helm_advice = if plan.is_owned_by_helm {
        "Moving the ConfigSet into the chart takes `helm upgrade --take-ownership` once\n"
    } else {
        ""
    };
    format!(
        "{}\nDeploys no longer change these values. In Git, the ConfigSet can replace the ConfigMaps. This prints it:\n  {}\n{helm_advice}",
        lines.join("\n"),
        input.command("").trim_end()
    )
}
