//! Offers a path of its own, and with it its own queue of changes, to a workload that shares nothing with the path's others.

use confman_api::ids::NamespacePath;
use kube::ResourceExt as _;

use super::input::{Input, Onboard, parse_name};
use super::observe::State;
use super::plan::Plan;
use crate::text::comma_separated;

/// Returns the arguments for that path, and the note that recommends it. Nothing is offered once the adoption has begun.
pub(super) fn offer(input: &Input, state: &State, plan: &Plan) -> Option<(Onboard, String)> {
    let workload = plan
        .workload
        .as_ref()
        .filter(|_| !input.args.approve && !plan.awaited_maps.is_empty())?;
    let rollout = state.config_namespace.as_ref()?.spec.rollout.as_ref()?;
    let mut others: Vec<_> = rollout.stages.iter().flat_map(|stage| &stage.workloads).collect();
    others.dedup();
    let references = workload.config_maps();
    let sharers = state.consumers.sharers(workload, &plan.awaited_maps);
    let is_related = references.iter().any(|it| state.projection(&it.name).is_some())
        || sharers
            .iter()
            .chain([workload])
            .any(|it| others.contains(&&it.reference()));
    let name = workload.object.name_any();
    let path = NamespacePath::parse(&format!("{}/{name}", input.args.path)).ok()?;
    if others.is_empty() || is_related || input.existing_paths.iter().any(|it| it.path == path) {
        return None;
    }
    let mut own = input.clone();
    (own.args.path, own.args.name) = (path, None);
    let owner = Some((input.namespace.clone(), name.clone()));
    if input.existing_paths.iter().any(|it| it.owner == owner) {
        own.args.name = Some(parse_name(&format!("{}-{name}", input.name)).ok()?);
    }
    let note = format!(
        "note: {workload} shares no ConfigMap with {}, but in {} their changes wait for each other. This gives it a path \
         of its own, now or later:\n  {}",
        comma_separated(others),
        input.args.path,
        own.first_command("--apply")
    );
    Some((own.args, note))
}
