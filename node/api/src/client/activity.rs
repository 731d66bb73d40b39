//! Client methods for the activity feed, for search, and for what is going on now.

use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};

use super::public::resource_path;
use super::{Client, ClientError};
use crate::activity::ActivityView;
use crate::delivery::NowView;
use crate::listing::{Page, Paging};
use crate::search::SearchMatch;

/// Selects changes of the activity feed. The default selects all.
#[derive(Clone, Debug, Default)]
pub struct ActivityFilter {
    /// The earliest time, inclusive.
    pub from: Option<Timestamp>,
    /// The latest time, exclusive.
    pub to: Option<Timestamp>,
    /// Only the changes of keys with this name.
    pub key: Option<ConfigKey>,
    /// Only the changes of this author: a subject, or only its name.
    pub author: Option<String>,
}

impl Client {
    /// Returns the rollouts, failures, freezes and temporary values that the caller may see, and what waits for them.
    pub async fn now(&self) -> Result<NowView, ClientError> {
        self.get(self.read_query().into_path("/api/v1/now")).await
    }

    /// Returns one page of the changes in a subtree, newest first. `from` is inclusive and `to` exclusive. An empty
    /// page is not necessarily the last.
    pub async fn list_activity(
        &self,
        namespace: &NamespacePath,
        from: Option<Timestamp>,
        to: Option<Timestamp>,
        paging: &Paging,
    ) -> Result<Page<ActivityView>, ClientError> {
        let filter = ActivityFilter {
            from,
            to,
            ..ActivityFilter::default()
        };
        self.list_filtered_activity(namespace, &filter, paging).await
    }

    /// Like [`Self::list_activity`], for the changes that match `filter`.
    pub async fn list_filtered_activity(
        &self,
        namespace: &NamespacePath,
        filter: &ActivityFilter,
        paging: &Paging,
    ) -> Result<Page<ActivityView>, ClientError> {
        let query = self
            .read_query()
            .with("from", filter.from)
            .with("to", filter.to)
            .with("key", filter.key.as_ref())
            .with("author", filter.author.as_ref())
            .with_paging(paging);
        self.get(query.into_path(&resource_path("activity", namespace))).await
    }

    /// Returns one page of the live keys in a subtree whose name or value contains `text`, ignoring case. An empty page
    /// is not necessarily the last.
    pub async fn search(
        &self,
        namespace: &NamespacePath,
        text: &str,
        paging: &Paging,
    ) -> Result<Page<SearchMatch>, ClientError> {
        let query = self.read_query().with("q", Some(text)).with_paging(paging);
        self.get(query.into_path(&resource_path("search", namespace))).await
    }
}
