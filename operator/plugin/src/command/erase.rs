//! `erase`: shows every copy of a value or text, and asks a second admin to erase them. While review is off, a root
//! admin erases them alone.

use std::io::IsTerminal as _;
use std::path::Path;

use clap::ArgGroup;
use clap_complete::engine::ArgValueCandidates;
use confman_api::erasure::{ErasureBody, ErasureSearchBody, ErasureTarget};
use confman_api::ids::{ConfigKey, NamespacePath, RequestId};
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;
use futures::future::join;

use super::key_path;
use crate::backend::lookup::connect_to_request;
use crate::backend::{self, http_api};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::files::read_file_or_stdin;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::{confirm, print_notice};
use crate::request::erasure::{Plan, await_end};
use crate::request::outcome::TimeoutArgs;
use crate::request::view::status_message;
use crate::text::sanitize;

/// More than the nodes accept, so that they refuse a text that was cut off here.
const MAX_INPUT_BYTES: u64 = 64 << 10;

/// Arguments of `erase`.
#[derive(Clone, Debug, clap::Args)]
#[command(group(ArgGroup::new("target").required(true).args(["location", "request", "event", "stdin"])))]
#[command(group(ArgGroup::new("part").multiple(true).args(["key", "reason", "comments", "steps"])
    .conflicts_with_all(["location", "event", "stdin"])))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Erase {
    /// The key whose --version to erase.
    #[arg(value_name = "KEY", requires = "versions", add = ArgValueCandidates::new(candidates::keys))]
    location: Option<String>,
    /// Versions of KEY; `kubectl confman history KEY` lists them.
    #[arg(long = "version", value_name = "N", value_delimiter = ',', conflicts_with_all = ["request", "event", "stdin"])]
    versions: Vec<u64>,
    /// Name or ID of a request: erase its values, or the parts that the next four flags name.
    #[arg(long, value_name = "NAME|ID")]
    request: Option<String>,
    /// The request's value for this key.
    #[arg(long, value_parser = ConfigKey::parse_typed)]
    key: Option<ConfigKey>,
    /// The request's reason.
    #[arg(long)]
    reason: bool,
    /// Comments on the request; `kubectl confman review REQUEST` shows their numbers.
    #[arg(long = "comment", value_name = "N", value_delimiter = ',')]
    comments: Vec<u64>,
    /// The comments of decisions on the request; `kubectl confman review REQUEST` shows their steps.
    #[arg(long = "step", value_name = "N", value_delimiter = ',')]
    steps: Vec<usize>,
    /// The comment and past descriptions of this audit event; `kubectl confman audit -o wide` shows the IDs.
    #[arg(long, value_name = "EVENT_ID")]
    event: Option<String>,
    /// Read a text from standard input, and erase each unmasked value, reason, comment and past description that contains it.
    #[arg(long)]
    stdin: bool,
    /// Erase the copies in this namespace and below; its admins decide. Default: the target's namespace, or for --event
    /// and --stdin the topmost `ConfigNamespace`, else /.
    #[arg(long, value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    within: Option<String>,
    /// Only show the plan.
    #[arg(long)]
    dry_run: bool,
    /// Do not prompt.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    wait: TimeoutArgs,
}

pub(crate) async fn run(options: &Options, args: &Erase) -> Result<(), Failure> {
    let (nodes, mut body) = Box::pin(find_targets(options, args)).await?;
    body.namespace = match &args.within {
        Some(within) => Box::pin(resolve_namespace(options, &nodes, within)).await?,
        None => Box::pin(nearest_existing(&nodes, body.namespace)).await?,
    };
    if args.stdin {
        body.targets = Box::pin(search(&nodes, &body.namespace)).await?;
    }

    let (plan, caller) = join(Box::pin(Plan::load(options, &nodes, body)), Box::pin(nodes.whoami())).await;
    let plan = plan?;
    if args.dry_run {
        return options.output.print(&plan.view, || plan.render());
    }
    options.output.print_aside(&plan.render())?;

    let advice = "Read the plan above, then add --yes";
    let question = if caller?.cluster_owner.is_some() {
        "Review is off, so a root admin needs no approval. Erase this for good?"
    } else {
        "Ask a second admin to erase this for good?"
    };
    if !args.yes && !confirm(question, advice)? {
        return Err(FailureKind::Rejected.with_message("no erasure was requested"));
    }

    let opened = nodes.client.request_erasure(&plan.body).await;
    let opened = opened.map_err(|error| nodes.to_failure("request the erasure", &error))?;
    let id = opened.request_id.as_ref().map_or("", RequestId::as_str);

    // Without review the erasure has begun already, so nothing can be said until the request is read.
    let request = http_api::get_request(&nodes, id).await.map_err(|failure| {
        let message = format!(
            "the erasure {id} is requested, and may be under way. {}",
            failure.message
        );
        failure.kind.with_message(message)
    })?;
    if request.required_approvals == 0 {
        let report = Box::pin(follow_unreviewed(&nodes, &request, &plan, args.wait)).await?;
        return options.output.print(&opened, || report);
    }

    let status = status_message(&request);
    let prefix = prefix_for_second_admin(options, &nodes);
    options.output.print(&opened, || {
        sanitize(&format!(
            "{status}\nNothing is erased until another admin approves:\n  {prefix} approve {id}\n"
        ))
    })
}

/// Waits for the end of an erasure that needs no approval, and describes it.
async fn follow_unreviewed(
    nodes: &NodeConnection,
    request: &PublishRequestView,
    plan: &Plan,
    wait: TimeoutArgs,
) -> Result<String, Failure> {
    if request.state.is_final() && request.state != RequestState::Published {
        return Err(FailureKind::Rejected.with_message(status_message(request)));
    }
    let end = sanitize(&Box::pin(await_end(nodes, request, wait.timeout)).await?);
    Ok(format!(
        "{}: {end}\n{}Rotate the secret, if you have not.\n",
        request.id,
        plan.render_kept()
    ))
}

/// Has the nodes find the places that contain the text on standard input.
async fn search(nodes: &NodeConnection, namespace: &NamespacePath) -> Result<Vec<ErasureTarget>, Failure> {
    if std::io::stdin().is_terminal() {
        print_notice("Paste the text, then press Enter and Ctrl-D.");
    }
    let input = String::from_utf8(read_file_or_stdin(Path::new("-"), MAX_INPUT_BYTES)?);
    let input =
        input.map_err(|_| FailureKind::Usage.with_message("the text is not UTF-8; give a part of it that is"))?;
    let body = ErasureSearchBody {
        namespace: namespace.clone(),
        text: input.trim_end_matches(['\r', '\n']).to_owned(),
    };
    let found = nodes.client.search_erasable(&body).await;
    let found = found.map_err(|error| nodes.to_failure(&format!("search {namespace}"), &error))?;
    if found.targets.is_empty() {
        return Err(FailureKind::Rejected.with_message(format!(
            "nothing that you can read unmasked within {namespace} contains the text. Name a masked value with KEY \
             --version"
        )));
    }
    if found.truncated {
        let count = found.targets.len();
        print_notice(&format!(
            "warning: the search stopped after {count} places. The others stay: run it again after this erasure"
        ));
    }
    Ok(found.targets)
}

/// Connects to the nodes that have the targets, and builds the erasure's body. The body names the targets' namespace,
/// even if that has been deleted.
async fn find_targets(options: &Options, args: &Erase) -> Result<(NodeConnection, ErasureBody), Failure> {
    if let Some(name) = &args.request {
        let (nodes, id) = Box::pin(connect_to_request(options, name)).await?;
        let namespace = http_api::get_request(&nodes, id.as_str()).await?.namespace;
        let targets = request_targets(args, &id);
        return Ok((nodes, ErasureBody { namespace, targets }));
    }
    let path = args.location.as_deref().or(args.within.as_deref());
    let (nodes, location) = Box::pin(key_path::connect(options, path)).await?;
    let mut targets = Vec::from_iter(args.event.clone().map(|id| ErasureTarget::Event { id }));
    for version in &args.versions {
        targets.push(ErasureTarget::Version {
            namespace: location.namespace.clone(),
            key: location.require_key()?.clone(),
            version: *version,
        });
    }
    let namespace = location.namespace;
    Ok((nodes, ErasureBody { namespace, targets }))
}

fn request_targets(args: &Erase, id: &RequestId) -> Vec<ErasureTarget> {
    let mut targets = Vec::from_iter(args.reason.then(|| ErasureTarget::Reason { request_id: id.clone() }));
    targets.extend(args.comments.iter().map(|number| ErasureTarget::Comment {
        request_id: id.clone(),
        number: *number,
    }));
    targets.extend(args.steps.iter().map(|index| ErasureTarget::Step {
        request_id: id.clone(),
        index: *index,
    }));
    if args.key.is_some() || targets.is_empty() {
        targets.push(ErasureTarget::Values {
            request_id: id.clone(),
            key: args.key.clone(),
        });
    }
    targets
}

async fn resolve_namespace(options: &Options, nodes: &NodeConnection, text: &str) -> Result<NamespacePath, Failure> {
    if nodes.object_uid.is_none() {
        return backend::parse_namespace(text);
    }
    ConfigLocation::find(&Connection::open(options)?, text)
        .await?
        .as_namespace()
}

/// A deleted namespace keeps its history, which the admins of its nearest ancestor govern.
async fn nearest_existing(nodes: &NodeConnection, namespace: NamespacePath) -> Result<NamespacePath, Failure> {
    let paths: Vec<_> = namespace.self_and_ancestors().collect();
    for path in paths {
        let found = nodes.client.get_namespace(&path).await;
        let found = found.map_err(|error| nodes.to_failure(&format!("read namespace {path}"), &error))?;
        if found.is_some() {
            return Ok(path);
        }
    }
    Ok(namespace)
}

/// The second admin has their own context, so this names only where the cluster is.
fn prefix_for_second_admin(options: &Options, nodes: &NodeConnection) -> String {
    let Some(connection) = nodes.object_uid.as_ref().and_then(|_| Connection::open(options).ok()) else {
        return KUBECTL_CONFMAN.to_string();
    };
    let cluster = options
        .confman
        .as_ref()
        .map(|it| format!(" --confman {}", shell_quote(it)));
    let namespace = shell_quote(&connection.namespace);
    format!("kubectl confman -n {namespace}{}", cluster.unwrap_or_default())
}
