//! Checks that the `ConfigNamespace`s and `ConfigSet`s of the Kubernetes namespace have all that they need. An object's
//! conditions report one obstacle at a time, so these checks also look for those that would come next.
//!
//! They only warn: scripts take the exit code of `doctor` to mean that the installation works. The exception is a
//! disconnected workload, which no kill switch would reach.
//!
//! Each `check_` function for one object looks for one kind of obstacle. `check_status` reports any stall that the
//! others do not explain.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, Projection};
use confman_translate::adoption::moving;
use confman_translate::reader_rollout::has_restart_stage;
use kube::ResourceExt as _;

use super::finding::{Finding, Status};
use super::{argo_cd, bindings, workloads};
use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::command::onboard::projection_name;
use crate::governance::Governed as _;
use crate::governance::stamp;
use crate::objects::conditions::{find, find_true};
use crate::objects::delegation;
use crate::objects::held::{self, Hold};
use crate::objects::ownership::is_review_off;
use crate::optional::or_warn;
use crate::output::suggestion::shell_quote;

pub(super) async fn check(connection: &Connection, cluster: Option<&ConfmanCluster>, is_strict: bool) -> Vec<Finding> {
    let (holds, of_objects) = tokio::join!(
        Box::pin(held::list(connection, cluster.as_slice())),
        Box::pin(check_objects(connection, cluster, is_strict)),
    );
    let mut findings = Vec::new();
    for hold in holds {
        findings
            .push(Finding::warning("held", hold.describe()).with_fix(format!("a root admin runs: {}", hold.command)));
    }
    findings.extend(of_objects);
    findings
}

async fn check_objects(connection: &Connection, cluster: Option<&ConfmanCluster>, is_strict: bool) -> Vec<Finding> {
    let namespace = &connection.namespace;
    let Ok(objects) = connection.list::<ConfigNamespace>().await else {
        return vec![Finding::skipped(
            "config-namespaces",
            "you cannot list ConfigNamespaces",
        )];
    };

    if objects.is_empty() && cluster.is_some_and(|it| it.namespace().as_ref() == Some(namespace)) {
        let message = format!("{namespace} holds the cluster; check a team's namespace with -n");
        return vec![Finding::skipped("config-namespaces", message)];
    }
    if objects.is_empty() {
        let fix = format!(
            "a root admin who is also a Kubernetes admin runs: kubectl confman -n {namespace} onboard PATH WORKLOAD \
             --adopt --apply"
        );
        // The team may have been offboarded.
        let status = if is_strict { Status::Warning } else { Status::Skipped };
        return vec![
            Finding::new(
                "config-namespaces",
                status,
                format!("{namespace} has no ConfigNamespace"),
            )
            .with_fix(fix),
        ];
    }

    let mut findings = Vec::new();
    for object in &objects {
        // An object may refer to another `ConfmanCluster` than the one that `doctor` has selected.
        let cluster = cluster.filter(|cluster| refers_to(object, cluster));
        findings.extend(check_delegation(object, cluster));
        findings.extend(check_stamp(object, cluster));
        findings.extend(check_status(object));
        // The new path of an unfinished move also lacks its rollout, but needs other advice than an unfinished
        // onboarding.
        findings.extend(check_move(object).or_else(|| check_switch(object, cluster)));
        findings.extend(check_drift(object));
        findings.extend(check_values(object));
    }

    let recovering: BTreeSet<_> = objects
        .iter()
        .filter(|it| Hold::of(it).is_some())
        .map(kube::ResourceExt::name_any)
        .collect();
    if findings.is_empty() && recovering.is_empty() {
        let message = format!("no ConfigNamespace in {namespace} is stalled or awaits approval");
        findings.push(Finding::ok("config-namespaces", message));
    }

    let (of_bindings, of_argo_cd, of_workloads, sets) = tokio::join!(
        Box::pin(bindings::check(connection, &objects)),
        Box::pin(argo_cd::check(connection, &objects)),
        Box::pin(workloads::check(connection, &objects)),
        Box::pin(connection.list::<ConfigSet>()),
    );
    findings.extend(of_bindings.into_iter().chain(of_argo_cd).chain(of_workloads));

    let mut sets = or_warn("findings on ConfigSets", sets).unwrap_or_default();
    // During a hold it is the cluster that is behind, so the advice on drift would be wrong.
    sets.retain(|set| {
        let drifted = set
            .status
            .as_ref()
            .and_then(|status| find_true(&status.conditions, "Drifted"));
        drifted.is_none() || !recovering.contains(&set.spec.namespace_ref.name)
    });
    findings.extend(sets.iter().filter_map(check_config_set));
    findings
}

/// Warns if the cluster's spec lacks the delegation of the path, or the nodes have refused the object for lack of it.
///
/// `cluster` is `None` if the caller cannot read it, or the object refers to another.
fn check_delegation(object: &ConfigNamespace, cluster: Option<&ConfmanCluster>) -> Option<Finding> {
    let (namespace, path) = (object.namespace()?, NamespacePath::parse(&object.spec.path).ok()?);
    let stalled = find_true(object.governance_state().conditions, "Stalled");
    let is_refused = stalled.is_some_and(|stalled| stalled.reason == "NotDelegated");
    // `missing` is the patch that would add the delegation to the cluster's spec.
    let missing = cluster.and_then(|cluster| delegation::patch(cluster, &namespace, &path));
    // Without `clusterRef.namespace`, the object is in the cluster's own namespace, which needs no delegation.
    let (home, name) = (
        object.spec.cluster_ref.namespace.as_ref()?,
        &object.spec.cluster_ref.name,
    );
    let approve = format!("kubectl confman -n {home} approve cluster/{name}");
    let fix = match (missing, cluster) {
        (Some(missing), Some(cluster)) if is_review_off(cluster) => format!("the owner runs: {}", missing.command()),
        (Some(missing), _) => format!(
            "a root admin who may edit the ConfmanCluster runs the first command, and another the second:\n  {}\n  {approve}",
            missing.command()
        ),
        (None, _) if !is_refused => return None,
        (None, Some(cluster)) if cluster.governance_state().pending.is_some() => {
            format!("another root admin runs: {approve}")
        }
        (None, Some(_)) => format!(
            "the spec has the delegation; see why it is not in effect: kubectl -n {home} describe confmancluster {name}"
        ),
        (None, None) => format!(
            "a root admin who is also a Kubernetes admin runs: kubectl confman -n {namespace} --confman {home}/{name} \
             onboard {path} --apply"
        ),
    };
    Some(Finding::warning("delegation", format!("{path} is not delegated to {namespace}")).with_fix(fix))
}

/// Warns if the nodes have refused the governance stamp, which names the spec's author, or may do so next.
fn check_stamp(object: &ConfigNamespace, cluster: Option<&ConfmanCluster>) -> Option<Finding> {
    let (name, stalled) = (
        object.name_any(),
        find_true(object.governance_state().conditions, "Stalled"),
    );
    let finding = if let Some(stalled) = stalled.filter(|_| stamp::is_refused(object)) {
        // The rest of the message repeats the fix. A condition has no field for the cause alone.
        let cause = stalled.message.split(". ").next().unwrap_or_default();
        Finding::warning("stamp", format!("ConfigNamespace {name}: {cause}"))
    } else {
        // The nodes check the delegation first, so a stamp that they will refuse does not show yet.
        let author =
            stamp::unaccepted_author(object).filter(|_| stalled.is_some_and(|it| it.reason == "NotDelegated"))?;
        if cluster.is_some_and(|cluster| author.is_among(&cluster.spec.all_root_admins())) {
            return None;
        }
        let message = format!(
            "ConfigNamespace {name} was written by {}, and stalls again unless they are an admin above {}",
            author.name, object.spec.path
        );
        Finding::warning("stamp", message)
    };
    Some(finding.with_fix(stamp::renewal_advice(object)))
}

fn check_status(object: &ConfigNamespace) -> Option<Finding> {
    let (namespace, name, state) = (object.namespace()?, object.name_any(), object.governance_state());
    // A pending change with a `hold_reason` is approved already, and waits for the end of a freeze.
    if let Some(pending) = state.pending.filter(|_| state.hold_reason().is_none()) {
        let message = format!("ConfigNamespace {name} awaits approval: {}", pending.loosens);
        let fix = format!("another admin runs: kubectl confman -n {namespace} approve namespace/{name}");
        return Some(Finding::warning("governance", message).with_fix(fix));
    }
    let stalled = find_true(state.conditions, "Stalled")?;
    // `check_delegation`, `check` and `check_stamp` report these with a fix.
    let is_reported = matches!(stalled.reason.as_str(), "NotDelegated" | "Held") || stamp::is_refused(object);
    let message = format!(
        "ConfigNamespace {name} is stalled ({}): {}",
        stalled.reason, stalled.message
    );
    (!is_reported).then(|| Finding::warning("config-namespaces", message))
}

fn check_move(object: &ConfigNamespace) -> Option<Finding> {
    let command = moving::continue_command(object)?;
    let message = format!(
        "the move to {} is unfinished, so changes may reach its workload without a rollout",
        object.spec.path
    );
    Some(Finding::warning("config-namespaces", message).with_fix(format!("continue it: {command}")))
}

fn check_drift(object: &ConfigNamespace) -> Option<Finding> {
    let drifted = find_true(object.governance_state().conditions, "Drifted")?;
    let message = format!("ConfigNamespace {}: {}", object.name_any(), drifted.message);
    Some(Finding::warning("drift", message))
}

/// Values that are older than the schema's rule for them stay in effect, so no refusal tells anyone about them.
fn check_values(object: &ConfigNamespace) -> Option<Finding> {
    let invalid = find(object.governance_state().conditions, "SchemaValid").filter(|it| it.status == "False")?;
    let message = format!("ConfigNamespace {}: {}", object.name_any(), invalid.message);
    let fix = "publish or deploy valid values, and revoke any secret that was stored in plain text";
    Some(Finding::warning("values", message).with_fix(fix))
}

/// `onboard` adds the rollout last, so its projection lacks one while the workload may still use its old `ConfigMap`s.
fn check_switch(object: &ConfigNamespace, cluster: Option<&ConfmanCluster>) -> Option<Finding> {
    // While `offboard` awaits its approval, only the status has the rollout.
    let is_leaving =
        object.spec.rollout.is_none() && object.status.as_ref().is_some_and(|status| status.rollout.is_some());
    // A restart stage in `spec.rollout` covers the projections that have no rollout of their own.
    if is_leaving || has_restart_stage(&object.spec) {
        return None;
    }
    let (namespace, name) = (object.namespace()?, projection_name(&object.name_any()));
    let is_adopted = |projection: &Projection| projection.folder.as_ref() == Some(&projection.config_map_name);
    // Only the projections that `onboard` creates count: `NAME-live`, and those whose folder is named after the
    // `ConfigMap`.
    let mut unstaged = object.spec.projections.iter().filter(|it| it.rollout.is_none());
    let projection = unstaged.find(|it| it.config_map_name == name || is_adopted(it))?;
    let name = &projection.config_map_name;
    let adopt = if is_adopted(projection) { " --adopt" } else { "" };
    let message = format!("the projection {name} has no rollout, so its onboarding may be unfinished");
    let (who, flag) = if cluster.is_some_and(is_review_off) {
        ("the owner", "--apply")
    } else {
        ("the second root admin", "--approve")
    };
    Some(Finding::warning("onboarding", message).with_fix(format!(
        "{who} runs: kubectl confman -n {namespace} onboard {} WORKLOAD{adopt} {flag}",
        shell_quote(&object.spec.path)
    )))
}

fn check_config_set(set: &ConfigSet) -> Option<Finding> {
    let (namespace, name, status) = (set.namespace()?, set.name_any(), set.status.as_ref()?);
    if let Some(stalled) = find_true(&status.conditions, "Stalled") {
        let message = format!("ConfigSet {name} is stalled ({}): {}", stalled.reason, stalled.message);
        return Some(Finding::warning("config-sets", message));
    }
    let request = status.request.as_ref()?;
    (status.request_state.as_deref() == Some("PendingReview")).then(|| {
        Finding::warning("config-sets", format!("the values of ConfigSet {name} await approval")).with_fix(format!(
            "a reviewer runs: kubectl confman -n {namespace} approve {request}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn stored_value_that_violates_a_schema_is_named() {
        let check_with = |status: &str| {
            let condition = json!({"type": "SchemaValid", "status": status, "reason": "ValuesBreakSchema",
                "message": "/web/application.yml/db/password is a secret",
                "lastTransitionTime": "2026-01-02T03:04:05Z"});
            let object = json!({"metadata": {"name": "shop", "namespace": "apps"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"}});
            let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            let condition = serde_json::from_value(condition).expect("a condition");
            object.status.get_or_insert_default().conditions.push(condition);
            check_values(&object)
        };
        assert!(check_with("True").is_none());
        assert_eq!(
            json!(check_with("False"))["message"],
            "ConfigNamespace shop: /web/application.yml/db/password is a secret"
        );
    }
}
