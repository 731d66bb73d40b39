//! Applies the manifests to one cluster in memory for each `ConfmanCluster` that they name.
//!
//! The base comes first, as the published state. Then come the namespaces, then the changed values, and last a check of
//! every view, which finds the unchanged values that a new schema refuses.
//!
//! The base is the manifests of `--base`, which stand for what is already published. The head is the manifests that are
//! being checked. A writer is a `ConfigSet` or `PublishRequest` that publishes values to a namespace.

mod final_keys;
mod group;
mod namespaces;
mod pruning;
mod state;
mod values;
mod views;

use self::group::group_by_cluster;
use self::state::Simulation;
use super::finding::{Finding, Results, Severity};
use super::input::Input;
use super::manifest::{Content, Kind, Manifest};
use super::references;
use crate::failure::Failure;

pub(super) fn run(input: &Input) -> Result<Results, Failure> {
    let mut results = Results {
        objects: input.head.manifests.len(),
        findings: input.head.findings.clone(),
        plans: Vec::new(),
    };

    for path in &input.head.empty_paths {
        let message = "this input is empty, or has no Confman object; check the path, or the command that writes it";
        results
            .findings
            .push(Finding::in_file(Severity::Skipped, path, 1, message.to_owned()));
    }
    for finding in &input.base.findings {
        results.findings.push(Finding {
            severity: Severity::Unknown,
            message: format!("this is left out of the base: {}", finding.message),
            ..finding.clone()
        });
    }

    for manifest in input.head.manifests.values() {
        check_object(input, manifest, &mut results.findings);
        name_adopted_config_maps(input, manifest, &mut results.findings);
    }
    for (id, map) in &input.head.config_maps {
        report_own_findings(input.base.config_maps.get(id), map, &mut results.findings);
    }

    let groups = group_by_cluster(input);
    // A manifest with errors may be the one that lists a final key.
    if results.count(Severity::Error) == 0 {
        final_keys::check_listed(input, &groups)?;
    }

    for (id, group) in groups {
        let mut simulation = Simulation::start(input, id, &group, &mut results)?;
        // Published values may be older than the rules, so the base's rules are added after its values.
        // `postponed` has the paths, such as `/shop/db`, that can be declared only after an ancestor's keys, such as
        // `db/host`.
        let postponed = simulation.declare_base_paths();
        simulation.cluster.set_refuses_breaks(false);
        simulation.publish_base(postponed);
        for declared in &group.base {
            // These are the keys of `--final`, which descendants may not override.
            simulation.mark_final_keys(declared);
        }
        simulation.declare_base_rules();
        // `check_views` reports a violation that the base already has only as a warning.
        let known = simulation.base_violations();

        // From here on, the head is applied on top of the base.
        simulation.cluster.set_refuses_breaks(input.has_base);
        simulation.declare_namespaces();
        simulation.submit_values();
        simulation.check_views(&known);
    }

    Ok(results)
}

/// An adopted `ConfigMap` may stay in the repository, where its content looks like the values that pods get.
fn name_adopted_config_maps(input: &Input, manifest: &Manifest, findings: &mut Vec<Finding>) {
    for id in manifest.projected_config_maps() {
        let name = &id.name;
        let map = input.head.config_maps.get(&id).map(|map| &map.object);
        if map.is_some_and(|map| map.json["data"].is_object() || map.json["binaryData"].is_object()) {
            let message = format!(
                "the content of ConfigMap {name} is not checked, because published values replace it; edit them in a ConfigSet"
            );
            findings.push(manifest.at(Severity::Unknown, "/spec/projections", message));
        }
    }
}

/// The errors of an object that is the same in the base count as warnings.
fn report_own_findings(before: Option<&Manifest>, manifest: &Manifest, findings: &mut Vec<Finding>) {
    let is_untouched = before.is_some_and(|before| before.object.json == manifest.object.json);
    for finding in &manifest.findings {
        let mut finding = finding.clone();
        if is_untouched && finding.severity == Severity::Error {
            finding.severity = Severity::Warning;
            finding.message.push_str(" (already in the base)");
        }
        findings.push(finding);
    }
    if is_untouched && manifest.id.kind == Kind::ConfigNamespace && matches!(manifest.content, Content::Invalid) {
        let message = "its values are not checked, because its spec is invalid; correct it";
        findings.push(manifest.at(Severity::Skipped, "/spec", message));
    }
}

/// Reports what needs no cluster: the object's own findings, its immutable fields and its reference to a namespace.
fn check_object(input: &Input, manifest: &Manifest, findings: &mut Vec<Finding>) {
    let before = input.before(manifest);
    report_own_findings(before, manifest, findings);
    if let Some(pointer) = input.changed_immutable_field(manifest) {
        let field = pointer.trim_start_matches('/').replace('/', ".");
        findings.push(manifest.at(
            Severity::Error,
            pointer,
            format!("{field} is immutable; give the object a new name"),
        ));
    } else if let Some(before) = before {
        findings.extend(super::kubernetes::check_update(before, manifest));
    }
    if let Some(target) = manifest
        .namespace_ref()
        .filter(|target| !input.head.manifests.contains_key(target))
    {
        let message = format!(
            "its values are not checked, because the input has no ConfigNamespace {} in namespace {}; {}",
            target.name,
            target.namespace,
            references::advice(&input.head, &target)
        );
        findings.push(manifest.at(Severity::Skipped, "/spec/namespaceRef", message));
    }
    if manifest.id.kind == Kind::ConfmanCluster && before.is_some() && input.is_changed(manifest) {
        let message =
            "the change counts as applied; only the cluster knows whether it is allowed, and who must approve it";
        findings.push(manifest.at(Severity::Unknown, "/spec", message));
    }
}
