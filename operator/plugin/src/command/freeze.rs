//! `freeze` and `unfreeze`: set or remove a namespace's own freeze, in its `ConfigNamespace` or else over HTTP.

mod unfinished;

use std::ops::ControlFlow;

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::GovernedResult;
use confman_api::ids::Timestamp;
use confman_api::namespace::Freeze;
use confman_api::publish_request::PublishRequestView;
use confman_crds::ConfigNamespace;
use confman_translate::publishing::FROZEN;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::onboard::is_applied_by_gitops;
use crate::backend::{Backend, Target};
use crate::candidates;
use crate::change::publishing::parse_future_time;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::governance::Governed as _;
use crate::objects::conditions;
use crate::objects::json_patch::FIELD_MANAGER;
use crate::optional::answer_or_warn;
use crate::output::print_notice;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::request::on_nodes;
use crate::request::outcome::{TimeoutArgs, WaitStep, watch_from};
use crate::text::{comma_separated, sanitize};

const APPROVALS: &str = "the approvals that it needs";
const ANOTHER_ADMIN: &str = "another admin";

/// Arguments of `unfreeze`, which `freeze` also has.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct NamespaceArgs {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: String,
    #[command(flatten)]
    wait: TimeoutArgs,
}

/// Arguments of `freeze`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct FreezeArgs {
    #[command(flatten)]
    target: NamespaceArgs,
    /// When the freeze ends: a time, or a duration from now such as 2h. Default: when it is lifted.
    #[arg(long, value_name = "TIME|DURATION", value_parser = parse_future_time)]
    until: Option<Timestamp>,
    /// The reason, shown to those whose changes wait.
    #[arg(short = 'm', long)]
    reason: Option<String>,
}

pub(crate) async fn freeze(options: &Options, args: &FreezeArgs) -> Result<(), Failure> {
    let wanted = Freeze {
        from: None,
        until: args.until,
        reason: args.reason.clone(),
    };
    Box::pin(set(options, &args.target, Some(&wanted))).await
}

pub(crate) async fn unfreeze(options: &Options, args: &NamespaceArgs) -> Result<(), Failure> {
    Box::pin(set(options, args, None)).await
}

async fn set(options: &Options, args: &NamespaceArgs, wanted: Option<&Freeze>) -> Result<(), Failure> {
    let backend = Backend::select(options, Target::Location(&args.name)).await?;
    let location = backend.locate(Some(&args.name)).await?;
    if let (Some(connection), Some((name, cluster)), None) = (backend.kubernetes(), &location.object, &location.key) {
        connection.check_version(cluster).await?;
        Box::pin(set_in_object(connection, name, args.wait, wanted)).await?;
    } else {
        let nodes = backend.nodes(Some(&location)).await?;
        Box::pin(set_on_nodes(options, &nodes, &location, wanted)).await?;
    }
    if wanted.is_some() {
        Box::pin(unfinished::print(&backend, &location)).await;
    }
    Ok(())
}

async fn set_on_nodes(
    options: &Options,
    nodes: &NodeConnection,
    location: &ConfigLocation,
    wanted: Option<&Freeze>,
) -> Result<(), Failure> {
    let path = location.as_namespace()?;
    let failed = |error| nodes.to_failure(&format!("change the freeze of {path}"), &error);
    let missing = || FailureKind::NotFound.with_message(format!("{path} does not exist, or you hold no role there"));
    let found = nodes.client.get_namespace(&path).await;
    let mut view = found.map_err(failed)?.ok_or_else(missing)?;
    view.settings.governance.freeze = wanted.cloned();
    let written = nodes
        .client
        .set_namespace(&path, &view.settings, Some(view.revision))
        .await;
    match written.map_err(failed)? {
        GovernedResult::InForce(applied) => {
            let current = nodes.client.get_namespace(&path).await;
            let current = answer_or_warn("a freeze that still applies", current).flatten();
            let remaining = current.and_then(|it| it.effective?.freeze);
            let remaining = remaining.map(|it| format!("the freeze of {} still applies", it.namespace));
            let message = applied_message(path.as_str(), wanted, remaining.as_deref());
            options.output.print(&applied, || sanitize(&message) + "\n")
        }
        GovernedResult::Pending(pending) => {
            let id = pending.request_id.as_str();
            let request = Box::pin(on_nodes::read_request(APPROVALS, nodes, id)).await;
            let command = if nodes.object_uid.is_some() {
                format!("kubectl confman ui, request {id}")
            } else {
                format!("{KUBECTL_CONFMAN} approve {id}")
            };
            let message = pending_message(path.as_str(), request.as_ref(), &command);
            options.output.print(&pending, || sanitize(&message) + "\n")
        }
    }
}

async fn set_in_object(
    connection: &Connection,
    name: &str,
    wait: TimeoutArgs,
    wanted: Option<&Freeze>,
) -> Result<(), Failure> {
    // The nulls remove the fields of an earlier freeze.
    let fields = wanted.map(|it| json!({"from": null, "until": it.until, "reason": it.reason}));
    let patch = Patch::Merge(json!({"spec": {"freeze": fields}}));
    let api = connection.api::<ConfigNamespace>();
    // Under the default manager, Flux's next sync would ask the admins to lift the freeze.
    let params = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    let written = api.patch(name, &params, &patch).await;
    let written = written.map_err(|error| kube_failure(&format!("change the freeze of {name}"), &error))?;
    if is_applied_by_gitops(&written) {
        print_notice(&format!(
            "warning: Helm, Argo CD or Flux applies ConfigNamespace {name}, and may revert this unless you also change \
             spec.freeze in Git"
        ));
    }
    let generation = written.metadata.generation;
    let inspect = |object: &ConfigNamespace| inspect_object(object, generation, wanted);
    let outcome = Box::pin(watch_from(connection, written, "status", Some(wait.timeout), inspect)).await?;
    let (object, mut message) = (outcome.object, outcome.message);
    if let Some(pending) = object.governance_state().pending.filter(|_| !object.is_applied()) {
        let find = on_nodes::find_on_nodes(APPROVALS, connection, &object.spec.cluster_ref, &pending.request_id);
        let request = Box::pin(find).await.map(|(_, request)| request);
        let command = format!("kubectl confman -n {} approve namespace/{name}", connection.namespace);
        let advice = pending_message(&object.spec.path, request.as_ref(), &command);
        message = sanitize(&format!("{advice}\nIt loosens: {}", pending.loosens));
    }
    connection.print(&object, || message + "\n")
}

/// Ends the wait once the spec of `generation` is applied, is refused, or awaits approval.
fn inspect_object(object: &ConfigNamespace, generation: Option<i64>, wanted: Option<&Freeze>) -> WaitStep {
    let state = object.governance_state();
    let current = |type_: &str| {
        let found = conditions::find_true(state.conditions, type_).filter(|it| it.observed_generation >= generation);
        found.map(|it| it.message.as_str())
    };
    if object.metadata.generation >= generation && object.is_applied() {
        return ControlFlow::Break(Ok(applied_message(&object.spec.path, wanted, current(FROZEN))));
    }
    match (current("GovernancePending"), current("Stalled")) {
        (Some(message), _) => ControlFlow::Break(Ok(message.to_owned())),
        (None, Some(why)) => ControlFlow::Break(Err(FailureKind::Rejected.with_message(why))),
        (None, None) => ControlFlow::Continue(format!("{} is waiting for the operator", object.spec.path)),
    }
}

fn name_approvers(request: Option<&PublishRequestView>) -> String {
    let review = request.and_then(|it| it.review.as_ref());
    let names = review.map(|it| comma_separated(&it.eligible_approvers));
    let names = names.filter(|it| !it.is_empty());
    names.map_or_else(|| ANOTHER_ADMIN.to_owned(), |it| format!("{ANOTHER_ADMIN} ({it})"))
}

/// Says what a change of the freeze waits for. `request` is `None` if the nodes do not show it.
fn pending_message(path: &str, request: Option<&PublishRequestView>, command: &str) -> String {
    if let Some(unreviewed) = request.filter(|it| it.required_approvals == 0) {
        let waiting = unreviewed.review.as_ref().and_then(|it| it.waiting.as_ref());
        let outlook = waiting.map_or("it applies in a moment", |it| it.message.as_str());
        return format!("The change of {path} needs no review; {outlook}");
    }
    let approvers = name_approvers(request);
    let mut message =
        format!("Nothing has changed in {path} yet: this loosens its rules, so {approvers} must approve:\n  {command}");
    if path != "/" {
        message.push_str("\nOne approval must come from an admin of the config namespace above.");
    }
    message
}

/// `remaining` describes a freeze that applies although the namespace has none of its own.
fn applied_message(path: &str, wanted: Option<&Freeze>, remaining: Option<&str>) -> String {
    match (wanted.map(|it| it.until), remaining) {
        (Some(Some(until)), _) => format!("{path} is frozen until {until}."),
        (Some(None), _) => {
            format!("{path} is frozen until it is unfrozen, which needs a second admin unless review is off.")
        }
        (None, Some(other)) => format!("{path} has no freeze of its own; {other}"),
        (None, None) => format!("{path} is not frozen."),
    }
}
