//! Finds the roles of a new namespace that need a second admin, because they would expose secrets or override the
//! parent's values.

use crate::access::{Action, Role};
use crate::apply::context::{ApplyResult, Context, Lineage, load_retained_version};
use crate::apply::inheritance::effect_of_edit;
use crate::apply::unsettled::{may_have_values, search};
use crate::cluster_version::Feature;
use crate::effect::{Edit, is_protected};
use crate::namespace::{
    ConfigNamespace, Governance, RoleAssignments, grants_new_right, inheritance_chain, is_new_right, iter_lineage,
};
use crate::principal::Principal;
use crate::secret_access::{grants_new_secret_access, is_new_secret_access};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

use super::rules::is_listed;

/// The roles that take effect immediately, and why the others wait for a second admin.
pub(crate) struct PartialGrant {
    granted: RoleAssignments,
    pub(crate) reason: StoredText,
}

impl PartialGrant {
    /// Takes from `governance` the roles that wait, whether permanent or temporary.
    pub(crate) fn restrict(&self, governance: &mut Governance) {
        for (role, subjects) in &mut governance.roles {
            subjects.retain(|subject| is_listed(&self.granted, *role, subject));
        }
        governance.roles.retain(|_, subjects| !subjects.is_empty());
        let temporary = &mut governance.temporary_roles;
        temporary.retain(|grant| is_listed(&self.granted, grant.role, &grant.subject));
    }
}

/// Splits the roles of the new namespace at the start of `lineage`. Returns `None` if all can be granted immediately.
pub(crate) fn split_initial_roles<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
) -> ApplyResult<Option<PartialGrant>, V> {
    let [new, ancestors @ ..] = lineage else {
        return Ok(None);
    };
    if !context.has(Feature::EffectiveViews) {
        return Ok(None);
    }
    let (cluster, roles) = (context.cluster()?, &new.settings.governance.roles_at(context.clock));
    let has_new_readers = grants_new_right(roles, ancestors, Action::ReadPublished)
        || grants_new_secret_access(cluster, ancestors, roles);
    let exposes_secrets = has_new_readers && inherits_secret(context, lineage)?;
    // The namespace may get secrets later, so this role always waits.
    let mut secret_readers = roles.get(&Role::SecretReader).into_iter().flatten();
    let has_secret_reader = secret_readers.any(|it| is_new_secret_access(cluster, ancestors, Role::SecretReader, it));
    let overrides_parent =
        grants_new_right(roles, ancestors, Action::Publish) && could_be_spring_profile(context, new, ancestors)?;
    let reason = match (exposes_secrets, overrides_parent) {
        (true, _) => stored_text::new_namespace_inherits_secrets(&new.path),
        (false, true) => stored_text::new_namespace_overrides_parent(&new.path),
        (false, false) if has_secret_reader => stored_text::namespace_is_new(&new.path),
        (false, false) => return Ok(None),
    };
    let mut granted = roles.clone();
    for (role, subjects) in &mut granted {
        subjects.retain(|subject| {
            let reads_secrets = (exposes_secrets && is_new_right(ancestors, *role, subject, Action::ReadPublished))
                || ((exposes_secrets || has_secret_reader) && is_new_secret_access(cluster, ancestors, *role, subject));
            let overrides = overrides_parent && is_new_right(ancestors, *role, subject, Action::Publish);
            !reads_secrets && !overrides
        });
    }
    Ok(Some(PartialGrant { granted, reason }))
}

fn inherits_secret<V: StateView>(context: &Context<'_, V>, lineage: &Lineage) -> ApplyResult<bool, V> {
    let Some(effect) = effect_of_edit(context, lineage, &Edit::Create, None)? else {
        return Ok(false);
    };
    for (key, origin) in effect.own_view().keys().filter_map(|it| Some((it.key(), it.after()?))) {
        if load_retained_version(context, &origin.namespace, key, origin.version)?.is_secret() {
            return Ok(true);
        }
    }
    may_inherit_unsettled_secret(context, lineage)
}

/// Returns whether readers of the new namespace can get a secret that an unsettled change has replaced or deleted.
fn may_inherit_unsettled_secret<V: StateView>(context: &Context<'_, V>, lineage: &Lineage) -> ApplyResult<bool, V> {
    let [new, ancestors @ ..] = lineage else {
        return Ok(false);
    };
    search(context, &new.path, |history, withheld| {
        for provider in inheritance_chain(iter_lineage(lineage)).skip(1) {
            for key in history.keys_ever_written(&provider.path)? {
                if history.stack(&provider.path, &key, withheld)?.is_none() {
                    continue;
                }
                for (path, layer) in history.inheritable(ancestors, &key, withheld)?.layers {
                    let version = context.view.version(&path, &key, layer.number)?;
                    if version.is_some_and(|version| version.value.is_some() && version.is_secret()) {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    })
}

/// Returns whether Spring clients might read the `new` namespace as a profile of its parent.
///
/// A Spring application reads the children of its namespace as profiles, without being reconfigured. No setting marks a
/// namespace as such an application's, so every parent counts that has its own keys and viewers, and `protectInherited`
/// in effect.
pub(super) fn could_be_spring_profile<V: StateView>(
    context: &Context<'_, V>,
    new: &ConfigNamespace,
    ancestors: &Lineage,
) -> ApplyResult<bool, V> {
    let direct = ancestors
        .first()
        .filter(|it| new.path.parent().as_ref() == Some(&it.path));
    let Some(parent) = direct.filter(|parent| !parent.path.is_root()) else {
        return Ok(false);
    };
    let viewers = [Role::Viewer, Role::SecretReader].map(|role| parent.settings.governance.roles.get(&role));
    let has_viewers = viewers
        .into_iter()
        .flatten()
        .flatten()
        .any(|it| *it != Principal::operator());
    if !has_viewers || !is_protected(ancestors, context.cluster()?) {
        return Ok(false);
    }
    may_have_values(context, &parent.path)
}
