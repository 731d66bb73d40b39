//! Deletes one key directly, only where approval is not required; audited as unreviewed.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::caller::check_channel;
use crate::apply::context::{Context, Step, check_may, live_digest};
use crate::apply::inheritance::{check_needs_no_review, effect_of_write};
use crate::apply::validation::{Judged, check};
use crate::apply::workflow::publish::NewVersion;
use crate::effect::Edit;
use crate::outcome::Rejection;
use crate::proposal::DeleteEntry;
use crate::state::StateView;

use super::put_entry::{WrittenBy, check_expected, check_no_approval_needed, write};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteEntry) -> Step<Accepted, V> {
    let caller = context.authenticated(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    check_may(&caller.actor, Action::Publish, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, true)?;
    check_no_approval_needed(&lineage, &command.namespace)?;
    let live = context.live(&command.namespace, &command.key)?;
    check_expected(command.expected, live_digest(live.as_ref()))?;
    let live = live.ok_or_else(|| Rejection::KeyNotFound {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
    })?;
    let edit = Edit::value(&command.key, None);
    let effect = effect_of_write(context, &lineage, &edit, command.verdict.as_ref())?;
    check_needs_no_review(context, effect.as_ref(), &caller)?;
    let judged = Judged {
        namespace: &command.namespace,
        lineage: &lineage,
        live: live.number,
        effect: effect.as_ref(),
    };
    let rules = check(context, &judged, command.verdict.as_ref())?;
    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live: judged.live,
        value: None,
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules.hidden(),
    };
    write(context, (&caller, &judged), new, (Some(&live), WrittenBy::HAND))
}
