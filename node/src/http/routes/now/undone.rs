//! Lists what the operator has undone lately. An undone change leaves its rollout, so only the audit log still has it.
//!
//! This is one part of the Now view, the overview of what currently needs attention. The `Collector` gathers that view
//! in `found`, from the `subtrees` that the caller may read.

use std::collections::BTreeMap;
use std::ops::Bound;

use confman_api::delivery::{NowItem, NowKind};
use confman_api::names::object_name;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_core::state::StateView as _;
use confman_store::{AuditRange, FilterAction, ReadError, ScanOrder};

use super::{Collector, MAX_KEYS, new_item};
use crate::time::now;

const LISTED_FOR_MILLIS: i64 = 60 * 60 * 1000;
/// How many of the latest events are searched in each of the caller's subtrees.
const MAX_EVENTS: usize = 2000;
/// The same for all of them together.
const MAX_TOTAL_EVENTS: usize = 5 * MAX_EVENTS;

impl Collector<'_, '_> {
    pub(super) fn add_automatic_undos(&mut self) -> Result<(), ReadError> {
        let (mut events_left, mut by_entry) = (MAX_TOTAL_EVENTS, BTreeMap::new());
        for root in self.subtrees.roots() {
            let is_complete = events_left > 0 && self.find_automatic_undos(root, &mut events_left, &mut by_entry)?;
            self.found.truncated |= !is_complete;
        }

        for mut item in self.limit(by_entry.into_values().rev().collect()) {
            if let Some(id) = &item.request
                && let Some(request) = self.view.request(id)?
            {
                item.request_name = object_name(&request);
                item.who = Some(request.requested_by);
            }
            self.found.undone.push(item);
        }
        Ok(())
    }

    /// Adds one item for each log entry to `items`. Returns false if `root` has too many recent events to search them all.
    fn find_automatic_undos(
        &self,
        root: &NamespacePath,
        events_left: &mut usize,
        items: &mut BTreeMap<u64, NowItem>,
    ) -> Result<bool, ReadError> {
        // `walk` bounds the scan. `limit` has no effect, because the filter below collects the events itself and keeps
        // none for the page.
        let range = AuditRange {
            from: Bound::Unbounded,
            to: Bound::Unbounded,
            order: ScanOrder::NewestFirst,
            limit: 1,
            walk: MAX_EVENTS.min(*events_left),
        };
        let oldest = now().as_millis() - LISTED_FOR_MILLIS;
        // Root admins can reset a log time that has run ahead. `corrected` caps the times from before such a reset.
        let resets = self.view.time_resets();
        // The events that `root` inherits are not listed, but an old one ends the search too.
        let page = self.view.audit_events_with_inherited(root, range, |event| {
            if resets.corrected(event.position.index, event.time).as_millis() < oldest {
                return FilterAction::End;
            }
            *events_left -= 1;
            // An automatic undo writes one such event for each key, so the events of one log entry share an item.
            if event.action == AuditAction::ConfigRolledBack
                && event.actor.principal == Principal::operator()
                && !root.is_below(&event.resource.namespace)
                && self.may_read(&event.resource.namespace)
                && let Some(key) = &event.resource.key
            {
                let item = items.entry(event.position.index).or_insert_with(|| describe(event));
                item.keys.insert(0, key.clone());
                item.keys.truncate(MAX_KEYS);
            }
            FilterAction::PassOver
        })?;
        // `next` is set only if the scan ran out of `walk` before it reached an old event or the start of the log.
        Ok(page.next.is_none())
    }
}

fn describe(undo: &AuditEvent) -> NowItem {
    let cause = undo.comment.as_deref().unwrap_or("its rollout failed");
    NowItem {
        request: undo.workflow.as_ref().map(|workflow| workflow.request_id.clone()),
        message: format!("undone by the operator: {cause}"),
        since: Some(undo.time),
        ..new_item(NowKind::Failure, &undo.resource.namespace)
    }
}
