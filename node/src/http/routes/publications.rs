//! Lists the publications (log entries) that changed a projection's values, so that the operator knows which publish
//! request it is rolling out.
//!
//! For example, a request that sets two keys is one publication, and its undo is another. Publications are not stored.
//! They are rebuilt from the versions of each key, grouped by the log index that wrote them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::RangeInclusive;

use axum::body::Body;
use confman_api::internal::Items;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_api::projection::Publication;
use confman_api::publish_request::ObjectView;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::namespace::effective_workflow;
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::{direct_write_id, waits_for_ancestor};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_schema::SchemaSet;
use confman_store::{ReadError, SnapshotView};
use http::Response;

use super::effective::view_layers;
use super::projection::{check_operator_may_read, namespace_parameter};
use crate::auth::access::iter_ancestry;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::response::reply;
use crate::validate::is_withheld_from_projection;

/// Maximum number of versions read per key, newest first. Older versions were superseded long ago and are ignored.
const MAX_VERSIONS: usize = 64;

/// Lists the publications in a range of log indexes, oldest first.
pub(in crate::http) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let index_parameter = |name| {
        let index_parameter = ctx.parameter(name).and_then(|text| text.parse::<u64>().ok());
        index_parameter.ok_or_else(|| bad_parameter(name, "must be a log index"))
    };
    let range = index_parameter("after")?.saturating_add(1)..=index_parameter("upTo")?;
    let (namespace, is_effective) = (namespace_parameter(ctx)?, ctx.bool_parameter("effective")?);
    let keys_of = ctx.parameter("keysOf").map(RequestId::parse).transpose();
    let keys_of = keys_of.map_err(|_| bad_parameter("keysOf", "must be the ID of a publish request"))?;
    app.read_barrier().await?;
    let state = app.reader.state();
    let rollout_settings = state
        .namespace(&namespace)
        .map(|found| found.settings.rollout_settings());
    // The list names keys but has no values. The operator may also read it without a projection, if the namespace has
    // `spec.watch` or `spec.rollout`.
    if rollout_settings.is_none_or(|it| it.watch.is_none() && it.rollout.is_none()) {
        check_operator_may_read(state, &namespace)?;
    }
    let schemas = app.load_schemas(&namespace).await?;
    let items = app.read_blocking(move |view| {
        let layers = if is_effective {
            view_layers(view, &namespace)
        } else {
            vec![namespace.clone()]
        };
        let request = keys_of.map(|id| view.request(&id)).transpose()?.flatten();
        let mut found = find_publications(view, &layers, &range, request.as_ref(), &schemas)?;
        // A change that an ancestor's rollout withholds is not in the projection either.
        for it in &mut found {
            let lineage = iter_ancestry(view.namespaces(), &namespace);
            it.waits_for_ancestor = waits_for_ancestor(lineage, &it.namespace, (it.index, it.index)).is_some();
        }
        Ok(found)
    });
    reply::json(&Items { items: items.await? })
}

/// Groups the versions that were published in `range` by log index.
///
/// `layers` are the namespaces that provide the projection's values, nearest first. With `limit_to_request`, only the
/// keys of that request are read.
fn find_publications(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    range: &RangeInclusive<u64>,
    limit_to_request: Option<&PublishRequest>,
    schemas: &SchemaSet,
) -> Result<Vec<Publication>, ReadError> {
    let mut by_index = BTreeMap::new();

    for (layer, namespace) in layers.iter().enumerate() {
        // Nothing in this namespace has changed since the range began.
        if view.content_revision(namespace)? < *range.start() {
            continue;
        }

        let keys = match limit_to_request {
            Some(request) => request.changes().map(|change| change.key.clone()).collect(),
            None => [
                view.live_keys(namespace, "", limits::VIEW_KEYS.value)?,
                view.deleted_keys(namespace, limits::VIEW_KEYS.value)?,
            ]
            .concat(),
        };

        for key in keys {
            // `before` is the cursor of the walk: the next version read is the newest one below this number.
            let mut before = None;
            let mut history = History::new(view);
            let mut undone_writes = Vec::new();

            // Walk the key's versions from the newest back to the start of the range.
            for age in 0..MAX_VERSIONS {
                let version = view.list_versions(namespace, &key, before, 1)?.items.pop();
                let Some(version) = version.filter(|version| version.position.index >= *range.start()) else {
                    break;
                };
                // The projection gets this key from another namespace, so none of these versions is listed.
                if age == 0 && is_overridden(view, layers, layer, &key)? {
                    break;
                }

                before = Some(version.number);
                let index = version.position.index;
                // Versions after the range are visited too, because one of them may undo a direct write within it.
                let direct = DirectWrite::find(view, &mut history, &version, &mut undone_writes)?;
                if range.contains(&index) {
                    // `age > 0` means that the key has a later version. `top` is the change that provides the published
                    // value. If that is still this one, the later changes have all ended, and replace nothing.
                    let is_replaced = age > 0 && history.top(namespace, &key)?.index != index;
                    // Here "withheld" means left out as a secret, and has nothing to do with rollouts.
                    let is_withheld = is_withheld_from_projection(&version, schemas);
                    let is_deletion = version.value.is_none();
                    let publication = match by_index.entry(index) {
                        Entry::Occupied(occupied) => occupied.into_mut(),
                        Entry::Vacant(vacant) => vacant.insert(build_publication(view, version, direct)?),
                    };

                    publication.is_replaced |= is_replaced;
                    publication.replaced_keys += usize::from(is_replaced);
                    // A key is hidden if only temporary changes have replaced it, so that this value returns when they
                    // end.
                    if is_replaced {
                        let top = history.top(namespace, &key)?;
                        let permanent = history.permanent_up_to(namespace, &key, top.number)?;
                        publication.hidden_keys += usize::from(permanent.index == index);
                    }

                    publication.withheld_keys += usize::from(is_withheld);
                    publication.projected_keys += usize::from(!is_withheld);
                    match (is_withheld, is_deletion) {
                        (false, false) => publication.keys.push(key.clone()),
                        (false, true) => publication.deleted_keys.push(key.clone()),
                        (true, _) => {}
                    }
                }
            }
        }
    }
    Ok(by_index.into_values().collect())
}

/// Returns `true` if the value of `key` in another of `layers` takes precedence over any value in `layers[layer]`.
fn is_overridden(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    layer: usize,
    key: &ConfigKey,
) -> Result<bool, ReadError> {
    let Some(effective) = view.effective_version(layers, key)? else {
        return Ok(false);
    };
    let is_final = view
        .described_entry(&effective.namespace, key)?
        .is_some_and(|entry| entry.meta.is_final);
    let effective_layer = layers.iter().position(|namespace| *namespace == effective.namespace);
    Ok(effective_layer.is_some_and(|effective_layer| effective_layer < layer || (effective_layer > layer && is_final)))
}

/// Describes the log entry that wrote `version`. The caller adds the keys and their counts.
fn build_publication(
    view: &SnapshotView<'_>,
    version: Version,
    direct: Option<DirectWrite>,
) -> Result<Publication, ReadError> {
    let request = version.request_id.as_ref().map(|id| view.request(id));
    let request = request.transpose()?.flatten();
    let index = version.position.index;
    let undone = request.as_ref().and_then(|request| request.undone.as_ref());
    let undone_at = undone.map(|undone| undone.position.index);
    let is_undo = undone_at == Some(index);
    let is_activation = request.as_ref().and_then(PublishRequest::activates).is_some();

    let publication = Publication {
        index,
        namespace: version.namespace,
        request_id: version.request_id,
        digest: request.as_ref().map(|request| request.digest),
        is_undo,
        is_undone: undone_at > Some(index),
        is_replaced: false,
        replaced_keys: 0,
        hidden_keys: 0,
        waits_for_ancestor: false,
        is_urgent: request.as_ref().is_some_and(PublishRequest::is_urgent),
        is_activation: is_activation && !is_undo,
        time: Some(version.published_at),
        projected_keys: 0,
        withheld_keys: 0,
        keys: Vec::new(),
        deleted_keys: Vec::new(),
        auto_undo: !is_undo && !is_activation && request.as_ref().is_some_and(|request| request.options.auto_undo),
        object: request.and_then(|request| request.object).map(|object| ObjectView {
            kubernetes_namespace: object.kubernetes_namespace,
            name: object.name,
        }),
    };

    // A direct write has no request. So that the operator can undo it like one, it gets an ID made from its log index,
    // and a zero digest. If `direct.index` is earlier than this entry, this entry is the undo of that write.
    let Some(direct) = direct else { return Ok(publication) };
    let is_undo = direct.index < index;
    Ok(Publication {
        request_id: direct_write_id(direct.index),
        digest: Some(Digest::ZERO),
        is_undo,
        is_undone: direct.is_undone && !is_undo,
        auto_undo: !is_undo,
        ..publication
    })
}

/// A direct write that the operator may undo, or has undone.
#[derive(Clone, Copy)]
struct DirectWrite {
    index: u64,
    is_undone: bool,
}

impl DirectWrite {
    /// Finds the write that created `version`, or that it undoes. A key's versions must be visited newest first, since
    /// `undone` collects the log indexes of the writes that they undo.
    ///
    /// Returns `None` for a version from a request, and for a direct write that has not been undone and has no
    /// automatic undo.
    fn find(
        view: &SnapshotView<'_>,
        history: &mut History<'_, SnapshotView<'_>>,
        version: &Version,
        undone: &mut Vec<u64>,
    ) -> Result<Option<Self>, ReadError> {
        if version.is_undo_of_direct_write() {
            let index = history.at(&version.namespace, &version.key, version.number - 1)?.index;
            undone.push(index);
            return Ok((index > 0).then_some(Self { index, is_undone: true }));
        }
        if !version.is_direct_write() {
            return Ok(None);
        }
        let is_undone = undone.contains(&version.position.index);
        let workflow = effective_workflow(iter_ancestry(view.namespaces(), &version.namespace));
        let index = version.position.index;
        Ok((is_undone || workflow.auto_undo_window().is_some()).then_some(Self { index, is_undone }))
    }
}
