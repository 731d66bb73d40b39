//! Lists which `ConfigMap`s of a namespace are written, and which are held. It needs no values, so it also works for a
//! namespace that a restored cluster does not know.
//!
//! A `ConfigMap` is written once the operator has projected values into it. It is held if its content is from another
//! history than that of the store, which is the nodes' data, as after a restore (see `config_map/hold.rs`). A suspect
//! may be held, and is checked again against a fresh read of the store's history.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::client::OperatorClient;
use confman_api::projection::StoreHistory;
use confman_crds::{ConfigNamespace, HeldConfigMap};
use confman_translate::config_map::owner_name;
use confman_translate::config_map::standing::{Standing, accepted_projections};
use confman_translate::rollout::config_maps_of;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::model::{ClusterView, Observed};
use crate::config_map::first_values::was_written;
use crate::config_map::{self, hold};
use crate::error::{Error, is_forbidden};
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::Context;

/// Condition type: `True` while a `ConfigMap` is held, and absent otherwise.
const HELD: &str = "Held";

#[derive(Clone, Debug, Default)]
pub(super) struct Inventory {
    /// The metadata of the `ConfigMap`s that exist, by name.
    pub metadata: BTreeMap<String, ObjectMeta>,
    pub written: Vec<String>,
    pub held: Vec<HeldConfigMap>,
}

pub(super) fn held_condition(object: &ConfigNamespace, held: &[HeldConfigMap]) -> Option<ConditionSpec> {
    let names: Vec<_> = held.iter().map(|map| map.name.as_str()).collect();
    (!names.is_empty()).then(|| hold::describe(object, &names.join(", ")).condition(HELD, "True"))
}

/// Returns `None` while the cluster is unavailable. `earlier` is the store's history, if this reconcile has read it.
pub(super) async fn observe(
    observed: &Observed,
    earlier: Option<&StoreHistory>,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<Option<Inventory>, Error> {
    let object = &observed.object;
    let path = confman_translate::namespace_path(&object.spec);
    let (ClusterView::Namespaces(_, cluster_id), Some(client), Ok(path)) = (&observed.view, client, path) else {
        return Ok(None);
    };

    let is_new_cluster = object
        .status
        .iter()
        .any(|status| status.cluster_id.as_ref() != Some(cluster_id));
    let mut inventory = Inventory::default();
    let mut suspects = Vec::new();
    for name in config_map_names(object) {
        let mut is_written = was_written(object, &name);
        if let Some(map) = read_metadata(object, &name, context).await? {
            is_written |= Standing::of_metadata(object, &map).was_projected;
            let is_suspect = earlier.is_none_or(|store| hold::is_foreign(object, &map, store));
            suspects.extend(is_suspect.then(|| map.clone()));
            inventory.metadata.insert(name.clone(), map);
        } else if let Some(held) = hold::listed(object, &name) {
            // A deleted `ConfigMap` is listed, so that it does not come back empty.
            inventory.held.push(held.clone());
        } else if is_written && is_new_cluster {
            inventory.held.push(HeldConfigMap {
                name: name.clone(),
                revision: None,
            });
        }
        inventory.written.extend(is_written.then_some(name));
    }

    if !suspects.is_empty() {
        // A `ConfigMap` that was written since `earlier` only seems to be ahead of the store.
        let status = client.get_namespace_status(&path).await;
        let store = status.map_err(Error::node("read the namespace's status"))?.store;
        let store = store.ok_or(Error::Incomplete("history of the store"))?;
        suspects.retain(|map| hold::is_foreign(object, map, &store));
    }

    inventory.held.extend(suspects.iter().map(hold::to_status));
    Ok(Some(inventory))
}

/// Names the `ConfigMap`s of the spec and of the last accepted projections.
fn config_map_names(object: &ConfigNamespace) -> BTreeSet<String> {
    let projections = object.spec.projections.iter().chain(accepted_projections(object));
    projections.flat_map(config_maps_of).collect()
}

/// Reads the metadata of the `ConfigMap` `name`, unless it is cached. Returns `None` if it is missing or unreadable.
async fn read_metadata(object: &ConfigNamespace, name: &str, context: &Context) -> Result<Option<ObjectMeta>, Error> {
    if let Some(cached) = context.projections.lock(object).await.get(name) {
        return Ok(Some(cached.metadata.clone()));
    }
    let api = context.namespaced_api::<ConfigMap>(&object.namespace().unwrap_or_default());
    match api.get_metadata_opt(name).await {
        // Only a full read tells whether that owner is gone.
        Ok(Some(found)) if owner_name(&found.metadata).is_some_and(|owner| owner != object.name_any()) => {
            Ok(config_map::read(object, name, context).await?.map(|map| map.metadata))
        }
        Ok(found) => Ok(found.map(|found| found.metadata)),
        Err(error) if is_forbidden(&error) => Ok(None),
        Err(error) => Err(Error::kubernetes("read a ConfigMap")(error)),
    }
}
