//! Audits the pauses, unpauses and hand edits of projected `ConfigMap`s.
//!
//! The owner's `status.manualChanges` has the state in which each `ConfigMap` was last seen. One write of it records a new
//! state together with the changes that led there, which stay queued until the nodes have them. So a restart or an outage
//! loses none, and the nodes ignore one that is sent twice. Those who may edit a `ConfigMap` cannot write that status.

mod plan;

use std::time::Instant;

use confman_api::client::OperatorClient;
use confman_api::ids::Timestamp;
use confman_api::internal::{self, RecordManualChange};
use confman_crds::{ConfigNamespace, ManualAction, ManualChange, ManualChanges};
use confman_translate::config_map::standing::accepted_projections;
use confman_translate::rollout::config_maps_of;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use self::plan::Seen;
use super::source;
use super::sync::MAX_CACHE_AGE;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::runtime::connect;
use crate::runtime::context::Context;
use crate::uid_map::Forget as _;

/// How often to start over because another controller has written the status.
const MAX_CONFLICTS: usize = 5;

/// Audits what has happened to the `ConfigMap`s of `object`. Without a `client`, it only queues that.
///
/// A failure is logged and left to the next reconcile, so that it holds up no delivery.
pub(crate) async fn audit_changes(object: &ConfigNamespace, client: Option<&OperatorClient>, context: &Context) {
    let (uid, unedited) = (object.uid().unwrap_or_default(), &context.projections.unedited);
    let is_known = unedited.get_with(&uid, |(names, at)| {
        names == written_names(object) && at.elapsed() < MAX_CACHE_AGE
    });
    if is_known == Some(true) && recorded(object) == ManualChanges::default() {
        return;
    }

    // Set it before reading, so that the watch removes it for any later change.
    unedited.set(&uid, (written_names(object).to_vec(), Instant::now()));
    let audited = async {
        if has_news(object, context).await? {
            unedited.forget(&uid);
            Box::pin(audit(object, client, context)).await?;
        }
        Ok::<(), Error>(())
    };
    if let Err(error) = audited.await {
        unedited.forget(&uid);
        tracing::warn!(error = with_causes(&error), "cannot audit pauses and hand edits yet");
    }
}

/// Must succeed before an edit is reverted, since nothing shows it afterwards.
pub(super) async fn audit_before_revert(object: &ConfigNamespace, context: &Context) -> Result<(), Error> {
    let connected = connect::to_cluster(context, &ClusterNames::referred_to_by(object)).await?;
    let client = connected.ok().map(|it| it.client);
    Box::pin(audit(object, client.as_ref(), context)).await
}

/// Compares the cached `object` with its `ConfigMap`s. It reads only those that are not known to be as they were written.
async fn has_news(object: &ConfigNamespace, context: &Context) -> Result<bool, Error> {
    let mut states = Vec::new();
    for name in written_names(object) {
        let is_cached = context.projections.lock(object).await.contains_key(name);
        if !is_cached && let Some(map) = super::read(object, name, context).await? {
            states.extend(plan::state_of(object, &map));
        }
    }
    let recorded = recorded(object);
    Ok(states != recorded.config_maps || !recorded.unaudited.is_empty())
}

async fn audit(object: &ConfigNamespace, client: Option<&OperatorClient>, context: &Context) -> Result<(), Error> {
    let api = context.namespaced_api::<ConfigNamespace>(&object.namespace().unwrap_or_default());
    for _ in 0..MAX_CONFLICTS {
        // Read the status before the `ConfigMap`s, so that it is never newer than they are.
        let owner = api.get_opt(&object.name_any()).await;
        let owner = owner.map_err(Error::kubernetes("read the ConfigNamespace"))?;
        let Some(owner) = owner.filter(|it| it.uid() == object.uid()).map(Box::new) else {
            return Ok(());
        };
        let seen = Box::pin(observe(&owner, client, context)).await?;
        let now = Timestamp::from_millis(jiff::Timestamp::now().as_millisecond());
        let next = plan::plan(&owner, recorded(&owner), &seen, &now.to_string());
        let Some(owner) = Box::pin(store(owner, next, context)).await? else {
            continue;
        };

        if let Some(client) = client {
            let unsent = Box::pin(send(&owner, client)).await;
            // After a conflict the next reconcile sends them again, which the nodes ignore.
            Box::pin(store(owner, unsent, context)).await?;
        }
        return Ok(());
    }
    Err(Error::Incomplete("record of the ConfigMaps' hand edits"))
}

async fn observe(
    owner: &ConfigNamespace,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<Vec<Seen>, Error> {
    let mut seen = Vec::new();
    for name in written_names(owner) {
        let Some(map) = super::read(owner, name, context).await? else {
            continue;
        };
        let is_edited = plan::state_of(owner, &map).is_some_and(|state| state.edited_digest.is_some());
        let mut projections = accepted_projections(owner).iter();
        let projection = projections.find(|it| config_maps_of(it).contains(name));
        let published = match (client, projection) {
            (Some(client), Some(projection)) if is_edited => {
                let fetched = source::fetch_files(owner, projection, client).await;
                fetched.ok().and_then(Result::ok)
            }
            _ => None,
        };
        seen.push(Seen { map, published });
    }
    Ok(seen)
}

/// Returns `owner` with `changes` in its status, or `None` if someone has written it since it was read.
async fn store(
    owner: Box<ConfigNamespace>,
    changes: ManualChanges,
    context: &Context,
) -> Result<Option<Box<ConfigNamespace>>, Error> {
    if changes == recorded(&owner) {
        return Ok(Some(owner));
    }
    let changes = (changes != ManualChanges::default()).then_some(changes);
    let patch =
        json!({"metadata": {"resourceVersion": owner.resource_version()}, "status": {"manualChanges": changes}});
    let api = context.namespaced_api::<ConfigNamespace>(&owner.namespace().unwrap_or_default());
    let (name, params) = (owner.name_any(), PatchParams::apply(crate::names::FIELD_MANAGER));
    match api.patch_status(&name, &params, &Patch::Merge(patch)).await {
        Ok(stored) => Ok(Some(Box::new(stored))),
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(None),
        Err(error) => Err(Error::kubernetes("write the status")(error)),
    }
}

/// Sends the queued changes in order, and returns the record without those that the nodes now have.
async fn send(owner: &ConfigNamespace, client: &OperatorClient) -> ManualChanges {
    let mut changes = recorded(owner);
    while let Some(change) = changes.unaudited.first() {
        let command = to_command(owner, change);
        if let Err(error) = client.record_manual_change(&command).await {
            tracing::warn!(error = with_causes(&error), "a pause or hand edit waits to be audited");
            break;
        }
        changes.unaudited.remove(0);
    }
    changes
}

fn to_command(owner: &ConfigNamespace, change: &ManualChange) -> RecordManualChange {
    RecordManualChange {
        kubernetes_namespace: owner.namespace().unwrap_or_default(),
        owner: owner.name_any(),
        config_map: change.config_map.clone(),
        action: match change.action {
            ManualAction::Paused => internal::ManualAction::Paused,
            ManualAction::Unpaused => internal::ManualAction::Unpaused,
            ManualAction::Edited => internal::ManualAction::Edited,
        },
        seen_at: Timestamp::parse(&change.seen_at).unwrap_or_default(),
        field_manager: change.field_manager.clone(),
        keys: change.keys.clone(),
        repeats: change.repeats.unwrap_or_default(),
    }
}

fn written_names(owner: &ConfigNamespace) -> &[String] {
    owner.status.as_ref().map_or(&[], |status| &status.written_config_maps)
}

fn recorded(owner: &ConfigNamespace) -> ManualChanges {
    let status = owner.status.as_ref();
    status.and_then(|it| it.manual_changes.clone()).unwrap_or_default()
}
