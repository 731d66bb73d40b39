//! Decides whether a projection still awaits its first values. Its `ConfigMap` is not created until then, so that pods
//! wait for it instead of starting on their defaults.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::ids::ConfigKey;
use confman_api::projection::{CompareRequest, Projection as Files};
use confman_api::setting_name::to_stored;
use confman_crds::{ConfigNamespace, Projection, ProjectionFormat};
use confman_translate::reader_rollout::has_restart_stage;
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::{hold, source};
use crate::error::Error;
use crate::reason::{Cause, Reason};
use crate::runtime::context::Context;

/// How long after a `ConfigNamespace` the other objects of the same deploy may arrive. Kubernetes rounds the time of
/// creation down to a second.
const DEPLOY_GRACE_PERIOD: Duration = Duration::from_secs(3);

/// A projection, with the values that its `ConfigMap` would get now.
pub(crate) struct FirstValues<'a> {
    pub owner: &'a ConfigNamespace,
    pub projection: &'a Projection,
    pub files: &'a Files,
    /// Whether `owner` has yet to write this `ConfigMap` for the first time.
    pub is_new: bool,
}

/// Whether a `ConfigMap` is not written for a reason that is no failure.
pub(crate) const fn is_pending(reason: &Reason) -> bool {
    matches!(reason, Reason::AdoptionPending | Reason::AwaitingValues)
}

pub(crate) fn was_written(owner: &ConfigNamespace, name: &String) -> bool {
    owner
        .status
        .iter()
        .any(|status| status.written_config_maps.contains(name))
}

pub(crate) fn awaiting(name: &str, what: &str) -> Cause {
    Reason::AwaitingValues.with(format!("ConfigMap {name} awaits its first values: {what}"))
}

/// Whether no key went into `files`.
pub(crate) fn has_no_keys(projection: &Projection, files: &Files) -> bool {
    let is_empty_document =
        |text: &String| projection.format != ProjectionFormat::Keys && matches!(text.trim(), "" | "{}");
    files.data.values().all(is_empty_document) && files.binary_data.is_empty()
}

/// Names an open request for `owner` that no `ConfigSet` has made.
pub(crate) fn find_open_request(owner: &ConfigNamespace, context: &Context) -> Option<String> {
    let open_request = context.stores.requests.find(|request| {
        request.metadata.namespace == owner.metadata.namespace
            && request.spec.namespace_ref.name == owner.name_any()
            && request.spec.config_set_ref.is_none()
            && !request.is_final()
    })?;
    Some(open_request.name_any())
}

impl FirstValues<'_> {
    /// Returns why the missing `ConfigMap` must not be created yet, if so.
    ///
    /// It waits if it was adopted and then deleted, since the deploy controller or the deployer brings it back. It also
    /// waits if it is new or empty while a `ConfigSet` has yet to publish its keys, or if it is empty although keys are
    /// expected.
    pub(crate) async fn find_awaited(
        &self,
        client: &OperatorClient,
        context: &Context,
    ) -> Result<Option<Cause>, Error> {
        let name = &self.projection.config_map_name;
        if super::read_deleted(self.owner, name, context).await?.is_some() {
            let message =
                format!("ConfigMap {name} was deleted. It returns with the next deploy, or once a workload uses it");
            return Ok(Some(Reason::AwaitingValues.with(message)));
        }
        let is_empty = has_no_keys(self.projection, self.files);
        // The workloads of a rollout should not start on inherited values alone either.
        if self.is_new && (is_empty || has_restart_stage(&self.owner.spec)) {
            self.wait_for_rest_of_deploy().await;
        }
        if (self.is_new || is_empty)
            && let Some(set) = self.find_unpublished_set(client, context).await?
        {
            return Ok(Some(awaiting(name, &format!("approve ConfigSet {set}, or delete it"))));
        }
        Ok(is_empty.then(|| self.find_reason_to_expect_keys(context)).flatten())
    }

    /// Lets the `ConfigSet` of the same deploy arrive. A requeue instead would cost each new object a status write.
    async fn wait_for_rest_of_deploy(&self) {
        let Some(created_at) = self.owner.creation_timestamp() else {
            return;
        };
        let age = Timestamp::now().duration_since(created_at.0).unsigned_abs();
        tokio::time::sleep(DEPLOY_GRACE_PERIOD.saturating_sub(age)).await;
    }

    /// Whether the `ConfigMap` was last written from a history that this store lacks.
    fn is_lost(&self) -> bool {
        let known_id = self.owner.status.as_ref().and_then(|status| status.cluster_id.as_ref());
        let is_new_store = self.files.store.iter().any(|store| Some(&store.cluster_id) != known_id);
        (is_new_store && !self.is_new) || hold::listed(self.owner, &self.projection.config_map_name).is_some()
    }

    fn find_reason_to_expect_keys(&self, context: &Context) -> Option<Cause> {
        let name = &self.projection.config_map_name;
        let names_content = self.projection.folder.is_some() || !self.projection.files.is_empty();
        if names_content || self.is_lost() {
            return Some(awaiting(name, "publish a key for it, or remove the projection"));
        }
        if !self.is_new {
            return None;
        }
        let open_request = find_open_request(self.owner, context)?;
        Some(awaiting(name, &format!("approve or withdraw request {open_request}")))
    }

    /// Finds a `ConfigSet` with keys for this projection, none of which the store has.
    async fn find_unpublished_set(&self, client: &OperatorClient, context: &Context) -> Result<Option<String>, Error> {
        let owner = self.owner;
        let mut sets = context.stores.sets.state_filter(|set| {
            set.targets_namespace(owner.metadata.namespace.as_ref(), &owner.name_any()) && set.is_permanent()
        });
        sets.sort_by_key(|set| set.name_any());
        for set in sets {
            let keys = set.keys().filter_map(|key| ConfigKey::parse(&to_stored(key)).ok());
            let keys: BTreeSet<_> = keys
                .filter(|key| source::name_in(owner, self.projection, key).is_some())
                .collect();
            if keys.is_empty() {
                continue;
            }
            let all_absent = CompareRequest {
                namespace: confman_translate::namespace_path(&owner.spec)
                    .map_err(|_| Error::Incomplete("valid path"))?,
                expected: keys.into_iter().map(|key| (key, None)).collect(),
            };
            let compared = client.compare_values(&all_absent).await;
            let present = compared
                .map_err(Error::node("look for the keys of a ConfigSet"))?
                .differing;
            // Its keys may have been published since the files were rendered.
            let are_files_older = self.is_new
                && has_no_keys(self.projection, self.files)
                && self.files.withheld == 0
                && self.files.omitted.is_empty();
            if present.is_empty() || are_files_older {
                return Ok(Some(set.name_any()));
            }
        }
        Ok(None)
    }
}
