//! `rollout`: shows which applications get which published changes, and promotes, aborts or retries them.

mod handover;
mod report;
mod wait;

use std::time::Duration;

use clap_complete::engine::ArgValueCandidates;
use confman_api::ids::RequestId;
use confman_api::rollout::{RolloutAction, RolloutChangeView, RolloutDecisionBody, RolloutView};
use jiff::Timestamp;

use self::report::{Report, request_argument};
use crate::backend::{Backend, Target};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::objects::deploys;
use crate::optional::or_warn;
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::request::carriers;
use crate::request::outcome::parse_duration;
use crate::text::{comma_separated, sanitize};

/// The subcommands of `rollout`.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum Rollout {
    /// Show which applications get which changes, what the others wait for, and what you can do.
    Status(Status),
    /// Start queued changes, or move on to the next stage. Skipping a soak or the bake takes two reviewers.
    Promote(Promote),
    /// Take changes from the applications of the rollout. They stay published. An activation is never aborted.
    Abort(DecisionArgs),
    /// Roll out changes that have failed or were aborted.
    Retry(Retry),
}

/// Arguments of `rollout status`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Status {
    /// Name of the `ConfigNamespace`, or the path of a namespace. Default: the topmost one.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: Option<String>,
    /// Wait until the last deploy of each adopted `ConfigMap` is in effect. Fails if one was undone, refused or ignored,
    /// or if its release has failed.
    #[arg(long)]
    wait_for_deploy: bool,
    /// Maximum time to wait, such as 30m. Default: no limit.
    #[arg(long, requires = "wait_for_deploy", value_parser = parse_duration)]
    timeout: Option<Duration>,
}

/// Arguments of `rollout promote`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Promote {
    #[command(flatten)]
    decision: DecisionArgs,
    /// Skip all remaining stages. It takes two reviewers.
    #[arg(long)]
    full: bool,
    /// The same as `rollout retry`.
    #[arg(long)]
    retry: bool,
}

/// Arguments of `rollout retry`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Retry {
    #[command(flatten)]
    decision: DecisionArgs,
    /// Give the changes to all applications at once. It takes two reviewers.
    #[arg(long)]
    full: bool,
}

/// Arguments of `rollout abort`, which `rollout promote` and `rollout retry` also have.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DecisionArgs {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: String,
    /// Act only on this change: the name or ID of its request, the name of its standby change, or write-INDEX.
    #[arg(long, value_name = "REQUEST")]
    request: Option<String>,
    /// The reason, recorded in the audit log.
    #[arg(short = 'm', long)]
    comment: Option<String>,
}

impl Rollout {
    /// Returns the decision on the rollout as it is in `seen`; `None` for `status`.
    fn to_body(&self, seen: &RolloutView) -> Result<Option<RolloutDecisionBody>, Failure> {
        let (args, action, full, retry) = match self {
            Self::Status(_) => return Ok(None),
            Self::Promote(args) => (&args.decision, RolloutAction::Promote, args.full, args.retry),
            Self::Retry(args) => (&args.decision, RolloutAction::Retry, args.full, false),
            Self::Abort(args) => (args, RolloutAction::Abort, false, false),
        };
        Ok(Some(RolloutDecisionBody {
            action,
            request: args
                .request
                .as_deref()
                .map(|name| find_change(seen, name))
                .transpose()?,
            full,
            retry,
            revision: Some(seen.revision),
            comment: args.comment.clone(),
        }))
    }
}

/// Resolves `--request` to an ID. The name of a standby change stands for its newest activation.
fn find_change(view: &RolloutView, wanted: &str) -> Result<RequestId, Failure> {
    let changes = view.changes.iter().chain(&view.covered).rev();
    if let Some(id) = changes
        .clone()
        .filter_map(RolloutChangeView::id)
        .find(|id| id.as_str() == wanted)
    {
        return Ok(id);
    }
    let is_named = |change: &&RolloutChangeView| {
        change.request_name.as_deref() == Some(wanted) || change.standby.is_some_and(|name| name.as_str() == wanted)
    };
    let mut named: Vec<_> = changes.filter(is_named).collect();
    named.dedup_by(|older, newer| older.is_activation && newer.is_activation && older.namespace == newer.namespace);
    let ids: Vec<_> = named.into_iter().filter_map(RolloutChangeView::id).collect();
    match ids.as_slice() {
        [only] => Ok(only.clone()),
        // The nodes can say better why an ID is not listed.
        [] => RequestId::parse(wanted).map_err(|_| {
            FailureKind::NotFound.with_message(format!("{wanted} is not in the rollout of {}", view.namespace))
        }),
        several => Err(FailureKind::Usage.with_message(format!(
            "more than one change is called {wanted}; give an ID: {}",
            comma_separated(several)
        ))),
    }
}

pub(crate) async fn run(options: &Options, command: &Rollout) -> Result<(), Failure> {
    let name = match command {
        Rollout::Status(args) if args.wait_for_deploy => {
            let connection = Connection::open(options)?;
            return Box::pin(wait::run(&connection, args.name.as_deref(), args.timeout)).await;
        }
        Rollout::Status(args) => args.name.as_deref(),
        Rollout::Promote(Promote { decision, .. })
        | Rollout::Retry(Retry { decision, .. })
        | Rollout::Abort(decision) => Some(decision.name.as_str()),
    };

    let backend = Box::pin(Backend::select(options, name.map_or(Target::Any, Target::Location))).await?;
    let (nodes, location) = Box::pin(backend.connect(name)).await?;
    let path = location.as_namespace()?;
    if let (Rollout::Status(_), Some(name)) = (command, object_name(&location))
        && let Some(text) = Box::pin(describe_deploys(options, name)).await
    {
        print_notice(&text);
    }

    let mut view = match nodes.client.rollout(&path).await {
        Ok(view) => view,
        Err(error) if error.is_not_found() && name.is_none() && location.object.is_none() => {
            return Err(FailureKind::NotFound.with_message(format!(
                "{path} has no rollout that you can read. Name a namespace; `status` lists the rollouts in progress"
            )));
        }
        Err(error) => {
            let failure = nodes.to_failure(&format!("read the rollout of {path}"), &error);
            let Some(name) = object_name(&location).filter(|_| error.is_not_found()) else {
                return Err(failure);
            };
            let object = Box::pin(handover::find(options, name)).await?;
            return handover::print(options, &object.ok_or(failure)?, !matches!(command, Rollout::Status(_)));
        }
    };

    if view.namespace != path {
        print_notice(&format!("{path} inherits the rollout of {}.", view.namespace));
    }

    let target = object_name(&location).unwrap_or(path.as_str());
    if let Some(body) = command.to_body(&view)? {
        view = Box::pin(decide(options, &nodes, &view, body, target)).await?;
    }

    let report = Report {
        view: &view,
        target,
        has_kubernetes: nodes.object_uid.is_some(),
        is_wide: options.output.is_wide(),
        now: Timestamp::now(),
    };
    options.output.print(&view, || report.render())?;
    carriers::print(&nodes, &view.carriers);
    Ok(())
}

/// Returns `None` also if the object cannot be read, so that the rollout is still shown.
async fn describe_deploys(options: &Options, name: &str) -> Option<String> {
    let connection = Connection::open(options).ok()?;
    let object = or_warn("the deploys", connection.get_config_namespace(name).await)?;
    deploys::render(deploys::of(&object))
}

/// Returns the name of the `ConfigNamespace` whose path is the whole location.
fn object_name(location: &ConfigLocation) -> Option<&str> {
    let object = location.object.as_ref().filter(|_| location.key.is_none());
    object.map(|(name, _)| name.as_str())
}

/// Sends a decision on the rollout as it is in `seen`, says what came of it, and returns the new state.
async fn decide(
    options: &Options,
    nodes: &NodeConnection,
    seen: &RolloutView,
    body: RolloutDecisionBody,
    target: &str,
) -> Result<RolloutView, Failure> {
    let namespace = &seen.namespace;
    let (verb, done) = match body.action {
        RolloutAction::Promote if !body.retry => ("promote", "Promoted"),
        RolloutAction::Promote | RolloutAction::Retry => ("retry", "Retried"),
        RolloutAction::Abort => ("abort", "Aborted"),
    };
    let view = nodes.client.decide_rollout(namespace, &body).await;
    let view = view.map_err(|error| nodes.to_failure(&format!("{verb} the rollout of {namespace}"), &error))?;
    let outcome = if view.revision == seen.revision && view.promoted_by.is_some() {
        // The other reviewer has their own kubeconfig and identity, so only `-n` is repeated.
        let prefix = match nodes.object_uid {
            Some(_) => format!("kubectl confman -n {}", Connection::open(options)?.namespace),
            None => KUBECTL_CONFMAN.to_string(),
        };
        format!(
            "Nothing has moved: this takes two people. Another reviewer runs:\n  {prefix} rollout {verb} {}{}{}\n",
            shell_quote(target),
            body.request
                .as_ref()
                .map_or_default(|id| format!(" --request {}", request_argument(seen, id.as_str()))),
            if body.full { " --full" } else { "" }
        )
    } else if view.decided.is_empty() {
        format!("{done} the rollout of {namespace}.\n")
    } else {
        let names = comma_separated(view.decided.iter().map(|id| describe_change(seen, id)));
        format!("{done} {names} in the rollout of {namespace}.\n")
    };
    print_notice(&sanitize(&outcome));
    Ok(view)
}

/// Names the change `id` and, if it is an activation, its standby change.
fn describe_change(view: &RolloutView, id: &str) -> String {
    let has_id = |change: &&RolloutChangeView| change.id().is_some_and(|own| own.as_str() == id);
    let name = request_argument(view, id);
    match view.changes.iter().find(has_id).and_then(|change| change.standby) {
        Some(standby) => format!("{standby} ({name})"),
        None => name,
    }
}
