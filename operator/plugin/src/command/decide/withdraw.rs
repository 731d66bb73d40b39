//! `withdraw`: lets the requester cancel an open request.

use clap_complete::engine::ArgValueCandidates;
use kube::ResourceExt as _;

use super::{CommentArgs, DecisionInput, submit_decision};
use crate::candidates;
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{confirm, print_notice};
use crate::request::outcome::Decision;
use crate::request::{select, standby, status_digest};
use crate::text::sanitize;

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

/// Withdraws without showing the diff, because the request is the caller's own.
pub(super) async fn run(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    let object = Box::pin(select::find_object(connection, input.name, Some(input.decision))).await?;
    let digest = status_digest(&object);
    if digest.is_empty() {
        connection.delete_request(&object).await?;
        let message = || format!("{}: deleted; the cluster had not accepted it\n", object.name_any());
        return connection.print(&object, message);
    }
    connection.check_version_for(&object.spec.namespace_ref.name).await?;
    if let Some(switch) = standby::approved_name(&object) {
        confirm_standby(input, &object.name_any(), switch)?;
    }
    submit_decision(connection, &object, &digest, input).await
}

/// Asks before withdrawing the approved standby change `switch`. A caller who has named `request` is only warned, so that
/// scripts keep working.
pub(super) fn confirm_standby(input: &DecisionInput<'_>, request: &str, switch: &str) -> Result<(), Failure> {
    print_notice(&sanitize(&format!(
        "warning: {request} is the approved standby change {switch}; nobody can activate it once it is withdrawn"
    )));
    let advice = format!("To withdraw it, give its name: {KUBECTL_CONFMAN} withdraw {request}");
    if input.name.is_none() && !confirm("Withdraw it?", &advice)? {
        return Err(FailureKind::Rejected.with_message("nothing was withdrawn"));
    }
    Ok(())
}
