//! Finds what keeps the `ConfigMap`s from being handed back, and what the team must know before they are.
//!
//! After an offboarding, Confman neither updates the `ConfigMap`s nor finishes a rollout, so they keep whatever they
//! contain. Anything that is still changing or untested stops the command: a change that is on its canary, for example,
//! or a temporary value. A *warning* names something that the team must do or that stays behind, and stops nothing.

use std::collections::BTreeSet;

use confman_api::rollout::{RolloutChangeState, RolloutView};
use confman_api::value::ValueType;
use confman_crds::{ConfigNamespaceStatus, DELIVERED, DeployState, PAUSED_ANNOTATION, ProjectionFormat, RolloutStatus};
use confman_formats::write::to_flat_text;
use confman_translate::adoption;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::standing::Marks;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::observe::{State, Team};
use super::plan;
use crate::client::nodes::parse_value;
use crate::command::onboard::{is_applied_by_argo_cd, is_applied_by_gitops};
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions::find_true;
use crate::objects::delegation::is_within;
use crate::objects::workloads::restart_command;
use crate::output::actions;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::projection;
use crate::request::waiting::is_returning;
use crate::text::{comma_separated, shown_keys};

const ARGO_CD_OPTIONS: [&str; 2] = ["argocd.argoproj.io/sync-options", "argocd.argoproj.io/compare-options"];

/// Fails, with all obstacles, unless the `ConfigMap`s hold the last good values.
pub(super) fn require_settled(team: &Team, state: &State) -> Result<(), Failure> {
    let obstacles = obstacles(team, state);
    if obstacles.is_empty() {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "{} cannot be offboarded yet:\n{}",
        team.path,
        obstacles.join("\n")
    )))
}

/// Fails if the `ConfigNamespace` grants a role to any of the HTTP `readers`, which its deletion would cut off. Removing
/// the role is the way out, since the nodes list a reader for a day after its last read.
pub(super) fn require_no_readers(team: &Team, state: &State, readers: &BTreeSet<String>) -> Result<(), Failure> {
    let roles = state.config_namespace.iter().flat_map(|object| &object.spec.roles);
    let lists = roles.flat_map(|it| [&it.viewer, &it.secret_reader, &it.editor, &it.publisher, &it.admin]);
    let is_in_use = |subject: &&String| readers.iter().any(|reader| includes(subject, reader));
    let temporary = state.config_namespace.iter().flat_map(|it| &it.spec.temporary_roles);
    let subjects = lists.flatten().chain(temporary.map(|grant| &grant.subject));
    let in_use: BTreeSet<&String> = subjects.filter(is_in_use).collect();
    if in_use.is_empty() {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "{} cannot be offboarded yet:\n{} read over HTTP in the last 24 hours, and would lose access. \
         Move those applications to ConfigMaps, then remove these subjects from spec.roles:\n  \
         kubectl -n {} edit confignamespace {}",
        team.path,
        comma_separated(&in_use),
        team.namespace,
        team.name
    )))
}

/// Whether `subject` is `reader`, or one of Kubernetes' groups of that `ServiceAccount`. Other groups' members are unknown.
fn includes(subject: &str, reader: &str) -> bool {
    let account = reader.strip_prefix("serviceaccount:").and_then(|it| it.split_once('/'));
    let group = subject.strip_prefix("group:system:serviceaccounts");
    match account.zip(group) {
        Some(((namespace, _), rest)) => rest.is_empty() || rest.strip_prefix(':') == Some(namespace),
        None => subject == reader,
    }
}

/// Returns a message for each obstacle, with what to do about it.
fn obstacles(team: &Team, state: &State) -> Vec<String> {
    let (path, rollout) = (&team.path, state.stored.rollout.as_ref());
    let status = state
        .config_namespace
        .as_ref()
        .and_then(|object| object.status.as_ref());
    // The nodes may lack the path because they never accepted its object. Such a team can still be offboarded.
    let is_unaccepted = state.config_namespace.is_some() && status.is_none_or(|status| status.revision.is_none());

    if !state.stored.exists && !is_unaccepted {
        return vec![format!(
            "The nodes do not show you {path}. Check the path and your roles:\n  {KUBECTL_CONFMAN} whoami"
        )];
    }
    // The object is gone, as when a run continues an interrupted cleanup. The only obstacle then is a rollout that was
    // left on the nodes, since no operator moves it any more.
    if state.config_namespace.is_none() {
        let has_own_rollout = rollout.is_some_and(|view| view.namespace == *path);
        let advice = "Its ConfigNamespace was deleted, but the nodes still have its rollout. Create the ConfigNamespace \
                      again as it was, then run this again";
        return Vec::from_iter(has_own_rollout.then(|| advice.to_owned()));
    }

    let mut found = rollout.map_or_default(|view| unfinished_changes(team, view));
    let follow = format!("{KUBECTL_CONFMAN} rollout status {path}");
    if !found.is_empty() || status.is_some_and(has_unfinished_projection) {
        found.push(format!(
            "Let the rollout finish, or take its changes back. To see where it stands:\n  {follow}"
        ));
    }
    if rollout.is_some_and(is_returning) || status.is_some_and(is_updating_pods) {
        found.push(format!("Pods are still being updated. To follow that:\n  {follow}"));
    }

    if !state.stored.temporary_keys.is_empty() {
        found.push(format!(
            "A temporary change of {} is active, and would stay for good. Wait for its end, or end it with the command \
             that this shows:\n  {KUBECTL_CONFMAN} status",
            shown_keys(&state.stored.temporary_keys)
        ));
    }
    found.extend(state.config_maps.iter().filter_map(|map| unfinished_deploy(team, map)));

    // A ConfigMap may lag behind an unfinished change, so its values are compared only if none was found.
    let expects_published_values = found.is_empty();
    for map in &state.config_maps {
        let name = map.name_any();
        if Marks::of(&map.metadata).is_paused {
            found.push(format!(
                "ConfigMap {name} is paused, and may have unreviewed values. Submit them, and resume it once they are \
                 published:\n  {KUBECTL_CONFMAN} import {} --from-configmap {name}\n  kubectl -n {} annotate configmap \
                 {name} {PAUSED_ANNOTATION}-",
                team.name, team.namespace
            ));
        } else if expects_published_values
            && !has_unrecorded_deploy(map)
            && let Some(file) = find_outdated_file(state, map)
        {
            found.push(format!(
                "ConfigMap {name} does not have the published value of {file} yet. If that lasts, see why:\n  \
                 kubectl -n {} describe confignamespace {}",
                team.namespace, team.name
            ));
        }
    }

    found
}

/// Describes a deploy of `map` that is under way. It reads the annotations of the `ConfigMap`, because the status of
/// the `ConfigNamespace` shows a deploy only later.
fn unfinished_deploy(team: &Team, map: &ConfigMap) -> Option<String> {
    let deploy = adoption::deploy_status(&map.metadata)?;
    matches!(
        deploy.state,
        DeployState::Pending | DeployState::RollingOut | DeployState::Updating
    )
    .then(|| {
        format!(
            "A deploy of ConfigMap {} is under way. Roll it back, or wait for it:\n  {KUBECTL_CONFMAN} rollout status \
             {} --wait-for-deploy",
            map.name_any(),
            team.name
        )
    })
}

/// Whether `map` has a deployed edit that is in effect, but that the nodes have not published: they have yet to record
/// it, or a rule makes them refuse it.
///
/// The operator keeps such an edit in the `ConfigMap`, so a difference from the published values is expected, and does
/// not mean that the operator is behind.
fn has_unrecorded_deploy(map: &ConfigMap) -> bool {
    adoption::deploy_status(&map.metadata)
        .is_some_and(|it| matches!(it.state, DeployState::Unrecorded | DeployState::Refused))
}

/// Describes the team's changes that have failed or are still in the rollout `view`, and the commands that end them.
fn unfinished_changes(team: &Team, view: &RolloutView) -> Vec<String> {
    let mut lines = Vec::new();
    // `covered` has the unfinished changes whose keys are all overridden by a temporary value. They return to `changes`
    // when that ends, so they count too.
    for change in view.changes.iter().chain(&view.covered) {
        // An ancestor's rollout also has the changes of other teams.
        if view.namespace == team.path || is_within(&team.path, &change.namespace) {
            let progress = if change.state == RolloutChangeState::Failed {
                "has failed, and is still published"
            } else {
                "is still in the rollout"
            };
            lines.push(format!("A change of {} {progress}.", shown_keys(&change.keys)));
        }
    }
    if !lines.is_empty() {
        for action in &view.actions {
            lines.push(actions::describe(action, true).trim_end().to_owned());
        }
    }
    lines
}

/// Whether a projection with a `rollout` of its own has content that has failed, or is not its last good content yet.
///
/// The operator reports those rollouts in `status.rollouts`. They are ignored once the condition `Delivered` is true.
fn has_unfinished_projection(status: &ConfigNamespaceStatus) -> bool {
    let is_unfinished = |rollout: &RolloutStatus| {
        let is_proven = rollout
            .last_good
            .as_ref()
            .is_some_and(|good| good.digest == rollout.digest);
        !is_proven || !rollout.failed.is_empty()
    };
    find_true(&status.conditions, DELIVERED).is_none() && status.rollouts.iter().any(is_unfinished)
}

/// Whether the operator's status shows pods that have yet to get the values that they should have.
fn is_updating_pods(status: &ConfigNamespaceStatus) -> bool {
    let workloads = status.watch_progress.iter().flat_map(|progress| &progress.workloads);
    let mut restarts = workloads.filter_map(|workload| workload.restart.as_ref());
    // In this order: pods are being replaced to take a change from them, are to be evicted, or lack the values, or the
    // kubelet may still be updating their mounted files. `refreshed_by` is the time by which it will have done so, and
    // the operator clears it then.
    restarts.any(|restart| {
        restart.returning
            || !restart.evicting.is_empty()
            || !restart.outdated.is_empty()
            || restart.refreshed_by.is_some()
    })
}

/// Returns a file of `map` whose text differs from its permanent value, such as after a temporary change that ended
/// while the operator was down.
///
/// It compares only strings that are not sensitive, in a projection of the format `keys` that the operator has written.
fn find_outdated_file<'m>(state: &State, map: &'m ConfigMap) -> Option<&'m String> {
    let projected = projection::find(state.config_namespace.as_ref()?, &map.name_any())?;
    if projected.format != ProjectionFormat::Keys || Marks::of(&map.metadata).writer.is_none() {
        return None;
    }
    for (file, text) in map.data.iter().flatten() {
        if let Ok(key) = projection::key_of(projected, file)
            && let Some(live) = state.stored.values.get(&key)
            && live.value_type == ValueType::String
            && !live.sensitive
            && let Ok(value) = parse_value(live.value.get(), live.value_type)
            && to_flat_text(&value) != *text
        {
            return Some(file);
        }
    }
    None
}

/// Returns the warnings. `readers` are the subjects that have read at or below the path over HTTP in the last 24 hours.
pub(super) fn warnings(team: &Team, state: &State, readers: &BTreeSet<String>) -> Vec<String> {
    let mut found = Vec::new();
    if !state.config_maps.is_empty() {
        found.push(
            "commit the printed ConfigMaps, or the next deploy brings back the stale values of its manifests"
                .to_owned(),
        );
    }
    for map in &state.config_maps {
        found.extend(config_map_warnings(team, state, map));
    }

    let sets = state.config_sets.iter().filter(|set| is_applied_by_gitops(*set));
    let mut deployed: Vec<_> = sets.map(|set| format!("ConfigSet {}", set.name_any())).collect();
    if state.config_namespace.as_ref().is_some_and(is_applied_by_gitops) {
        deployed.push(format!("ConfigNamespace {}", team.name));
    }
    for object in deployed {
        found.push(format!(
            "Helm, Argo CD or Flux applies {object}, and brings it back. Suspend the sync until it has left Git"
        ));
    }

    if !readers.is_empty() {
        found.push(format!(
            "{} read over HTTP in the last 24 hours. The roles that the ConfigNamespace grants end with it, \
             so move these readers to the ConfigMaps first",
            comma_separated(readers)
        ));
    }
    if let Some(name) = state.used_ca() {
        found.push(format!(
            "ConfigMap {name} stays for the HTTP readers, but gets a new CA only while a ConfigNamespace is here"
        ));
    }

    if let Some(why) = plan::reason_to_keep_roles(state) {
        found.push(format!("the team's roles end with the ConfigNamespace, although {why}"));
    }
    if let Some(patch) = plan::revoke_delegation(team, state).filter(|_| !plan::is_cluster_settled(state)) {
        found.push(format!(
            "the delegation stays, because an edit of ConfmanCluster {} would also submit its unapplied settings. Once \
             those are resolved, run:\n  {}",
            team.cluster.name,
            patch.command()
        ));
    }

    for name in state.copies.iter().map(ConfigMap::name_any) {
        if state.used_config_maps.contains(&name) {
            found.push(used_copy_warning(team, state, &name));
        }
    }

    found
}

/// Says how to get rid of `name`, a copy of a `ConfigMap` that was made for the pods of a canary or a deploy. The
/// cleanup keeps it, because it is still referred to.
fn used_copy_warning(team: &Team, state: &State, name: &str) -> String {
    let delete = format!("kubectl -n {} delete configmap {name}", team.namespace);
    if CopyKind::of(name) != Some(CopyKind::Deploy) {
        return format!(
            "the canary's copy {name} stays, because a pod refers to it. Once that pod is replaced, run:\n  {delete}"
        );
    }
    let pods = state.pods.iter().filter(|pod| pod.config_maps.contains(name));
    let commands: BTreeSet<_> = pods.map(|pod| restart_command(&team.namespace, &pod.object)).collect();
    format!(
        "the deploy's copy {name} stays, because pods refer to it, but gets no further edit. After the offboarding, \
         return them to the shared ConfigMap:\n  {}\nOnce they are replaced, run:\n  {delete}",
        Vec::from_iter(commands).join("\n  ")
    )
}

fn config_map_warnings(team: &Team, state: &State, map: &ConfigMap) -> Vec<String> {
    let (name, mut found) = (map.name_any(), Vec::new());
    let ignored = adoption::ignored_changes(&map.metadata);
    if !ignored.is_empty() {
        found.push(format!(
            "ConfigMap {name} is handed back without the ignored edit of {}",
            comma_separated(ignored.keys())
        ));
    }
    let projected = state
        .config_namespace
        .as_ref()
        .and_then(|object| projection::find(object, &name));
    if is_applied_by_argo_cd(map) && projected.is_none_or(|it| it.accept_deploys != Some(true)) {
        found.push(format!(
            "Argo CD applies ConfigMap {name}. Once the printed one is in Git, remove its entry from ignoreDifferences \
             of the Application, and RespectIgnoreDifferences=true unless another entry needs it. Otherwise Argo CD \
             keeps ignoring its edits in Git"
        ));
    }
    let mut released = map.clone();
    adoption::release(&mut released.metadata);
    let is_protected = ARGO_CD_OPTIONS
        .iter()
        .all(|option| released.annotations().contains_key(*option));
    if is_protected && Marks::of(&map.metadata).is_adopted() {
        found.push(format!(
            "ConfigMap {name} keeps the annotations that stop Argo CD from pruning it. Once it is in Git again, \
             run:\n  kubectl -n {} annotate configmap {name} {}-",
            team.namespace,
            ARGO_CD_OPTIONS.join("- ")
        ));
    }
    found
}
