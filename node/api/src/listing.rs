//! Cursor-based pagination, shared by all list routes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// One page of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Page<T> {
    /// The items of this page.
    pub items: Vec<T>,
    /// How to fetch the next page.
    pub pagination: Pagination,
}

impl<T> Page<T> {
    /// Creates a page of at most `limit` items. `next_cursor` is `Some` if more items follow.
    pub fn new(items: Vec<T>, limit: usize, next_cursor: Option<String>) -> Self {
        Self {
            items,
            pagination: Pagination {
                limit,
                has_more: next_cursor.is_some(),
                next_cursor,
            },
        }
    }

    /// Returns the parameters for the next page, with the same limit, or `None` if this is the last page.
    pub fn next_page(&self) -> Option<Paging> {
        let cursor = self.pagination.next_cursor.clone()?;
        Some(Paging {
            limit: Some(self.pagination.limit),
            cursor: Some(cursor),
        })
    }
}

/// Selects a page of a list. The default is the first page, with the node's default size.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Paging {
    /// Maximum number of items, from 1 to the `page` limit (1000). `None` uses the default page size (100).
    pub limit: Option<usize>,
    /// `nextCursor` of the previous page. The rest of the query must be unchanged.
    pub cursor: Option<String>,
}

/// How to get the next page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pagination {
    /// The requested maximum number of items per page.
    pub limit: usize,
    /// Whether there is a next page.
    pub has_more: bool,
    /// Opaque cursor of the next page: pass it as `cursor`, with the rest of the query unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}
