//! Reads pages of the audit log for `audit --follow`, and connects again when that fails.

use std::time::Duration;

use confman_api::audit::AuditBookmark;
use confman_api::client::{AuditOrder, AuditQuery, AuditTail, ClientError};
use confman_api::ids::NamespacePath;
use confman_api::listing::Paging;
use confman_api::principal::Principal;
use confman_api::reading::Consistency;

use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::sanitize;

const FIRST_DELAY: Duration = Duration::from_millis(500);
const MAX_DELAY: Duration = Duration::from_secs(30);
/// A refusal may come from a token that has just expired, or a pod that is being replaced. This many in a row are final.
const MAX_REFUSALS: u8 = 4;

pub(super) struct Source {
    options: Options,
    location: ConfigLocation,
    nodes: NodeConnection,
    principal: Principal,
    namespace: NamespacePath,
    query: AuditQuery,
    /// Until a page has been read, a failure more likely comes from the arguments than from an outage.
    has_read: bool,
}

impl Source {
    pub(super) async fn open(
        options: &Options,
        nodes: NodeConnection,
        location: ConfigLocation,
    ) -> Result<Self, Failure> {
        let mut source = Self {
            options: options.clone(),
            principal: nodes.whoami().await?.principal,
            namespace: location.namespace.clone(),
            query: AuditQuery::default(),
            has_read: false,
            location,
            nodes,
        };
        // The last path segment, parsed as a key, may really be a namespace that has no `ConfigNamespace` here.
        match source.location.as_namespace() {
            Ok(path) if source.location.key.is_some() && source.is_namespace(&path).await? => source.namespace = path,
            Ok(_) | Err(_) => source.query.key.clone_from(&source.location.key),
        }
        Ok(source)
    }

    async fn is_namespace(&self, path: &NamespacePath) -> Result<bool, Failure> {
        let client = self.nodes.client.with_consistency(Consistency::Linearizable);
        let paging = Paging {
            limit: Some(1),
            cursor: None,
        };
        match client
            .list_audit_events(path, &self.query, AuditOrder::OldestFirst, &paging)
            .await
        {
            Ok(_) => Ok(true),
            Err(error) if error.is_not_found() => Ok(false),
            Err(error) => Err(self.to_failure(&error)),
        }
    }

    /// Returns a page of the events after `after`, however long the nodes are unavailable.
    pub(super) async fn read(&mut self, after: AuditBookmark, paging: &Paging) -> Result<AuditTail, Failure> {
        let (mut delay, mut refusals) = (FIRST_DELAY, 0);
        let mut result = self.read_once(after, paging).await;
        while let Err(failure) = &result {
            refusals = if failure.kind == FailureKind::Runtime {
                0
            } else {
                refusals + 1
            };
            if !self.has_read || refusals == MAX_REFUSALS {
                return result;
            }
            print_notice(&sanitize(&format!(
                "warning: connecting again in {delay:?}: {}",
                failure.message
            )));
            tokio::time::sleep(delay).await;
            delay = MAX_DELAY.min(delay * 2);
            result = match Box::pin(self.reconnect()).await {
                Ok(()) => self.read_once(after, paging).await,
                Err(failure) => Err(failure),
            };
        }
        self.has_read = true;
        result
    }

    async fn read_once(&self, after: AuditBookmark, paging: &Paging) -> Result<AuditTail, Failure> {
        // A node that is cut off would otherwise answer "nothing new" for ever.
        let client = self.nodes.client.with_consistency(Consistency::Linearizable);
        let found = client.list_audit_events_after(&self.namespace, &self.query, after, paging);
        found.await.map_err(|error| self.to_failure(&error))
    }

    /// Reads the kubeconfig again for its newest token, chooses a ready pod, and logs in.
    async fn reconnect(&mut self) -> Result<(), Failure> {
        if self.nodes.object_uid.is_none() {
            // Without Kubernetes, neither the address nor the credential can change.
            return Ok(());
        }
        let connection = Connection::reopen(&self.options)?;
        self.nodes = NodeConnection::for_location(&connection, &self.location).await?;
        // With a fallback credential, events that only the first one may see would be skipped unnoticed.
        let principal = self.nodes.whoami().await?.principal;
        if principal == self.principal {
            return Ok(());
        }
        let message = format!("the nodes now know you as {principal}, not as {}", self.principal);
        Err(FailureKind::Runtime.with_message(message))
    }

    fn to_failure(&self, error: &ClientError) -> Failure {
        let action = format!("read the audit log of {}", self.location.path());
        let mut failure = self.nodes.to_failure(&action, error);
        if error.is_transient() {
            failure.kind = FailureKind::Runtime;
        }
        failure
    }
}
