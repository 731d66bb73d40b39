//! Direct mode: runs commands against the nodes at `--url`, without Kubernetes. Requests are submitted and reviewed
//! over HTTP.

pub(super) mod review;

use std::time::Duration;

use confman_api::change_set::KeyChangeBody;
use confman_api::ids::NamespacePath;
use confman_api::publish_request::{OpenRequestBody, PublishRequestView};
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_translate::inheritance;
use tokio::time::{sleep, timeout};

use super::submit::{Submit, WaitArgs, WaitUntil};
use crate::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::location::ConfigLocation;
use crate::nodes::NodeConnection;
use crate::output::{Progress, print_notice};
use crate::request::print_effective;
use crate::text::sanitize;
use crate::{credential, draft, warnings};

/// Time limit for asking Kubernetes whether it has an object for the target.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// How often `--wait` polls the request.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The subject of a command, which determines whether direct mode is used.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target<'a> {
    /// A namespace to import or export.
    Namespace(&'a str),
    /// A key, or a namespace to read.
    Location(&'a str),
    /// A publish request, by name or ID.
    Request(&'a str),
    /// The command names no subject.
    Any,
}

/// Returns whether a command should use direct mode. `--url` with a credential is also valid for commands that go
/// through Kubernetes, so a target that has a Kubernetes object keeps using Kubernetes.
pub(super) async fn should_use(options: &Options, target: Target<'_>) -> bool {
    if options.no_kubernetes {
        return true;
    }
    let names_object = match target {
        Target::Namespace(name) | Target::Location(name) => !name.starts_with('/'),
        Target::Request(name) => name.contains('/'),
        Target::Any => false,
    };
    if options.url.is_empty() || credential::explicit(options).is_none() || options.has_kubernetes_option() {
        return false;
    }
    if matches!(target, Target::Namespace(_)) && !names_object {
        return true;
    }
    let Ok(connection) = Connection::open(options) else {
        return true;
    };
    if names_object {
        return false;
    }
    if let Ok(Ok(is_known)) = timeout(PROBE_TIMEOUT, is_in_kubernetes(&connection, target)).await {
        return !is_known;
    }
    print_notice(
        "Confman's objects cannot be read from Kubernetes, so only --url is used; --no-kubernetes skips this check",
    );
    true
}

async fn is_in_kubernetes(connection: &Connection, target: Target<'_>) -> Result<bool, Failure> {
    match target {
        Target::Location(path) => {
            let location = ConfigLocation::resolve(&connection.list().await?, path);
            Ok(location.is_ok_and(|location| location.object.is_some()))
        }
        Target::Request(name) => {
            let requests = connection.list::<PublishRequest>().await?;
            let has_object = requests
                .iter()
                .any(|request| request.metadata.name.as_deref() == Some(name));
            let is_http_id = name
                .strip_prefix("pr-")
                .is_some_and(|index| index.parse::<u64>().is_ok());
            Ok(has_object || (!is_http_id && !requests.is_empty()))
        }
        Target::Namespace(_) | Target::Any => Ok(!connection.list::<ConfigNamespace>().await?.is_empty()
            || !connection.list::<ConfmanCluster>().await?.is_empty()),
    }
}

/// Parses the absolute path of a key or namespace.
pub(super) fn parse_location(text: &str) -> Result<ConfigLocation, Failure> {
    if !text.starts_with('/') {
        return Err(
            FailureKind::Usage.with_message(format!("without Kubernetes, give the whole path, such as /{text}"))
        );
    }
    ConfigLocation::resolve(&[], text)
}

/// Parses the absolute path of a namespace.
pub(super) fn parse_namespace(text: &str) -> Result<NamespacePath, Failure> {
    parse_location(text)?.as_namespace()
}

/// Rejects `--wait=delivered`, because only Kubernetes knows about rollouts.
pub(super) fn check_wait(wait: WaitArgs) -> Result<(), Failure> {
    if wait.wait == Some(WaitUntil::Delivered) {
        return Err(FailureKind::Usage.with_message(
            "--wait=delivered reads the rollout from Kubernetes, and this request would go to --url alone; nothing was \
             submitted.\nUse --wait to wait until it is published",
        ));
    }
    Ok(())
}

/// Submits a change to one key over HTTP.
pub(super) async fn submit(options: &Options, args: &Submit) -> Result<(), Failure> {
    check_wait(args.wait)?;
    let (location, request_args) = (parse_location(&args.change.key)?, &args.change.request);
    if let Some(name) = request_args.on_behalf_of.iter().find(|name| !name.contains(':')) {
        return Err(FailureKind::Usage.with_message(format!(
            "without Kubernetes, --on-behalf-of takes a subject as `whoami` prints it, such as user:corp/{name}"
        )));
    }
    let (value, nodes) = (args.change.read_value(!args.draft)?, NodeConnection::direct(options)?);
    let change = KeyChangeBody::put_or_delete(location.key()?.clone(), value.as_ref());
    let mut body = OpenRequestBody {
        expected_version: request_args.expected_version,
        reason: request_args.reason.clone(),
        on_behalf_of: request_args.on_behalf_of.iter().cloned().collect(),
        undo_window: request_args.terms.undo_window,
        auto_undo: request_args.terms.auto_undo,
        publish_at: request_args.terms.publish_at,
        ..OpenRequestBody::new(location.namespace.clone(), change.key, change.operation)
    };
    match value.filter(|_| args.draft) {
        Some(value) => body.draft = Some(draft::write(&nodes, &location, &value).await?),
        None => {
            (body.value, body.text, body.binary, body.secret_ref) =
                (change.value, change.text, change.binary, change.secret_ref);
        }
    }
    let opened = nodes.client.open_request(&body).await;
    let opened = opened.map_err(|error| nodes.to_failure(&format!("submit {}", location.path()), &error))?;
    report_submission(options, &nodes, opened, args.wait).await
}

/// Prints the status of a new request. With `--wait`, first polls until the request reaches a final state.
pub(super) async fn report_submission(
    options: &Options,
    nodes: &NodeConnection,
    opened: PublishRequestView,
    wait: WaitArgs,
) -> Result<(), Failure> {
    // Only a read returns the eligible approvers. The request is open even if this read fails.
    let mut request = review::get_request(nodes, opened.id.as_str()).await.unwrap_or(opened);
    print_effective(&inheritance::effective_lines(&request));
    warnings::print_all(&warnings::from_response(&request.warnings));
    if wait.wait.is_some() && !request.state.is_final() {
        let mut progress = Progress::default();
        let decided = async {
            while !request.state.is_final() {
                progress.update(sanitize(&review::status_line(&request)));
                sleep(POLL_INTERVAL).await;
                match review::get_request(nodes, request.id.as_str()).await {
                    Ok(read) => request = read,
                    Err(failure) if failure.kind == FailureKind::Runtime => {}
                    Err(failure) => return Err(failure),
                }
            }
            Ok(())
        };
        let decided = timeout(wait.timeout.unwrap_or(Duration::MAX), decided).await;
        let timed_out =
            |_| FailureKind::Timeout.with_message(format!("timed out waiting: {}", progress.last_message()));
        decided.map_err(timed_out)??;
    }
    review::print_outcome(options, &request, None)
}
