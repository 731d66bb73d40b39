//! Client methods for config namespaces, their sub-resources (roles, workflow, schema binding, webhooks) and stored
//! schemas.

use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{NamespaceSettings, RoleAssignments, SchemaBinding, SettingsDocument, Workflow};
use confman_core::review_rules::ReviewRules;
use confman_core::webhook::WebhookTarget;
use reqwest::{Method, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use super::public::not_found_as_none;
use super::query::Query;
use super::transport::{RequestKind, read_json};
use super::{Client, ClientError, GovernedResult};
use crate::listing::{Page, Paging};
use crate::namespaces::{
    CreateNamespaceBody, NamespaceView, NamespaceWrittenView, PendingView, RolesView, SchemaBindingView, WorkflowView,
};
use crate::schema::{SchemaItem, SchemaReport, SchemaView, SchemaWrittenView};
use crate::subtree::SubtreeView;
use crate::webhook::WebhooksView;

/// The sub-resource that addresses all settings of a namespace, as in `PATH:settings`.
const ALL_SETTINGS: &str = "settings";

impl Client {
    /// Lists one page of the namespaces that the caller may read.
    pub async fn list_namespaces(&self, paging: &Paging) -> Result<Page<NamespaceView>, ClientError> {
        self.get(self.read_query().with_paging(paging).into_path("/api/v1/namespaces"))
            .await
    }

    /// Like [`Self::list_namespaces`], for `top` and those below it.
    pub async fn list_namespaces_within(
        &self,
        top: &NamespacePath,
        paging: &Paging,
    ) -> Result<Page<NamespaceView>, ClientError> {
        let query = self.read_query().with("namespace", Some(top)).with_paging(paging);
        self.get(query.into_path("/api/v1/namespaces")).await
    }

    /// Creates a namespace.
    pub async fn create_namespace(
        &self,
        body: &CreateNamespaceBody,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/namespaces".to_owned(), body)?;
        self.send_governed(&request).await
    }

    /// Reads a namespace. Returns `None` if it does not exist or the caller may not read it.
    pub async fn get_namespace(&self, namespace: &NamespacePath) -> Result<Option<NamespaceView>, ClientError> {
        self.get_subresource(namespace, ALL_SETTINGS).await
    }

    /// Creates or replaces a namespace; a loosening change awaits approval. `expected` is the required revision of the
    /// namespace, or 0 if it must not exist.
    pub async fn set_namespace(
        &self,
        namespace: &NamespacePath,
        settings: &NamespaceSettings,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        let document = SettingsDocument::for_request(settings);
        self.put_subresource(namespace, ALL_SETTINGS, &document, expected).await
    }

    /// Like [`Self::request_namespace_deletion`], without saying whether the deletion awaits approval.
    pub async fn delete_namespace(&self, namespace: &NamespacePath, expected: Option<u64>) -> Result<(), ClientError> {
        self.request_namespace_deletion(namespace, expected).await.map(drop)
    }

    /// Deletes an empty namespace, or returns the request that awaits approval. `expected` is the required revision of
    /// the namespace.
    pub async fn request_namespace_deletion(
        &self,
        namespace: &NamespacePath,
        expected: Option<u64>,
    ) -> Result<Option<PendingView>, ClientError> {
        let request = self.write_request(Method::DELETE, subresource_path(namespace, ALL_SETTINGS));
        read_pending(self.transport.send(&request.with_expected_revision(expected)).await?).await
    }

    /// Lists what a recursive deletion of `namespace` would end, or fails as that would.
    pub async fn plan_recursive_deletion(&self, namespace: &NamespacePath) -> Result<SubtreeView, ClientError> {
        let path = subresource_path(namespace, ALL_SETTINGS) + "?recursive=true&dryRun=true";
        // No namespace has the revision 0, so this deletes nothing even if the query is ignored or lost on the way.
        let request = self.write_request(Method::DELETE, path).with_expected_revision(Some(0));
        self.send_write(&request).await
    }

    /// Requests the deletion of `namespace` with everything below it, if that still has the digest `shown`. Returns
    /// `None` if it needed no approval.
    pub async fn request_recursive_deletion(
        &self,
        namespace: &NamespacePath,
        shown: Digest,
    ) -> Result<Option<PendingView>, ClientError> {
        let query = Query::default()
            .with_flag("recursive", true)
            .with("digest", Some(shown));
        let request = self.write_request(
            Method::DELETE,
            query.into_path(&subresource_path(namespace, ALL_SETTINGS)),
        );
        read_pending(self.transport.send(&request).await?).await
    }

    /// Reads the role assignments of a namespace.
    pub async fn get_roles(&self, namespace: &NamespacePath) -> Result<Option<RoleAssignments>, ClientError> {
        let view = self.get_subresource::<RolesView>(namespace, "roles").await?;
        Ok(view.map(|view| view.roles))
    }

    /// Replaces the role assignments; a loosening change awaits approval. `expected` is the required revision of the
    /// namespace.
    pub async fn set_roles(
        &self,
        namespace: &NamespacePath,
        roles: RoleAssignments,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        self.put_subresource(namespace, "roles", &RolesView { roles }, expected)
            .await
    }

    /// Reads a namespace's own workflow. The view's `workflow` is `None` if the namespace sets none.
    pub async fn get_workflow(&self, namespace: &NamespacePath) -> Result<Option<WorkflowView>, ClientError> {
        self.get_subresource(namespace, "workflow").await
    }

    /// Like [`Self::replace_workflow`], for a workflow without `approvers` and `pullRequests`.
    pub async fn set_workflow(
        &self,
        namespace: &NamespacePath,
        workflow: Option<Workflow>,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        let review_rules = ReviewRules::default();
        self.replace_workflow(namespace, &WorkflowView { workflow, review_rules }, expected)
            .await
    }

    /// Replaces the workflow; a loosening change awaits approval. `expected` is the required revision of the namespace.
    pub async fn replace_workflow(
        &self,
        namespace: &NamespacePath,
        workflow: &WorkflowView,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        self.put_subresource(namespace, "workflow", workflow, expected).await
    }

    /// Reads a namespace's own schema binding. The view's `schema` is `None` if the namespace binds none.
    pub async fn get_schema_binding(
        &self,
        namespace: &NamespacePath,
    ) -> Result<Option<SchemaBindingView>, ClientError> {
        self.get_subresource(namespace, "schema").await
    }

    /// Replaces the schema binding; a loosening change awaits approval. `expected` is the required revision of the
    /// namespace.
    pub async fn bind_schema(
        &self,
        namespace: &NamespacePath,
        schema: Option<SchemaBinding>,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        self.put_subresource(namespace, "schema", &SchemaBindingView { schema }, expected)
            .await
    }

    /// Dry run: reports the violations that binding `schema` would cause, without changing anything.
    pub async fn dry_run_schema_binding(
        &self,
        namespace: &NamespacePath,
        schema: Option<SchemaBinding>,
    ) -> Result<SchemaReport, ClientError> {
        let path = subresource_path(namespace, "schema") + "?dryRun=true";
        let request = self.json_request(Method::PUT, path, &SchemaBindingView { schema })?;
        self.send_write(&request).await
    }

    /// Reads the webhooks of a namespace with their delivery status.
    pub async fn get_webhooks(&self, namespace: &NamespacePath) -> Result<Option<WebhooksView>, ClientError> {
        self.get_subresource(namespace, "webhooks").await
    }

    /// Replaces the webhooks; a loosening change awaits approval. `expected` is the required revision of the namespace.
    pub async fn set_webhooks(
        &self,
        namespace: &NamespacePath,
        webhooks: Vec<WebhookTarget>,
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        let status = Vec::new();
        self.put_subresource(namespace, "webhooks", &WebhooksView { webhooks, status }, expected)
            .await
    }

    /// Reads a revision of a stored schema, by default the latest. Returns `None` if it does not exist or the caller
    /// may not read it.
    pub async fn get_schema(
        &self,
        path: &NamespacePath,
        revision: Option<u64>,
    ) -> Result<Option<SchemaView>, ClientError> {
        let query = self.read_query().with("revision", revision);
        not_found_as_none(self.get(query.into_path(&format!("/api/v1/schemas{path}"))).await)
    }

    /// Stores the next revision of a schema. `expected` is the required latest revision, or 0 if there must be none.
    pub async fn write_schema(
        &self,
        path: &NamespacePath,
        schema: &RawValue,
        expected: Option<u64>,
    ) -> Result<SchemaWrittenView, ClientError> {
        let request = self.json_request(Method::PUT, format!("/api/v1/schemas{path}"), &schema)?;
        self.send_write(&request.with_expected_revision(expected)).await
    }

    /// Lists one page of the stored schemas that the caller may read.
    pub async fn list_schemas(&self, paging: &Paging) -> Result<Page<SchemaItem>, ClientError> {
        self.get(self.read_query().with_paging(paging).into_path("/api/v1/schemas"))
            .await
    }

    /// Deletes all revisions of a schema that nothing binds or refers to. `expected` is the required latest revision.
    pub async fn delete_schema(&self, path: &NamespacePath, expected: Option<u64>) -> Result<(), ClientError> {
        let request = self.write_request(Method::DELETE, format!("/api/v1/schemas{path}"));
        self.transport.send(&request.with_expected_revision(expected)).await?;
        Ok(())
    }

    async fn get_subresource<T: DeserializeOwned>(
        &self,
        namespace: &NamespacePath,
        name: &'static str,
    ) -> Result<Option<T>, ClientError> {
        not_found_as_none(
            self.get(self.read_query().into_path(&subresource_path(namespace, name)))
                .await,
        )
    }

    async fn put_subresource(
        &self,
        namespace: &NamespacePath,
        name: &'static str,
        body: &(impl Serialize + DeserializeOwned),
        expected: Option<u64>,
    ) -> Result<GovernedResult<NamespaceWrittenView>, ClientError> {
        let pointer = if name == ALL_SETTINGS { "/settings" } else { "" };
        let request = self
            .replacement(subresource_path(namespace, name), pointer, body)
            .await?;
        self.send_governed(&request.with_expected_revision(expected)).await
    }
}

async fn read_pending(response: reqwest::Response) -> Result<Option<PendingView>, ClientError> {
    if response.status() == StatusCode::ACCEPTED {
        return read_json(response, RequestKind::Write).await.map(Some);
    }
    Ok(None)
}

fn subresource_path(namespace: &NamespacePath, name: &str) -> String {
    format!("/api/v1/namespaces{namespace}:{name}")
}
