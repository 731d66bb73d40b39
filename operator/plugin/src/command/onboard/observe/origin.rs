//! Reads the path that a workload moves from.
//!
//! That path is the *move origin*. For example, `/teams/shop` has adopted the `ConfigMap`s of Deployment `web`, and
//! `onboard /teams/shop/web web --adopt` moves them to the new path. `adopt/transfer.rs` plans the steps.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::digest::Digest;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_crds::{ConfigNamespace, Projection, PublishRequest, ReaderRollout};
use confman_translate::adoption::moving::MOVE_ANNOTATION;
use confman_translate::config_map::standing::Marks;
use kube::ResourceExt as _;
use serde::{Deserialize, Serialize};

use crate::change::view::EffectiveView;
use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::failure::Failure;
use crate::request::waiting::is_returning;
use crate::{projection, standby};

/// What the last steps of a move need, and the origin no longer has by then. It is stored as JSON in an annotation of
/// the new path's `ConfigNamespace`.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::command::onboard) struct Record {
    /// The name of the origin's `ConfigNamespace`.
    pub(in crate::command::onboard) from: String,
    /// As `kind/name`, for the command that continues the move.
    #[serde(default)]
    pub(in crate::command::onboard) workload: String,
    pub(in crate::command::onboard) config_maps: Vec<String>,
    /// Identifies the values that were copied.
    pub(in crate::command::onboard) values: Digest,
    pub(in crate::command::onboard) rollout: Option<ReaderRollout>,
}

type Values = BTreeMap<ConfigKey, EffectiveValueView>;

pub(in crate::command::onboard) struct Origin {
    pub(in crate::command::onboard) object: ConfigNamespace,
    pub(in crate::command::onboard) record: Option<Record>,
    pub(in crate::command::onboard) config_maps: Vec<String>,
    /// The projections of `config_maps` that are still in effect there.
    pub(in crate::command::onboard) projections: Vec<Projection>,
    /// All requests of the Kubernetes namespace.
    pub(in crate::command::onboard) requests: Vec<PublishRequest>,
    pub(in crate::command::onboard) stored: Stored,
}

/// What the nodes know of the keys that move.
#[derive(Default)]
pub(in crate::command::onboard) struct Stored {
    pub(in crate::command::onboard) values: Values,
    /// Their values in the new path.
    pub(in crate::command::onboard) copies: Values,
    pub(in crate::command::onboard) temporary_keys: Vec<ConfigKey>,
    pub(in crate::command::onboard) standby_changes: Vec<String>,
    pub(in crate::command::onboard) has_unfinished_rollout: bool,
}

impl Origin {
    /// Returns `None` unless an ancestor has adopted a `ConfigMap` of the workload, or its move is unfinished.
    pub(in crate::command::onboard) async fn read(
        connection: &Connection,
        input: &Input,
        state: &State,
    ) -> Result<Option<Self>, Failure> {
        let (Some(workload), Some(cluster)) = (state.workload(input)?, &state.cluster) else {
            return Ok(None);
        };
        let references = workload.config_maps();
        let used: BTreeSet<_> = references.into_iter().map(|it| it.name).collect();
        let Some(mut origin) = Self::find(input, state, &used) else {
            return Ok(None);
        };
        let Ok(path) = NamespacePath::parse(&origin.object.spec.path) else {
            return Ok(None);
        };
        // The requests are read first, so that the values include those of each published one.
        origin.requests = connection.list().await?;
        let declared = origin.config_maps.iter().filter_map(|name| state.projection(name));
        let projections: Vec<_> = declared.chain(&origin.projections).collect();
        let nodes = Box::pin(NodeConnection::for_cluster(connection, cluster, None)).await?;
        origin.stored = Box::pin(read_from_nodes(&nodes, &path, &input.args.path, &projections)).await?;
        Ok(Some(origin))
    }

    fn find(input: &Input, state: &State, used: &BTreeSet<String>) -> Option<Self> {
        let text = state
            .config_namespace
            .as_ref()
            .and_then(|it| it.annotations().get(MOVE_ANNOTATION));
        let record = text.and_then(|text| serde_json::from_str::<Record>(text).ok());
        let record = record.filter(|it| it.config_maps.iter().any(|name| used.contains(name)));
        let chosen = &input.args.config_maps;
        let (object, config_maps) = state.ancestors.iter().find_map(|object| {
            let owner = object.name_any();
            if let Some(record) = &record {
                return (record.from == owner).then(|| (object, record.config_maps.clone()));
            }
            let maps = used.iter().filter_map(|name| state.config_maps.get(name));
            let adopted = maps.filter(|map| Marks::of(&map.metadata).adopter == Some(&owner));
            let names: Vec<_> = adopted.filter_map(|map| map.metadata.name.clone()).collect();
            let is_chosen = names.iter().any(|name| chosen.is_empty() || chosen.contains(name));
            is_chosen.then_some((object, names))
        })?;
        let mut projections = object.status.as_ref()?.projections.clone();
        projections.retain(|it| config_maps.contains(&it.config_map_name));
        // They go into a spec, where an absent `effective` would mean true.
        for projection in &mut projections {
            projection.effective.get_or_insert(false);
        }
        Some(Self {
            object: object.clone(),
            record,
            config_maps,
            projections,
            requests: Vec::new(),
            stored: Stored::default(),
        })
    }

    /// Returns the rollout that is in effect there.
    pub(in crate::command::onboard) fn rollout(&self) -> Option<&ReaderRollout> {
        self.object.status.as_ref()?.rollout.as_ref()
    }

    /// Returns a digest of the origin's present values of the keys that move. It differs from `Record::values` if one
    /// has changed since they were copied.
    pub(in crate::command::onboard) fn values_id(&self) -> Digest {
        let digests = self.stored.values.values().map(|live| (live.key.as_str(), live.digest));
        Digest::of_canonical(&digests.collect::<Vec<_>>())
    }
}

async fn read_from_nodes(
    nodes: &NodeConnection,
    from: &NamespacePath,
    to: &NamespacePath,
    projections: &[&Projection],
) -> Result<Stored, Failure> {
    let moves = |key: &ConfigKey| projections.iter().any(|it| projection::covers(it, key));
    let projected_values = |mut view: EffectiveView| {
        view.values
            .retain(|key, live| live.origin == view.path && !live.sensitive && moves(key));
        view.values
    };
    let live = Box::pin(EffectiveView::from_nodes(nodes, from.clone())).await?;
    let permanent = Box::pin(live.into_permanent()).await?;
    let temporary_keys = permanent.temporary_keys().into_iter().filter(moves).collect();
    let values = projected_values(Box::pin(EffectiveView::from_nodes(nodes, from.clone())).await?);
    let listed = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    let listed = listed.map_err(|error| nodes.to_failure("list the config namespaces", &error))?;
    let copies = if listed.iter().any(|view| view.path == *to) {
        projected_values(Box::pin(EffectiveView::from_nodes(nodes, to.clone())).await?)
    } else {
        Values::new()
    };
    let mut on_standby = Box::pin(standby::list_with_details(nodes, Some(from.clone()))).await?;
    on_standby.retain(|it| it.namespace == *from && it.keys.iter().any(moves));
    let has_unfinished_rollout = match nodes.client.rollout(from).await {
        Ok(view) => is_returning(&view) || view.changes.iter().chain(&view.covered).any(|it| it.namespace == *from),
        Err(error) if error.is_not_found() => false,
        Err(error) => return Err(nodes.to_failure(&format!("read the rollout of {from}"), &error)),
    };
    Ok(Stored {
        values,
        copies,
        temporary_keys,
        standby_changes: on_standby.iter().map(|it| it.name.to_string()).collect(),
        has_unfinished_rollout,
    })
}
