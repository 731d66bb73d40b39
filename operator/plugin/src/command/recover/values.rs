//! Submits the content of a namespace's held `ConfigMap`s as one request.
//!
//! After a restore, a `ConfigMap` can have values that the cluster has lost. The operator then holds it. For example,
//! the backup has `limit: 10` and the pods have `limit: 20`, so this requests `limit: 20`. A *lost request* is one of
//! the earlier cluster.

use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, Projection, PublishRequest};
use confman_formats::find_credential;
use confman_formats::write::to_flat_text;
use confman_translate::changes::render_between;
use confman_translate::rollout::config_maps_of;
use confman_translate::{config_set, request_spec};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::cautions;
use super::recovery::{Recovery, Step};
use super::requests::{self, KEEP};
use crate::change::proposal::Proposal;
use crate::change::sensitive;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::client::connection::Connection;
use crate::failure::Failure;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::projection::plan::{Changes, KeyValue, Plan, Store, plan};
use crate::request::{colorize_diff, is_lost};
use crate::text::excerpt;

const REASON: &str = "recover the values that the applications have";
const MAX_REASON_CHARS: usize = 1000;
const TEMPORARY_NOTE: &str =
    "note: a value that was temporary becomes permanent, since a ConfigMap does not record its end";
const CREDENTIAL_NOTE: &str = " looks like a credential and is not shown here. It is submitted, so reviewers see it\n";

/// Compares the `held` `ConfigMap`s with the cluster's values, and prints the difference. It then follows an open
/// request that has exactly those changes, or with `--apply` submits one.
pub(super) async fn step(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    held: &[String],
    awaits_ancestor: bool,
) -> Result<Step, Failure> {
    let mut resolved = Box::new(object.clone());
    resolved.spec.projections = object.resolved_projections();
    let (object, mut held) = (resolved.as_ref(), held.to_vec());
    let maps = Box::pin(read_maps(recovery, team, object, &mut held)).await;
    let maps = maps.map_err(|failure| recovery.with_role_advice(failure))?;
    // None of the held `ConfigMap`s exists any more, and `read_maps` has printed what to do.
    if held.is_empty() {
        return Ok(Step::Postponed);
    }

    // Until the ancestor is recovered, the values that this namespace should inherit would become overrides.
    if awaits_ancestor && object.spec.inherit && maps.iter().any(|(projection, _)| projection.effective == Some(true)) {
        recovery.say(
            object,
            "it projects inherited values, so its ancestors go first. To skip them, give its path",
        )?;
        return Ok(Step::Postponed);
    }

    // The requests are read first, so that the values include any that is no longer open.
    let all = requests::list(team, object).await?;
    let view = Box::pin(EffectiveView::read(team, &object.name_any())).await?;
    let mut store = Store::from_view(&view)?;
    // `plan` turns the text of the `ConfigMap`s back into changes of keys. A format such as dotenv loses the names and
    // types of keys, and `hints` supply them.
    let hints = read_hints(team, object, &all).await?;
    let hand_edits = cautions::hand_edits(&maps);

    // A draft names the inherited keys whose `final` flags the real plan needs.
    let draft = plan(&store, &object.spec.projections, &hints, maps.clone())?;
    Box::pin(store.read_final_flags(&view, &draft.changes)).await?;
    let Plan { changes, warnings } = plan(&store, &object.spec.projections, &hints, maps)?;

    let reverted = cautions::reverted_keys(&view.values, &changes, cautions::held_since(object));
    for warning in warnings.iter().chain(&hand_edits).chain(&reverted) {
        recovery.say(object, &format!("warning: {warning}"))?;
    }

    // Nothing is left to submit, so it is up to the operator to end the hold.
    if changes.is_empty() {
        return Ok(Step::Wait(still_held_message(team, object, &held)));
    }

    recovery.print_once(TEMPORARY_NOTE.to_owned())?;
    // The approver sees the diff at the prompt instead.
    if !recovery.args.approve {
        let diff = colorize_diff(&render_diff(&store, &changes));
        recovery.print_once(format!(
            "{}: from the cluster's values to the applications':\n{diff}",
            view.path
        ))?;
    }

    let is_planned = |it: &&PublishRequest| {
        requests::is_for(recovery, it, KEEP) && requests::is_open(it) && changes_of(it) == changes
    };
    let open = all.iter().find(is_planned);
    if let Some(request) = open {
        return Box::pin(requests::follow(recovery, team, object, request)).await;
    }

    if !recovery.args.apply {
        return Ok(Step::NeedsApply);
    }

    let reason = hand_edits.map_or_else(|| REASON.to_owned(), |edits| format!("{REASON}; {edits}"));
    let submitted = Box::pin(submit(recovery, team, object, &view, &changes, &reason)).await;
    submitted.map_err(|Failure { kind, message }| {
        kind.with_message(format!(
            "{message}\nIf a value's type or size is at fault, publish that key with `{KUBECTL_CONFMAN} submit` first"
        ))
    })
}

async fn submit(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    view: &EffectiveView,
    changes: &Changes,
    reason: &str,
) -> Result<Step, Failure> {
    let args = RequestArgs {
        reason: Some(excerpt(reason, MAX_REASON_CHARS)),
        ..RequestArgs::default()
    };
    // This fails if the `PublishRequest` would show a sensitive value.
    Box::pin(sensitive::check_object(&Proposal::Values(view, changes), &args)).await?;
    let request = Box::pin(view.build_request(team, changes, &args)).await?;
    Box::pin(requests::submit(recovery, team, object, request, KEEP)).await
}

/// Reads the `held` `ConfigMap`s. Of a projection with stages only the last counts, since the others may have a change
/// that has not passed them. Removes the names from `held` for which there is nothing to read.
async fn read_maps<'o>(
    recovery: &mut Recovery,
    team: &Connection,
    object: &'o ConfigNamespace,
    held: &mut Vec<String>,
) -> Result<Vec<(&'o Projection, ConfigMap)>, Failure> {
    let mut maps = Vec::new();
    for projection in &object.spec.projections {
        let names = config_maps_of(projection);
        let Some((last, earlier)) = names
            .split_last()
            .filter(|_| names.iter().any(|name| held.contains(name)))
        else {
            continue;
        };

        let Some(map) = team.find::<ConfigMap>(last).await? else {
            recovery.say(object, &missing_warning(last))?;
            held.retain(|name| !names.contains(name));
            continue;
        };

        for name in earlier {
            if !held.contains(name) {
                continue;
            }
            let Some(stage) = team.find::<ConfigMap>(name).await? else {
                recovery.say(object, &missing_warning(name))?;
                held.retain(|other| other != name);
                continue;
            };
            if stage.data != map.data || stage.binary_data != map.binary_data {
                let warning = format!(
                    "warning: ConfigMap {name} differs from {last} of the last stage, which is used. Once {last} is not held, \
                     give its values to that stage: kubectl -n {} delete configmap {name}",
                    team.namespace
                );
                recovery.say(object, &warning)?;
            }
        }

        if held.contains(last) {
            maps.push((projection, map));
        }
    }
    Ok(maps)
}

fn missing_warning(name: &str) -> String {
    format!(
        "warning: ConfigMap {name} no longer exists, and is skipped. To get it back, publish its values with \
         `{KUBECTL_CONFMAN} submit`, or `{KUBECTL_CONFMAN} resubmit` if a lost request has them"
    )
}

/// Returns the values of the `ConfigSet`s, then those of the lost requests. They still have the keys' names and types.
async fn read_hints(
    team: &Connection,
    object: &ConfigNamespace,
    all: &[PublishRequest],
) -> Result<Vec<KeyValue>, Failure> {
    let mut hints = Vec::new();
    for set in team.recall_config_sets(&object.name_any()).await? {
        hints.extend(config_set::desired_values(&set.spec).unwrap_or_default());
    }
    let lost = all.iter().filter(|request| is_lost(request)).flat_map(changes_of);
    hints.extend(lost.filter_map(|(key, value)| Some((key, value?))));
    Ok(hints)
}

fn changes_of(request: &PublishRequest) -> Changes {
    let Ok(spec) = request_spec(&request.spec) else {
        return Changes::new();
    };
    spec.changes().map(|change| (change.key, change.value)).collect()
}

fn render_diff(store: &Store, changes: &Changes) -> String {
    let mut diff = String::new();
    for (key, after) in changes {
        let (shown, before) = (key.shown(), store.get(key));
        let name = shown.rsplit('/').next().unwrap_or_default();
        let is_credential = |value: &ConfigValue| find_credential(name, &to_flat_text(value)).is_some();
        let lines = if before.into_iter().chain(after).any(is_credential) {
            CREDENTIAL_NOTE.to_owned()
        } else {
            render_between(before, after.as_ref())
        };
        diff.extend(["@ ", &*shown, "\n", &lines]);
    }
    diff
}

fn still_held_message(team: &Connection, object: &ConfigNamespace, held: &[String]) -> String {
    format!(
        "nothing more can be submitted, but the hold has not ended. Check any warnings above, and \
         `{KUBECTL_CONFMAN} rollout status {}`.\nAs a last resort, this delivers the cluster's values without a canary:\n  \
         kubectl -n {} delete configmap {}",
        object.name_any(),
        team.namespace,
        held.join(" ")
    )
}

#[cfg(test)]
mod tests {
    use confman_api::ids::ConfigKey;

    use super::*;

    #[test]
    fn diff_names_a_credential_without_its_value() {
        let key = ConfigKey::parse_typed("env/DB_PASSWORD").expect("a key");
        let changes = Changes::from([(key, ConfigValue::from_text("x7Kq92mVzp41Lw").ok())]);
        assert_eq!(
            render_diff(&Store::default(), &changes),
            format!("@ env/DB_PASSWORD\n{CREDENTIAL_NOTE}")
        );
    }
}
