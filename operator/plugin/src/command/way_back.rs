//! The first step of `undo`: shows the ways back that the nodes offer, before anything is asked. It never aborts or
//! reverts, so `undo` means the same in a script as at a prompt.
//!
//! A way back is an action that takes a published change back: `undo`, `deactivate`, aborting its rollout, or `revert`.
//! The nodes list those that are open to the caller, quickest first. The undo itself is left to `decide`.

use confman_api::delivery::{ActionKind, ActionView};
use confman_api::publish_request::PublishRequestView;

use super::decide::{self, DecisionInput};
use crate::backend::lookup::connect_to_request;
use crate::backend::{self, Target, http_api, kubernetes};
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::optional;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{actions, print_notice};

/// An undo through Kubernetes works without access to the nodes, and so without their advice.
const WAYS_BACK: &str = "the other ways back";

pub(super) async fn undo(options: &Options, input: DecisionInput<'_>) -> Result<(), Failure> {
    let Some(name) = input.name else {
        return Box::pin(decide::run(options, input)).await.map_err(suggest_activity);
    };
    // Decide once whether to use Kubernetes, so that an API server that is down causes only one timeout.
    let mut options = options.clone();
    options.no_kubernetes = backend::is_direct_mode(&options, Target::Request(name)).await;
    if let Some(request) = optional::in_time(WAYS_BACK, Box::pin(find_with_actions(&options, name))).await {
        advise(&options, name, &request, input.prompt)?;
    }
    Box::pin(decide::run(&options, input)).await
}

fn suggest_activity(failure: Failure) -> Failure {
    if failure.kind != FailureKind::NotFound {
        return failure;
    }
    failure.kind.with_message(format!(
        "{}.\n`{KUBECTL_CONFMAN} activity` lists the latest changes, and `undo REQUEST` shows the quickest way back",
        failure.message
    ))
}

/// Returns the request if the nodes say what the person who would undo it can do. The undo itself reports a request
/// that it cannot find either.
async fn find_with_actions(options: &Options, name: &str) -> Option<PublishRequestView> {
    let found = Box::pin(async {
        let (nodes, id) = connect(options, name).await?;
        let request = Box::pin(http_api::get_request(&nodes, &id)).await?;
        Ok::<_, Failure>((nodes, request))
    });
    let (nodes, request) = match found.await {
        Err(failure) if options.no_kubernetes || matches!(failure.kind, FailureKind::NotFound | FailureKind::Usage) => {
            return None;
        }
        found => optional::or_warn(WAYS_BACK, found)?,
    };
    let is_same_caller = nodes.reviews_as_caller() || request.object.is_none();
    // A request with neither, such as a rejected one, has no way back, and the undo itself says why.
    let has_advice = request.delivery.is_some() || !request.actions.is_empty();
    (is_same_caller && has_advice).then_some(request)
}

/// Returns the nodes that have the request, and its name or ID there.
async fn connect(options: &Options, name: &str) -> Result<(NodeConnection, String), Failure> {
    if options.no_kubernetes {
        return Ok((NodeConnection::connect_direct(options)?, name.to_owned()));
    }
    let connection = Connection::open(options)?;
    let Ok(object) = connection.recall_request(name).await else {
        let (nodes, id) = Box::pin(connect_to_request(options, name)).await?;
        return Ok((nodes, id.to_string()));
    };
    Box::pin(kubernetes::nodes_of_object(&connection, &object)).await
}

/// Prints the ways back. It fails instead if the user would be asked to confirm an undo that cannot work.
fn advise(options: &Options, name: &str, request: &PublishRequestView, will_prompt: bool) -> Result<(), Failure> {
    let ways: Vec<_> = request.actions.iter().filter(|way| way.action.is_way_back()).collect();
    let listed: String = ways
        .iter()
        .map(|way| actions::describe(way, !options.no_kubernetes))
        .collect();
    let advice = match ways.first() {
        Some(quickest) if is_undo(quickest) => {
            format!("An undo is the quickest way back, and {}.", actions::needs(quickest))
        }
        Some(_) => format!("The ways back, quickest first:\n{}", listed.trim_end()),
        None => {
            format!(
                "`{KUBECTL_CONFMAN} history KEY` shows the versions that an editor can request with `rollback`. \
                 In a file, `revert` keeps later edits and shows those that conflict"
            )
        }
    };
    if will_prompt
        && !ways.iter().copied().any(is_undo)
        && let Some(why) = explain_refusal(request)
    {
        return Err(FailureKind::Rejected.with_message(format!("cannot undo {name}: {why}.\n{advice}")));
    }
    if !ways.is_empty() {
        print_notice(&advice);
    }
    Ok(())
}

const fn is_undo(way: &ActionView) -> bool {
    matches!(way.action, ActionKind::Undo | ActionKind::Deactivate)
}

fn explain_refusal(request: &PublishRequestView) -> Option<&str> {
    if request.undone.is_some() {
        return Some("it was undone already");
    }
    if !request.state.is_final() {
        return Some("it is not published; `withdraw` or `reject` closes it");
    }
    if request.undo_until.is_none() && request.temporary.is_none() {
        return Some("it has no open undo window");
    }
    let refusal = request.review.as_ref()?.refusals.as_ref()?.undo.as_ref()?;
    Some(&refusal.message)
}
