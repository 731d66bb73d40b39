//! Says what turning review on will do, and afterwards what still bypasses it.

use std::collections::BTreeSet;

use confman_api::ownership::UNPROVEN_ADMINS_RISK;
use confman_api::principal::{KUBERNETES_REALM, Principal, PrincipalKind};
use confman_crds::{ConfigNamespace, ConfmanCluster, RollbackMode};
use kube::ResourceExt as _;
use serde_json::json;

use crate::governance::Governed as _;
use crate::objects::json_patch::{self, JsonPatch};
use crate::objects::ownership::{is_review_off, machine_notice};
use crate::text::{comma_separated, sanitize};

pub(super) fn render_plan(desired: &ConfmanCluster, teams: &BTreeSet<String>, is_immediate: bool) -> String {
    let (home, name) = (desired.namespace().unwrap_or_default(), desired.name_any());
    let risk = if is_immediate {
        format!("Review turns on at once, without waiting for the new admins. {UNPROVEN_ADMINS_RISK}.")
    } else {
        "Until the new admins approve, review stays off, and running this again corrects the names.".to_owned()
    };
    sanitize(&format!(
        "Root admins of {home}/{name}: {}\n\
         They get Confman's roles in these Kubernetes namespaces: {}\n\
         With review on, every request needs another person's approval, and that cannot be undone. Standby and scheduled \
         changes that nobody approved return to review.\n{risk}",
        comma_separated(desired.spec.all_root_admins()),
        comma_separated(std::iter::once(&home).chain(teams))
    ))
}

pub(super) fn render_result(cluster: &ConfmanCluster, objects: &[ConfigNamespace]) -> String {
    let deploys: Vec<_> = objects.iter().flat_map(describe_deploys).collect();
    let review_reason = cluster.governance_state().review_reason();
    let mut parts = vec![match review_reason.filter(|_| is_review_off(cluster)) {
        Some(awaited) => format!("Review is still off: {awaited}.\n"),
        None => "Review is on.\n".to_owned(),
    }];
    parts.push(if deploys.is_empty() {
        "No ConfigMap accepts deploys.\n".to_owned()
    } else {
        format!(
            "These ConfigMaps still accept deploys, which nobody reviews:\n{}",
            deploys.concat()
        )
    });
    let workflows: Vec<_> = objects.iter().flat_map(describe_workflow).collect();
    if !workflows.is_empty() {
        parts.push(format!(
            "Check spec.workflow of these ConfigNamespaces:\n{}",
            workflows.concat()
        ));
    }
    let owner = cluster.spec.owner.as_deref().and_then(|it| Principal::parse(it).ok());
    parts.extend(owner.and_then(|it| machine_notice(cluster, &it)).map(|it| it + "\n"));
    parts.push(
        "A Kubernetes cluster admin can impersonate any reviewer, so keep that login for emergencies.\n".to_owned(),
    );
    if cluster.spec.owner.is_some() {
        parts.push(format!(
            "Once review is on, keep a deployer from setting the list back, and a restore from turning review off. \
             Commit this beside cluster.owner in the Helm values (without Helm, commit spec.rootAdmins):\n  \
             cluster:\n    {}\n",
            helm_value(&cluster.spec.root_admins)
        ));
    }
    sanitize(&parts.join("\n"))
}

/// Keeps the order, since Helm reports a conflict unless it renders the same list. `cluster.admins` takes only users.
fn helm_value(root_admins: &[String]) -> String {
    let names = root_admins.iter().map(|subject| {
        let admin = Principal::parse(subject).ok()?;
        (admin.kind == PrincipalKind::User && admin.realm == KUBERNETES_REALM).then_some(admin.name)
    });
    match names.collect::<Option<Vec<_>>>() {
        Some(names) => format!("admins: {}", json!(names)),
        None => format!("spec: {{rootAdmins: {}}}", json!(root_admins)),
    }
}

/// Names the settings that skip a review, or did until now.
fn describe_workflow(object: &ConfigNamespace) -> Vec<String> {
    let Some(workflow) = &object.spec.workflow else {
        return Vec::new();
    };
    let name = format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any());
    let mut lines = Vec::new();
    if !workflow.require_approval {
        lines.push(format!(
            "  {name}: `requireApproval: false` has no effect while / requires approval, and a rebuild would refuse \
             it. Remove it, and any `minApprovers: 0`.\n"
        ));
    }
    if workflow.rollback == Some(RollbackMode::Instant) {
        lines.push(format!(
            "  {name}: allows instant rollback, which nobody reviews. To stop that, set `rollback: reviewed`.\n"
        ));
    }
    lines
}

/// Names each `ConfigMap` that accepts deploys, with the command that stops that.
fn describe_deploys(object: &ConfigNamespace) -> Vec<String> {
    let mut lines = Vec::new();
    let projections = object.spec.projections.iter().enumerate();
    for (index, projection) in projections.filter(|(_, it)| it.accept_deploys == Some(true)) {
        let name = &projection.config_map_name;
        let operations = vec![
            json_patch::test(&format!("/spec/projections/{index}/configMapName"), name),
            json_patch::add(&format!("/spec/projections/{index}/acceptDeploys"), false),
        ];
        if let Some(patch) = JsonPatch::new(object, operations) {
            lines.push(format!(
                "  {}/{name}. To stop that:\n    {}\n",
                patch.namespace,
                patch.command()
            ));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_config_map_that_accepts_deploys_is_listed() {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "shop", "namespace": "shop"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/shop",
            "projections": [{"configMapName": "api", "format": "keys"}, {"configMapName": "web", "format": "keys", "acceptDeploys": true}]}});
        let text = describe_deploys(&serde_json::from_value(object).expect("a namespace")).concat();
        assert!(text.contains("shop/web") && !text.contains("shop/api"), "{text}");
        assert!(text.contains("/spec/projections/1/acceptDeploys"), "{text}");
    }

    #[test]
    fn loose_workflow_is_listed() {
        for (workflow, count) in [
            (json!({"autoUndo": true}), 0),
            (json!({"requireApproval": false, "rollback": "instant"}), 2),
        ] {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "shop"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "workflow": workflow}});
            assert_eq!(
                describe_workflow(&serde_json::from_value(object).expect("a namespace")).len(),
                count
            );
        }
    }
}
