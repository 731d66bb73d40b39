//! Client methods for the activity feed, for search, and for what is going on now.

use confman_core::ids::{NamespacePath, Timestamp};

use super::public::resource_path;
use super::{Client, ClientError};
use crate::activity::ActivityView;
use crate::delivery::NowView;
use crate::listing::{Page, Paging};
use crate::search::SearchMatch;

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
        let query = self.read_query().with("from", from).with("to", to).with_paging(paging);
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
