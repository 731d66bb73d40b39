//! `comment`: adds a comment to a request. Comments are stored on the nodes, also for a Kubernetes object.

use clap_complete::engine::ArgValueCandidates;
use confman_api::comment::CommentBody;
use confman_api::ids::{ConfigKey, RequestId};
use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster};
use kube::ResourceExt as _;

use crate::backend::{self, Backend, Target};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::governance::{Governed, GovernedRef, nothing_pending_error};
use crate::text::sanitize;

/// Arguments of `comment`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Comment {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change.
    #[arg(value_name = "REQUEST", add = ArgValueCandidates::new(candidates::review_targets))]
    name: String,
    /// The comment. It is recorded in the audit log, and cannot be edited.
    #[arg(required_unless_present = "message", conflicts_with = "message")]
    text: Option<String>,
    /// The comment, given as for `approve` and `reject`.
    #[arg(short = 'm', long = "comment", value_name = "TEXT", allow_hyphen_values = true)]
    message: Option<String>,
    /// The key of the request that the comment is about.
    #[arg(long, value_parser = ConfigKey::parse_typed)]
    key: Option<ConfigKey>,
}

pub(crate) async fn run(options: &Options, args: &Comment) -> Result<(), Failure> {
    let name = &args.name;
    let (nodes, id) = connect_to_request(options, name).await?;
    let body = CommentBody {
        comment: args.text.clone().or_else(|| args.message.clone()).unwrap_or_default(),
        key: args.key.clone(),
    };
    let added = nodes.client.add_comment(&id, &body).await;
    let added = added.map_err(|error| nodes.to_failure(&format!("comment on {name}"), &error))?;
    options
        .output
        .print(&added, || sanitize(&format!("{name}: commented as {}\n", added.author)))
}

/// Connects to the nodes that have the named request, and returns its ID there.
pub(super) async fn connect_to_request(options: &Options, name: &str) -> Result<(NodeConnection, RequestId), Failure> {
    let (nodes, id) = match Backend::select(options, Target::Request(name)).await? {
        Backend::Direct(nodes) => (*nodes, name.to_owned()),
        Backend::Kubernetes(connection) => {
            if let Some((nodes, request)) = Box::pin(backend::find_request_by_id(&connection, name)).await? {
                return Ok((nodes, request.id));
            }
            let (cluster, id) = Box::pin(find_request(&connection, name)).await?;
            (NodeConnection::connect(&connection, Some(&cluster)).await?, id)
        }
    };
    let id = RequestId::parse(&id).map_err(|error| FailureKind::Usage.with_message(format!("{name}: {error}")))?;
    Ok((nodes, id))
}

/// Returns the cluster of the named object's request, and its ID there.
async fn find_request(connection: &Connection, name: &str) -> Result<(ClusterRef, String), Failure> {
    match GovernedRef::parse(name)? {
        Some(GovernedRef::Namespace(name)) => pending_request(&connection.get::<ConfigNamespace>(&name).await?),
        Some(GovernedRef::Cluster(name)) => pending_request(&connection.get::<ConfmanCluster>(&name).await?),
        None => {
            let object = connection.get_request(name).await?;
            let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
            Ok((namespace.spec.cluster_ref, object.uid().unwrap_or_default()))
        }
    }
}

fn pending_request(object: &impl Governed) -> Result<(ClusterRef, String), Failure> {
    let pending = object.governance_state().pending;
    let pending = pending.ok_or_else(|| nothing_pending_error(&object.qualified_name()))?;
    Ok((object.cluster_ref(), pending.request_id.clone()))
}
