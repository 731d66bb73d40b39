//! Plans `--accept-deploys`: which projections get `acceptDeploys`, and how their keys leave the team's `ConfigSet`s.
//!
//! With `acceptDeploys`, an edit of the `ConfigMap` by Helm, Argo CD, Flux or kubectl is published without a review.
//! Deploys then *own* the keys in its folder, such as `web/app.yaml` for `ConfigMap` `web`, and a `ConfigSet` must stop
//! listing them.

use confman_crds::{ConfigSet, ProjectionFormat};
use confman_translate::projection::is_deployed;
use kube::ResourceExt as _;

use crate::command::onboard::config_set::{listed_values, unpublished_author};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::command::onboard::write::{Write, is_applied_by_argo_cd, is_applied_by_gitops};
use crate::command::onboard::writers::{deployer_obstacle, has_deployer};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{JsonPatch, add};
use crate::text::comma_separated;

const ARGO_CD_NOTE: &str = "Argo CD must compare with what admission would store. Remove these ConfigMaps from any \
    ignoreDifferences of their Application, add the sync option ServerSideApply=true, and sync once; otherwise comparing fails \
    when a port changes. Then give it this annotation:\n  \
    argocd.argoproj.io/compare-options: ServerSideDiff=true,IncludeMutationWebhook=true";

/// Sets `acceptDeploys` in `plan.adoptions`. A projection that has it keeps it, so later runs need no flag.
pub(super) fn mark_projections(input: &Input, state: &State, plan: &mut Plan) -> Result<(), Failure> {
    let (wanted, mut left_out) = (input.args.accept_deploys, Vec::new());
    for projection in &mut plan.adoptions {
        let name = projection.config_map_name.clone();
        let existing = state.projection(&name);
        let has_folder = projection.folder.is_some() && projection.format == ProjectionFormat::Keys;
        projection.accept_deploys = existing.and_then(|it| it.accept_deploys);
        // Without the flag, only a new projection is decided on, and never by the second admin. It accepts deploys
        // while review is off. Otherwise it goes to `undecided_maps` if a deployer applies it, and `onboard.rs` asks or
        // warns.
        let is_new = has_folder && existing.is_none() && !input.args.approve;
        match wanted {
            Some(true) if has_folder => projection.accept_deploys = Some(true),
            Some(true) => left_out.push(name),
            Some(false) if projection.accept_deploys == Some(true) => plan.notes.push(format!(
                "ConfigMap {name} keeps accepting deploys. To end that, remove acceptDeploys from its projection in \
                 ConfigNamespace {}",
                input.name
            )),
            None if is_new && input.is_unreviewed => projection.accept_deploys = Some(true),
            None if is_new && state.config_maps.get(&name).is_some_and(has_deployer) => plan.undecided_maps.push(name),
            Some(false) | None => {}
        }
    }
    let advice = "Run `offboard` first, and onboard the workload again under another path";
    if wanted == Some(true) && plan.deployed_maps().is_empty() {
        return Err(FailureKind::Rejected.with_message(format!(
            "--accept-deploys needs a ConfigMap with a folder of its own, and these moved without --adopt.\n{advice}"
        )));
    }
    for name in left_out {
        plan.notes.push(format!(
            "ConfigMap {name} has no folder of its own, so it accepts no deploys. {advice}"
        ));
    }
    add_notes(state, plan);
    Ok(())
}

fn add_notes(state: &State, plan: &mut Plan) {
    let names = plan.deployed_maps();
    if names.is_empty() {
        return;
    }
    plan.notes.push(format!(
        "with acceptDeploys, whoever may update ConfigMap {} publishes its keys without a review in Confman",
        comma_separated(&names)
    ));
    for name in &names {
        let obstacle = state.config_maps.get(name).and_then(deployer_obstacle);
        plan.notes
            .extend(obstacle.map(|cause| format!("a deploy of ConfigMap {name} gets no canary: {cause}")));
    }
    if names
        .iter()
        .filter_map(|name| state.config_maps.get(name))
        .any(is_applied_by_argo_cd)
    {
        plan.notes.push(ARGO_CD_NOTE.to_owned());
    }
}

/// Plans that `set` stops listing the keys that deploys own, and returns what is left of it. No value changes.
///
/// It returns `None` if no key is left, and `set` as it is if the keys cannot leave it now.
pub(super) fn hand_over_keys(set: &ConfigSet, plan: &mut Plan) -> Result<Option<ConfigSet>, Failure> {
    let (name, mut rest) = (set.name_any(), set.clone());
    let is_kept = |key: &str| !is_deployed(&plan.adoptions, key);
    rest.spec.values.retain(|key, _| is_kept(key));
    rest.spec.json_values.retain(|key, _| is_kept(key));
    rest.spec.binary_values.retain(|key, _| is_kept(key));

    let is_temporary = set.spec.standby.is_some() || set.spec.expires_after.is_some();
    // Nothing is handed over if deploys own none of the keys, if the set is a standby or temporary change, or before
    // the first values are published, which this set may have to do.
    if rest.spec == set.spec || is_temporary || plan.awaits_values() {
        return Ok(Some(set.clone()));
    }

    // Every edit requests the whole spec, so removing keys would also request the drifted or unpublished values.
    let has_drift = set
        .status
        .iter()
        .flat_map(|it| &it.drifted_keys)
        .any(|key| is_kept(key));
    if has_drift || unpublished_author(set).is_some() {
        plan.notes.push(format!(
            "ConfigSet {name} keeps the keys that deploys own, because it has an unpublished edit or its other keys \
             have drifted. Make it match the live values, and run this again"
        ));
        return Ok(Some(set.clone()));
    }

    let is_empty = listed_values(&rest.spec)?.is_empty();
    // Removing the keys must not request their deletion.
    rest.spec.prune = Some(false);
    let write = if is_empty {
        plan.notes.push(format!(
            "deploys replace ConfigSet {name}, whose values stay. If it is in Git, put the ConfigMaps in its place"
        ));
        plan.retired_sets.push(name);
        Some(Write::delete(set))
    } else {
        plan.notes.push(format!(
            "the keys that deploys own leave ConfigSet {name}, and keep their values. Remove them from its manifest \
             too, and set `prune: false`, or it would request their deletion"
        ));
        let operations = vec![
            add("/spec/values", &rest.spec.values),
            add("/spec/jsonValues", &rest.spec.json_values),
            add("/spec/binaryValues", &rest.spec.binary_values),
            add("/spec/prune", false),
        ];
        JsonPatch::new(set, operations).map(Write::Patch)
    };

    // Its deployer would bring the keys back, and so request their old values.
    if !is_applied_by_gitops(set) && set.metadata.deletion_timestamp.is_none() {
        plan.cleanup.extend(write);
    }
    Ok((!is_empty).then_some(rest))
}
