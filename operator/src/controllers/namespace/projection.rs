//! Keeps the `ConfigMap`s of a namespace equal to what is published.

mod config_maps;
mod plan;
mod rollout;
mod source;

use std::collections::BTreeSet;
use std::time::Duration;

use confman_api::client::CourierClient;
use confman_api::projection::OmittedKey;
use confman_crds::{ConfigNamespace, PROJECTION, PROJECTION_OF, Projection as Spec, RolloutStatus};
use confman_translate::rollout::{Stage, stages};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ListParams;

use self::rollout::Progress;
use super::model::Trouble;
use crate::controllers::delivery;
use crate::error::Error;
use crate::runtime::conditions::Wanted;
use crate::runtime::context::{Context, PROJECTOR, let_in};

/// Type of the condition, and its reason when all is well.
pub(super) const PROJECTED: &str = "Projected";
/// Keys that the condition names for one `ConfigMap`; it counts the others.
const MAX_NAMED: usize = 10;

/// What came of the projections.
#[derive(Clone, Debug, Default)]
pub(super) struct Projected {
    /// None without projections.
    pub condition: Option<Wanted>,
    /// None without rollouts.
    pub delivered: Option<Wanted>,
    /// When a rollout has to be looked at again.
    pub again: Option<Duration>,
}

/// Brings every projection of `object` up to date, and says how that went; nothing where it has none.
pub(super) async fn project(
    object: &ConfigNamespace,
    courier: &CourierClient,
    context: &Context,
) -> Result<Projected, Error> {
    let conditions = object.status.iter().flat_map(|status| &status.conditions);
    let had_some = conditions.into_iter().any(|condition| condition.type_ == PROJECTED);
    if object.spec.projections.is_empty() && !had_some {
        return Ok(Projected::default());
    }
    let result = Box::pin(project_all(object, courier, context)).await;
    if let Err(Error::Kubernetes { source, .. }) = &result
        && let kube::Error::Api(answer) = source.as_ref()
        && answer.code == 403
    {
        let namespace = object.namespace().unwrap_or_default();
        let message = format!(
            "{} ({})",
            let_in(&namespace, &context.namespace, PROJECTOR),
            answer.message
        );
        return Ok(Projected {
            condition: Some(Wanted::new(PROJECTED, "False", "Forbidden", message)),
            ..Projected::default()
        });
    }
    result
}

/// The same for an object whose spec the cluster refuses: by the projections that it had before.
pub(super) async fn project_in_force(
    object: &ConfigNamespace,
    courier: &CourierClient,
    context: &Context,
) -> Result<Projected, Error> {
    if in_force(object).is_empty() {
        return Ok(Projected::default());
    }
    let mut before = Box::new(object.clone());
    before.spec.projections = in_force(object).to_vec();
    // A refused spec must not make them go with the object.
    before.spec.deletion_policy = None;
    project(&before, courier, context).await
}

fn in_force(object: &ConfigNamespace) -> &[Spec] {
    object.status.as_ref().map_or(&[], |status| &status.projections)
}

async fn project_all(object: &ConfigNamespace, courier: &CourierClient, context: &Context) -> Result<Projected, Error> {
    let projections = &object.spec.projections;
    let staged = projections
        .iter()
        .enumerate()
        .map(|(index, found)| stages(index, found));
    let staged: Vec<_> = staged
        .collect::<Result<_, _>>()
        .map_err(|_| Error::Incomplete("valid rollout"))?;
    let mut progress = Progress::read(object, context).await?;
    progress.prune(object, context).await?;
    let (mut withheld, mut troubles, mut again) = (0, Vec::new(), None);
    for (projection, stages) in projections.iter().zip(&staged) {
        let files = match source::files(object, projection, courier).await? {
            Ok(files) => files,
            Err(trouble) => {
                progress
                    .block((&projection.config_map_name, &trouble), object, context)
                    .await?;
                troubles.push(trouble);
                continue;
            }
        };
        withheld = withheld.max(files.withheld);
        let (name, before) = (&projection.config_map_name, troubles.len());
        if stages.is_empty() {
            let present = config_maps::read(object, name, context).await?;
            match plan::plan(object, name, &files, present.as_ref()) {
                Ok(write) => config_maps::write(object, write, context).await?,
                Err(trouble) => troubles.push(trouble),
            }
        } else {
            let rolled = rollout::roll_out((object, projection, stages), &files, &mut progress, courier, context);
            let (found, soon) = Box::pin(rolled).await?;
            troubles.extend(found);
            again = again.into_iter().chain(soon).min();
        }
        if troubles.len() == before {
            troubles.extend(not_renderable(name, &files.omitted));
        }
    }
    // A rollout leaves snapshots behind as it goes.
    if !is_projected(object) || !progress.rollouts.is_empty() {
        remove_others(object, &wanted(projections, &staged, &progress.rollouts), context).await?;
    }
    let count = staged.iter().map(|stages| stages.len().max(1)).sum();
    Ok(Projected {
        condition: (count > 0).then(|| condition(count, withheld, &troubles)),
        delivered: delivery::of_rollouts(&progress.rollouts).map(|report| report.condition),
        again,
    })
}

/// Names of all `ConfigMap`s that are to be kept.
fn wanted(projections: &[Spec], staged: &[Vec<Stage>], rollouts: &[RolloutStatus]) -> BTreeSet<String> {
    let plain = projections.iter().filter(|found| found.rollout.is_none());
    let plain = plain.map(|found| found.config_map_name.clone());
    let staged = staged.iter().flatten().map(|stage| stage.config_map.clone());
    plain
        .chain(staged)
        .chain(rollouts.iter().flat_map(rollout::snapshots))
        .collect()
}

/// Names the keys that the `ConfigMap` `name` lacks, and says why of the first ones.
fn not_renderable(name: &str, omitted: &[OmittedKey]) -> Option<Trouble> {
    let named = omitted
        .iter()
        .take(MAX_NAMED)
        .map(|it| format!("{} ({})", it.key, it.message));
    let named = Some(named.collect::<Vec<_>>().join(", ")).filter(|named| !named.is_empty())?;
    let message = match omitted.len().saturating_sub(MAX_NAMED) {
        0 => format!("ConfigMap {name} is up to date, but lacks {named}"),
        more => format!("ConfigMap {name} is up to date, but lacks {named} and {more} more"),
    };
    Some(("NotRenderable", message))
}

fn condition(count: usize, withheld: usize, troubles: &[Trouble]) -> Wanted {
    if let Some((reason, _)) = troubles.first() {
        let messages: Vec<_> = troubles.iter().map(|(_, message)| message.as_str()).collect();
        return Wanted::new(PROJECTED, "False", reason, messages.join("; "));
    }
    let left_out = match withheld {
        0 => String::new(),
        count => format!("; {count} sensitive or encrypted keys are left out"),
    };
    let message = format!("what is published is in {count} ConfigMaps{left_out}");
    Wanted::new(PROJECTED, "True", PROJECTED, message)
}

/// Whether all went well with the projections that the spec has now.
fn is_projected(object: &ConfigNamespace) -> bool {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    in_force(object) == object.spec.projections
        && conditions.any(|condition| {
            condition.type_ == PROJECTED
                && condition.status == "True"
                && condition.observed_generation == object.metadata.generation
        })
}

/// Removes the `ConfigMap`s of `object` that are not `wanted` any more.
async fn remove_others(object: &ConfigNamespace, wanted: &BTreeSet<String>, context: &Context) -> Result<(), Error> {
    let api = context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let ours = ListParams::default().labels(PROJECTION);
    let found = api
        .list_metadata(&ours)
        .await
        .map_err(Error::kubernetes("list ConfigMaps"))?;
    for map in found.items {
        let is_own = map.annotations().get(PROJECTION_OF) == Some(&object.name_any());
        if is_own && !wanted.contains(&map.name_any()) {
            config_maps::delete(&api, &map.name_any(), map.uid()).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn projections_of_an_earlier_spec_are_looked_for_until_those_of_the_new_one_were_written() {
        // While the cluster cannot be asked, the status is of the new spec and this condition still of the old one.
        let projected = |generation: i64| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "payments", "generation": 2},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
                "status": {"observedGeneration": 2, "conditions": [{"type": PROJECTED, "status": "True", "reason": PROJECTED,
                    "message": "", "observedGeneration": generation, "lastTransitionTime": "2026-01-01T00:00:00Z"}]}});
            is_projected(&serde_json::from_value(object).expect("a namespace"))
        };
        assert_eq!((projected(1), projected(2)), (false, true));
    }
}
