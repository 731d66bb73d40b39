//! Published values: read, waited for, listed.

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

/// What came of waiting for a change.
#[derive(Clone, Debug)]
pub struct LongPollResult<T> {
    /// Log index of the answer: wait for what comes after it.
    pub index: u64,
    /// What has changed.
    pub change: LongPollChange<T>,
}

/// How what was waited for has changed.
#[derive(Clone, Debug)]
pub enum LongPollChange<T> {
    /// Not at all.
    Unchanged,
    /// To this.
    Found(T),
    /// It is not there (any more), or may not be seen.
    Missing,
}

/// Which keys of a namespace are listed; the default is all of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyFilter {
    /// Only keys that begin with this.
    pub prefix: Option<String>,
    /// Also those of the namespaces below that the caller may read.
    pub recursive: bool,
}

impl KeyFilter {
    fn add_to_query(&self, query: Query) -> Query {
        let Self { prefix, recursive } = self;
        query.with("prefix", prefix.as_ref()).flag("recursive", *recursive)
    }
}

impl Client {
    /// The live value of a key; none when there is none (or it may not be seen).
    pub async fn value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<ConfigValueView>, ClientError> {
        let path = value_path(namespace, key);
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// A retained version of a key; none when there is none (any more), or it has no value.
    pub async fn value_of_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        version: u64,
    ) -> Result<Option<ConfigValueView>, ClientError> {
        let query = self.read_query().with("version", Some(version));
        not_found_as_none(self.get(query.into_path(&value_path(namespace, key))).await)
    }

    /// What is said about a key beside its value; none when there never was such a key (or it may not be seen).
    pub async fn metadata(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<EntryMeta>, ClientError> {
        let path = format!("{}:meta", value_path(namespace, key));
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// Waits up to `wait` (1 ms to 60 s) until the live value of a key has changed after the log index `index`; a first
    /// wait after index 0 is answered at once.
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

    /// Likewise, until a key of a namespace has changed. A change answers the first page of its keys.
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
        request.is_expected = |response| response.status() == StatusCode::NOT_FOUND && response_index(response).is_ok();
        let response = self.transport.send(&request).await?;
        let index = response_index(&response)?;
        let change = match response.status() {
            StatusCode::NOT_MODIFIED => LongPollChange::Unchanged,
            StatusCode::NOT_FOUND => LongPollChange::Missing,
            _ => LongPollChange::Found(read_json(response, RequestKind::Read).await?),
        };
        Ok(LongPollResult { index, change })
    }

    /// One page of the keys of a namespace.
    pub async fn keys(
        &self,
        namespace: &NamespacePath,
        filter: &KeyFilter,
        paging: &Paging,
    ) -> Result<Page<KeyView>, ClientError> {
        let query = filter.add_to_query(self.read_query()).page(paging);
        self.get(query.into_path(&resource_path("config", namespace))).await
    }

    /// One page of the keys of a namespace with their values. A page is bounded by bytes, too.
    pub async fn values(
        &self,
        namespace: &NamespacePath,
        filter: &KeyFilter,
        paging: &Paging,
    ) -> Result<Page<ConfigValueView>, ClientError> {
        let query = filter.add_to_query(self.read_query()).flag("values", true).page(paging);
        self.get(query.into_path(&resource_path("config", namespace))).await
    }
}

/// Log index that an answer has seen.
fn response_index(response: &Response) -> Result<u64, ClientError> {
    required_header(response, INDEX_HEADER, |index| index.parse().ok())
}

fn value_path(namespace: &NamespacePath, key: &ConfigKey) -> String {
    format!("/api/v1/config{}", key_path(namespace, key))
}
