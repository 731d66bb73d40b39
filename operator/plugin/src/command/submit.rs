//! `submit`: creates a request for one key and reports what it waits for. The other commands that create
//! `PublishRequest` objects share `submit` and `create_and_await_acceptance`.

use std::time::Duration;

use confman_api::change_set::KeyChangeBody;
use confman_api::effective::EffectiveValueView;
use confman_api::publish_request::OpenRequestBody;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;
use kube::api::PostParams;

use crate::backend::{self, Target, http_api};
use crate::change::draft;
use crate::change::terms::TermOptions;
use crate::change::value::{ChangeArgs, RequestArgs};
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::{print_notice, warnings};
use crate::request::difference::status_effective_lines;
use crate::request::outcome::{self, WaitArgs, WaitOutcome, WaitUntil};
use crate::request::{
    delivery, is_duplicate, is_final, is_submission_rejected, pending_message, print_effective_changes,
};

/// How long to wait for the cluster to accept or reject a new request.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(30);
/// Limit on the numbered names tried for one change while its earlier request objects still exist.
const MAX_IDENTICAL_REQUESTS: u32 = 100;

/// Arguments of `submit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Submit {
    #[command(flatten)]
    change: ChangeArgs,
    /// Upload the value to the nodes as a draft, so that no Kubernetes object contains it. For secrets and values over
    /// 128 KiB.
    #[arg(long, conflicts_with = "delete")]
    draft: bool,
    #[command(flatten)]
    wait: WaitArgs,
}

/// Options shared by the commands that compute a change set.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChangeSetArgs {
    /// Reason for the change, shown to reviewers and recorded in the audit log.
    #[arg(short, long)]
    reason: Option<String>,
    #[command(flatten)]
    pub(super) terms: TermOptions,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

impl ChangeSetArgs {
    /// Returns whether a key that already has the requested value, as `live`, can be left out of the request.
    pub(super) fn may_skip(&self, live: &EffectiveValueView) -> bool {
        !self.terms.is_for_later() && live.expires_at.is_none()
    }

    pub(super) fn to_request_args(&self, default_reason: Option<&str>) -> RequestArgs {
        RequestArgs {
            reason: self.reason.as_deref().or(default_reason).map(str::to_owned),
            terms: self.terms,
            ..RequestArgs::default()
        }
    }
}

pub(crate) async fn run(options: &Options, args: &Submit) -> Result<(), Failure> {
    if backend::is_direct_mode(options, Target::Location(&args.change.key)).await {
        return Box::pin(run_direct(options, args)).await;
    }
    let connection = &Connection::open(options)?;
    let request = if args.draft {
        draft::upload_and_build_request(connection, &args.change).await?
    } else {
        args.change.build_request(options).await?
    };
    submit(connection, request, args.wait).await
}

/// Submits a change to one key over HTTP.
async fn run_direct(options: &Options, args: &Submit) -> Result<(), Failure> {
    http_api::check_wait(args.wait)?;
    let (location, request_args) = (backend::parse_location(&args.change.key)?, &args.change.request);
    if let Some(name) = request_args.on_behalf_of.iter().find(|name| !name.contains(':')) {
        return Err(FailureKind::Usage.with_message(format!(
            "without Kubernetes, --on-behalf-of takes a subject as `whoami` prints it, such as user:corp/{name}"
        )));
    }
    let (value, nodes) = (
        args.change.read_value(!args.draft)?,
        NodeConnection::connect_direct(options)?,
    );
    let change = KeyChangeBody::put_or_delete(location.require_key()?.clone(), value.as_ref());
    let mut body = OpenRequestBody {
        expected_version: request_args.expected_version,
        reason: request_args.reason.clone(),
        on_behalf_of: request_args.on_behalf_of.iter().cloned().collect(),
        ..OpenRequestBody::new(location.namespace.clone(), change.key, change.operation)
            .with_terms(request_args.terms.into())
    };
    match value.filter(|_| args.draft) {
        Some(value) => body.draft = Some(draft::upload(&nodes, &location, &value).await?),
        None => {
            (body.value, body.text, body.binary, body.secret_ref) =
                (change.value, change.text, change.binary, change.secret_ref);
        }
    }
    let opened = nodes.client.open_request(&body).await;
    let opened = opened.map_err(|error| nodes.to_failure(&format!("submit {}", location.path()), &error))?;
    http_api::report_submission(options, &nodes, opened, args.wait).await
}

/// Creates the request and waits until the cluster accepts it. With `--wait`, also waits until it is decided or
/// delivered.
pub(crate) async fn submit(connection: &Connection, request: PublishRequest, wait: WaitArgs) -> Result<(), Failure> {
    if wait.wait == Some(WaitUntil::Delivered) {
        delivery::require_rollout_or_watch(connection, &request).await?;
    }
    let accepted = Box::pin(create_and_await_acceptance(connection, request)).await?;
    let name = accepted.object.name_any();
    print_effective_changes(status_effective_lines(&accepted.object));
    warnings::print_all(&warnings::from_object(&accepted.object));
    let is_open = !is_final(&accepted.object);
    if wait.wait.is_some() && is_open {
        print_notice(&accepted.message);
    }
    let outcome = match wait.wait {
        Some(WaitUntil::Delivered) => {
            let advice = format!("explain {name}");
            outcome::watch_until(connection, &name, &advice, wait.timeout, delivery::delivery_outcome).await?
        }
        Some(WaitUntil::Published) if is_open => {
            let inspect =
                |it: &PublishRequest| outcome::final_outcome(it).or_else(|| outcome::standby_message(it).map(Ok));
            outcome::wait_for_request(connection, &name, wait.timeout, inspect).await?
        }
        Some(WaitUntil::Published) | None => accepted,
    };
    connection.print(&outcome.object, || outcome.message.clone() + "\n")
}

/// Creates the `PublishRequest` and waits until the cluster accepts it. If the cluster rejects a newly created object,
/// the object is deleted.
pub(super) async fn create_and_await_acceptance(
    connection: &Connection,
    request: PublishRequest,
) -> Result<WaitOutcome<PublishRequest>, Failure> {
    let (mut name, mut is_new) = create_or_reuse(connection, request.clone()).await?;
    let mut accepted = wait_until_accepted(connection, &name).await;
    // The cluster treats a re-applied manifest as a duplicate. A user who repeats the command wants a new request, even
    // if the earlier object is gone, so retry under the next name.
    let mut duplicates = Vec::new();
    while is_new
        && let Ok(outcome) = &accepted
        && is_duplicate(&outcome.object)
    {
        duplicates.push(outcome.object.clone());
        match create_or_reuse(connection, request.clone()).await {
            Ok(next) => {
                (name, is_new) = next;
                accepted = wait_until_accepted(connection, &name).await;
            }
            Err(failure) => (is_new, accepted) = (false, Err(failure)),
        }
    }
    for object in duplicates {
        if let Err(failure) = connection.delete_request(&object).await {
            print_notice(&format!(
                "{} may still be there: {}",
                object.name_any(),
                failure.message
            ));
        }
    }
    if accepted.is_err() && is_new {
        delete_if_rejected(connection, &name).await;
    }
    accepted
}

async fn wait_until_accepted(connection: &Connection, name: &str) -> Result<WaitOutcome<PublishRequest>, Failure> {
    outcome::wait_for_request(connection, name, Some(ACCEPT_TIMEOUT), |object| {
        let waiting = || {
            let status = object.status.as_ref().filter(|status| status.digest.is_some())?;
            Some(Ok(pending_message(name, status)))
        };
        outcome::final_outcome(object).or_else(waiting)
    })
    .await
}

/// Deletes request `name` if the cluster rejected its submission. Otherwise the operator would keep retrying, and the
/// request might unexpectedly be accepted later.
async fn delete_if_rejected(connection: &Connection, name: &str) {
    let deleted = match connection.get_request(name).await {
        Ok(object) if is_submission_rejected(&object) => connection.delete_request(&object).await,
        Ok(_) => return,
        Err(failure) => Err(failure),
    };
    if let Err(failure) = deleted {
        print_notice(&format!("{name} may still be there: {}", failure.message));
    }
}

/// Creates the object under its content-derived name, and returns the name and whether the object is new. An open
/// request with that name is reused; a finished or rejected one leads to a numbered name.
async fn create_or_reuse(connection: &Connection, mut request: PublishRequest) -> Result<(String, bool), Failure> {
    let api = connection.api::<PublishRequest>();
    let base_name = request.name_any();
    for number in 2..=MAX_IDENTICAL_REQUESTS {
        let name = request.name_any();
        match api.create(&PostParams::default(), &request).await {
            Ok(_) => return Ok((name, true)),
            Err(kube::Error::Api(status)) if status.code == 409 && status.reason == "AlreadyExists" => {
                let existing = connection.get_request(&name).await?;
                if !is_final(&existing) && !is_submission_rejected(&existing) {
                    print_notice(&format!("{name} already requests this change"));
                    return Ok((name, false));
                }
                request.metadata.name = Some(format!("{base_name}-{number}"));
            }
            Err(error) => return Err(kube_failure(&format!("submit {name}"), &error)),
        }
    }
    Err(FailureKind::Rejected.with_message(format!(
        "this change was submitted {MAX_IDENTICAL_REQUESTS} times, and every request still exists: delete some of {base_name}-…"
    )))
}
