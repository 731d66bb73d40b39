//! Keeps a team's new path from blocking the deploys to its path above, since no deploy passes a protected descendant.

use confman_api::cluster_version::Feature;
use confman_crds::ConfigNamespace;

use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;

/// Turns `workflow.protectInherited` off in `desired` if it is new. `fresh`, which has only what `onboard` sets, follows it.
pub(super) fn let_deploys_pass(
    input: &Input,
    state: &State,
    desired: &mut ConfigNamespace,
    fresh: &mut ConfigNamespace,
    notes: &mut Vec<String>,
) {
    let can_start_looser = state.cluster_version() >= Some(i32::from(Feature::UnreviewedRequests.version()));
    let nearest = state
        .ancestors
        .iter()
        .map(|it| &it.spec.path)
        .max_by_key(|path| path.len());
    let Some(above) = nearest.filter(|_| can_start_looser) else {
        return;
    };
    let path = &input.args.path;
    if state.config_namespace.is_none() {
        if input.must_protect_inherited {
            notes.push(format!(
                "{path} inherits workflow.protectInherited: true, so while it requires approval, deploys to {above} \
                 are denied. To avoid that, choose a path that is not below {above}"
            ));
            return;
        }
        notes.push(format!(
            "{path} gets workflow.protectInherited: false, so that it blocks no deploys to {above}"
        ));
        desired.spec.workflow.get_or_insert_default().protect_inherited = Some(false);
    }
    if desired
        .spec
        .workflow
        .as_ref()
        .is_some_and(|it| it.protect_inherited == Some(false))
    {
        fresh.spec.workflow.get_or_insert_default().protect_inherited = Some(false);
    }
}
