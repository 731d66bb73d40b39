//! Client methods that submit and decide publish requests, and parse configuration files into change sets.

use confman_core::digest::Digest;
use confman_core::ids::RequestId;
use reqwest::Method;

use super::query::Query;
use super::transport::ClientRequest;
use super::{Client, ClientError};
use crate::change_set::ChangeSetBody;
use crate::comment::{CommentBody, CommentView};
use crate::dry_run::DryRunView;
use crate::listing::{Page, Paging};
use crate::merge::{MergeBody, MergeView};
use crate::parse::ParsedView;
use crate::promotion::{PromotionPlanBody, PromotionPlanView, PromotionSourceBody, PromotionSourceView};
use crate::publish_request::{DecisionBody, DismissalBody, OpenRequestBody, PublishRequestView};
use crate::revision::RevisionsView;
use crate::temporary::ActivationBody;

impl Client {
    /// Submits a publish request for one key: a new value, its draft, a deletion or a rollback.
    pub async fn open_request(&self, body: &OpenRequestBody) -> Result<PublishRequestView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/publish-requests".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Submits a change set.
    pub async fn open_change_set(&self, body: &ChangeSetBody) -> Result<PublishRequestView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/publish-requests".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Dry run: validates a change set and returns the request that submitting it would open, with its diff and impact.
    pub async fn plan_change_set(&self, body: &ChangeSetBody) -> Result<PublishRequestView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/publish-requests?dryRun=true".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Parses a configuration file into changes, and stores nothing. `options` are the route's query parameters, such as
    /// `fileName` and `flatten`.
    pub async fn parse_file(&self, file: Vec<u8>, options: &[(&'static str, &str)]) -> Result<ParsedView, ClientError> {
        let query = options
            .iter()
            .fold(Query::default(), |query, (name, value)| query.with(name, Some(value)));
        let request = ClientRequest {
            media_type: "application/octet-stream",
            body: Some(file),
            ..self.write_request(Method::POST, query.into_path("/api/v1/parse"))
        };
        self.send_write(&request).await
    }

    /// Approves a request whose content has this digest. The last required approval may publish it.
    pub async fn approve(
        &self,
        id: &RequestId,
        digest: Digest,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        self.decide(id, "approve", Some(digest), comment).await
    }

    /// Publishes an approved request whose content has this digest, under `workflow.publish: manual`.
    pub async fn publish(
        &self,
        id: &RequestId,
        digest: Digest,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        self.decide(id, "publish", Some(digest), comment).await
    }

    /// Undoes a published request whose content has this digest, within its undo window.
    pub async fn undo(
        &self,
        id: &RequestId,
        digest: Digest,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        self.decide(id, "undo", Some(digest), comment).await
    }

    /// Rejects a request. With a `digest`, only if its content has that digest.
    pub async fn reject(
        &self,
        id: &RequestId,
        digest: Option<Digest>,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        self.decide(id, "reject", digest, comment).await
    }

    /// Withdraws a request. With a `digest`, only if its content has that digest.
    pub async fn withdraw(
        &self,
        id: &RequestId,
        digest: Option<Digest>,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        self.decide(id, "withdraw", digest, comment).await
    }

    /// Stops one person's approval from counting.
    pub async fn dismiss_approval(
        &self,
        id: &RequestId,
        body: &DismissalBody,
    ) -> Result<PublishRequestView, ClientError> {
        let request = self.json_request(Method::POST, format!("/api/v1/publish-requests/{id}/dismiss"), body)?;
        self.send_write(&request).await
    }

    /// Activates the standby change `id` or ends its activation, and returns the activation.
    pub async fn activate(&self, id: &RequestId, body: &ActivationBody) -> Result<PublishRequestView, ClientError> {
        let request = self.json_request(Method::POST, format!("/api/v1/publish-requests/{id}/activate"), body)?;
        self.send_write(&request).await
    }

    /// Returns what [`Self::activate`] would do.
    pub async fn plan_activation(&self, id: &RequestId, body: &ActivationBody) -> Result<DryRunView, ClientError> {
        let path = format!("/api/v1/publish-requests/{id}/activate?dryRun=true");
        let request = self.json_request(Method::POST, path, body)?;
        self.send_write(&request).await
    }

    /// Returns what [`Self::undo`] would do.
    pub async fn plan_undo(&self, id: &RequestId, digest: Digest) -> Result<DryRunView, ClientError> {
        let body = DecisionBody {
            digest: Some(digest),
            comment: None,
        };
        let path = format!("/api/v1/publish-requests/{id}/undo?dryRun=true");
        let request = self.json_request(Method::POST, path, &body)?;
        self.send_write(&request).await
    }

    /// Adds a comment to a request.
    pub async fn add_comment(&self, id: &RequestId, body: &CommentBody) -> Result<CommentView, ClientError> {
        let request = self.json_request(Method::POST, format!("/api/v1/publish-requests/{id}/comments"), body)?;
        self.send_write(&request).await
    }

    /// Returns one page of the comments on a request, oldest first.
    pub async fn list_comments(&self, id: &RequestId, paging: &Paging) -> Result<Page<CommentView>, ClientError> {
        let path = format!("/api/v1/publish-requests/{id}/comments");
        self.get(self.read_query().with_paging(paging).into_path(&path)).await
    }

    /// Returns one page of the comments on every revision of a request.
    pub async fn list_conversation(&self, id: &RequestId, paging: &Paging) -> Result<Page<CommentView>, ClientError> {
        let query = self.read_query().with_flag("allRevisions", true).with_paging(paging);
        self.get(query.into_path(&format!("/api/v1/publish-requests/{id}/comments")))
            .await
    }

    /// Returns the revisions of a request, and what changed since the last one that the caller has seen.
    pub async fn list_revisions(&self, id: &RequestId) -> Result<RevisionsView, ClientError> {
        let path = format!("/api/v1/publish-requests/{id}/revisions");
        self.get(self.read_query().into_path(&path)).await
    }

    /// Merges an edit of an earlier version with the live one. Stores nothing.
    pub async fn merge(&self, body: &MergeBody) -> Result<MergeView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/merge".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Reads how far values or a request got, and what the request changed.
    pub async fn promotion_source(&self, body: &PromotionSourceBody) -> Result<PromotionSourceView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/promotion/source".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Merges a request's edits with another namespace's values. Stores nothing.
    pub async fn promotion_plan(&self, body: &PromotionPlanBody) -> Result<PromotionPlanView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/promotion/plan".to_owned(), body)?;
        self.send_write(&request).await
    }

    async fn decide(
        &self,
        id: &RequestId,
        action: &str,
        digest: Option<Digest>,
        comment: Option<&str>,
    ) -> Result<PublishRequestView, ClientError> {
        let body = DecisionBody {
            digest,
            comment: comment.map(str::to_owned),
        };
        let path = format!("/api/v1/publish-requests/{id}/{action}");
        let request = self.json_request(Method::POST, path, &body)?;
        self.send_write(&request).await
    }
}
