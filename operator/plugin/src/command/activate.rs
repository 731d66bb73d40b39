//! `activate`: lists the standby changes, activates one, or ends its activation. It writes only to the nodes, so it
//! works while the operator is down.

use clap_complete::engine::ArgValueCandidates;
use confman_api::ids::{NamespacePath, Period};
use confman_api::internal::Rejection;
use confman_api::names::request_name;
use confman_api::publish_request::PublishRequestView;
use confman_api::setting_name::to_shown;
use confman_api::temporary::ActivationBody;
use confman_api::warning::Warning;
use confman_crds::ConfigNamespace;
use serde_json::json;

use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::objects::delegation::is_within;
use crate::optional::or_warn;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::{can_prompt, confirm, print_notice, warnings};
use crate::request::difference::RequestDiff;
use crate::request::{named, on_nodes, served};
use crate::standby::{self, Standby};
use crate::text::{comma_separated, sanitize, shown_keys};
use crate::{backend, candidates};

/// Arguments of `activate`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Activate {
    /// Name of the standby change, or the ID of its request. Without it, the standby changes are listed.
    name: Option<String>,
    /// How long the values stay, such as 30m. Default: the longest that was approved.
    #[arg(long = "for", value_name = "DURATION", value_parser = Period::parse, requires = "name")]
    duration: Option<Period>,
    /// End every activation of this name now, even if its standby change was edited or deleted.
    #[arg(long, requires = "name", conflicts_with = "duration")]
    end: bool,
    /// The reason, recorded in the audit log.
    #[arg(short = 'm', long, requires = "name")]
    comment: Option<String>,
    /// Look only in this `ConfigNamespace` or path, and below it.
    #[arg(long = "in", value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    within: Option<String>,
}

pub(crate) async fn run(options: &Options, args: &Activate) -> Result<(), Failure> {
    let (nodes, location) = Box::pin(backend::connect_to_location(options, args.within.as_deref())).await?;
    let within = args.within.as_ref().map(|_| location.as_namespace()).transpose()?;
    let Some(wanted) = &args.name else {
        let all = Box::pin(standby::list_with_details(&nodes, within)).await?;
        return options.output.print(&json!({"items": all}), || {
            if all.is_empty() {
                return "No standby change is available. `submit --standby NAME` requests one.\n".to_owned();
            }
            let table = standby::format_table(&all);
            format!("{table}\nActivate one: {KUBECTL_CONFMAN} activate NAME --for DURATION\n")
        });
    };

    let mut all = if args.end {
        Box::pin(standby::list(&nodes, within.clone())).await?
    } else {
        Box::pin(standby::list_approved(&nodes, within.clone())).await?
    };
    if args.end {
        Box::pin(add_object_names(&nodes, &mut all)).await;
    }

    // Without --in, the paths declared in the Kubernetes namespace of -n are searched first.
    let mut is_elsewhere = false;
    if within.is_none()
        && let Some(paths) = Box::pin(declared_paths(options)).await
    {
        is_elsewhere = !narrow_to(&mut all, wanted, &paths);
    }

    let Standby {
        name,
        id,
        object_name,
        namespace,
        ..
    } = select(&all, wanted, within.as_ref(), args.end)?;
    if is_elsewhere && id.as_str() != wanted {
        confirm_elsewhere(options, wanted, namespace)?;
    }

    let body = ActivationBody {
        duration: args.duration,
        end: args.end,
        comment: args.comment.clone(),
    };
    // A failed read must not stand in the way of an activation.
    if !args.end
        && let Some(request) = Box::pin(on_nodes::read_request("the diff", &nodes, id.as_str())).await
    {
        print_effect(options, &request);
    }

    if !options.output.is_machine_readable() {
        Box::pin(served::print(nodes.client.plan_activation(id, &body))).await;
    }

    let verb = if args.end { "end" } else { "activate" };
    let request = request_name(id, object_name.as_deref());
    let activation = nodes.client.activate(id, &body).await;
    let activation = activation.map_err(|error| {
        nodes.to_failure_with(&format!("{verb} {name}"), &error, |rejection| {
            matches!(rejection, Rejection::Frozen { .. }).then(|| {
                format!(
                    "Only an urgent standby change that two admins requested or approved passes a freeze; \
                     `{KUBECTL_CONFMAN} review {request}` shows this one. Otherwise two admins lift the freeze: \
                     {KUBECTL_CONFMAN} unfreeze NAMESPACE"
                )
            })
        })
    })?;
    print_warnings(&activation, Warning::ENDS_EARLY);

    let message = if args.end {
        let mut available = all.iter().filter(|standby| standby.available_until.is_some());
        let again = if available.any(|standby| standby.name == *name && standby.namespace == *namespace) {
            "it can be activated again"
        } else {
            "no approved standby change has that name now"
        };
        format!("{name} has ended in {namespace}; {again}.\n")
    } else {
        // An earlier activation can outlast this one. A failed read must not hide the success.
        let current = Box::pin(standby::list(&nodes, Some(namespace.clone()))).await;
        let current = or_warn("the end of an earlier activation", current).unwrap_or_default();
        let listed = current.iter().find(|standby| standby.id == *id);
        let own_end = activation.temporary.as_ref().and_then(|temporary| temporary.expires_at);
        let end = own_end.max(listed.and_then(|standby| standby.active_until));
        format!(
            "{name} is active in {namespace} until {}.\nTo end it early: {KUBECTL_CONFMAN} activate {} --end --in {}\n",
            comma_separated(end),
            shell_quote(wanted),
            shell_quote(args.within.as_deref().unwrap_or(namespace.as_str()))
        )
    };
    options.output.print(&activation, || sanitize(&message))
}

/// A standby change that was replaced or withdrawn is listed only through its activation, which has no object.
async fn add_object_names(nodes: &NodeConnection, all: &mut [Standby]) {
    let unnamed = all
        .iter()
        .filter(|it| it.object_name.is_none() && it.active_until.is_some());
    let objects = named::find_objects(nodes, unnamed.map(|it| it.id.clone()).collect()).await;
    for standby in all {
        if let Some(object) = objects.get(&standby.id) {
            standby.object_name = Some(object.name.clone());
        }
    }
}

/// Returns the paths of the `ConfigNamespace`s in the Kubernetes namespace of `-n`. `None` without `-n`, or if they cannot
/// be read, which must not stand in the way of an activation.
async fn declared_paths(options: &Options) -> Option<Vec<NamespacePath>> {
    options.namespace.as_ref()?;
    let connection = Connection::open(options).ok()?;
    let objects = connection.list::<ConfigNamespace>().await;
    let objects = or_warn("the config namespaces of -n", objects)?;
    let paths = objects
        .iter()
        .filter_map(|object| NamespacePath::parse(&object.spec.path).ok());
    Some(paths.collect())
}

/// Keeps only the standby changes in `paths`, or else below them, if one of those is called `wanted`. Returns whether one is.
fn narrow_to(all: &mut Vec<Standby>, wanted: &str, paths: &[NamespacePath]) -> bool {
    let is_named = |standby: &&Standby| standby.name.as_str() == wanted;
    let is_declared = |standby: &Standby| paths.contains(&standby.namespace);
    let is_covered = |standby: &Standby| paths.iter().any(|path| is_within(&standby.namespace, path));
    if all.iter().filter(is_named).any(is_declared) {
        all.retain(is_declared);
    } else if all.iter().filter(is_named).any(is_covered) {
        all.retain(is_covered);
    } else {
        return false;
    }
    true
}

/// Asks before acting outside the Kubernetes namespace of `-n`. A script is only warned, so that a runbook keeps working.
fn confirm_elsewhere(options: &Options, name: &str, path: &NamespacePath) -> Result<(), Failure> {
    let namespace = options.namespace.as_deref().unwrap_or_default();
    print_notice(&sanitize(&format!(
        "warning: {name} belongs to {path}, which is outside Kubernetes namespace {namespace}"
    )));
    let advice = format!("If you mean that one, add --in {path}");
    if can_prompt() && !confirm(&format!("Continue in {path}?"), &advice)? {
        return Err(FailureKind::Runtime.with_message(format!("nothing was changed.\n{advice}")));
    }
    Ok(())
}

/// Shows the values of a standby change, and warns of failed values and of the descendants that keep theirs.
fn print_effect(options: &Options, request: &PublishRequestView) {
    if !options.output.is_machine_readable() {
        let changes = request.key_changes();
        let keys = shown_keys(changes.iter().map(|change| &change.key));
        print_notice(&sanitize(&format!(
            "Activating changes {keys} in {}:",
            request.namespace
        )));
        print_notice(RequestDiff::from_response(request).render().trim_end());
    }
    print_warnings(request, Warning::FAILED_BEFORE);
    print_warnings(request, Warning::DISARMS_STANDBY);
    for descendant in &request.unreached {
        print_notice(&sanitize(&format!(
            "warning: it does not reach {}, which overrides or does not inherit {}",
            descendant.namespace,
            to_shown(&comma_separated(&descendant.keys))
        )));
    }
}

fn print_warnings(request: &PublishRequestView, code: &str) {
    let mut wanted = request.warnings.clone();
    wanted.retain(|warning| warning.code == code);
    warnings::print_all(&warnings::from_response(&wanted));
}

/// Finds the one standby change with this name or ID. One in `within` itself wins over those below it.
fn select<'a>(
    all: &'a [Standby],
    wanted: &str,
    within: Option<&NamespacePath>,
    is_end: bool,
) -> Result<&'a Standby, Failure> {
    let is_named = |it: &&Standby| {
        it.name.as_str() == wanted || it.id.as_str() == wanted || it.object_name.as_deref() == Some(wanted)
    };
    let mut found: Vec<_> = all.iter().filter(is_named).collect();
    if found.iter().any(|it| Some(&it.namespace) == within) {
        found.retain(|it| Some(&it.namespace) == within);
    }
    if is_end && found.iter().any(|standby| standby.active_until.is_some()) {
        // The nodes end all activations of a name in a namespace, whichever standby change is given.
        found.retain(|standby| standby.active_until.is_some());
        found.dedup_by(|one, other| one.namespace == other.namespace && one.name == other.name);
    }
    match found.as_slice() {
        [only] => Ok(*only),
        [] => Err(FailureKind::NotFound.with_message(format!(
            "there is no approved standby change {wanted} that you can read.\n`{KUBECTL_CONFMAN} activate` lists those \
             there are, and `{KUBECTL_CONFMAN} status` those that are back in review"
        ))),
        several => Err(FailureKind::Usage.with_message(format!(
            "more than one standby change is called {wanted}: choose with --in NAMESPACE, or give an ID: {}",
            comma_separated(several.iter().map(|it| format!("{} in {}", it.id, it.namespace)))
        ))),
    }
}
