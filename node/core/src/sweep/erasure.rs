//! Decides which stored values and texts are copies of what an erasure is for.
//!
//! An erasure removes something from the history for good, such as a password that was published by mistake. It knows
//! values and texts by their digests, and finds their copies in every row: versions, requests, drafts, comments and
//! audit events. It can also name a place, which is one `Part` of one row, such as the reason of a request. A copy
//! stays if it is outside the erasure's subtree or still in use.

use std::collections::BTreeMap;

use super::{Row, Table, Usage, covers};
use crate::erasure::{ErasedText, Erasure, ErasureTarget, Part, text_digest};
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::state::StateView;
use crate::value::ConfigValue;

/// Anything shorter, such as `true` or `ok`, is a copy only under the same key or in the same request.
const MIN_DISTINCTIVE_BYTES: usize = 8;

/// What an erasure has found in one row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Erased {
    /// The row's namespace; `None` if it has no copy.
    pub namespace: Option<NamespacePath>,
    pub is_changed: bool,
    pub is_outside: bool,
    /// Why a copy in the row stays.
    pub kept: Option<String>,
}

impl Erasure {
    /// The tables that may have copies.
    pub fn tables(&self) -> Vec<Table> {
        if self.targets.iter().any(ErasureTarget::is_place) {
            return Table::ALL.to_vec();
        }
        let mut tables = Vec::new();
        tables.extend(Table::WITH_VALUES.into_iter().filter(|_| !self.values.is_empty()));
        for table in Table::WITH_TEXTS.into_iter().filter(|_| !self.texts.is_empty()) {
            if !tables.contains(&table) {
                tables.push(table);
            }
        }
        tables
    }

    /// Erases the copies in `row` if it belongs to the subtree `scope`. Texts are replaced by `marker`.
    pub fn erase<V: StateView>(
        &self,
        usage: &mut Usage<'_, V>,
        scope: &NamespacePath,
        row: &mut Row,
        marker: &str,
    ) -> Result<Erased, V::Error> {
        let named = self.named_parts(row);
        let mut texts = self.find_texts(usage.view, row, &named)?;
        let is_wanted =
            |part: &Part, key: &ConfigKey, value: &ConfigValue| named.contains(part) || self.is_copy(key, value);
        let has_value = (row.value_parts().iter()).any(|(part, key, value)| is_wanted(part, key, value));
        let namespace = (has_value || !texts.is_empty()).then(|| row.namespace(usage.view));
        let Some(namespace) = namespace.transpose()?.flatten() else {
            return Ok(Erased::default());
        };

        let mut erased = Erased {
            namespace: Some(namespace.clone()),
            ..Erased::default()
        };
        if !covers(usage.view, scope, &namespace)? {
            erased.is_outside = true;
            erased.kept = Some(format!(
                "an erasure within {scope} does not reach it; erase it within {namespace} or /"
            ));
            return Ok(erased);
        }

        for (part, key, value) in row.value_parts() {
            if !is_wanted(&part, &key, value) {
                continue;
            }
            if let Some(reason) = usage.find(&namespace, &key, value.digest())? {
                erased.kept = Some(reason);
            } else {
                value.erase();
                erased.is_changed = true;
            }
        }

        // A description that is still in use is kept, like a value that is.
        if texts.keys().any(|(part, _)| part.is_in_settings()) {
            let in_use = row.descriptions_in_use(usage.view)?;
            texts.retain(|(part, text), _| {
                let reason = in_use.get(text).filter(|_| part.is_in_settings());
                if reason.is_some() {
                    erased.kept = reason.cloned();
                }
                reason.is_none()
            });
        }

        row.edit_texts(usage.view, &mut |part, text| {
            if let Some(start) = texts.get(&(part, text.clone())) {
                text.replace_range(*start.., marker);
                erased.is_changed = true;
            }
        })?;
        Ok(erased)
    }

    /// Finds the texts of `row` that are `named` or have a copy, each with the offset from which it is to be erased.
    fn find_texts<V: StateView>(
        &self,
        view: &V,
        row: &mut Row,
        named: &[Part],
    ) -> Result<BTreeMap<(Part, String), usize>, V::Error> {
        let mut found = BTreeMap::new();
        for (part, text) in row.texts(view)? {
            let named_end = named.contains(&part).then(|| row.erasable_end(&part, &text)).flatten();
            let named_start = named_end.map(|end| text.len() - end.len());
            // Descriptions belong to a key or a namespace, whichever request has carried them.
            let request_id = row.request_id().filter(|_| !part.is_in_settings());
            if let Some(start) = named_start.or_else(|| self.find_text(&text, request_id)) {
                found.insert((part, text), start);
            }
        }
        Ok(found)
    }

    /// The parts of `row` that the targets name as places.
    fn named_parts(&self, row: &Row) -> Vec<Part> {
        let id = row.id();
        let mut parts = Vec::new();
        for target in &self.targets {
            if let ErasureTarget::Place { row: named, part } = target
                && *named == id
            {
                parts.push(part.clone());
            }
        }
        parts
    }

    fn is_copy(&self, key: &ConfigKey, value: &ConfigValue) -> bool {
        let is_distinctive = value.canonical_bytes().len() >= MIN_DISTINCTIVE_BYTES;
        let places = self.values.get(&value.digest());
        places.is_some_and(|places| is_distinctive || places.iter().any(|(_, known)| known == key))
    }

    /// Returns where a copy starts in `text`. The nodes quote a text only at the end of their own, after a colon.
    fn find_text(&self, text: &str, request_id: Option<&RequestId>) -> Option<usize> {
        if self.texts.is_empty() {
            return None;
        }
        let quotes = text.match_indices(": ").map(|(at, separator)| at + separator.len());
        std::iter::once(0).chain(quotes).find(|start| {
            let rest = text.get(*start..).unwrap_or_default();
            let (digest, is_distinctive) = (text_digest(rest), rest.len() >= MIN_DISTINCTIVE_BYTES);
            let is_copy = |it: &ErasedText| is_distinctive || it.request_id.as_ref() == request_id;
            self.texts.iter().any(|it| it.digest == digest && is_copy(it))
        })
    }
}
