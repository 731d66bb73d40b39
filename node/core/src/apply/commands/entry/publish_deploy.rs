//! Publishes a deploy: an edit of an adopted `ConfigMap`, as from `helm upgrade`, that the operator sends without
//! review.
//!
//! It is exempt from the namespace's own `requireApproval`, and meets every other rule of a direct write.
//!
//! A dry run tells whether the rules allow the deploy, and so ignores the changes that it would wait for.
//!
//! A [deploy](crate::deploy) can be staged, applied (`is_applied`) or a trial.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use crate::apply::inheritance::effect_of_write;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::unsettled::{check_overrides_no_activation, check_reveals_settled_values};
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::publish::{Lifetime, NewVersion, publish_version};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::audit::{AuditAction, AuditChange};
use crate::deploy::{DeployBase, DeployRecord, DeployScopes, refuse_secret, withheld_from_config_maps};
use crate::effect::{Edit, Effect};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::PublishDeploy;
use crate::state::StateView;
use crate::stored_text::marks::DEPLOY_AUTHOR;
use crate::stored_text::{self, StoredText};
use crate::text::{is_invisible, truncate};
use crate::webhook::WebhookEvent;

const ID_DIGITS: usize = 12;
/// The name of the `ConfigMap` and that of the user both fit into a principal's.
const MAX_AUTHOR_PART_BYTES: usize = 108;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PublishDeploy) -> ApplyResult<StateUpdate, V> {
    let PublishDeploy { namespace, id, .. } = command;
    if !context.is_dry_run {
        if id.len() != ID_DIGITS || !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            Err(invalid_field("id", format!("it must be {ID_DIGITS} hex digits")))?;
        }
        if DeployRecord::find(context.view, namespace, id)
            .map_err(ApplyError::Storage)?
            .is_some()
        {
            return Ok(StateUpdate::unchanged(Outcome::DeployRecorded));
        }
    }
    let lineage = context.existing_lineage(namespace)?;
    check_scope(&lineage, command)?;
    let mut journal = Journal::new(context);
    let index = context.position.index;
    let record = DeployRecord { namespace, index };
    if !command.changes.is_empty() {
        if check_bases(context, &lineage, command)? {
            journal.put_all(record.trial_row());
        }
        let effect = check_rules(context, &lineage, command)?;
        write_versions(context, &mut journal, &lineage, command)?;
        journal.index_for_descendants(effect.as_ref());
    }
    journal.put_all(record.published_rows(id, command.is_applied));
    Ok(journal.finish(Outcome::DeployRecorded))
}

fn check_scope(lineage: &Lineage, command: &PublishDeploy) -> Result<(), Rejection> {
    let scopes = lineage
        .first()
        .map_or_default(|own| DeployScopes::from_labels(&own.settings.labels));
    let cause = match scopes.0.get(&command.config_map) {
        None => Some("acceptDeploys is not in effect for this ConfigMap".to_owned()),
        Some(scope) => {
            let outside = command.changes.keys().find(|key| !scope.covers(key));
            outside.map(|key| format!("{key} is not among the files of the projection that accepts deploys"))
        }
    };
    let namespace = command.namespace.clone();
    cause.map_or(Ok(()), |cause| Err(Rejection::ApprovalRequired { namespace, cause }))
}

/// Rejects replacing a secret, an unfinished change, or another file than the one that the deploy was merged into.
/// Returns whether the deploy is a trial.
fn check_bases<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    command: &PublishDeploy,
) -> ApplyResult<bool, V> {
    let withheld = withheld_from_config_maps(lineage);
    let mut is_trial = false;
    for (key, change) in &command.changes {
        let base = DeployBase::load(context.view, &withheld, &command.namespace, key).map_err(ApplyError::Storage)?;
        let is_protected = change.value.as_ref().is_some_and(|value| value.protection().is_some());
        if base.is_secret || is_protected || rules_for_key(command.verdict.as_ref(), key).is_masked() {
            Err(refuse_secret(key))?;
        }
        if context.is_dry_run {
            continue;
        }
        // A trial builds on the temporary value on purpose, so that unfinished change is no obstacle to it.
        if !command.is_applied
            && DeployBase::is_trial(context.view, lineage, key, change).map_err(ApplyError::Storage)?
        {
            is_trial = true;
            continue;
        }
        if let Some(obstacle) = base.find_obstacle(key, change.before) {
            Err(obstacle)?;
        }
        check_reveals_settled_values(context, lineage, &Edit::single_value(key, change.value.as_ref()))?;
        // The base ignores a failed change, which may still be the live version.
        if base.value.is_none() && change.value.is_some() {
            check_overrides_no_activation(context, lineage, key)?;
        }
    }
    Ok(is_trial)
}

/// Returns the effect of the deploy.
fn check_rules<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    command: &PublishDeploy,
) -> ApplyResult<Option<Effect>, V> {
    let keys: Vec<_> = command.values().collect();
    let write = Write::new(WriteKind::Deploy, &command.namespace, lineage, command.verdict.as_ref());
    write.check(context, Stage::Start, &keys)?;
    write.check(context, Stage::Values, &keys)?;

    let effect = effect_of_write(context, lineage, &Edit::Values(keys.clone()), command.verdict.as_ref())?;
    // Only the verdict for a single key names its live version.
    let live_version = keys
        .first()
        .map_or(Ok(0), |(key, _)| context.live_version(&command.namespace, key))?;
    let write = write.with_effect(effect.as_ref(), live_version);
    write.check(context, Stage::Effect, &keys)?;
    write.check(context, Stage::End, &keys)?;
    Ok(effect)
}

fn write_versions<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    lineage: &Lineage,
    command: &PublishDeploy,
) -> ApplyResult<(), V> {
    let namespace = &command.namespace;
    let (author, comment) = describe(command);
    for (key, value) in command.values() {
        let live = context.live_head(namespace, key)?;
        let new = NewVersion {
            namespace,
            key,
            live_version: live.map_or(0, |live| live.number),
            value: value.cloned(),
            published_by: &author,
            request_id: None,
            approvers: Vec::new(),
            is_sensitive: false,
            lifetime: Lifetime::Permanent,
        };
        let version = publish_version(context, journal, lineage, new)?;
        let change = AuditChange::from_versions(live.as_ref(), &version);
        let event = AuditEventBuilder::new(AuditAction::ConfigUnreviewed, &author, namespace);
        journal.record_event(event.key(key).change(change).comment(comment.clone()));
        journal.enqueue_webhooks(context, lineage, WebhookEvent::Published)?;
    }
    Ok(())
}

/// Returns the author and the audit comment. A history or webhook shows only the author, so that has the `ConfigMap` and
/// the user too. It is never the user's own principal, since nothing proves the name.
fn describe(command: &PublishDeploy) -> (Principal, StoredText) {
    let PublishDeploy { config_map, id, .. } = command;
    let author = format!("{DEPLOY_AUTHOR}{}", truncate(config_map, MAX_AUTHOR_PART_BYTES));
    let comment = stored_text::unreviewed_deploy(id, config_map);
    let Some(user) = &command.user else {
        return (Principal::user(&author), comment);
    };
    let is_unsafe = |character: char| character.is_control() || is_invisible(character);
    let user = truncate(user, Principal::MAX_NAME_BYTES).replace(is_unsafe, "_");
    // A slash would end the name of a realm.
    let short = truncate(&user, MAX_AUTHOR_PART_BYTES).replace('/', "_");
    (
        Principal::user(&format!("{author}:reported:{short}")),
        stored_text::with_reported_user(&comment, &user),
    )
}
