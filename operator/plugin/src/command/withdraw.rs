//! `withdraw`: lets the requester cancel an open request.

use clap_complete::engine::ArgValueCandidates;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Preconditions};

use super::decide::{CommentArgs, status_digest, submit_decision};
use super::direct::review::DecisionInput;
use crate::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::outcome::Decision;
use crate::request::requester;
use crate::user::KubernetesUser;
use crate::{candidates, select};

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
    pub(super) fn to_input(&self) -> DecisionInput<'_> {
        DecisionInput {
            decision: Decision::Withdraw,
            name: self.name.as_deref(),
            digest: None,
            prompt: false,
            options: &self.comment_args,
        }
    }
}

/// Withdraws without showing the diff or prompting, because the request is the caller's own.
pub(crate) async fn run(connection: &Connection, args: &Withdraw) -> Result<(), Failure> {
    let is_own = |request: &PublishRequest, user: &KubernetesUser| requester(request) == user.name;
    let object = select::open_request(connection, args.name.as_deref(), "of yours is open", is_own).await?;
    let digest = status_digest(&object);
    if digest.is_empty() {
        delete(connection, &object).await?;
        let message = || format!("{}: deleted; the cluster had not accepted it\n", object.name_any());
        return connection.print(&object, message);
    }
    submit_decision(connection, &object, Decision::Withdraw, &digest, &args.comment_args).await
}

/// Deletes a request that the cluster has not accepted. If it is accepted meanwhile, the deletion withdraws it.
pub(super) async fn delete(connection: &Connection, object: &PublishRequest) -> Result<(), Failure> {
    let params = DeleteParams::default().preconditions(Preconditions {
        uid: object.uid(),
        resource_version: None,
    });
    let name = object.name_any();
    let deleted = connection.api::<PublishRequest>().delete(&name, &params).await;
    deleted.map_err(|error| kube_failure(&format!("delete {name}"), &error))?;
    Ok(())
}
