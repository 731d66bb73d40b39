//! Decides whether a projection still awaits its first values. Its `ConfigMap` is not created until then, so that pods
//! wait for it instead of starting on their defaults.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::projection::{CompareRequest, Projection as Files};
use confman_api::setting_name::to_stored;
use confman_crds::{ConfigNamespace, Projection, ProjectionFormat};
use confman_translate::reader_rollout::has_restart_stage;
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::{hold, source};
use crate::error::Error;
use crate::reason::{Cause, Reason};
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::view;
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
        // Workloads should not start on inherited values alone either.
        let may_be_partial = self.owner.is_effective(self.projection) || has_restart_stage(&self.owner.spec);
        if self.is_new && (is_empty || may_be_partial) {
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

    /// Lists the sets whose values the `ConfigMap` expects, each with its path.
    ///
    /// An ancestor's set that is younger than the namespace holds back only an empty one, since the view was complete
    /// without it.
    fn expected_sets(&self, context: &Context) -> Result<Vec<(NamespacePath, Arc<ConfigSetSummary>)>, Error> {
        let (owner, stores) = (self.owner, &context.stores);
        let path = confman_translate::namespace_path(&owner.spec).map_err(|_| Error::Incomplete("valid path"))?;
        let own = view::sets_of(owner, stores).into_iter();
        let mut sets: Vec<_> = own.map(|set| (path.clone(), set)).collect();
        if !owner.is_effective(self.projection) {
            return Ok(sets);
        }

        let deploy_end = owner.creation_timestamp().map(|time| time.0 + DEPLOY_GRACE_PERIOD);
        let is_empty = has_no_keys(self.projection, self.files);
        for (path, ancestor) in view::ancestors(owner, stores) {
            let inherited = view::sets_of(&ancestor, stores).into_iter();
            let expected = inherited.filter(|set| is_empty || set.creation_timestamp().map(|it| it.0) <= deploy_end);
            sets.extend(expected.map(|set| (path.clone(), set)));
        }
        Ok(sets)
    }

    /// Whether values were published after `files` was rendered. That publish triggers another reconcile.
    async fn are_files_outdated(&self, client: &OperatorClient) -> Result<bool, Error> {
        // The files of a rollout's stage differ from the live ones on purpose.
        if self.projection.rollout.is_some() || has_restart_stage(&self.owner.spec) {
            let files = self.files;
            return Ok(has_no_keys(self.projection, files) && files.withheld == 0 && files.omitted.is_empty());
        }
        let live = source::fetch_files(self.owner, self.projection, client).await?;
        Ok(live.is_ok_and(|live| live.data != self.files.data || live.binary_data != self.files.binary_data))
    }

    /// Names a `ConfigSet` with keys for this projection, none of which the store has.
    async fn find_unpublished_set(&self, client: &OperatorClient, context: &Context) -> Result<Option<String>, Error> {
        let (owner, mut published) = (self.owner, None);
        for (path, set) in self.expected_sets(context)? {
            let keys = set.keys().filter_map(|key| ConfigKey::parse(&to_stored(key)).ok());
            let keys: BTreeSet<_> = keys
                .filter(|key| source::name_in(owner, self.projection, key).is_some())
                .collect();
            if keys.is_empty() {
                continue;
            }
            // Those who read this status may know nothing of another Kubernetes namespace.
            let name = if set.metadata.namespace == owner.metadata.namespace {
                set.name_any()
            } else {
                format!("of {path}")
            };
            let all_absent = CompareRequest {
                namespace: path,
                expected: keys.into_iter().map(|key| (key, None)).collect(),
            };
            let compared = client.compare_values(&all_absent).await;
            let present = compared
                .map_err(Error::node("look for the keys of a ConfigSet"))?
                .differing;
            if present.is_empty() {
                return Ok(Some(name));
            }
            published = Some(name);
        }
        if self.is_new && published.is_some() && self.are_files_outdated(client).await? {
            return Ok(published);
        }
        Ok(None)
    }
}
