//! Returns a recovered namespace to the values of the backup, by reverting the requests that recovered it. The rollout
//! then has last good values on which the pods have really run.

use std::collections::BTreeSet;

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::RequestId;
use confman_api::internal::{Operation, RequestState};
use confman_crds::{ConfigNamespace, PublishRequest};
use kube::ResourceExt as _;
use serde_json::json;

use super::recovery::{Recovery, Step};
use super::requests::{self, KEEP};
use crate::change::proposal::planned_changes;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::projection::plan::Store;
use crate::request::{state, undo_summary};
use crate::text::shown_keys;

/// Takes the next step towards reverting each published `KEEP` request that was not undone, newest first. It follows a
/// revert that is open, reports one that is published, and otherwise submits one.
pub(super) async fn step(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
) -> Result<Step, Failure> {
    let all = requests::list(team, object).await?;
    let is_published = |it: &PublishRequest| state(it) == Some(RequestState::Published);
    let undo_of = |it: &PublishRequest| it.status.as_ref().and_then(undo_summary);
    for kept in &all {
        if !requests::is_for(recovery, kept, KEEP) || !is_published(kept) || undo_of(kept).is_some() {
            continue;
        }
        let uid = kept.uid().unwrap_or_default();
        let revert = all
            .iter()
            .find(|it| requests::is_for(recovery, it, &uid) && (is_published(it) || requests::is_open(it)));
        if let Some(revert) = revert {
            if requests::is_open(revert) {
                return Box::pin(requests::follow(recovery, team, object, revert)).await;
            }
            let (name, end) = (
                revert.name_any(),
                undo_of(revert).unwrap_or_else(|| "published".to_owned()),
            );
            recovery.say(
                object,
                &format!("the way back was {end}. For its delivery: {KUBECTL_CONFMAN} explain {name}"),
            )?;
        } else if let Some(request) = Box::pin(plan_revert(recovery, team, object, kept)).await? {
            recovery.say(object, &format!("going back reverts {}", kept.name_any()))?;
            if !recovery.args.apply {
                return Ok(Step::NeedsApply);
            }
            return Box::pin(requests::submit(recovery, team, object, request, &uid)).await;
        }
    }
    Ok(Step::Done)
}

/// Builds the revert of `kept`, without the deletions that would empty a `ConfigMap`. `None` if nothing else is left.
async fn plan_revert(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    kept: &PublishRequest,
) -> Result<Option<PublishRequest>, Failure> {
    let view = Box::pin(EffectiveView::read(team, &object.name_any())).await?;
    let action = format!("revert {}", kept.name_any());
    let id = RequestId::parse(&kept.uid().unwrap_or_default());
    let mut body = ChangeSetBody::new(view.path.clone());
    body.reverts = Some(id.map_err(|error| FailureKind::Runtime.with_message(format!("cannot {action}: {error}")))?);

    let plan = view.nodes.client.plan_change_set(&body).await.map_err(|error| {
        let Failure { kind, message } = view.nodes.to_failure(&action, &error);
        kind.with_message(format!(
            "{message}\nTo resolve a conflict with a later change: {KUBECTL_CONFMAN} {action} --resolve"
        ))
    })?;

    let deletions = plan
        .key_changes()
        .into_iter()
        .filter(|change| change.operation == Operation::Delete);
    let deleted: BTreeSet<_> = deletions.map(|change| change.key).collect();
    let spared = Store::from_view(&view)?.last_keys(&object.resolved_projections(), &deleted);
    if !spared.is_empty() {
        let keys = shown_keys(&spared);
        recovery.say(
            object,
            &format!("these keys stay, since going back would empty their ConfigMap: {keys}"),
        )?;
    }

    let mut changes = planned_changes(&plan)?;
    changes.retain(|change| !spared.iter().any(|key| change["key"] == key.as_str()));
    if changes.is_empty() {
        return Ok(None);
    }

    let args = RequestArgs {
        reason: Some(format!("go back to the backup: {action}")),
        ..RequestArgs::default()
    };
    let spec = json!({"namespaceRef": {"name": object.name_any()}, "changes": changes, "expectedRevision": plan.expected_revision});
    args.build_request(spec).map(Some)
}
