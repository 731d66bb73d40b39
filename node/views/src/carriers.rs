//! Finds the later changes that have values or lines of a request, and so keep them when it is aborted or undone.
//!
//! Such a change is called a carrier. For example, request A adds a bad line to a file, and request B then edits
//! another line of it. B's value still has the bad line, so aborting A does not remove it. A descendant's override that
//! has copied the line is a carrier too, and so is an open request that would publish it again.

use std::collections::BTreeMap;

use confman_api::delivery::{ActionView, CarrierView};
use confman_core::access::Action;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::places::{Edits, Fate, Place};
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::request_names::RequestNames as _;
use confman_core::snapshot::descendant_namespaces;
use confman_core::state::StateView as _;
use confman_core::text::is_file;
use confman_core::unsettled::{History, Layer};
use confman_core::value::{ConfigValue, ValueType};
use confman_store::{PageBudget, ReadError, RequestRange, SnapshotView};

use crate::Gate;
use crate::actions::ActionFinder;
use crate::edits::replaced_version;
use crate::request_names::ReadableNames;

const MAX_CARRIERS: usize = 20;
/// Bounds the keys that are looked up, in all namespaces together.
const MAX_LOOKUPS: usize = 5_000;
/// How many of the newest requests are searched, and how many versions of a descendant's key.
const MAX_SEARCHED: usize = 100;

/// Lists the carriers of the requests `ids`, which were taken back together, and so do not count as carriers.
pub fn of_taken_back(
    view: &SnapshotView<'_>,
    finder: &ActionFinder,
    ids: &[String],
) -> Result<Vec<CarrierView>, ReadError> {
    let mut found = Vec::new();
    for id in ids.iter().take(MAX_CARRIERS).filter_map(|id| RequestId::parse(id).ok()) {
        if let Some(request) = view
            .request(&id)?
            .filter(|request| finder.may(view, Action::ReadPublished, &request.namespace))
        {
            found.extend(find(view, finder, &request)?);
        }
    }
    found.retain(|carrier| !ids.contains(&carrier.request));
    found.truncate(MAX_CARRIERS);
    Ok(found)
}

/// Lists the carriers of `request`; none unless it is published.
///
/// The next permanent edit of a file in the same namespace normally has the request's lines, and a revert takes them
/// out of it too. It is therefore listed only if `request` has failed, was undone or is temporary. Temporary changes
/// and the overrides of descendants are listed in any case.
pub fn find(
    view: &SnapshotView<'_>,
    finder: &ActionFinder,
    request: &PublishRequest,
) -> Result<Vec<CarrierView>, ReadError> {
    let Some(index) = request.published_index().filter(|_| request.published_at().is_some()) else {
        return Ok(Vec::new());
    };
    let source = &request.namespace;
    let mut history = History::new(view);
    let withheld = history.withheld_around(source)?;
    let has_failed = withheld
        .changes()
        .iter()
        .any(|listed| listed.change.index == index && listed.change.has_failed());
    let is_taken_back = has_failed || request.undone.is_some();
    let later_requests = if is_taken_back {
        requests_after(view, source, index)?
    } else {
        Vec::new()
    };

    let mut namespaces = vec![source];
    let descendants = descendant_namespaces(view.namespaces(), source).map(|(path, _)| path);
    namespaces.extend(descendants.filter(|path| finder.may(view, Action::ReadPublished, path)));
    let mut search = Search {
        gate: finder.gate(view),
        finder,
        history,
        request,
        index,
        found: Vec::new(),
        edited: Vec::new(),
    };
    for change in request.effective_changes().take(MAX_LOOKUPS.div_ceil(namespaces.len())) {
        if search.found.len() >= MAX_CARRIERS {
            break;
        }
        for &namespace in &namespaces {
            let mut layers = search.history.layers(namespace, change.key, &withheld)?;
            let lists_permanent = is_taken_back || namespace != source || request.awaits_expiry();
            layers.retain(|layer| layer.index > index && (lists_permanent || layer.temporary.is_some()));
            search.add_layers(namespace, &change, &layers)?;
        }
    }
    search.add_requests(&later_requests)?;
    if is_taken_back {
        search.add_edited();
    }
    Ok(search.found)
}

/// Loads the requests of `namespace` that were submitted after log `index`, and are open or in effect.
fn requests_after(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    index: u64,
) -> Result<Vec<PublishRequest>, ReadError> {
    let range = RequestRange {
        below: namespace,
        only_open: false,
        before: None,
    };
    let mut budget = PageBudget {
        items: MAX_SEARCHED,
        bytes: PageBudget::DEFAULT_BYTES,
    };
    let page = view.list_requests_in_subtree(range, MAX_SEARCHED, &mut budget, |later| {
        let is_later = later.steps.first().is_some_and(|step| step.position.index > index);
        let counts = !later.state.is_final() || (later.published_at().is_some() && later.undone.is_none());
        (later.namespace == *namespace && is_later && counts).then_some(later)
    })?;
    Ok(page.items)
}

/// Returns what `value` has newly taken from `edits`: the highest fate among the places whose fate is higher than it
/// was `earlier`. The order is `Dropped`, `Edited`, `Kept`.
fn new_fate(edits: &Edits, value: &ConfigValue, earlier: &BTreeMap<Place, Fate>) -> Fate {
    let fates = edits.fates_in(Some(value)).into_iter();
    let closer = fates.filter(|(place, fate)| earlier.get(place) < Some(fate));
    closer.map(|(_, fate)| fate).max().unwrap_or(Fate::Dropped)
}

struct Search<'a, 'v> {
    gate: Gate<'a, 'v>,
    finder: &'a ActionFinder,
    history: History<'a, SnapshotView<'v>>,
    request: &'a PublishRequest,
    /// The log index at which `request` was published.
    index: u64,
    found: Vec<CarrierView>,
    /// The later changes that edited a place of the request again.
    edited: Vec<(String, NamespacePath, ConfigKey)>,
}

impl Search<'_, '_> {
    /// Adds those of the later `layers` of a key that carry `change`.
    fn add_layers(
        &mut self,
        namespace: &NamespacePath,
        change: &RequestedChange<'_>,
        layers: &[Layer],
    ) -> Result<(), ReadError> {
        if layers.is_empty() || self.found.len() >= MAX_CARRIERS {
            return Ok(());
        }

        let key = change.key;
        let edits = self.edits_of(change)?;
        let mut had_before = BTreeMap::new();
        if *namespace != self.request.namespace
            && let Some(edits) = &edits
            && let Some(own) = self.earlier_override(namespace, key)?
        {
            had_before.extend(edits.fates_in(Some(&own)));
        }

        for layer in layers {
            let id = layer
                .request_id
                .as_ref()
                .map_or_else(|| format!("write-{}", layer.index), ToString::to_string);
            if !self.has_room_for(&id) {
                continue;
            }
            let Some(version) = self.gate.view.version(namespace, key, layer.number)? else {
                continue;
            };

            match edits.as_ref().filter(|_| !self.gate.is_secret(&version)) {
                Some(edits) if let Some(value) = &version.value => match new_fate(edits, value, &had_before) {
                    Fate::Kept => {
                        let action = self.way_back(namespace, layer)?;
                        self.add(id, namespace, key, "keeps all or part of it", action);
                    }
                    // Another scalar replaces the request's altogether.
                    Fate::Edited if value.value_type() == ValueType::Json || is_file(value.canonical_bytes()) => {
                        self.edited.push((id, namespace.clone(), key.clone()));
                    }
                    Fate::Edited | Fate::Dropped => {}
                },
                None if *namespace == self.request.namespace => {
                    self.add(
                        id,
                        namespace,
                        key,
                        "may keep part of it; secrets are not compared",
                        None,
                    );
                }
                Some(_) | None => {}
            }
        }
        Ok(())
    }

    /// Adds the later changes that edited the request's settings again. They come last, so that they never displace a
    /// carrier, and get no action, because such an edit may be the fix.
    fn add_edited(&mut self) {
        let what = "edits the same settings, which does not stop it; check that it keeps nothing unwanted";
        for (id, namespace, key) in std::mem::take(&mut self.edited) {
            if self.has_room_for(&id) {
                self.add(id, &namespace, &key, what, None);
            }
        }
    }

    /// Adds the open requests that carry the request, and the published ones that list one of its values.
    fn add_requests(&mut self, requests: &[PublishRequest]) -> Result<(), ReadError> {
        let changes: BTreeMap<_, _> = self
            .request
            .effective_changes()
            .map(|change| (change.key, change))
            .collect();
        for later in requests {
            for other in later.changes() {
                let Some(change) = changes.get(other.key).filter(|_| self.has_room_for(later.id.as_str())) else {
                    continue;
                };
                if other.is_unchanged && Some(other.base_version) == change.published_version {
                    self.add(
                        later.id.to_string(),
                        &later.namespace,
                        other.key,
                        "was submitted with that value, and is incomplete without it",
                        None,
                    );
                } else if !later.state.is_final()
                    && !other.is_masked()
                    && self
                        .edits_of(change)?
                        .is_some_and(|edits| edits.fate_in(other.value) == Fate::Kept)
                {
                    self.add(
                        later.id.to_string(),
                        &later.namespace,
                        other.key,
                        "would publish all or part of it again",
                        None,
                    );
                }
            }
        }
        Ok(())
    }

    /// Returns `None` for a secret.
    fn edits_of(&mut self, change: &RequestedChange<'_>) -> Result<Option<Edits>, ReadError> {
        let replaced = replaced_version(self.gate.view, &mut self.history, self.request, change)?;
        if change.is_masked()
            || self.gate.has_secrets(&replaced)
            || self.gate.is_secret_key(&self.request.namespace, change.key)
        {
            return Ok(None);
        }
        Ok(Some(Edits::between(
            change.key,
            replaced.and_then(|version| version.value).as_ref(),
            change.value,
        )))
    }

    /// Loads the value that a descendant had before the request. Lines that it already had then were not copied from
    /// the request.
    fn earlier_override(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<ConfigValue>, ReadError> {
        let mut layer = self.history.top(namespace, key)?;
        for _ in 0..MAX_SEARCHED {
            if layer.index < self.index {
                return self.history.value(namespace, key, layer.number);
            }
            layer = self.history.at(namespace, key, layer.original - 1)?;
        }
        Ok(None)
    }

    /// Offers the action that removes a carrier's copy: undoing the carrier if it is temporary, and otherwise reverting
    /// the request in the carrier's namespace.
    fn way_back(&self, namespace: &NamespacePath, layer: &Layer) -> Result<Option<ActionView>, ReadError> {
        let view = self.gate.view;
        if layer.temporary.is_some()
            && let Some(id) = &layer.request_id
            && let Some(temporary) = view.request(id)?
        {
            return self.finder.undo(view, &temporary);
        }
        self.finder.revert(view, self.request, namespace)
    }

    fn has_room_for(&self, id: &str) -> bool {
        self.found.len() < MAX_CARRIERS && self.found.iter().all(|carrier| carrier.request != id)
    }

    fn add(&mut self, id: String, namespace: &NamespacePath, key: &ConfigKey, what: &str, action: Option<ActionView>) {
        let names = ReadableNames::new(self.gate.view, Some(self.finder.caller()));
        let carrier = RequestId::parse(&id).map_or_else(|_| id.clone(), |parsed| names.name(&parsed));
        self.found.push(CarrierView {
            message: format!(
                "{} changed {}, and {carrier} in {namespace} {what}",
                names.name(&self.request.id),
                key.shown()
            ),
            request: id,
            namespace: namespace.clone(),
            key: key.clone(),
            action,
        });
    }
}
