//! Reads whole tables for an admin's request, one page at a time, so that other requests do not wait.

use confman_api::problem::Problem;
use confman_core::sweep::{Row, Table};
use confman_store::SnapshotView;

use crate::http::App;
use crate::http::extract::context::storage_problem;
use crate::tasks::sweep::read_page;
use crate::validate::ValidationError;

/// Calls `visit` with `result` for each page of `tables`, and returns `result`.
pub(super) async fn fold<T: Send + 'static>(
    app: &App,
    tables: &[Table],
    mut result: T,
    visit: fn(&SnapshotView<'_>, Vec<Row>, &mut T) -> Result<(), ValidationError>,
) -> Result<T, Problem> {
    for table in tables {
        let mut after = None;
        loop {
            let _permit = app.audit_permits.acquire().await;
            let read = move |view: &SnapshotView<'_>, rows| visit(view, rows, &mut result).map(|()| result);
            let page = read_page(app.reader.state(), (*table, after), read).await;
            (result, after) = page.map_err(|error| storage_problem(&error))?;
            if after.is_none() {
                break;
            }
        }
    }
    Ok(result)
}
