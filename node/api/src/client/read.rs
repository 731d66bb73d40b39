//! Client methods that read, list and long-poll published values.

mod formatted;
mod views;

use std::time::Duration;

use confman_core::entry::EntryMeta;
use confman_core::ids::{ConfigKey, NamespacePath};
use reqwest::{Response, StatusCode};
use serde::de::DeserializeOwned;

use super::public::{not_found_as_none, required_header, resource_path};
use super::query::Query;
use super::transport::{INDEX_HEADER, RequestKind, TimeoutMode, read_json};
use super::{Client, ClientError};
use crate::config::{ConfigValueView, KeyView};
use crate::listing::{Page, Paging};
use crate::target::key_path;

pub use formatted::FormattedValue;
pub use views::RequestFilter;

/// The result of a long poll.
#[derive(Clone, Debug)]
pub struct LongPollResult<T> {
    /// Log index of the response. Pass it to the next long poll.
    pub index: u64,
    /// The state of the polled resource.
    pub change: LongPollChange<T>,
}

/// How the resource of a long poll has changed.
#[derive(Clone, Debug)]
pub enum LongPollChange<T> {
    /// Nothing changed before the wait expired.
    Unchanged,
    /// The resource changed, and this is its new state.
    Found(T),
    /// The resource does not exist, or the caller may not read it.
    Missing,
}

/// Selects the keys to list. The default is all of the namespace's own keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyFilter {
    /// Only keys that start with this prefix.
    pub prefix: Option<String>,
    /// Include the keys of the descendant namespaces that the caller may read.
    pub recursive: bool,
}

impl KeyFilter {
    fn add_to_query(&self, query: Query) -> Query {
        let Self { prefix, recursive } = self;
        query.with("prefix", prefix.as_ref()).with_flag("recursive", *recursive)
    }
}

impl Client {
    /// Reads the live value of a key. Returns `None` if it does not exist or the caller may not read it.
    pub async fn get_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<ConfigValueView>, ClientError> {
        let path = value_path(namespace, key);
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// Reads a retained version of a key. Returns `None` if the version does not exist, has expired or is a deletion.
    pub async fn get_value_at_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        version: u64,
    ) -> Result<Option<ConfigValueView>, ClientError> {
        let query = self.read_query().with("version", Some(version));
        not_found_as_none(self.get(query.into_path(&value_path(namespace, key))).await)
    }

    /// Reads a key's metadata. Returns `None` if the key never existed or the caller may not read it.
    pub async fn get_metadata(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<EntryMeta>, ClientError> {
        let path = format!("{}:meta", value_path(namespace, key));
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// Long-polls for up to `wait` (1 ms to 60 s) until the key's live value has changed after the log index `index`.
    /// With index 0 it returns immediately.
    pub async fn wait_for_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        index: u64,
        wait: Duration,
    ) -> Result<LongPollResult<ConfigValueView>, ClientError> {
        self.long_poll(value_path(namespace, key), self.read_query(), index, wait)
            .await
    }

    /// Long-polls like [`Self::wait_for_value`] until any key of the namespace changes, then returns the first page of
    /// keys.
    pub async fn wait_for_keys(
        &self,
        namespace: &NamespacePath,
        filter: &KeyFilter,
        index: u64,
        wait: Duration,
    ) -> Result<LongPollResult<Page<KeyView>>, ClientError> {
        let query = filter.add_to_query(self.read_query());
        self.long_poll(resource_path("config", namespace), query, index, wait)
            .await
    }

    async fn long_poll<T: DeserializeOwned>(
        &self,
        path: String,
        query: Query,
        index: u64,
        wait: Duration,
    ) -> Result<LongPollResult<T>, ClientError> {
        let query = query
            .with("wait", Some(format!("{}ms", wait.as_millis())))
            .with("index", Some(index));
        let mut request = self.read_request(query.into_path(&path));
        request.timeout_mode = TimeoutMode::LongPoll(wait);
        request.is_expected_error =
            |response| response.status() == StatusCode::NOT_FOUND && response_index(response).is_ok();
        let response = self.transport.send(&request).await?;
        let index = response_index(&response)?;
        let change = match response.status() {
            StatusCode::NOT_MODIFIED => LongPollChange::Unchanged,
            StatusCode::NOT_FOUND => LongPollChange::Missing,
            _ => LongPollChange::Found(read_json(response, RequestKind::Read).await?),
        };
        Ok(LongPollResult { index, change })
    }

    /// Lists one page of a namespace's keys.
    pub async fn list_keys(
        &self,
        namespace: &NamespacePath,
        filter: &KeyFilter,
        paging: &Paging,
    ) -> Result<Page<KeyView>, ClientError> {
        let query = filter.add_to_query(self.read_query()).with_paging(paging);
        self.get(query.into_path(&resource_path("config", namespace))).await
    }

    /// Lists one page of a namespace's keys with their values. Pages are also limited in bytes.
    pub async fn list_values(
        &self,
        namespace: &NamespacePath,
        filter: &KeyFilter,
        paging: &Paging,
    ) -> Result<Page<ConfigValueView>, ClientError> {
        let query = filter
            .add_to_query(self.read_query())
            .with_flag("values", true)
            .with_paging(paging);
        self.get(query.into_path(&resource_path("config", namespace))).await
    }
}

/// Parses the `Confman-Index` header: the log index that the response reflects.
fn response_index(response: &Response) -> Result<u64, ClientError> {
    required_header(response, INDEX_HEADER, |index| index.parse().ok())
}

fn value_path(namespace: &NamespacePath, key: &ConfigKey) -> String {
    format!("/api/v1/config{}", key_path(namespace, key))
}
