//! The only API writes of a team's `ConfigMap`s and their copies, for the controllers and for admission.
//!
//! It decides nothing. Each [`ConfigMapWrite`] comes from a plan that has checked the `Standing` of its `ConfigMap`.

mod labels;

use confman_translate::adoption;
use confman_translate::config_map::copies::CopyKind;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};

use super::adopted;
use super::plan::ConfigMapWrite;
use crate::names::FIELD_MANAGER;
use crate::runtime::deletion;

/// For one Kubernetes namespace.
pub(crate) struct Writer {
    api: Api<ConfigMap>,
    params: PostParams,
}

impl Writer {
    pub(crate) fn new(client: &Client, namespace: &str) -> Self {
        Self {
            api: Api::namespaced(client.clone(), namespace),
            params: PostParams {
                field_manager: Some(FIELD_MANAGER.to_owned()),
                dry_run: false,
            },
        }
    }

    pub(crate) const fn dry_run(mut self) -> Self {
        self.params.dry_run = true;
        self
    }

    pub(crate) async fn read(&self, name: &str) -> kube::Result<Option<ConfigMap>> {
        self.api.get_opt(name).await
    }

    /// Returns the stored `ConfigMap`, if it was written.
    pub(crate) async fn write(&self, write: ConfigMapWrite) -> kube::Result<Option<ConfigMap>> {
        let is_recreated = matches!(write, ConfigMapWrite::Recreate(_));
        let Some(mut map) = write.into_map() else {
            return Ok(None);
        };
        let name = map.name_any();
        adopted::date_repair(&mut map, jiff::Timestamp::now());
        if is_recreated {
            self.delete(&name, None).await?;
        }
        let original = match CopyKind::parse(&name) {
            Some((CopyKind::Canary, original)) => self.read(original).await?,
            Some(_) | None => None,
        };
        let mut stored = self.store(&map, &original.unwrap_or_default()).await?;
        // The API server makes a writer the manager of what it has changed, so giving that up takes a second write.
        if adoption::is_adopted(&stored.metadata) && adopted::return_fields(&mut stored.metadata, map.managed_fields())
        {
            stored = self.api.replace(&name, &self.params, &stored).await?;
        }
        Ok(Some(stored))
    }

    /// Writes a deploy's copy or the backup of `original`.
    pub(crate) async fn write_copy(&self, write: ConfigMapWrite, original: &ConfigMap) -> kube::Result<()> {
        match write.into_map() {
            Some(copy) => self.store(&copy, original).await.map(drop),
            None => Ok(()),
        }
    }

    /// Creates `map`, or replaces it if it has a resource version. An apply would keep entries that others have added.
    async fn store(&self, map: &ConfigMap, original: &ConfigMap) -> kube::Result<ConfigMap> {
        Box::pin(labels::write(&self.api, map, original.labels(), &self.params)).await
    }

    /// Deletes the `ConfigMap` `name`, with `uid` as a precondition if given. Succeeds if it does not exist.
    pub(crate) async fn delete(&self, name: &str, uid: Option<String>) -> kube::Result<()> {
        match self.api.delete(name, &deletion::with_uid(uid)).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            result => result.map(drop),
        }
    }
}
