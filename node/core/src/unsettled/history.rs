//! Finds the layers of a key: its versions, newest first, without those whose change has ended.
//!
//! A change ends when it is undone or expires. That ending writes a new version, which is a copy of the one that it
//! `restores`. Suppose that version 1 is 20, version 2 is a temporary 5, and its expiry writes 20 as version 3. The key
//! then has a single layer, with `original` 1 and `number` 3. Before the expiry, its stack had the unsettled layer 5 on
//! top of the settled layer 20.
//!
//! A layer is unsettled while its change is temporary, or while the ledger of a rollout lists it. `Withheld` holds the
//! entries of those ledgers. In this file, `number`, `original` and `as_of` are version numbers of one key, with 0 for
//! the state before the first version, whereas `index` is a position in the Raft log.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Unsettled, Withheld};
use crate::digest::Digest;
use crate::entry::{Origin, Version, VersionOutcomes};
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::namespace::ConfigNamespace;
use crate::publish_request::PublishingOptions;
use crate::rollout::WithheldChange;
use crate::state::StateView;

/// A *layer*: what one change has made of a key. The default is the state before the key's first version.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layer {
    /// A version that has the value: the original, or a copy that an ending has restored.
    pub number: u64,
    /// The version that the change wrote, which identifies the layer.
    pub original: u64,
    /// Log index of the change.
    pub index: u64,
    /// `None` if the key has no value.
    pub digest: Option<Digest>,
    pub request_id: Option<RequestId>,
    /// The change, if it is temporary.
    pub temporary: Option<Arc<Unsettled>>,
    /// True if retention or an erasure has removed the value.
    pub is_lost: bool,
}

impl Layer {
    pub(crate) fn origin(&self, namespace: &NamespacePath) -> Option<Origin> {
        Some(Origin {
            namespace: namespace.clone(),
            version: self.number,
            digest: self.digest?,
        })
    }
}

/// A key's *stack*: every state that it can have for some reader, now or once a change has ended.
pub struct Stack {
    /// The layers that a view can leave out, newest first. There is at least one.
    pub unsettled: Vec<(Layer, Arc<Unsettled>)>,
    /// The layer beneath them.
    pub settled: Layer,
}

impl Stack {
    /// The namespace that stores the key.
    pub fn namespace(&self) -> Option<&NamespacePath> {
        self.changes().next().map(|unsettled| &unsettled.change.namespace)
    }

    /// Lists the layers, newest first.
    pub fn layers(&self) -> impl Iterator<Item = &Layer> {
        let unsettled = self.unsettled.iter().map(|(layer, _)| layer);
        unsettled.chain([&self.settled])
    }

    /// Lists the unsettled changes, newest first.
    pub fn changes(&self) -> impl Iterator<Item = &Arc<Unsettled>> {
        self.unsettled.iter().map(|(_, change)| change)
    }

    pub(crate) fn may_lack_value(&self) -> bool {
        self.layers().any(|layer| layer.digest.is_none())
    }

    pub(crate) fn may_have_value(&self) -> bool {
        self.layers().any(|layer| layer.digest.is_some())
    }

    /// The newest layer that is neither temporary nor failed, which readers are expected to end up with.
    pub fn lasting(&self) -> &Layer {
        let found = self.unsettled.iter().find(|(_, change)| !change.is_passing());
        found.map_or(&self.settled, |(layer, _)| layer)
    }

    /// The oldest version that is needed to find and to serve these layers.
    pub(crate) fn oldest_version(&self) -> u64 {
        let beneath = self.unsettled.iter().map(|(layer, _)| layer.original.saturating_sub(1));
        beneath.fold(self.settled.number, u64::min)
    }
}

/// Whether a key has changed since one of its versions. Changes that have ended do not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Changed {
    No,
    /// Only this later temporary change stands.
    Temporarily(Arc<Unsettled>),
    /// The permanent value is now that of this layer.
    Permanently(Layer),
}

/// A stored version, without its value.
#[derive(Clone, Default)]
struct Row {
    layer: Layer,
    /// For a version that an undo or expiry wrote, the version of which it is a copy.
    restores: Option<u64>,
    /// True for a temporary change that has expired or was undone, and for the change in `History::ending`.
    has_ended: bool,
    /// The later version that undid it beneath a temporary value.
    undone_by: Option<u64>,
}

/// What rules ask about the request behind a version. A request can have thousands of keys, so it is not loaded for each.
#[derive(Clone, Copy)]
pub(crate) struct RequestSummary {
    pub(crate) options: PublishingOptions,
    /// Log index of its submission.
    pub(crate) submitted: Option<u64>,
    /// The end of the undo window that it was approved with.
    pub(crate) undo_deadline: Option<Timestamp>,
}

/// Reads the layers in one state. It loads each version and request only once.
pub struct History<'v, V> {
    pub(super) view: &'v V,
    /// Log index of a change that counts as ended, although the state does not say so yet.
    ending: Option<u64>,
    cache: HistoryCache,
}

/// What a [`History`] has loaded from its state.
pub(crate) struct HistoryCache {
    rows: BTreeMap<(NamespacePath, ConfigKey, u64), Row>,
    /// The temporary requests that were loaded; `None` for one that has ended.
    temporary: BTreeMap<RequestId, Option<Arc<Unsettled>>>,
    requests: BTreeMap<RequestId, Option<RequestSummary>>,
    withheld_around: BTreeMap<NamespacePath, Arc<Withheld>>,
    withheld_in: BTreeMap<NamespacePath, Arc<Withheld>>,
    outcomes: BTreeMap<(NamespacePath, ConfigKey), Arc<VersionOutcomes>>,
}

impl<'v, V: StateView> History<'v, V> {
    pub const fn new(view: &'v V) -> Self {
        Self {
            view,
            ending: None,
            cache: HistoryCache {
                rows: BTreeMap::new(),
                temporary: BTreeMap::new(),
                requests: BTreeMap::new(),
                withheld_around: BTreeMap::new(),
                withheld_in: BTreeMap::new(),
                outcomes: BTreeMap::new(),
            },
        }
    }

    /// Goes on with what an earlier history of the same `view` has loaded.
    pub(crate) const fn with_cache(view: &'v V, cache: HistoryCache) -> Self {
        Self {
            view,
            ending: None,
            cache,
        }
    }

    pub(crate) fn into_cache(self) -> HistoryCache {
        self.cache
    }

    /// Shows the history as it will be once the change that was published at log `index` has ended.
    pub(crate) fn after_ending(view: &'v V, index: u64) -> Self {
        Self {
            ending: Some(index),
            ..Self::new(view)
        }
    }

    /// Like [`Withheld::around`], but walks the ledgers only once for each `path`.
    pub fn withheld_around(&mut self, path: &NamespacePath) -> Result<Arc<Withheld>, V::Error> {
        if let Some(known) = self.cache.withheld_around.get(path) {
            return Ok(Arc::clone(known));
        }
        let withheld = Arc::new(Withheld::around(self.view, path)?);
        self.cache.withheld_around.insert(path.clone(), Arc::clone(&withheld));
        Ok(withheld)
    }

    /// Like [`Self::withheld_around`], for only the ledgers of a namespace and its ancestors, nearest first.
    pub fn withheld_in(&mut self, lineage: &[Arc<ConfigNamespace>]) -> Arc<Withheld> {
        let Some(nearest) = lineage.iter().find(|namespace| namespace.rollout.is_some()) else {
            return Arc::default();
        };
        let known = self.cache.withheld_in.entry(nearest.path.clone());
        Arc::clone(known.or_insert_with(|| Arc::new(Withheld::by(lineage.iter().rev()))))
    }

    pub(crate) fn request_summary(&mut self, id: &RequestId) -> Result<Option<RequestSummary>, V::Error> {
        if let Some(known) = self.cache.requests.get(id) {
            return Ok(*known);
        }
        let summary = self.view.request(id)?.map(|request| RequestSummary {
            options: request.options,
            submitted: request.steps.first().map(|step| step.position.index),
            undo_deadline: request
                .options
                .undo_window
                .and_then(|window| request.undo_deadline(window)),
        });
        self.cache.requests.insert(id.clone(), summary);
        Ok(summary)
    }

    /// Returns what has happened to the versions of a key since they were published.
    pub fn outcomes(&mut self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Arc<VersionOutcomes>, V::Error> {
        let id = (namespace.clone(), key.clone());
        if let Some(known) = self.cache.outcomes.get(&id) {
            return Ok(Arc::clone(known));
        }
        let entry = self.view.described_entry(namespace, key)?;
        let outcomes = Arc::new(entry.map_or_default(|entry| entry.outcomes));
        self.cache.outcomes.insert(id, Arc::clone(&outcomes));
        Ok(outcomes)
    }

    /// Returns the published layer of a key.
    pub fn top(&mut self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Layer, V::Error> {
        self.layer_at(namespace, key, self.last_version(namespace, key)?, |_| false)
    }

    /// Returns the newest layer among the versions up to `number`.
    pub fn at(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Layer, V::Error> {
        self.layer_at(namespace, key, number, |_| false)
    }

    /// Returns the permanent layer that the key had at version `number`, even if that has been undone since.
    pub fn permanent_at(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Layer, V::Error> {
        self.permanent_as_of(namespace, key, number, number)
    }

    /// Returns the newest layer among the versions up to `number` that is not temporary, and has not been undone beneath a
    /// temporary one.
    pub fn permanent_up_to(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Layer, V::Error> {
        self.permanent_as_of(namespace, key, number, u64::MAX)
    }

    /// Returns the newest layer up to version `number` that is not temporary. An undo beneath a temporary value counts
    /// only if it wrote a version up to `as_of`, so `u64::MAX` counts all of them.
    pub(super) fn permanent_as_of(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
        as_of: u64,
    ) -> Result<Layer, V::Error> {
        let mut layer = self.layer_as_of(namespace, key, number, |_| false, as_of)?;
        while layer.temporary.is_some() {
            layer = self.layer_as_of(namespace, key, layer.original - 1, |_| false, as_of)?;
        }
        Ok(layer)
    }

    /// Tells whether a key has changed since it was at version `number`.
    pub fn changed_since(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Changed, V::Error> {
        let last = self.last_version(namespace, key)?;
        if last == number {
            return Ok(Changed::No);
        }
        let permanent = self.permanent_at(namespace, key, last)?;
        if permanent.original != self.permanent_at(namespace, key, number)?.original {
            return Ok(Changed::Permanently(permanent));
        }
        let top = self.top(namespace, key)?;
        let later = top.temporary.filter(|_| top.original > number);
        Ok(later.map_or(Changed::No, Changed::Temporarily))
    }

    /// Returns the states that a key can have, or `None` if it is settled and has only the published one.
    pub fn stack(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<Option<Stack>, V::Error> {
        let last = self.last_version(namespace, key)?;
        // Most keys are settled. Without a withheld or ending change, only a temporary last version can give a stack.
        let is_plain = !withheld.has_changes_of(namespace) && self.ending.is_none();
        if last == 0 || (is_plain && self.view.temporary_version(namespace, key, last)?.is_none()) {
            return Ok(None);
        }
        // An undo that a ledger lists must stay a layer of its own; see `layer_at`.
        let is_staged = |index: u64| {
            withheld
                .at(index)
                .iter()
                .any(|listed| listed.change.namespace == *namespace)
        };
        // Walk down from the top. The first layer that is neither temporary nor listed in a ledger is the settled one.
        let mut unsettled = Vec::new();
        let mut layer = self.layer_at(namespace, key, last, is_staged)?;
        loop {
            let listed = withheld.including(namespace, layer.index).find_map(|listed| {
                let beneath = version_beneath(&listed.change, namespace, key, &layer)?;
                Some((Arc::clone(listed), beneath))
            });
            let (change, beneath) = match (listed, layer.temporary.clone()) {
                // A failure is the more important thing to know about a temporary change.
                (Some(listed), Some(_)) if listed.0.change.has_failed() => listed,
                (_, Some(temporary)) => (temporary, layer.original - 1),
                (Some(listed), None) => listed,
                (None, None) => break,
            };
            unsettled.push((layer, change));
            layer = self.layer_at(namespace, key, beneath, is_staged)?;
        }
        let settled = layer;
        Ok((!unsettled.is_empty()).then_some(Stack { unsettled, settled }))
    }

    /// Lists the layers that a reader can get for a key, newest first.
    pub fn layers(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<Vec<Layer>, V::Error> {
        Ok(match self.stack(namespace, key, withheld)? {
            Some(stack) => stack.layers().cloned().collect(),
            None => vec![self.top(namespace, key)?],
        })
    }

    /// Returns the digest of the value at `origin` or, if that was temporary, of the permanent value beneath it.
    pub(crate) fn permanent_digest_of(&mut self, origin: &Origin, key: &ConfigKey) -> Result<Option<Digest>, V::Error> {
        let permanent = self.permanent_at(&origin.namespace, key, origin.version)?;
        Ok(permanent.digest.or(permanent.is_lost.then_some(origin.digest)))
    }

    /// Leaves the `omitted` changes out of a key, from the top down, until a layer remains. Returns the log index of each
    /// change that was left out, with the layer beneath it.
    pub(crate) fn leave_out(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        omitted: &[&WithheldChange],
    ) -> Result<Vec<(u64, Layer)>, V::Error> {
        let is_staged = |index: u64| omitted.iter().any(|change| change.index == index);
        let mut uncovered = Vec::new();
        let mut layer = self.layer_at(namespace, key, self.last_version(namespace, key)?, is_staged)?;
        while let Some((index, beneath)) = omitted
            .iter()
            .find_map(|change| Some((change.index, version_beneath(change, namespace, key, &layer)?)))
        {
            layer = self.layer_at(namespace, key, beneath, is_staged)?;
            uncovered.push((index, layer.clone()));
        }
        Ok(uncovered)
    }

    pub(super) fn last_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<u64, V::Error> {
        Ok(self.view.entry(namespace, key)?.map_or(0, |entry| entry.last_version))
    }

    /// Returns the newest layer among the versions up to `number`. A restored version stands for its original, unless its
    /// log index `is_staged`: before cluster version 5, a rollout could stage an undo like any other change.
    pub(super) fn layer_at(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
        is_staged: impl Fn(u64) -> bool,
    ) -> Result<Layer, V::Error> {
        self.layer_as_of(namespace, key, number, is_staged, u64::MAX)
    }

    /// Like [`Self::layer_at`], but ignores the undos that came after version `as_of`.
    ///
    /// It walks down from `number`. A restored copy leads to its original, a version whose change has ended is skipped,
    /// and any other version is the layer.
    fn layer_as_of(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        mut number: u64,
        is_staged: impl Fn(u64) -> bool,
        as_of: u64,
    ) -> Result<Layer, V::Error> {
        let mut copy = None::<Layer>;
        while number > 0 {
            let row = self.row(namespace, key, number)?;
            if let Some(original) = row
                .restores
                .filter(|original| *original < number && !is_staged(row.layer.index))
            {
                copy.get_or_insert(row.layer);
                number = original;
            } else if row.has_ended || row.undone_by.is_some_and(|undo| undo <= as_of) {
                copy = None;
                number -= 1;
            } else {
                // The copy has the same value, and retention keeps it for longer.
                let source = copy.as_ref().unwrap_or(&row.layer);
                return Ok(Layer {
                    number: source.number,
                    digest: source.digest,
                    is_lost: source.is_lost,
                    ..row.layer
                });
            }
        }
        Ok(Layer::default())
    }

    fn row(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Row, V::Error> {
        let id = (namespace.clone(), key.clone(), number);
        if let Some(known) = self.cache.rows.get(&id) {
            return Ok(known.clone());
        }
        let mut row = Row::default();
        row.layer.number = number;
        row.layer.original = number;
        row.undone_by = self.outcomes(namespace, key)?.undone_by(number);
        match self.view.version(namespace, key, number)? {
            Some(version) => self.describe(&version, &mut row)?,
            None => row.layer.is_lost = true,
        }
        self.cache.rows.insert(id, row.clone());
        Ok(row)
    }

    fn describe(&mut self, version: &Version, row: &mut Row) -> Result<(), V::Error> {
        row.layer.index = version.position.index;
        row.layer.digest = version.digest;
        row.layer.request_id.clone_from(&version.request_id);
        row.layer.is_lost = version.is_erased();
        row.restores = version.restores.or(infer_restores(self.view, version)?);
        row.has_ended = self.ending == Some(version.position.index);
        // `returns_to` is set for a temporary version. Its request tells whether it is still in force.
        if let Some(id) = &version.request_id
            && row.restores.is_none()
            && self.view.returns_to(version)?.is_some()
        {
            row.layer.temporary = self.temporary_change(id)?;
            row.has_ended |= row.layer.temporary.is_none();
        }
        Ok(())
    }

    fn temporary_change(&mut self, id: &RequestId) -> Result<Option<Arc<Unsettled>>, V::Error> {
        if let Some(known) = self.cache.temporary.get(id) {
            return Ok(known.clone());
        }
        let change = self
            .view
            .request(id)?
            .as_ref()
            .and_then(Unsettled::temporary)
            .map(Arc::new);
        self.cache.temporary.insert(id.clone(), change.clone());
        Ok(change)
    }
}

/// If `change` wrote `layer`, returns the version that the key had before it.
fn version_beneath(change: &WithheldChange, namespace: &NamespacePath, key: &ConfigKey, layer: &Layer) -> Option<u64> {
    if !change.overlaps(namespace, layer.index, layer.index) {
        return None;
    }
    // A merged entry stands for several publishes, which are left out together.
    if change.is_merged() {
        return change.bases.get(key).copied().filter(|base| *base < layer.original);
    }
    // A remainder is what stays in the ledger of an accepted change. It withholds only the keys in its `bases`.
    let is_accepted = change.is_remainder && !change.bases.contains_key(key);
    layer.original.checked_sub(1).filter(|_| !is_accepted)
}

/// Before cluster version 5, an undo did not record what it restored. It always came directly after what it undid.
fn infer_restores<V: StateView>(view: &V, version: &Version) -> Result<Option<u64>, V::Error> {
    let cluster = view.cluster()?;
    if version.number < 2 || cluster.is_some_and(|cluster| cluster.has_layers_at(version.position.index)) {
        return Ok(None);
    }
    let (namespace, key) = (&version.namespace, &version.key);
    let previous = view.version(namespace, key, version.number - 1)?;
    let is_same_request = previous.and_then(|previous| previous.request_id).as_ref() == version.request_id.as_ref();
    // The undo of a request has that request's ID, so two versions in a row with one ID are a change and its undo.
    if !(version.is_undo_of_direct_write() || (version.request_id.is_some() && is_same_request)) {
        return Ok(None);
    }
    Ok(Some(
        restored_without_layers(view, namespace, key, version.number - 2)?.number,
    ))
}

/// Before cluster version 5, a temporary value never returns. Only the layer's `number` is known.
pub(super) fn restored_without_layers<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
    base: u64,
) -> Result<Layer, V::Error> {
    let replaced = view.version(namespace, key, base)?;
    let returns_to = replaced.map(|replaced| view.returns_to(&replaced)).transpose()?;
    Ok(Layer {
        number: returns_to.flatten().unwrap_or(base),
        ..Layer::default()
    })
}
