//! Deletes a key without review, if the namespace does not require approval. Audited as unreviewed.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::check_channel;
use crate::apply::context::{ApplyResult, Context, authorize, live_digest};
use crate::apply::inheritance::{check_effect_needs_no_approval, effect_of_write};
use crate::apply::validation::{ValidationTarget, check_verdict};
use crate::apply::workflow::publish::{Lifetime, NewVersion};
use crate::effect::Edit;
use crate::outcome::Rejection;
use crate::proposal::DeleteEntry;
use crate::state::StateView;

use super::put_entry::{UnreviewedWriteKind, check_no_approval_needed, check_precondition, publish_unreviewed};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteEntry) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Publish, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, true)?;
    check_no_approval_needed(&lineage, &command.namespace, &command.key)?;

    let live = context.live_head(&command.namespace, &command.key)?;
    check_precondition(command.expected, live_digest(live.as_ref()))?;
    let live = live.ok_or_else(|| Rejection::KeyNotFound {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
    })?;

    let edit = Edit::single_value(&command.key, None);
    let effect = effect_of_write(context, &lineage, &edit, command.verdict.as_ref())?;
    check_effect_needs_no_approval(context, effect.as_ref(), &caller)?;
    let target = ValidationTarget {
        namespace: &command.namespace,
        lineage: &lineage,
        live_version: live.number,
        effect: effect.as_ref(),
    };
    let rules = check_verdict(context, &target, command.verdict.as_ref())?;

    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live_version: target.live_version,
        value: None,
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules.is_masked(),
        lifetime: Lifetime::Permanent,
    };
    publish_unreviewed(
        context,
        &caller,
        &target,
        new,
        Some(&live),
        &UnreviewedWriteKind::DIRECT,
    )
}
