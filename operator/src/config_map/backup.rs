//! Keeps a backup of each adopted `ConfigMap`. A deployer can delete it, or replace it while admission is down, and would take
//! its marks and the base of the next merge with it.

use confman_crds::{ConfigNamespace, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption::{self, LAST_APPLIED_ANNOTATION};
use confman_translate::config_map::copy_content;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};
use serde_json::json;

use super::plan::ConfigMapWrite;
use super::writer::Writer;
use crate::error::Error;
use crate::runtime::context::Context;

/// The metadata of the original, as JSON. On the backup itself, its labels would make deployers and sidecars act on it.
pub(super) const METADATA_ANNOTATION: &str = "confman.io/original-metadata";

/// Whatever exists under the name of a backup.
#[derive(Default)]
pub(crate) struct Backup(pub(crate) Option<ConfigMap>);

impl Backup {
    pub(crate) async fn read(owner: &ConfigNamespace, name: &str, context: &Context) -> Result<Self, Error> {
        let api = context.namespaced_api::<ConfigMap>(&owner.namespace().unwrap_or_default());
        let found = api.get_opt(&adoption::backup_name(name)).await;
        found
            .map(Self)
            .map_err(Error::kubernetes("read the backup of a ConfigMap"))
    }

    /// Returns the `ConfigMap` `name` as it was.
    pub(crate) fn original(&self, name: &str) -> Option<ConfigMap> {
        let backup = self.0.as_ref()?;
        let metadata: ObjectMeta = serde_json::from_str(backup.annotations().get(METADATA_ANNOTATION)?).ok()?;
        (metadata.name.as_deref() == Some(name)).then(|| ConfigMap {
            metadata,
            ..backup.clone()
        })
    }

    /// Plans to bring the backup up to date with `map`, unless someone else's `ConfigMap` has its name.
    pub(crate) fn plan(&self, owner: &ConfigNamespace, map: &ConfigMap) -> ConfigMapWrite {
        let name = adoption::backup_name(&map.name_any());
        let mut annotations = map.annotations().clone();
        // With it, kubectl would prune the restored `ConfigMap` again.
        annotations.remove(LAST_APPLIED_ANNOTATION);
        let metadata = json!({"name": map.name_any(), "labels": map.labels(), "annotations": annotations});
        let mut backup = self.0.clone().unwrap_or_default();
        backup.metadata.name = Some(name);
        backup.metadata.owner_references = owner.owner_ref(&()).map(|owner| vec![owner]);
        let earlier = backup
            .annotations_mut()
            .insert(METADATA_ANNOTATION.to_owned(), metadata.to_string());
        backup
            .annotations_mut()
            .insert(PROJECTION_OWNER_ANNOTATION.to_owned(), owner.name_any());
        copy_content(map, &mut backup);
        match &self.0 {
            Some(existing) if *existing == backup || earlier.is_none() => ConfigMapWrite::UpToDate,
            Some(_) | None => ConfigMapWrite::store(backup),
        }
    }
}

/// Deletes the backup of the `ConfigMap` `name`, if it has one.
pub(super) async fn delete(writer: &Writer, name: &str) -> kube::Result<()> {
    let backup_name = adoption::backup_name(name);
    if Backup(writer.read(&backup_name).await?).original(name).is_some() {
        writer.delete(&backup_name, None).await?;
    }
    Ok(())
}
