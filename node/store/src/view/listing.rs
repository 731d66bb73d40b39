//! Lists rows in key order, in pages bounded by item count and by bytes.

use std::collections::BTreeSet;
use std::ops::Bound;

use confman_core::api_key::ApiKeyRecord;
use confman_core::cluster::StampKey;
use confman_core::entry::{ConfigEntry, Draft, Version};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::managed_keys::ManagedKeys;
use confman_core::state::StateView as _;
use confman_core::webhook::Delivery;
use rocksdb::DBRawIterator;

use super::SnapshotView;
use super::rows::{RowSource as _, View, config_key_from_row};
use crate::codec::LiveRow;
use crate::generation::{ReadError, StateRecord, decode_row};
use crate::keys::{self, Family};

/// A row size that uses up any budget. A scan callback returns it to end the page.
pub(super) const PAGE_IS_FULL: usize = usize::MAX;

/// The remaining capacity of a page. Several scans that fill one page share one budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageBudget {
    pub items: usize,
    /// Remaining bytes. The last row may exceed this.
    pub bytes: usize,
}

impl PageBudget {
    /// The default byte limit, which bounds the memory of one page.
    pub const DEFAULT_BYTES: usize = confman_core::snapshot::MAX_PAGE_BYTES;

    /// Returns a budget for `items` items, with the default byte limit.
    pub const fn for_items(items: usize) -> Self {
        Self {
            items,
            bytes: Self::DEFAULT_BYTES,
        }
    }

    pub const fn is_used_up(&self) -> bool {
        self.items == 0 || self.bytes == 0
    }

    pub(super) const fn consume(&mut self, bytes: usize) {
        self.items = self.items.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

/// Selects the live values in `namespace` whose keys start with `prefix` and sort after `after`.
#[derive(Clone, Copy, Debug)]
pub struct LiveRange<'a> {
    pub namespace: &'a NamespacePath,
    pub prefix: &'a str,
    pub after: Option<&'a ConfigKey>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T, C> {
    pub items: Vec<T>,
    /// The cursor to pass as `after` or `before` for the next page, or `None` if this is the last.
    pub next: Option<C>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanOrder {
    OldestFirst,
    NewestFirst,
}

impl ScanOrder {
    /// Returns whether a scan gets to `one` before `other`.
    pub(super) fn precedes<T: Ord>(self, one: &T, other: &T) -> bool {
        match self {
            Self::OldestFirst => one < other,
            Self::NewestFirst => one > other,
        }
    }

    pub(super) fn advance(self, rows: &mut DBRawIterator<'_>) {
        match self {
            Self::OldestFirst => rows.next(),
            Self::NewestFirst => rows.prev(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AuditPosition {
    /// Index of the log entry that produced the event.
    pub index: u64,
    /// Zero-based position among that entry's events.
    pub seq: u32,
}

/// A range of the audit log. For the next page, replace the bound at which reading starts (`from` when oldest first,
/// `to` when newest first) with an excluded [`Page::next`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditRange {
    /// The bound towards older events.
    pub from: Bound<AuditPosition>,
    /// The bound towards newer events.
    pub to: Bound<AuditPosition>,
    pub order: ScanOrder,
    pub limit: usize,
    /// Maximum number of events to scan. A page may therefore be short or empty without being the last.
    pub walk: usize,
}

pub(super) struct RangeScan {
    family: Family,
    /// Inclusive lower bound.
    pub(super) from: Vec<u8>,
    /// Exclusive upper bound, or `None` for the end of the column family.
    pub(super) to: Option<Vec<u8>>,
    pub(super) order: ScanOrder,
}

impl RangeScan {
    pub(super) fn for_prefix(family: Family, prefix: impl Into<Vec<u8>>) -> Self {
        let prefix: Vec<u8> = prefix.into();
        Self {
            family,
            to: keys::prefix_upper_bound(&prefix),
            from: prefix,
            order: ScanOrder::OldestFirst,
        }
    }

    pub(super) fn starting_after(mut self, key: Option<impl Into<Vec<u8>>>) -> Self {
        if let Some(key) = key {
            self.from = key.into();
            self.from.push(0);
        }
        self
    }

    /// Reverses the scan, starting just below `key` if given.
    pub(super) fn backwards_from(mut self, key: Option<impl Into<Vec<u8>>>) -> Self {
        if let Some(key) = key {
            self.to = Some(key.into());
        }
        self.order = ScanOrder::NewestFirst;
        self
    }
}

impl View<super::SnapshotRows<'_>> {
    /// Calls `visit` for each row until `budget` is used up; `visit` returns the bytes to charge for the row. Returns
    /// true if rows remain.
    pub(super) fn scan(
        &self,
        scan: RangeScan,
        budget: &mut PageBudget,
        visit: impl FnMut(&[u8], &[u8]) -> Result<usize, ReadError>,
    ) -> Result<bool, ReadError> {
        self.0.raise_fault_if_corrupt(self.scan_rows(scan, budget, visit))
    }

    /// Returns an iterator that stands on the first row of `scan`.
    pub(super) fn open_rows(&self, scan: RangeScan) -> DBRawIterator<'_> {
        let generation = self.0.generation();
        let mut options = self.0.read_options();
        options.set_iterate_lower_bound(scan.from);
        if let Some(to) = scan.to {
            options.set_iterate_upper_bound(to);
        }
        let mut rows = generation
            .database()
            .raw_iterator_cf_opt(generation.column_family(scan.family), options);
        match scan.order {
            ScanOrder::OldestFirst => rows.seek_to_first(),
            ScanOrder::NewestFirst => rows.seek_to_last(),
        }
        rows
    }

    fn scan_rows(
        &self,
        scan: RangeScan,
        budget: &mut PageBudget,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<usize, ReadError>,
    ) -> Result<bool, ReadError> {
        let order = scan.order;
        let mut rows = self.open_rows(scan);
        while let Some((key, value)) = rows.item() {
            if budget.is_used_up() {
                return Ok(true);
            }
            budget.consume(visit(key, value)?);
            order.advance(&mut rows);
        }
        rows.status()?;
        Ok(false)
    }
}

impl SnapshotView<'_> {
    pub fn count_live_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<usize, ReadError> {
        let rows = self
            .0
            .list_row_keys(Family::State, &keys::live_values_prefix(namespace, ""), limit)?;
        Ok(rows.len())
    }

    /// Returns the deleted keys in `namespace`, scanning at most `limit` of the keys that have a `ConfigEntry` row.
    pub fn deleted_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, ReadError> {
        self.filter_entry_keys(namespace, limit, |entry| entry.live.is_none())
    }

    /// Returns the live keys in `namespace` that are marked final.
    pub(crate) fn final_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, ReadError> {
        let is_final = |entry: &ConfigEntry| entry.live.is_some() && entry.meta.is_final;
        let Some(earlier) = self.0.earlier_values() else {
            return self.filter_entry_keys(namespace, usize::MAX, is_final);
        };
        let stored = self.filter_entry_keys(namespace, usize::MAX, |entry| entry.meta.is_final)?;
        let mut found = Vec::new();
        for key in stored
            .iter()
            .chain(earlier.flipped_keys(namespace))
            .collect::<BTreeSet<_>>()
        {
            found.extend(self.entry(namespace, key)?.filter(is_final).map(|entry| entry.key));
        }
        Ok(found)
    }

    /// Returns false only if reading fewer than `limit` rows shows that [`Self::final_keys`] is empty.
    pub(crate) fn may_have_final_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<bool, ReadError> {
        let rows = self.filter_entry_keys(namespace, limit, |_| true)?.len();
        Ok(rows >= limit || (rows > 0 && !self.final_keys(namespace)?.is_empty()))
    }

    fn filter_entry_keys(
        &self,
        namespace: &NamespacePath,
        limit: usize,
        predicate: impl Fn(&ConfigEntry) -> bool,
    ) -> Result<Vec<ConfigKey>, ReadError> {
        let mut found = Vec::new();
        let scan = RangeScan::for_prefix(Family::State, keys::entries_prefix(namespace));
        self.scan(scan, &mut PageBudget::for_items(limit), |row_key, bytes| {
            let entry: ConfigEntry = decode_row(row_key, bytes)?;
            found.extend(predicate(&entry).then_some(entry.key));
            Ok(0)
        })?;
        Ok(found)
    }

    /// Passes each live version in `range` to `visit` in key order, until `budget` is used up. Returns the cursor to
    /// pass as `after` for the next page, or `None` on the last page.
    pub fn visit_live_versions(
        &self,
        range: LiveRange<'_>,
        budget: &mut PageBudget,
        mut visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, ReadError> {
        let earlier = self.0.earlier_values();
        if earlier.is_some_and(|earlier| earlier.keys(range.namespace).next().is_some()) {
            return self.visit_earlier_versions(range, budget, visit);
        }
        let LiveRange {
            namespace,
            prefix,
            after,
        } = range;
        let scan = RangeScan::for_prefix(Family::State, keys::live_values_prefix(namespace, prefix));
        let scan = scan.starting_after(after.map(|key| keys::live_value_key(namespace, key)));
        let mut last = None;
        let more = self.scan(scan, budget, |row_key, bytes| {
            let version = match decode_row(row_key, bytes)? {
                LiveRow::Inline(version) => *version,
                stored @ LiveRow::Stored(_) => {
                    self.resolve_live_row(namespace, &config_key_from_row(namespace, row_key)?, stored)?
                }
            };
            let value = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
            last = Some(version.key.clone());
            visit(version);
            Ok(bytes.len() + value)
        })?;
        Ok(last.filter(|_| more))
    }

    /// Returns a page of a key's versions numbered below `before`, newest first.
    pub fn list_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Page<Version, u64>, ReadError> {
        let scan = RangeScan::for_prefix(Family::History, keys::versions_prefix(namespace, key));
        let scan = scan.backwards_from(before.map(|number| keys::version_key(namespace, key, number)));
        let mut items: Vec<Version> = Vec::new();
        let more = self.scan(scan, &mut PageBudget::for_items(limit), |row_key, bytes| {
            items.push(decode_row(row_key, bytes)?);
            Ok(bytes.len())
        })?;
        let next = items.last().filter(|_| more).map(|version| version.number);
        Ok(Page { items, next })
    }

    /// Returns a page of the drafts in `namespace`, ordered by key.
    pub fn list_drafts(
        &self,
        namespace: &NamespacePath,
        after: Option<&ConfigKey>,
        limit: usize,
    ) -> Result<Page<Draft, ConfigKey>, ReadError> {
        let scan = RangeScan::for_prefix(Family::State, keys::drafts_prefix(namespace));
        let scan = scan.starting_after(after.map(|key| keys::draft_key(namespace, key)));
        let mut items: Vec<Draft> = Vec::new();
        let more = self.scan(scan, &mut PageBudget::for_items(limit), |row_key, bytes| {
            items.push(decode_row(row_key, bytes)?);
            Ok(bytes.len())
        })?;
        let next = items.last().filter(|_| more).map(|draft| draft.key.clone());
        Ok(Page { items, next })
    }

    /// Passes each unfinished webhook delivery to `visit`, in ID order. Not paged, so the time grows with their number.
    pub fn visit_deliveries(&self, mut visit: impl FnMut(Delivery)) -> Result<(), ReadError> {
        let scan = RangeScan::for_prefix(Family::State, vec![keys::DELIVERIES_PREFIX]);
        let mut budget = PageBudget {
            items: usize::MAX,
            bytes: usize::MAX,
        };
        self.scan(scan, &mut budget, |row_key, bytes| {
            visit(decode_row(row_key, bytes)?);
            Ok(bytes.len())
        })?;
        Ok(())
    }

    /// Returns a page of API keys by name, including expired and revoked ones. Filters before paging, so that the
    /// cursor never reveals a key that `filter` hides.
    pub fn list_api_keys(
        &self,
        after: Option<&str>,
        limit: usize,
        filter: impl Fn(&ApiKeyRecord) -> bool,
    ) -> Result<Page<ApiKeyRecord, String>, ReadError> {
        let scan = RangeScan::for_prefix(Family::State, vec![keys::API_KEYS_PREFIX])
            .starting_after(after.map(keys::api_key_row_key));
        let mut items: Vec<ApiKeyRecord> = Vec::new();
        let more = self.scan(scan, &mut PageBudget::for_items(usize::MAX), |row_key, bytes| {
            let key = decode_row(row_key, bytes)?;
            if !filter(&key) {
                return Ok(0);
            }
            items.push(key);
            Ok(if items.len() < limit { bytes.len() } else { PAGE_IS_FULL })
        })?;
        let next = items.last().filter(|_| more).map(|key| key.name.clone());
        Ok(Page { items, next })
    }

    pub fn list_stamp_keys(&self) -> Result<Vec<StampKey>, ReadError> {
        self.list_small_table(vec![keys::STAMP_KEYS_PREFIX])
    }

    /// Lists the records of the `ConfigSet`s of `namespace`, by name.
    pub fn list_managed_keys(&self, namespace: &NamespacePath) -> Result<Vec<ManagedKeys>, ReadError> {
        self.list_small_table(keys::managed_keys_prefix(namespace))
    }

    fn list_small_table<R: StateRecord>(&self, prefix: impl Into<Vec<u8>>) -> Result<Vec<R>, ReadError> {
        let mut found = Vec::new();
        let scan = RangeScan::for_prefix(Family::State, prefix);
        self.scan(scan, &mut PageBudget::for_items(usize::MAX), |key, bytes| {
            found.push(decode_row(key, bytes)?);
            Ok(0)
        })?;
        Ok(found)
    }
}
