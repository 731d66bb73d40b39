//! `rollout`: shows which applications get which published changes, and promotes or aborts their rollout.

mod report;
mod workloads;

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::ClientError;
use confman_api::rollout::{RolloutAction, RolloutDecisionBody, RolloutView};
use confman_crds::ConfigNamespace;
use jiff::Timestamp;

use self::report::Report;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::text::sanitize;
use crate::{backend, candidates};

/// The subcommands of `rollout`.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum Rollout {
    /// Show which applications get which changes, what the others wait for, and what you can do.
    Status(Status),
    /// Start queued changes, or move on to the next stage. Skipping a soak or the bake takes two publishers.
    Promote(Promote),
    /// Return all applications to the last good values. The changes stay published.
    Abort(DecisionArgs),
}

/// Arguments of `rollout status`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Status {
    /// Name of the `ConfigNamespace`, or the path of a namespace. Default: the topmost one.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: Option<String>,
}

/// Arguments of `rollout promote`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Promote {
    #[command(flatten)]
    decision: DecisionArgs,
    /// Skip all remaining stages. It takes two publishers.
    #[arg(long)]
    full: bool,
    /// Roll out the changes that have failed or were aborted.
    #[arg(long)]
    retry: bool,
}

/// Arguments of `rollout abort`, which `rollout promote` also has.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DecisionArgs {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: String,
    /// The reason, recorded in the audit log.
    #[arg(short = 'm', long)]
    comment: Option<String>,
}

impl DecisionArgs {
    fn to_body(&self, action: RolloutAction) -> RolloutDecisionBody {
        RolloutDecisionBody {
            action,
            full: false,
            retry: false,
            revision: None,
            comment: self.comment.clone(),
        }
    }
}

pub(crate) async fn run(options: &Options, command: &Rollout) -> Result<(), Failure> {
    let (name, decision) = match command {
        Rollout::Status(args) => (args.name.as_deref(), None),
        Rollout::Promote(args) => {
            let body = RolloutDecisionBody {
                full: args.full,
                retry: args.retry,
                ..args.decision.to_body(RolloutAction::Promote)
            };
            (Some(args.decision.name.as_str()), Some(body))
        }
        Rollout::Abort(args) => (Some(args.name.as_str()), Some(args.to_body(RolloutAction::Abort))),
    };
    let (nodes, location) = Box::pin(backend::connect_to_location(options, name)).await?;
    let path = location.as_namespace()?;
    let mut view = match nodes.client.rollout(&path).await {
        Ok(view) => view,
        Err(error) => {
            let failure = nodes.to_failure(&format!("read the rollout of {path}"), &error);
            let object = Box::pin(find_workload_rollout(options, &location, &error)).await?;
            return print_workloads(options, &object.ok_or(failure)?, decision.is_some());
        }
    };
    if view.namespace != path {
        print_notice(&format!("{path} inherits the rollout of {}.", view.namespace));
    }
    let target = object_name(&location).unwrap_or(path.as_str());
    if let Some(body) = decision {
        view = Box::pin(decide(options, &nodes, &view, body, target)).await?;
    }
    let report = Report {
        view: &view,
        target,
        has_kubernetes: nodes.object_uid.is_some(),
        is_wide: options.output.is_wide(),
        now: Timestamp::now(),
    };
    options.output.print(&view, || report.render())
}

/// Returns the name of the `ConfigNamespace` whose path is the whole location.
fn object_name(location: &ConfigLocation) -> Option<&str> {
    let object = location.object.as_ref().filter(|_| location.key.is_none());
    object.map(|(name, _)| name.as_str())
}

/// Returns the location's `ConfigNamespace` if the nodes know no rollout, but it has a projection rollout or a watch.
async fn find_workload_rollout(
    options: &Options,
    location: &ConfigLocation,
    error: &ClientError,
) -> Result<Option<ConfigNamespace>, Failure> {
    let Some(name) = object_name(location).filter(|_| error.is_not_found()) else {
        return Ok(None);
    };
    let connection = Connection::open(options)?;
    let object = connection.get_config_namespace(name).await?;
    let spec = &object.spec;
    let has_one = spec.watch.is_some() || spec.projections.iter().any(|projection| projection.rollout.is_some());
    Ok(has_one.then_some(object))
}

fn print_workloads(options: &Options, object: &ConfigNamespace, is_decision: bool) -> Result<(), Failure> {
    let name = object.metadata.name.as_deref().unwrap_or_default();
    if is_decision {
        return Err(FailureKind::Usage.with_message(format!(
            "promote and abort apply to spec.rollout, and ConfigNamespace {name} has none in effect.\n\
             `{KUBECTL_CONFMAN} rollout status {name}` shows its workloads; undo or revert a request to stop its change"
        )));
    }
    options.output.print(object, || workloads::render(object))
}

/// Sends a decision on the rollout as it is in `seen`, says what came of it, and returns the new state.
async fn decide(
    options: &Options,
    nodes: &NodeConnection,
    seen: &RolloutView,
    mut body: RolloutDecisionBody,
    target: &str,
) -> Result<RolloutView, Failure> {
    body.revision = Some(seen.revision);
    let namespace = &seen.namespace;
    let (verb, done) = match body.action {
        RolloutAction::Promote => ("promote", "Promoted"),
        RolloutAction::Abort => ("abort", "Aborted"),
    };
    let view = nodes.client.decide_rollout(namespace, &body).await;
    let view = view.map_err(|error| nodes.to_failure(&format!("{verb} the rollout of {namespace}"), &error))?;
    let outcome = if view.revision == seen.revision && view.promoted_by.is_some() {
        // The other publisher has their own kubeconfig and identity, so only `-n` is repeated.
        let prefix = match nodes.object_uid {
            Some(_) => format!("kubectl confman -n {}", Connection::open(options)?.namespace),
            None => KUBECTL_CONFMAN.to_string(),
        };
        format!(
            "Nothing has moved: this takes two people. Another publisher runs:\n  {prefix} rollout promote {}{}{}\n",
            shell_quote(target),
            if body.retry { " --retry" } else { "" },
            if body.full { " --full" } else { "" }
        )
    } else {
        format!("{done} the rollout of {namespace}.\n")
    };
    print_notice(&sanitize(&outcome));
    Ok(view)
}
