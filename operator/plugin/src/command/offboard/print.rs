//! Prints the `ConfigMap`s for Git, and the steps of an offboarding as comments.

use std::collections::BTreeMap;

use confman_crds::CANARY_LABEL;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::observe::{State, Team};
use super::plan::{self, Deletion};
use crate::client::connection::Connection;
use crate::command::onboard::{Write, manifest};
use crate::failure::Failure;
use crate::governance::Governed as _;
use crate::objects::ownership::is_review_off;
use crate::output::to_yaml_file;
use crate::text::{comma_separated, sanitize};

/// The beginnings of the labels and annotations that Confman and deployers add to a live object.
const GENERATED_MARKS: [&str; 13] = [
    "confman.io/",
    "app.kubernetes.io/managed-by",
    "applyset.kubernetes.io/",
    "argocd.argoproj.io/installation-id",
    "argocd.argoproj.io/instance",
    "argocd.argoproj.io/tracking-id",
    "config.k8s.io/owning-inventory",
    "helm.sh/chart",
    "helm.toolkit.fluxcd.io/name",
    "kubectl.kubernetes.io/",
    "kustomize.toolkit.fluxcd.io/checksum",
    "kustomize.toolkit.fluxcd.io/name",
    "meta.helm.sh/",
];

pub(super) fn preview(connection: &Connection, team: &Team, state: &State) -> Result<(), Failure> {
    let mut lines = vec![format!(
        "# Offboarding {} restarts nothing, and keeps its values and history. It will:",
        team.path
    )];
    for (index, step) in steps(team, state).iter().enumerate() {
        lines.push(format!("#   {}. {step}", index + 1));
    }
    lines.push(format!(
        "# Commit these ConfigMaps, and run:\n#   {}",
        team.command("--apply")
    ));
    let text = format!("{}\n{}", sanitize(&lines.join("\n")), config_maps(state)?);
    let items: Vec<_> = state.config_maps.iter().map(to_manifest).collect();
    connection.print(&json!({"apiVersion": "v1", "kind": "List", "items": items}), || text)
}

fn steps(team: &Team, state: &State) -> Vec<String> {
    let mut steps = Vec::new();
    if let Some(object) = state.governing_object(team) {
        if plan::remove_rollout_settings(object).is_some() || object.governance_state().pending.is_some() {
            let condition = if is_review_off(&state.cluster) {
                ""
            } else {
                ", once another admin approves"
            };
            steps.push(format!("remove the rollout and automatic undo{condition}"));
        }
        if plan::revoke_roles(state, object).is_some() {
            steps.push("revoke the team's roles".to_owned());
        }
    }
    let cleanup = plan::cleanup(team, state);
    for deletions in [plan::delete_objects(state), cleanup.deletions] {
        if !deletions.is_empty() {
            steps.push(format!(
                "delete {}",
                comma_separated(deletions.iter().map(Deletion::target))
            ));
        }
    }
    if cleanup.removes_canary_label {
        steps.push(format!(
            "remove the label {CANARY_LABEL} from namespace/{}",
            team.namespace
        ));
    }
    if !cleanup.patches.is_empty() {
        let targets = comma_separated(cleanup.patches.iter().map(Write::target));
        steps.push(format!("remove what onboarding added to {targets}"));
    }
    steps
}

pub(super) fn config_maps(state: &State) -> Result<String, Failure> {
    let mut text = String::new();
    for map in &state.config_maps {
        text.push_str("---\n");
        text.push_str(&to_yaml_file(&to_manifest(map))?);
    }
    Ok(text)
}

/// Returns the live `map` as a manifest for Git, without the labels and annotations that Confman and deployers added.
pub(super) fn to_manifest(map: &ConfigMap) -> Value {
    let mut clean = map.clone();
    // Adoption added annotations that keep deployers from pruning the ConfigMap, and `release` removes them. But it
    // keeps those for Argo CD (`Prune=false` and `IgnoreExtraneous`) if it finds an Argo CD field manager or tracking
    // ID. They do not belong in Git, so remove those two signs first.
    clean.metadata.managed_fields = None;
    clean.annotations_mut().remove("argocd.argoproj.io/tracking-id");
    adoption::release(&mut clean.metadata);
    // This must follow `release`, which reads from `confman.io/added-options` which protection adoption added.
    clean.metadata.labels = without_generated_marks(clean.labels());
    clean.metadata.annotations = without_generated_marks(clean.annotations());
    manifest(&clean)
}

fn without_generated_marks(marks: &BTreeMap<String, String>) -> Option<BTreeMap<String, String>> {
    let mut kept = marks.clone();
    kept.retain(|name, _| !GENERATED_MARKS.iter().any(|prefix| name.starts_with(prefix)));
    (!kept.is_empty()).then_some(kept)
}
