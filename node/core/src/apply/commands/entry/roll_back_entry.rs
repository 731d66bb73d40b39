//! Rolls a key back by publishing an earlier value as a new version. The rollback is instant if the namespace allows
//! that, and opens a publish request otherwise.
//!
//! An *instant* rollback is made by one publisher, without review. The workflow must allow it, no approver rule may
//! name the key, the version must not be temporary, and its effect on inheriting namespaces must not need a review.
//! `Write::check` applies the rules that all writes share, such as freezes and schemas, in stages as more becomes
//! known.
//!
//! Unless `workflow.channels` is set, an instant rollback may always use HTTP. A request may only if no
//! `ConfigNamespace` object manages the namespace.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::{can_channel_manage, check_channel};
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, check_length, new_request_id};
use crate::apply::inheritance::effect_of_edit;
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::opening::{Submission, load_rollback_target, open_request};
use crate::apply::workflow::publish::{Lifetime, NewVersion};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::audit::AuditAction;
use crate::effect::{Edit, instant_rollback};
use crate::proposal::RollBackEntry;
use crate::publish_request::{Operation, PublishingOptions, RequestSpec};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::webhook::WebhookEvent;

use super::put_entry::{UnreviewedWriteKind, publish_unreviewed};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RollBackEntry) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    check_length("comment", command.comment.as_deref(), RequestSpec::MAX_REASON_BYTES)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Rollback, &lineage, &command.namespace)?;

    let verdict = command.verdict.as_ref();
    let write = Write::new(WriteKind::Rollback(&caller), &command.namespace, &lineage, verdict);
    // The value is not loaded yet, so this `None` does not mean a deletion.
    write.check(context, Stage::Start, &[(&command.key, None)])?;

    let mut is_instant = instant_rollback::is_enabled_for(&command.key, &lineage);
    let mut effect = None;
    // A version that is no longer retained is rejected below.
    let version = context
        .view
        .version(&command.namespace, &command.key, command.to_version);
    if let Some(version) = version.map_err(ApplyError::Storage)?.filter(|_| is_instant) {
        let edit = Edit::single_value(&command.key, version.value.as_ref());
        effect = effect_of_edit(context, &lineage, &edit, verdict)?;
        is_instant = instant_rollback::is_instant(&version, &lineage, effect.as_ref(), context.cluster()?);
    }
    check_channel(&lineage, &caller, is_instant || can_channel_manage(&lineage, &caller))?;

    if !is_instant {
        let submission = Submission {
            id: new_request_id(context)?,
            object: None,
            namespace: &command.namespace,
            lineage: &lineage,
            spec: &rollback_spec(command),
            caller: &caller,
            requested_at: context.time,
            resubmits: None,
            verdict,
        };
        return open_request(context, submission);
    }

    let live = context.live_head(&command.namespace, &command.key)?;
    let (namespace, key) = (&command.namespace, &command.key);
    let restored = load_rollback_target(context, namespace, key, live.as_ref(), command.to_version)?;
    let keys = [(key, restored.value.as_ref())];
    write.check(context, Stage::Values, &keys)?;
    let live_version = live.as_ref().map_or(0, |live| live.number);
    let write = write.with_effect(effect.as_ref(), live_version);
    write.check(context, Stage::Effect, &keys)?;

    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live_version,
        value: restored.value,
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules_for_key(verdict, &command.key).is_masked() || restored.is_sensitive,
        lifetime: Lifetime::Permanent,
    };
    let note = stored_text::rolled_back_to(command.to_version).followed_by(StoredText::comment_of(command).as_ref());
    let kind = UnreviewedWriteKind {
        action: AuditAction::ConfigRolledBack,
        event: WebhookEvent::RolledBack,
        comment: Some(note),
    };
    publish_unreviewed(context, &caller, &write, new, live.as_ref(), &kind)
}

fn rollback_spec(command: &RollBackEntry) -> RequestSpec {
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
        options: PublishingOptions::default(),
        expected_revision: None,
        amends: None,
        reverts: None,
    }
}
