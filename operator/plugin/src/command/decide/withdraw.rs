//! `withdraw`: lets the requester cancel an open request.

use clap_complete::engine::ArgValueCandidates;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;

use super::{CommentArgs, DecisionInput, submit_decision};
use crate::candidates;
use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::failure::Failure;
use crate::request::outcome::Decision;
use crate::request::{requester, select, status_digest};

/// Arguments of `withdraw`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Withdraw {
    /// Name of the publish request. Default: your only open one.
    #[arg(add = ArgValueCandidates::new(candidates::open_requests))]
    name: Option<String>,
    #[command(flatten)]
    comment_args: CommentArgs,
}

impl Withdraw {
    pub(in crate::command) fn to_input(&self) -> DecisionInput<'_> {
        DecisionInput {
            decision: Decision::Withdraw,
            name: self.name.as_deref(),
            digest: None,
            prompt: false,
            comment: self.comment_args.comment.as_deref(),
            timeout: self.comment_args.wait.timeout,
        }
    }
}

/// Withdraws without showing the diff or prompting, because the request is the caller's own.
pub(super) async fn run(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    let is_own = |request: &PublishRequest, user: &KubernetesUser| requester(request) == user.name;
    let object = select::find_open_request(connection, input.name, "of yours is open", is_own).await?;
    let digest = status_digest(&object);
    if digest.is_empty() {
        connection.delete_request(&object).await?;
        let message = || format!("{}: deleted; the cluster had not accepted it\n", object.name_any());
        return connection.print(&object, message);
    }
    submit_decision(connection, &object, &digest, input).await
}
