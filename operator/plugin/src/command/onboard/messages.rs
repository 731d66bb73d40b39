//! What `onboard --apply` and `--approve` say at their end: what is done, and who does what next.

use std::collections::BTreeSet;

use confman_api::principal::Principal;
use confman_api::warning::Warning;

use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::progress::Approval;
use super::protection;
use super::workload::restart_obstacle;
use crate::objects::conditions;
use crate::objects::ownership::{enable_review_command, is_review_off, machine_notice};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::text::comma_separated;

pub(super) fn approvals_message(input: &Input, state: &State, plan: &Plan, approval: &Approval) -> String {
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
    let login = Principal::from_kubernetes_username(&input.user.name);
    let cluster = state
        .cluster
        .as_ref()
        .filter(|it| approval.is_own && !is_review_off(it));
    let who = if let Some(notice) = cluster.and_then(|it| machine_notice(it, &login)) {
        lines.push(notice);
        "Taking turns until it is done, each of two root admins"
    } else if input.args.reader {
        "The approver"
    } else {
        "Another root admin"
    };
    let is_unswitched = !plan.sources.is_empty() || (input.args.reader && !plan.is_switch_due());
    lines.push(match plan.workload.as_ref().filter(|_| is_unswitched) {
        Some(workload) => format!("{workload} is unchanged so far. {who} approves, and switches it if they may, with:"),
        None => format!("{who} approves with:"),
    });
    format!("{}\n  {}\n", lines.join("\n"), input.command("--approve"))
}

pub(super) fn delayed_message(input: &Input, why: &str) -> String {
    format!("{why}\nAfter that, continue with:\n  {}\n", input.command("--approve"))
}

pub(super) fn hand_back_message(input: &Input, plan: &Plan) -> String {
    let warning = if plan.moves_from.is_some() {
        " Until then, its changes get no canary."
    } else {
        ""
    };
    format!(
        "Your part is done, but you may not switch the workload.{warning}\nThe first admin finishes with:\n  {}",
        input.command("--apply")
    )
}

/// `replaced` has the `ConfigMap`s that the workload gave up, and is `None` if this run switched nothing.
pub(super) fn done_message(
    input: &Input,
    state: &State,
    plan: &Plan,
    has_written: bool,
    replaced: Option<&BTreeSet<String>>,
) -> String {
    let outcome = outcome_message(input, plan, has_written, replaced) + &blocked_deploys_warning(state);
    if !input.is_unreviewed {
        return outcome;
    }
    let (path, deployed) = (&input.args.path, comma_separated(plan.deployed_maps()));
    let mut lines = vec![outcome];
    lines.push(if deployed.is_empty() {
        format!("Next, change a value:\n  {KUBECTL_CONFMAN} edit {path}")
    } else {
        format!("Next, edit ConfigMap {deployed} and apply it as you always do.")
    });
    if let Some(why) = protection::find_no_canary(input, state, plan) {
        lines.push(format!(
            "warning: a deploy gets no canary: {why}. Check the pods: kubectl -n {} get pods",
            input.namespace
        ));
    } else if protection::tests_deploys(input, state, plan) {
        lines.push("The canary gets each change first.".to_owned());
    }
    if plan.workload.is_some() {
        lines.push(format!(
            "To follow a change:\n  {KUBECTL_CONFMAN} rollout status {path}"
        ));
    }
    lines.push(format!(
        "Review is off. To turn it on, for good:\n  {}\n",
        enable_review_command()
    ));
    lines.join("\n")
}

/// A path below this one may have been there before its deploys were accepted.
fn blocked_deploys_warning(state: &State) -> String {
    let status = state.config_namespace.as_ref().and_then(|it| it.status.as_ref());
    let blocked = status.and_then(|status| conditions::find(&status.conditions, Warning::DEPLOYS_BLOCKED));
    blocked.map_or_else(String::new, |blocked| format!("warning: {}\n", blocked.message))
}

fn outcome_message(input: &Input, plan: &Plan, has_written: bool, replaced: Option<&BTreeSet<String>>) -> String {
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
    match restart_obstacle(workload) {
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
        "{}\nDeploys no longer change these values. In Git, the ConfigSet can replace the ConfigMaps. This prints it among all the manifests of the onboarding:\n  {}\n{helm_advice}",
        lines.join("\n"),
        input.command("").trim_end()
    )
}
