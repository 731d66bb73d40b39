//! Names the way out for a request that waits for a review although its namespace requires no approval.

use std::future::ready;

use confman_api::ids::NamespacePath;
use confman_api::internal::RequestState;
use confman_api::namespace::Workflow;
use confman_api::publish_request::PublishRequestView;
use confman_crds::PublishRequest;
use confman_translate::pending::describe_reviewed_authors;
use futures::future::join;

use crate::backend::kubernetes;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::objects::ownership::enable_review_command;
use crate::optional;
use crate::request::view::outdated_reason;
use crate::request::{on_nodes, state};

/// Like [`for_response`]. `None` also, with a warning, if the nodes cannot be reached.
pub(super) async fn for_object(connection: &Connection, object: &PublishRequest) -> Option<String> {
    if state(object) != Some(RequestState::PendingReview) {
        return None;
    }
    let missing = "whether this request needs its review";
    let (nodes, id) = optional::or_warn(missing, Box::pin(kubernetes::nodes_of_object(connection, object)).await)?;
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await;
    let path = NamespacePath::parse(&optional::or_warn(missing, namespace)?.spec.path).ok()?;

    let read_request = Box::pin(on_nodes::read_request(missing, &nodes, &id));
    let (request, rules) = join(read_request, Box::pin(read_rules(&nodes, &path))).await;
    let request = request?;
    // The `ConfigNamespace` may have been created again, for another path.
    if request.namespace != path {
        return Box::pin(for_response(&nodes, &request)).await;
    }
    Box::pin(find_way_out(&request, ready(rules))).await
}

/// Returns `None` if the request is meant to wait, or waits for something else.
pub(super) async fn for_response(nodes: &NodeConnection, request: &PublishRequestView) -> Option<String> {
    find_way_out(request, Box::pin(read_rules(nodes, &request.namespace))).await
}

/// Returns the effective workflow of `path`, and whether review is off.
async fn read_rules(nodes: &NodeConnection, path: &NamespacePath) -> Option<(Workflow, bool)> {
    let read_namespace = Box::pin(nodes.client.get_namespace(path));
    let (namespace, owner) = join(read_namespace, Box::pin(nodes.cluster_owner())).await;
    let namespace = optional::answer_or_warn("the review rules of the namespace", namespace)??;
    Some((namespace.effective?.workflow, owner.is_some()))
}

async fn find_way_out(
    request: &PublishRequestView,
    rules: impl Future<Output = Option<(Workflow, bool)>>,
) -> Option<String> {
    let is_pending = request.state == RequestState::PendingReview && outdated_reason(request).is_none();
    if is_pending && let Some(advice) = describe_reviewed_authors(request) {
        return Some(format!("Note that {advice}."));
    }
    if !is_pending || request.key_changes().is_empty() {
        return None;
    }
    let (workflow, is_review_off) = rules.await?;
    if workflow.require_approval && !is_review_off {
        return None;
    }
    let mut advice = advise(&request.namespace, workflow, &request.requested_by.to_string());
    if is_review_off {
        advice.extend(["\nOr add admins who can review it: ", &enable_review_command()]);
    }
    Some(advice)
}

fn advise(path: &NamespacePath, workflow: Workflow, requester: &str) -> String {
    let remedy = if workflow.require_approval {
        format!(
            "Review is off, but the workflow of {path} requires approval. To publish at once, an admin sets requireApproval: \
             false and minApprovers: 0, there and in any namespace above that requires it."
        )
    } else if workflow.min_approvers > 0 {
        format!(
            "requireApproval: false only allows direct writes. For a publisher's requests to be published at once, an admin \
             also sets workflow.minApprovers: 0 on {path}."
        )
    } else {
        format!(
            "{path} publishes a request at once only if its requester has the role publisher, and no approver rule, protected \
             descendant or final key needs an approval. An admin can grant {requester} that role, or change those rules. \
             A key that an active standby change has set needs a review too: end the activation with `activate NAME --end`."
        )
    };
    format!("{remedy} Then withdraw this request, and submit it again.")
}
