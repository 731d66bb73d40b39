//! Reads whole tables page by page, for sweeps.

use confman_core::sweep::{Row, Table};

use super::SnapshotView;
use super::listing::{Page, PageBudget, RangeScan};
use crate::generation::{ReadError, decode_row};
use crate::keys::{self, Family};
use crate::shared_changes::SharedChanges;

impl SnapshotView<'_> {
    /// Returns the rows of `table` that follow the cursor `after`.
    pub fn list_rows(
        &self,
        table: Table,
        after: Option<Vec<u8>>,
        mut budget: PageBudget,
    ) -> Result<Page<Row, Vec<u8>>, ReadError> {
        let prefix = vec![keys::table_prefix(table)];
        let range = RangeScan::for_prefix(Family::for_key(&prefix), prefix).starting_after(after);
        let (mut items, mut last) = (Vec::new(), Vec::new());
        let mut shared_changes = SharedChanges::default();
        let has_more = self.scan(range, &mut budget, |key, bytes| {
            items.push(match table {
                Table::Versions => Row::Version(Box::new(decode_row(key, bytes)?)),
                Table::Requests => Row::Request(Box::new(decode_row(key, bytes)?)),
                Table::Drafts => Row::Draft(Box::new(decode_row(key, bytes)?)),
                Table::Comments => Row::Comment(Box::new(decode_row(key, bytes)?)),
                Table::Audit => Row::Event(Box::new(decode_row(key, bytes)?)),
                Table::Settings => Row::Settings(Box::new(decode_row(key, bytes)?)),
                Table::Namespaces => Row::Namespace(Box::new(shared_changes.complete(self, decode_row(key, bytes)?)?)),
                Table::Idempotency => Row::Idempotency(Box::new(decode_row(key, bytes)?)),
            });
            key.clone_into(&mut last);
            Ok(bytes.len())
        })?;
        Ok(Page {
            items,
            next: has_more.then_some(last),
        })
    }
}
