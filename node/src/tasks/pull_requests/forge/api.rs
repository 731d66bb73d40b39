//! Reads the JSON endpoints below one repository, with conditional requests and pagination.

use std::marker::PhantomData;
use std::sync::Arc;

use confman_core::review_rules::PullRequestSource;
use http::HeaderMap;
use http::header::{ETAG, LINK};
use reqwest::Url;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cache::Cache;
use super::client::{Client, header_text};
use super::conventions::Conventions;
use super::credentials::Credentials;
use super::model::{ObjectId, Refs};
use crate::tasks::pull_requests::error::{CheckError, Result};

/// The most pages that are read of one list.
pub(super) const MAX_PAGES: usize = 30;

type Query<'a> = &'a [(&'a str, &'a str)];

pub(super) struct Api<'a> {
    client: Arc<Client>,
    credentials: Credentials,
    source: &'a PullRequestSource,
    /// Keeps the cached answers apart when the repository's name changes hands.
    pub(super) repository_id: u64,
    cache: &'a Cache,
}

#[derive(Serialize, Deserialize)]
struct Reply<T> {
    body: T,
    etag: Option<String>,
    /// The query of the next page's URL.
    next: Option<String>,
    /// Gitea's count of the items on all pages.
    total: Option<usize>,
}

impl<'a> Api<'a> {
    pub(super) const fn new(
        client: Arc<Client>,
        credentials: Credentials,
        source: &'a PullRequestSource,
        cache: &'a Cache,
    ) -> Self {
        Self {
            client,
            credentials,
            source,
            repository_id: source.repository_id,
            cache,
        }
    }

    pub(super) fn conventions(&self) -> &'static Conventions {
        self.client.conventions
    }

    /// Resolves `refs/NAME`. The endpoints that take a short name would also accept a tag.
    pub(super) async fn resolve(&self, name: &str) -> Result<ObjectId> {
        let path = format!("{}/{name}", self.conventions().ref_path);
        let refs: Refs = self.get(&path, &[]).await?;
        refs.find(&format!("refs/{name}")).ok_or(CheckError::NotFound)
    }

    /// Reads something that may change. GitHub does not count a conditional request that finds no change.
    pub(super) async fn get<T: Serialize + DeserializeOwned>(&self, path: &str, query: Query<'_>) -> Result<T> {
        Ok(self.revalidate(self.url(path, query)).await?.body)
    }

    /// Reads something without keeping the response.
    pub(super) async fn get_once<T: DeserializeOwned>(&self, path: &str, query: Query<'_>) -> Result<T> {
        Ok(self.fetch(self.url(path, query), None).await?.body)
    }

    /// Runs `compute` unless its result, which must never change, is cached under `key`.
    pub(super) async fn memoize<T: Serialize + DeserializeOwned>(
        &self,
        key: &str,
        compute: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        if let Some(value) = self.recall(key) {
            return Ok(value);
        }
        let value = Box::pin(compute).await?;
        self.remember(key, &value);
        Ok(value)
    }

    pub(super) fn recall<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        self.cache.get(&self.cache_key(key))
    }

    pub(super) fn remember(&self, key: &str, value: &impl Serialize) {
        self.cache.insert(self.cache_key(key), value);
    }

    fn cache_key(&self, key: &str) -> String {
        format!("{} {} {key}", self.repository_id, self.url("", &[]))
    }

    /// Starts a list, with pages of `size` items or the forge's maximum.
    pub(super) fn pages<T>(&self, path: &str, query: Query<'_>, size: usize) -> Pages<'_, T> {
        let conventions = self.conventions();
        let (parameter, size) = (conventions.page_size_parameter, size.min(conventions.max_page_size));
        let url = self.url(path, &[query, &[(parameter, &size.to_string())]].concat());
        Pages {
            api: self,
            next: Some(if conventions.needs_page_number {
                with_page(&url, 1)
            } else {
                url.clone()
            }),
            url,
            count: 0,
            largest: 1,
            item: PhantomData,
        }
    }

    /// Reads a whole list.
    pub(super) async fn list<T: Serialize + DeserializeOwned>(&self, path: &str, query: Query<'_>) -> Result<Vec<T>> {
        let (mut pages, mut items) = (self.pages(path, query, usize::MAX), Vec::new());
        while let Some(page) = pages.next().await? {
            items.extend(page);
        }
        Ok(items)
    }

    /// A path that starts with `/` is outside the repository.
    fn url(&self, path: &str, query: Query<'_>) -> Url {
        let below_repository = format!("repos/{}/{path}", self.source.repository);
        let mut url = self.client.url(path.strip_prefix('/').unwrap_or(&below_repository));
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        url
    }

    async fn revalidate<T: Serialize + DeserializeOwned>(&self, url: Url) -> Result<Reply<T>> {
        let key = format!("{} {url}", self.repository_id);
        let reply = self.fetch(url, self.cache.get(&key)).await?;
        if reply.etag.is_some() {
            self.cache.insert(key, &reply);
        }
        Ok(reply)
    }

    async fn fetch<T: DeserializeOwned>(&self, url: Url, cached: Option<Reply<T>>) -> Result<Reply<T>> {
        let etag = cached.as_ref().and_then(|reply| reply.etag.clone());
        let response = Box::pin(self.client.get(url, &self.credentials, etag.as_deref())).await?;
        let invalid = || CheckError::unavailable("sent an unexpected response; check its type and url");
        let Some((headers, body)) = response else {
            return cached.ok_or_else(invalid);
        };
        Ok(Reply {
            body: serde_json::from_slice(&body).map_err(|_| invalid())?,
            etag: header_text(&headers, ETAG.as_str()).map(str::to_owned),
            next: next_query(&headers),
            total: header_text(&headers, "x-total-count").and_then(|total| total.parse().ok()),
        })
    }
}

pub(in crate::tasks::pull_requests) struct Pages<'a, T> {
    api: &'a Api<'a>,
    /// Without a page number or cursor.
    url: Url,
    next: Option<Url>,
    count: usize,
    /// A lower bound of the page size, which a Gitea administrator can reduce.
    largest: usize,
    item: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> Pages<'_, T> {
    pub(in crate::tasks::pull_requests) const fn has_next(&self) -> bool {
        self.next.is_some()
    }

    pub(in crate::tasks::pull_requests) const fn pages_read(&self) -> usize {
        self.count
    }

    /// Whether there is a next page within the limit.
    pub(super) const fn can_continue(&self) -> bool {
        self.has_next() && self.count < MAX_PAGES
    }

    pub(in crate::tasks::pull_requests) async fn next(&mut self) -> Result<Option<Vec<T>>> {
        let Some(url) = self.next.take() else { return Ok(None) };
        if self.count == MAX_PAGES {
            let reason = format!("a list on the forge has more than {MAX_PAGES} pages");
            return Err(CheckError::NotCovered(reason));
        }
        let reply: Reply<Option<Vec<T>>> = match self.api.revalidate(url).await {
            Err(CheckError::NotFound) if self.count > 0 => Err(CheckError::unavailable("sent a truncated list")),
            reply => reply,
        }?;
        let items = reply.body.unwrap_or_default();
        (self.count, self.largest) = (self.count + 1, self.largest.max(items.len()));
        if let Some(query) = reply.next {
            self.next.insert(self.url.clone()).set_query(Some(&query));
        } else if reply.total.is_some_and(|total| self.count * self.largest < total) {
            // Gitea's reviews have no links, and their total includes drafts that it leaves out of the pages.
            self.next = Some(with_page(&self.url, self.count + 1));
        }
        Ok(Some(items))
    }
}

fn with_page(url: &Url, page: usize) -> Url {
    let mut url = url.clone();
    url.query_pairs_mut().append_pair("page", &page.to_string());
    url
}

/// Takes only the query from the link to the next page, so that credentials never go anywhere else. The rest often
/// differs from the request's URL: Gitea uses its `ROOT_URL`, and GitHub the repository's ID.
fn next_query(headers: &HeaderMap) -> Option<String> {
    let values = headers.get_all(LINK).iter().filter_map(|value| value.to_str().ok());
    let mut links = values
        .flat_map(|value| value.split('<'))
        .filter_map(|link| link.split_once('>'));
    let (url, _) = links.find(|(_, parameters)| parameters.replace('"', "").contains("rel=next"))?;
    Some(url.split_once('?').map_or("", |(_, query)| query).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_link_yields_only_its_query() {
        for (link, expected) in [
            (
                r#"<https://a.example/x?page=1>; rel="prev", <https://a.example/x?page=3>; rel="next""#,
                Some("page=3"),
            ),
            (
                r#"<http://b.example/y?ref=a,b&after=c>; rel="next",<http://b.example/y>; rel="last""#,
                Some("ref=a,b&after=c"),
            ),
            (r#"<https://a.example/x?rel=next>; rel="first""#, None),
        ] {
            let headers = HeaderMap::from_iter([(LINK, http::HeaderValue::from_static(link))]);
            assert_eq!(next_query(&headers).as_deref(), expected, "{link}");
        }
    }
}
