//! `onboard --apply` and `--approve`: writes, approves and waits until the onboarding is done or needs another person.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use confman_api::ids::NamespacePath;
use confman_api::setting_name::to_shown;

use super::input::Input;
use super::messages::{approvals_message, delayed_message, done_message, hand_back_message};
use super::observe::State;
use super::plan::Plan;
use super::progress::{Approval, Step, next_step};
use super::write::Write;
use super::{approvers, checks, observe, planner, pod_admission, protection};
use crate::client::connection::Connection;
use crate::command::decide::{self, DecisionInput};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::{KUBECTL_CONFMAN, with_namespace};
use crate::output::{self, Progress, print_notice};
use crate::request::outcome::Decision;
use crate::text::{comma_separated, sanitize};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Reads the objects, plans, and takes one step, over and over.
///
/// The writes of `plan.setup` go first. Once there are none, `next_step` decides whether to wait, approve, write or
/// stop. A round that conflicts with another writer is simply planned again.
pub(super) async fn run(connection: &Connection, input: &Input) -> Result<(), Failure> {
    let (mut progress, mut waiting_since) = (Progress::default(), Instant::now());
    // Each `may_` flag allows an action until it has been done once: renewing the stamp of the `ConfigNamespace`,
    // labelling the Kubernetes namespace, and giving the approver access.
    let (mut has_written, mut may_renew_stamp) = (false, input.args.apply);
    // `replaced` has the `ConfigMap`s that the workload gave up; it is `None` until its pod template is patched.
    let (mut approved_digests, mut replaced) = (BTreeSet::new(), None::<BTreeSet<String>>);
    let (mut may_label, mut may_prepare) = (true, input.args.apply && !input.is_unreviewed);
    // `unstalled_at` is the last round in which no object was stalled, and `done_at` the first in which the run was
    // done but for a transient obstacle to the canary.
    let (mut unstalled_at, mut done_at) = (Instant::now(), None::<Instant>);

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
            continue;
        }

        // This is the failure to end with if the time runs out in this round.
        let (mut kind, mut message) = (FailureKind::Timeout, "the objects keep changing".to_owned());
        if writes.is_empty() {
            let step = next_step(input, &state, &plan);

            // Before the run ends, it does for the approver what they may not be allowed to do.
            let is_last = matches!(step, Step::Approve(_) | Step::Delayed(_)) || (step == Step::Done && has_written);
            if may_prepare && is_last && waiting_since.elapsed() <= input.args.pod_timeout() {
                progress = Progress::default();
                may_prepare = !Box::pin(prepare_approval(connection, input, &state, &plan)).await?;
                continue;
            }

            match step {
                Step::Done
                    if let Some(why) = protection::find_no_canary(input, &state, &plan)
                        && why.is_transient()
                        && done_at.get_or_insert_with(Instant::now).elapsed() < input.args.wait.timeout =>
                {
                    message = format!("a deploy gets no canary while {why}");
                }
                Step::Done => {
                    let text = done_message(input, &state, &plan, has_written, replaced.as_ref());
                    return say(&mut progress, &text);
                }
                Step::Delayed(why) => return say(&mut progress, &delayed_message(input, &why)),

                Step::Approve(approval) if input.args.approve && approval.is_own => {
                    let waiting = approvals_message(input, &state, &plan, &approval);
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
                Step::Approve(approval) => {
                    return say(&mut progress, &approvals_message(input, &state, &plan, &approval));
                }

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
            let advice = input.args.approve.then(|| hand_back_message(input, &plan));
            if Box::pin(write_or_advise(connection, &writes, advice.as_deref())).await? {
                may_renew_stamp = false;
            }
            has_written = true;
        }

        if kind == FailureKind::Timeout {
            unstalled_at = Instant::now();
        }
        if is_overdue(input, waiting_since, unstalled_at) {
            return Err(kind.with_message(Box::pin(explain_timeout(connection, input, &plan, &message)).await));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// An unreviewed onboarding also waits for pods, but no longer than any other for an object that needs a fix.
fn is_overdue(input: &Input, waiting_since: Instant, unstalled_at: Instant) -> bool {
    let args = &input.args;
    if input.is_unreviewed {
        waiting_since.elapsed() > args.pod_timeout() || unstalled_at.elapsed() > args.wait.timeout
    } else {
        waiting_since.elapsed() > args.wait.timeout
    }
}

async fn explain_timeout(connection: &Connection, input: &Input, plan: &Plan, awaited: &str) -> String {
    let mut lines = vec![format!("the onboarding is not finished: {awaited}")];
    if plan.awaits_values() && plan.moves_from.is_none() {
        let mut keys = Box::pin(observe::sensitive_keys(connection, input))
            .await
            .unwrap_or_default();
        keys.retain(|key| plan.awaits_key(key));
        if !keys.is_empty() {
            lines.push(format!(
                "Keys that a schema marks as sensitive are never projected; move these to a Secret: {}",
                comma_separated(keys.iter().map(|key| to_shown(key)))
            ));
        }
    }
    lines.push(format!(
        "`{KUBECTL_CONFMAN} doctor` lists what is missing. Running this again continues from here"
    ));
    lines.join(".\n")
}

/// Does what the approver may not. Returns false if it must be planned again.
async fn prepare_approval(connection: &Connection, input: &Input, state: &State, plan: &Plan) -> Result<bool, Failure> {
    if input.is_admin_of(&NamespacePath::root()) {
        let access = Box::pin(approvers::access(connection, input, state, plan)).await;
        if !Box::pin(write_for_approver(connection, access)).await? {
            return Ok(false);
        }
    }
    if !input.args.adopt {
        return Ok(true);
    }
    // An adoption only annotates workloads, which has no effect until the rollout lists them.
    let opt_ins = plan.switch.iter().filter(|patch| patch.resource.group != "confman.io");
    let writes = opt_ins.cloned().map(Write::Patch).collect();
    Box::pin(write_for_approver(connection, Ok(writes))).await
}

/// Like `write_all`, but a refusal to plan or make the writes is only noted, since the approver may not need them.
pub(crate) async fn write_for_approver(
    connection: &Connection,
    planned: Result<Vec<Write>, Failure>,
) -> Result<bool, Failure> {
    let written = match planned {
        Ok(writes) => Box::pin(write_all(connection, &writes)).await,
        Err(failure) => Err(failure),
    };
    match written {
        Err(failure) if failure.kind == FailureKind::Rejected => {
            let refusal = failure.cause();
            print_notice(&sanitize(&format!(
                "note: if the approver lacks access, have a Kubernetes admin run this too: {refusal}"
            )));
            Ok(true)
        }
        other => other,
    }
}

/// Tries all writes as dry runs first, so that a refusal leaves nothing half done. Returns false if an object changed
/// after it was read, in which case the rest must be planned again.
pub(crate) async fn write_all(connection: &Connection, writes: &[Write]) -> Result<bool, Failure> {
    write_or_advise(connection, writes, None).await
}

/// Like `write_all`. If Kubernetes forbids a write, `advice` replaces the usual one.
async fn write_or_advise(connection: &Connection, writes: &[Write], advice: Option<&str>) -> Result<bool, Failure> {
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
                Err(error) => {
                    let failure = kube_failure(&format!("{verb} {}", write.target()), &error);
                    return Err(match (error, advice) {
                        (kube::Error::Api(status), Some(advice)) if status.code == 403 => failure.with_advice(advice),
                        _ => failure,
                    });
                }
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
