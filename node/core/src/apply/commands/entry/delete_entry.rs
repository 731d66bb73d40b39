//! Deletes a key without review, if the namespace does not require approval. Audited as unreviewed.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::check_channel;
use crate::apply::context::{ApplyResult, Context, authorize, live_digest};
use crate::apply::inheritance::effect_of_write;
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::publish::{Lifetime, NewVersion};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::effect::Edit;
use crate::outcome::Rejection;
use crate::proposal::DeleteEntry;
use crate::state::StateView;

use super::put_entry::{UnreviewedWriteKind, check_precondition, publish_unreviewed};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteEntry) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Publish, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, true)?;

    let (keys, verdict) = ([(&command.key, None)], command.verdict.as_ref());
    let write = Write::new(WriteKind::Delete(&caller), &command.namespace, &lineage, verdict);
    write.check(context, Stage::Start, &keys)?;

    let live = context.live_head(&command.namespace, &command.key)?;
    check_precondition(command.expected, live_digest(live.as_ref()))?;
    let live = live.ok_or_else(|| Rejection::KeyNotFound {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
    })?;

    write.check(context, Stage::Values, &keys)?;
    let effect = effect_of_write(context, &lineage, &Edit::Values(keys.to_vec()), verdict)?;
    let write = write.with_effect(effect.as_ref(), live.number);
    write.check(context, Stage::Effect, &keys)?;

    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live_version: live.number,
        value: None,
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules_for_key(verdict, &command.key).is_masked(),
        lifetime: Lifetime::Permanent,
    };
    publish_unreviewed(context, &caller, &write, new, Some(&live), &UnreviewedWriteKind::DIRECT)
}
