//! Goes back to an earlier version: a new version with the old bytes, at once where the namespace allows it, else by a
//! publish request.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::caller::{check_channel, is_managed_from};
use crate::apply::context::{Context, Step, Stop, check_length, check_may, check_names_no_namespace, id_of_entry};
use crate::apply::inheritance::{effect_of, rollback_needs_review};
use crate::apply::validation::{Judged, check, check_protected};
use crate::apply::workflow::opening::{Opening, earlier, open};
use crate::apply::workflow::publish::{NewVersion, check_not_final};
use crate::audit::AuditAction;
use crate::effect::Edit;
use crate::namespace::{each, effective_workflow};
use crate::proposal::RollBackEntry;
use crate::publish_request::{Operation, RequestSpec, Terms};
use crate::state::StateView;
use crate::webhook::WebhookEvent;

use super::put_entry::{WrittenBy, write};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RollBackEntry) -> Step<Accepted, V> {
    let caller = context.authenticated(&command.actor, &command.namespace)?;
    check_length("comment", command.comment.as_deref(), RequestSpec::MAX_REASON_BYTES)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    check_may(&caller.actor, Action::Rollback, &lineage, &command.namespace)?;
    check_names_no_namespace(context, &command.namespace, &command.key)?;
    let mut at_once = effective_workflow(each(&lineage)).rolls_back_at_once();
    let mut effect = None;
    // A version that is gone is refused below.
    let version = context
        .view
        .version(&command.namespace, &command.key, command.to_version);
    if let Some(version) = version.map_err(Stop::Fault)?.filter(|_| at_once) {
        let (edit, cluster) = (Edit::value(&command.key, version.value.as_ref()), context.cluster()?);
        effect = effect_of(context, &lineage, &edit, command.verdict.as_ref())?;
        at_once = !effect
            .as_ref()
            .is_some_and(|it| rollback_needs_review(it, &version, cluster));
    }
    check_channel(&lineage, &caller, at_once || is_managed_from(&lineage, &caller))?;
    if !at_once {
        return open(
            context,
            Opening {
                id: id_of_entry(context)?,
                object: None,
                namespace: &command.namespace,
                lineage: &lineage,
                spec: &spec(command),
                caller: &caller,
                resubmits: None,
                verdict: command.verdict.as_ref(),
            },
        );
    }
    let live = context.live(&command.namespace, &command.key)?;
    let place = (&command.namespace, &command.key);
    let old = earlier(context, place, live.as_ref(), command.to_version)?;
    let judged = Judged {
        namespace: &command.namespace,
        lineage: &lineage,
        live: live.as_ref().map_or(0, |live| live.number),
        effect: effect.as_ref(),
    };
    let rules = check(context, &judged, command.verdict.as_ref())?;
    if let Some(value) = &old.value {
        check_not_final(context, &lineage, &command.key)?;
        check_protected(&rules, &command.key, value)?;
    }
    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live: judged.live,
        value: old.value,
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules.hidden() || old.is_sensitive,
    };
    let note = match &command.comment {
        Some(comment) => format!("to version {}: {comment}", command.to_version),
        None => format!("to version {}", command.to_version),
    };
    let by = WrittenBy {
        action: AuditAction::ConfigRolledBack,
        event: WebhookEvent::RolledBack,
        comment: Some(note),
    };
    write(context, (&caller, &judged), new, (live.as_ref(), by))
}

fn spec(command: &RollBackEntry) -> RequestSpec {
    RequestSpec {
        namespace_ref: command.namespace.to_string(),
        key: command.key.clone(),
        operation: Operation::Rollback,
        value: None,
        expected_version: None,
        reason: command.comment.clone(),
        on_behalf_of: BTreeSet::new(),
        to_version: Some(command.to_version),
        draft: None,
        more: Vec::new(),
        terms: Terms::default(),
        expected_revision: None,
    }
}
