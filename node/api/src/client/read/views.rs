//! Client methods that read effective views, key history, drafts and publish requests.

use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::principal::Principal;
use confman_core::publish_request::RequestState;
use serde_json::value::RawValue;

use crate::client::public::{not_found_as_none, resource_path};
use crate::client::query::Query;
use crate::client::{Client, ClientError};
use crate::draft::DraftView;
use crate::effective::EffectiveValueView;
use crate::history::{VersionDiffView, VersionView};
use crate::listing::{Page, Paging};
use crate::publish_request::{PublishRequestItem, PublishRequestView};
use crate::target::{DIFF_SUFFIX, key_path, suffixed_path};

/// Selects the publish requests to list. The default is all that the caller may read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestFilter {
    /// Only requests in this namespace and its descendants.
    pub namespace: Option<NamespacePath>,
    /// Only requests in this state.
    pub state: Option<RequestState>,
    /// Only requests that this principal submitted.
    pub submitter: Option<Principal>,
    /// Only requests that the caller can approve or publish now.
    pub waiting_for_me: bool,
}

impl RequestFilter {
    fn add_to_query(&self, query: Query) -> Query {
        let Self {
            namespace,
            state,
            submitter,
            waiting_for_me,
        } = self;
        query
            .with("namespace", namespace.as_ref())
            .with("state", *state)
            .with("submitter", submitter.as_ref())
            .with("waiting-for", waiting_for_me.then_some("me"))
    }
}

impl Client {
    /// Lists one page of a namespace's effective view: its own and inherited values. Fails with 403 at a secret that
    /// the caller may not read.
    pub async fn list_effective_values(
        &self,
        namespace: &NamespacePath,
        paging: &Paging,
    ) -> Result<Page<EffectiveValueView>, ClientError> {
        let query = self.read_query().with_paging(paging);
        self.get(query.into_path(&resource_path("effective", namespace))).await
    }

    /// Like [`Self::list_effective_values`], but each `sensitive` value is `null`, so it needs no right to read secrets.
    pub async fn list_masked_values(
        &self,
        namespace: &NamespacePath,
        paging: &Paging,
    ) -> Result<Page<EffectiveValueView>, ClientError> {
        let query = with_masks(self.read_query(), true).with_paging(paging);
        self.get(query.into_path(&resource_path("effective", namespace))).await
    }

    /// Like [`Self::list_effective_values`], without temporary changes, and with the `failure` of each value.
    pub async fn list_values_with_failures(
        &self,
        namespace: &NamespacePath,
        masks_secrets: bool,
        paging: &Paging,
    ) -> Result<Page<EffectiveValueView>, ClientError> {
        let query = self
            .read_query()
            .with_flag("permanent", true)
            .with_flag("failures", true);
        let query = with_masks(query, masks_secrets).with_paging(paging);
        self.get(query.into_path(&resource_path("effective", namespace))).await
    }

    /// Lists the published values without temporary changes, as they would be after the open `request`. Unless it
    /// `masks_secrets`, it fails with 403 at a secret that the request changes.
    pub async fn list_values_after_request(
        &self,
        namespace: &NamespacePath,
        request: &RequestId,
        masks_secrets: bool,
        paging: &Paging,
    ) -> Result<Page<EffectiveValueView>, ClientError> {
        let query = self.read_query().with("request", Some(request));
        let query = with_masks(query, masks_secrets).with_paging(paging);
        self.get(query.into_path(&resource_path("effective", namespace))).await
    }

    /// Like [`Self::list_values_after_request`], for one key. Returns `None` if it would have no value, or the caller
    /// may not read it or the request.
    pub async fn get_value_after_request(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        request: &RequestId,
        masks_secrets: bool,
    ) -> Result<Option<EffectiveValueView>, ClientError> {
        let path = format!("/api/v1/effective{}", key_path(namespace, key));
        let query = with_masks(self.read_query().with("request", Some(request)), masks_secrets);
        not_found_as_none(self.get(query.into_path(&path)).await)
    }

    /// Reads the effective value of a key. Returns `None` if it does not exist or the caller may not read it.
    pub async fn get_effective_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<EffectiveValueView>, ClientError> {
        let path = format!("/api/v1/effective{}", key_path(namespace, key));
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// Like [`Self::get_effective_value`], but a `sensitive` value is `null`, so it needs no right to read secrets.
    pub async fn get_masked_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<EffectiveValueView>, ClientError> {
        let path = format!("/api/v1/effective{}", key_path(namespace, key));
        not_found_as_none(self.get(with_masks(self.read_query(), true).into_path(&path)).await)
    }

    /// Lists one page of a key's versions, newest first, optionally with `values`. Returns `None` if the key never
    /// existed or the caller may not read it.
    pub async fn list_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        values: bool,
        paging: &Paging,
    ) -> Result<Option<Page<VersionView>>, ClientError> {
        let path = format!("/api/v1/history{}", key_path(namespace, key));
        let query = self.read_query().with_flag("values", values).with_paging(paging);
        not_found_as_none(self.get(query.into_path(&path)).await)
    }

    /// Compares two versions of a key, by default the previous one with the live one; version 0 means no value. Returns
    /// `None` if either version does not exist or has expired.
    pub async fn diff_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        (from, to): (Option<u64>, Option<u64>),
    ) -> Result<Option<VersionDiffView>, ClientError> {
        let path = format!("/api/v1/history{}", suffixed_path(namespace, key, DIFF_SUFFIX));
        let query = self.read_query().with("from", from).with("to", to);
        not_found_as_none(self.get(query.into_path(&path)).await)
    }

    /// Lists one page of a namespace's drafts.
    pub async fn list_drafts(
        &self,
        namespace: &NamespacePath,
        paging: &Paging,
    ) -> Result<Page<DraftView>, ClientError> {
        let query = self.read_query().with_paging(paging);
        self.get(query.into_path(&resource_path("drafts", namespace))).await
    }

    /// Reads the draft of a key, or `None` if it has none.
    pub async fn get_draft(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<DraftView>, ClientError> {
        let path = format!("/api/v1/drafts{}", key_path(namespace, key));
        not_found_as_none(self.get(self.read_query().into_path(&path)).await)
    }

    /// Lists one page of publish requests, newest first. An empty page is not necessarily the last.
    pub async fn list_publish_requests(
        &self,
        filter: &RequestFilter,
        paging: &Paging,
    ) -> Result<Page<PublishRequestItem>, ClientError> {
        let query = filter.add_to_query(self.read_query()).with_paging(paging);
        self.get(query.into_path("/api/v1/publish-requests")).await
    }

    /// Lists one page of the requests whose name, ID, namespace, requester, reason or keys have all `words`, newest first.
    pub async fn search_publish_requests(
        &self,
        words: &str,
        paging: &Paging,
    ) -> Result<Page<PublishRequestItem>, ClientError> {
        let query = self.read_query().with("q", Some(words)).with_paging(paging);
        self.get(query.into_path("/api/v1/publish-requests")).await
    }

    /// Lists one page of the active activations in `namespace` and below, with their keys.
    pub async fn list_activations(
        &self,
        namespace: Option<&NamespacePath>,
        paging: &Paging,
    ) -> Result<Page<PublishRequestItem>, ClientError> {
        let query = self.read_query().with("namespace", namespace).with_paging(paging);
        let query = query.with("state", Some("active")).with("keys", Some("true"));
        self.get(query.into_path("/api/v1/publish-requests")).await
    }

    /// Reads a publish request with its review details.
    pub async fn get_publish_request(&self, id: &RequestId) -> Result<Option<PublishRequestView>, ClientError> {
        let path = format!("/api/v1/publish-requests/{id}");
        let found: Option<Box<RawValue>> = not_found_as_none(self.get(self.read_query().into_path(&path)).await)?;
        let request = found.map(|json| PublishRequestView::decode(json.get().as_bytes()));
        request
            .transpose()
            .map_err(|error| ClientError::Unreadable(error.to_string()))
    }
}

fn with_masks(query: Query, masks_secrets: bool) -> Query {
    query.with("secrets", masks_secrets.then_some("masked"))
}
