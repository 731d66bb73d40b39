//! Describes the projection rollouts and the watch of a `ConfigNamespace`, from the object's status. Nodes know them
//! only from cluster version 5, and once the changes from before that have ended.

use confman_crds::{CheckState, CheckStatus, ConfigNamespace, DELIVERED, DeliveryState, WorkloadStatus};

use super::report::line;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, DIM, ERROR, SUCCESS, Table, WARNING};

/// Returns the `ConfigNamespace` if it has a projection rollout or a watch.
pub(super) async fn find(options: &Options, name: &str) -> Result<Option<ConfigNamespace>, Failure> {
    let connection = Connection::open(options)?;
    let object = connection.get_config_namespace(name).await?;
    let spec = &object.spec;
    let has_one = spec.watch.is_some() || spec.projections.iter().any(|projection| projection.rollout.is_some());
    Ok(has_one.then_some(object))
}

pub(super) fn print(options: &Options, object: &ConfigNamespace, is_decision: bool) -> Result<(), Failure> {
    let name = object.metadata.name.as_deref().unwrap_or_default();
    if is_decision {
        return Err(FailureKind::Usage.with_message(format!(
            "the nodes do not run the rollout of ConfigNamespace {name} yet: that needs cluster version 5, and no \
             running or failed change.\n`{KUBECTL_CONFMAN} rollout status {name}` shows its workloads; undo or revert \
             a request to stop its change"
        )));
    }
    options.output.print(object, || render(object))
}

fn render(object: &ConfigNamespace) -> String {
    let status = object.status.clone().unwrap_or_default();
    let delivered = conditions::find(&status.conditions, DELIVERED).map_or_else(
        || "not reported yet".to_owned(),
        |it| format!("{} ({}): {}", it.status, it.reason, it.message),
    );

    let mut table = Table::new(&["CONFIGMAP", "STAGE", "WORKLOAD", "STATE", "PODS", "MESSAGE"]);
    let mut notes: Vec<String> = Vec::new();
    for rollout in &status.rollouts {
        let config_map = &rollout.config_map_name;
        notes.extend(rollout.blocked.iter().map(|why| format!("{config_map}: {why}")));
        for stage in &rollout.stages {
            add_workloads(&mut table, config_map, &stage.name, &stage.workloads);
            let soaking = stage.soaking_since.iter().map(|time| format!("healthy since {time}"));
            let problems = stage.failure.iter().chain(&stage.blocked).cloned();
            let all = problems
                .chain(stage.checks.iter().filter_map(describe_check))
                .chain(soaking);
            notes.extend(all.map(|note| format!("{config_map}, stage {}: {note}", stage.name)));
        }
        let baking = rollout.baking_since.iter();
        notes.extend(baking.map(|time| format!("{config_map}: baking since {time}")));
    }

    if let Some(watch) = &status.watch_progress {
        add_workloads(&mut table, "<none>", "watch", &watch.workloads);
        let baking = watch.healthy_since.iter().map(|time| format!("healthy since {time}"));
        let problems = watch.failure.iter().chain(&watch.blocked).cloned();
        let all = problems
            .chain(watch.checks.iter().filter_map(describe_check))
            .chain(baking);
        notes.extend(all.map(|note| format!("watch: {note}")));
    }

    let notes: String = notes.iter().map(String::as_str).map(line).collect();
    format!(
        "{}{}\n{table}{notes}\n\
         `rollout promote` and `rollout abort` apply here from cluster version 5, once earlier changes have ended.\n\
         To stop a change: `{KUBECTL_CONFMAN} undo REQUEST` or `{KUBECTL_CONFMAN} revert REQUEST`\n",
        line(&format!("Namespace: {}", object.spec.path)),
        line(&format!("Delivered: {delivered}"))
    )
}

fn add_workloads(table: &mut Table, config_map: &str, stage: &str, workloads: &[WorkloadStatus]) {
    for workload in workloads {
        let style = match workload.state {
            DeliveryState::Waiting => DIM,
            DeliveryState::RollingOut | DeliveryState::Soaking => WARNING,
            DeliveryState::Delivered => SUCCESS,
            DeliveryState::Failed => ERROR,
        };
        table.add_row([
            Cell::from(config_map),
            Cell::from(stage),
            Cell::from(format!("{:?}/{}", workload.kind, workload.name)),
            Cell::styled(format!("{:?}", workload.state), style),
            Cell::from(format!("{}/{}", workload.updated, workload.desired)),
            Cell::optional(workload.message.as_ref().or(workload.crash_loop.as_ref())),
        ]);
    }
}

/// Describes a check that is not passing.
fn describe_check(check: &CheckStatus) -> Option<String> {
    let detail = check.error.as_ref().or(check.value.as_ref());
    let detail = detail.map(|text| format!(": {text}")).unwrap_or_default();
    let (name, threshold, state) = (&check.name, &check.threshold, check.state);
    (state != CheckState::Passing).then(|| format!("check {name} ({threshold}) is {state:?}{detail}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn projection_rollout_shows_condition_stages_and_checks() {
        let stage = json!({"name": "canary", "configMapName": "web-canary", "digest": "d", "revision": 2,
            "deliveredRevision": 1,
            "checks": [{"name": "errors", "query": "q", "threshold": "max 1", "state": "Breaching", "value": "3"}],
            "workloads": [{"kind": "Deployment", "name": "web", "state": "RollingOut", "updated": 1, "desired": 2}]});
        let status = json!({
            "conditions": [{"type": DELIVERED, "status": "False", "reason": "RollingOut", "message": "details",
                "lastTransitionTime": "2026-01-02T03:04:05Z"}],
            "rollouts": [{"configMapName": "web", "digest": "d", "revision": 2, "firstRevision": 1,
                "stages": [stage]}]});
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "shop"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"}, "status": status});
        let text = render(&serde_json::from_value(object).expect("a namespace"));
        let text = anstream::adapter::strip_str(&text).to_string();
        for expected in [
            "Delivered: False (RollingOut): details\n",
            "canary   Deployment/web   RollingOut   1/2\n",
            "web, stage canary: check errors (max 1) is Breaching: 3\n",
            "from cluster version 5",
        ] {
            assert!(text.contains(expected), "{expected} in {text}");
        }
    }
}
