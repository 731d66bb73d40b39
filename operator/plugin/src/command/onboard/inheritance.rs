//! Keeps a team's new path from blocking the deploys to a path above, since no deploy passes a protected descendant.

use confman_api::ids::NamespacePath;
use confman_crds::ConfigNamespace;

use super::input::Input;
use super::observe::State;
use crate::objects::delegation::is_within;

/// Turns `workflow.protectInherited` off in `desired` if it is new. `fresh`, which has only what `onboard` sets, follows it.
pub(super) fn let_deploys_pass(
    input: &Input,
    state: &State,
    desired: &mut ConfigNamespace,
    fresh: &mut ConfigNamespace,
    notes: &mut Vec<String>,
) {
    // A team that adopts its ConfigMaps may come to accept deploys to its own path above.
    let declared = state.ancestors.iter().map(|it| it.spec.path.as_str());
    let deploying = input.deploying_ancestor.as_ref().map(NamespacePath::as_str);
    let Some(above) = deploying.or_else(|| declared.max_by_key(|path| path.len())) else {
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

        let delay = if deploying.is_some() && awaits_approval(input) {
            ". Until that is approved, they are denied"
        } else {
            ""
        };
        notes.push(format!(
            "{path} gets workflow.protectInherited: false, so that deploys to {above} pass, and reach its readers \
             without a review{delay}"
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

/// Whether the path is protected until a second admin approves. The nodes create it unprotected only if that takes the
/// protection from no existing namespace.
fn awaits_approval(input: &Input) -> bool {
    let mut existing = input.existing_paths.iter();
    !input.is_unreviewed && existing.any(|it| is_within(&it.path, &input.args.path))
}
