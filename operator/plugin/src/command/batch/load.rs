//! Reads one request of a batch: the screen that `review NAME` would show, and whether it awaits the caller's approval.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{NamespacePath, RequestId};
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster, PublishRequest};
use jiff::Timestamp;
use kube::ResourceExt as _;
use tokio::sync::Mutex;

use super::RequestName;
use super::group::{Shown, is_shown_whole};
use crate::backend::Backend;
use crate::backend::lookup::FoundRequest;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::failure::Failure;
use crate::governance::{GovernanceDiff, GovernanceState, Governed, GovernedRef, nothing_pending_error};
use crate::optional::or_warn;
use crate::output::capture;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::request::details::{self, Comments};
use crate::request::difference::RequestDiff;
use crate::request::view::RequestView;
use crate::request::{
    erasure, format_fields, is_final, requester, state, state_name, status_digest, unknown, verify_digest,
};
use crate::review_object::ReviewObject;

const DETAILS: &str = "readers, comments and effects on other namespaces";

pub(in crate::command) struct Request {
    pub(in crate::command) shown: Shown,
    pub(in crate::command) standing: Standing,
    /// Whether a review is written to an object, instead of being sent to the nodes.
    pub(in crate::command) is_object: bool,
    /// The subtree in which its approval keeps its turn. The root for one that is approved with no other.
    pub(in crate::command) scope: NamespacePath,
    pub(in crate::command) is_truncated: bool,
    pub(in crate::command) unknown_content: BTreeSet<String>,
}

/// Whether a request awaits the caller's approval, or else why not.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::command) enum Standing {
    Awaits,
    /// The caller may approve, but that would change nothing.
    Needless(String),
    Refused(String),
}

impl Standing {
    const APPROVED_ALREADY: &'static str = "you have approved it already";

    fn closed(state: &str) -> Self {
        Self::Refused(format!("it is {state}"))
    }

    /// Takes the word of the nodes, which know the caller. They judge a review over HTTP, so that channel being closed
    /// says nothing about one `in_object`.
    fn from_response(request: &PublishRequestView, in_object: bool) -> Self {
        if request.state.is_final() {
            return Self::closed(&request.state.to_string());
        }
        let review = request.review.as_ref();
        let refusal = review.and_then(|review| review.refusals.as_ref()?.approve.as_ref());
        if let Some(refusal) = refusal.filter(|refusal| !(in_object && refusal.code == "channelClosed")) {
            return Self::Refused(refusal.message.clone());
        }
        if let Some(reason) = review.and_then(|review| review.outdated.as_ref()) {
            return Self::Refused(format!("it is outdated: {reason}"));
        }
        match review.and_then(|review| review.own_approval) {
            Some(own) if own.would_count => Self::Awaits,
            Some(own) if own.given => Self::Needless(Self::APPROVED_ALREADY.to_owned()),
            Some(_) | None => Self::Needless("your approval would not count".to_owned()),
        }
    }

    /// Rules out only what the object's status does. The cluster refuses the rest.
    fn from_object(object: &PublishRequest, user: &KubernetesUser) -> Self {
        let status = object.status.clone().unwrap_or_default();
        let has_approved = status
            .reviews
            .iter()
            .any(|it| it.reviewer == user.name && it.decision == "Approve")
            && status.refused_reviews.iter().all(|it| it.reviewer != user.name);
        if is_final(object) {
            Self::closed(state_name(object))
        } else if user.is_same_user(requester(object)) {
            Self::Refused("it is your own request".to_owned())
        } else if has_approved {
            Self::Needless(Self::APPROVED_ALREADY.to_owned())
        } else if state(object) == Some(RequestState::Approved) {
            Self::Needless("it has its approvals".to_owned())
        } else if !status.eligible_approvers.is_empty() && !user.is_among(&status.eligible_approvers) {
            Self::Needless("you are not among those who can approve it".to_owned())
        } else {
            Self::Awaits
        }
    }
}

pub(super) struct Loader {
    backend: Backend,
    comments: Comments,
    /// One connection for each cluster, by its Kubernetes namespace and name; `None` if its nodes cannot be reached.
    clusters: Mutex<BTreeMap<(String, String), Option<NodeConnection>>>,
}

impl Loader {
    pub(super) fn new(backend: Backend, comments: Comments) -> Self {
        Self {
            backend,
            comments,
            clusters: Mutex::default(),
        }
    }

    /// Reads the request `name`, whose `object` may be known already.
    pub(super) async fn load(
        &self,
        name: &RequestName,
        object: Option<Box<PublishRequest>>,
    ) -> Result<Request, Failure> {
        let backend = &self.backend;
        if let Some((connection, object)) = backend.kubernetes().zip(object) {
            return Box::pin(self.load_object(&name.connection(connection), name, &object)).await;
        }
        if let Some((nodes, request)) = Box::pin(backend.find_outside_kubernetes(&name.name)).await? {
            return Box::pin(self.load_response(&nodes, name, &request)).await;
        }
        if let Some((connection, governed)) = backend.parse_governed(&name.name)? {
            return match governed {
                GovernedRef::Namespace(object) => {
                    Box::pin(self.load_governance::<ConfigNamespace>(connection, name, &object)).await
                }
                GovernedRef::Cluster(object) => {
                    Box::pin(self.load_governance::<ConfmanCluster>(connection, name, &object)).await
                }
            };
        }
        match Box::pin(backend.find_request(Some(name.name.as_str()))).await? {
            FoundRequest::Object(connection, object) => Box::pin(self.load_object(connection, name, &object)).await,
            FoundRequest::OnNodes(nodes, request) => Box::pin(self.load_response(nodes, name, &request)).await,
        }
    }

    async fn load_object(
        &self,
        connection: &Connection,
        name: &RequestName,
        object: &PublishRequest,
    ) -> Result<Request, Failure> {
        let object_name = object.name_any();
        let (namespace, unknown_content) = tokio::join!(
            Box::pin(connection.get_config_namespace(&object.spec.namespace_ref.name)),
            Box::pin(unknown::in_object(connection, &object_name)),
        );
        let (namespace, unknown_content) = (namespace?, unknown_content?);
        // Unknown content is part of the digest, and a finished request was checked under the rules of its time.
        if unknown_content.is_empty() && !is_final(object) {
            verify_digest(object, &namespace)?;
        }
        let diff = Box::pin(RequestDiff::load(connection, object)).await;
        let is_truncated = diff.truncation_reason.is_some();

        let answer = Box::pin(self.ask_nodes(connection, &namespace.spec.cluster_ref, object)).await;
        let standing = match &answer {
            Some((nodes, request)) if nodes.reviews_as_caller() => Standing::from_response(request, true),
            Some(_) | None => Standing::from_object(object, &KubernetesUser::current(connection).await?),
        };
        let details = match &answer {
            Some((nodes, request)) => Box::pin(self.details(nodes, request)).await?,
            None => String::new(),
        };

        // Only the nodes know a request's effects on descendants, so without them it is like no other.
        let on_nodes = answer.as_ref().map(|(_, request)| &**request);
        let is_comparable = !is_truncated && unknown_content.is_empty() && on_nodes.is_some_and(is_shown_whole);
        let view = RequestView::from_object(object, &namespace.spec.path, diff, Timestamp::now());
        let parts = view.into_parts(on_nodes);
        Ok(Request {
            shown: Shown::new(name.clone(), status_digest(object), parts, details, is_comparable),
            standing,
            is_object: true,
            scope: NamespacePath::parse(&namespace.spec.path).unwrap_or_else(|_| NamespacePath::root()),
            is_truncated,
            unknown_content,
        })
    }

    async fn load_response(
        &self,
        nodes: &NodeConnection,
        name: &RequestName,
        request: &PublishRequestView,
    ) -> Result<Request, Failure> {
        let mut details = Box::pin(self.details(nodes, request)).await?;
        let mut standing = Standing::from_response(request, false);
        // Only its object's name leads to the check of its digest, and tells that it was not named twice.
        if self.backend.kubernetes().is_some() && ReviewObject::of(request).is_some() && !request.state.is_final() {
            standing = Standing::Refused(format!(
                "among many requests, give the name of its object; or approve it alone: {KUBECTL_CONFMAN} approve {}",
                request.id
            ));
        }
        let is_erasure = erasure::body_of(request).is_some();
        if (is_erasure || request.deletes_subtree) && !request.state.is_final() {
            let (label, kind) = if is_erasure {
                ("No plan", "an erasure")
            } else {
                ("Not shown", "a recursive deletion")
            };
            let advice = format!(
                "{kind} is read and approved alone: {KUBECTL_CONFMAN} review {}",
                request.id
            );
            details += &format_fields([(label, advice.clone())]);
            standing = Standing::Refused(advice);
        }

        let diff = request.review.as_ref().and_then(|review| review.diff.as_ref());
        let (digest, parts) = (
            request.digest.to_string(),
            RequestView::from_response(request).into_parts(Some(request)),
        );
        Ok(Request {
            shown: Shown::new(name.clone(), digest, parts, details, is_shown_whole(request)),
            standing,
            is_object: false,
            scope: request.namespace.clone(),
            is_truncated: diff.is_none_or(|diff| diff.truncated),
            unknown_content: request.unknown_content.clone(),
        })
    }

    /// Reads a governance change. It is taken only by name, and shown alone.
    async fn load_governance<K: Governed>(
        &self,
        connection: &Connection,
        name: &RequestName,
        object_name: &str,
    ) -> Result<Request, Failure> {
        let object = connection.get::<K>(object_name).await?;
        let (qualified_name, cluster) = (object.qualified_name(), object.cluster_ref());
        let GovernanceState { path, pending, .. } = object.governance_state();
        let pending = pending.ok_or_else(|| nothing_pending_error(&qualified_name))?;
        let change = Box::pin(GovernanceDiff::load(connection, &object, pending)).await?;
        let printing = details::print_for_object(connection, &cluster, &pending.request_id, self.comments);
        let details = capture(Box::pin(printing)).await?;
        Ok(Request {
            shown: Shown {
                name: name.clone(),
                target: path.to_owned(),
                digest: pending.digest.clone(),
                change: change.describe(&qualified_name, path, pending),
                notes: vec![details],
                is_comparable: false,
            },
            standing: Standing::Awaits,
            is_object: true,
            scope: NamespacePath::root(),
            is_truncated: change.is_truncated,
            unknown_content: change.unknown_content,
        })
    }

    async fn details(&self, nodes: &NodeConnection, request: &PublishRequestView) -> Result<String, Failure> {
        capture(Box::pin(details::print(nodes, request, self.comments))).await
    }

    /// Reads the request of `object` from the nodes. `None` if they do not show it, since a review must work with
    /// Kubernetes alone.
    async fn ask_nodes(
        &self,
        connection: &Connection,
        cluster: &ClusterRef,
        object: &PublishRequest,
    ) -> Option<(NodeConnection, Box<PublishRequestView>)> {
        let nodes = Box::pin(self.connect(connection, cluster)).await?;
        let id = RequestId::parse(&object.uid()?).ok()?;
        let request = Box::pin(nodes.client.get_publish_request(&id)).await;
        let request = request.map_err(|error| nodes.to_failure(&format!("read {}", object.name_any()), &error));
        let request = or_warn(DETAILS, request)??;
        (request.digest.to_string() == status_digest(object)).then(|| (nodes, Box::new(request)))
    }

    async fn connect(&self, connection: &Connection, cluster: &ClusterRef) -> Option<NodeConnection> {
        let namespace = cluster.namespace.as_ref().unwrap_or(&connection.namespace);
        let key = (namespace.clone(), cluster.name.clone());
        // The lock is held while connecting, so that concurrent reads share one login and one port-forward.
        let mut clusters = self.clusters.lock().await;
        if let Some(known) = clusters.get(&key) {
            return known.clone();
        }
        let nodes = Box::pin(NodeConnection::connect(connection, Some(cluster))).await;
        let nodes = or_warn(DETAILS, nodes);
        clusters.insert(key, nodes.clone());
        nodes
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn without_the_nodes_the_status_rules_out_requester_approver_and_stranger() {
        let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": "d"});
        let status =
            json!({"state": "PendingReview", "eligibleApprovers": ["user:bob", "user:cleo"], "reviews": [review]});
        let (object, _) = example(&status);
        let awaits = |name: &str| {
            let (name, groups) = (name.to_owned(), Vec::new());
            Standing::from_object(&object, &KubernetesUser { name, groups }) == Standing::Awaits
        };
        assert_eq!(["ada", "bob", "cleo", "dan"].map(awaits), [false, false, true, false]);
    }
}
