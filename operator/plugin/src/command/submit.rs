//! `submit`: ask for a change of a key, and say what it waits for.

use std::time::Duration;

use confman_crds::PublishRequest;
use kube::ResourceExt as _;
use kube::api::PostParams;

use super::withdraw::delete;
use crate::connection::Connection;
use crate::difference::effective_in_status;
use crate::failure::{Failure, Kind, kubernetes};
use crate::output::tell;
use crate::request::{approvals, is_final, is_refused, is_repeated, tell_effective, who_can_approve};
use crate::terms::TermOptions;
use crate::value::{About, Change};
use crate::verdict::{self, Told, parse_duration};
use crate::{delivery, draft, warnings};

/// The cluster takes a request within a moment, or says why not.
const ACCEPTED_WITHIN: Duration = Duration::from_secs(30);
/// The same change may be asked for so many times while the earlier requests are still there.
const MOST_ALIKE: u32 = 100;

/// What is asked for.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Submit {
    #[command(flatten)]
    pub(super) change: Change,
    /// Upload the value to the nodes as a draft, so that no Kubernetes object contains it. For secrets and values over
    /// 128 KiB.
    #[arg(long, conflicts_with = "delete")]
    pub(super) draft: bool,
    #[command(flatten)]
    pub(crate) wait: Wait,
}

/// The options of a command that works out a change set.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct How {
    /// Reason for the change, shown to reviewers and recorded in the audit log.
    #[arg(short, long)]
    reason: Option<String>,
    #[command(flatten)]
    terms: TermOptions,
    #[command(flatten)]
    pub(crate) wait: Wait,
}

impl How {
    /// What the request says besides its changes.
    pub(super) fn about(&self, default_reason: Option<&str>) -> About {
        About {
            reason: self.reason.as_deref().or(default_reason).map(str::to_owned),
            terms: self.terms,
            ..About::default()
        }
    }
}

/// Whether to wait for the others.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Wait {
    /// Wait until the request is published, or with --wait=delivered until the workloads of its rollout run it. Fails
    /// if it is rejected or undone, or the rollout fails.
    #[arg(short, long, value_name = "UNTIL", num_args = 0..=1, require_equals = true, default_missing_value = "published")]
    pub(super) wait: Option<Until>,
    /// Maximum time to wait, such as 30m. Default: no limit.
    #[arg(long, requires = "wait", value_parser = parse_duration)]
    pub(super) timeout: Option<Duration>,
}

/// What to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Until {
    Published,
    Delivered,
}

/// Submits it.
pub(crate) async fn run(connection: &Connection, args: &Submit) -> Result<(), Failure> {
    let request = if args.draft {
        draft::request(connection, &args.change).await?
    } else {
        args.change.request(&connection.options).await?
    };
    submit(connection, request, args.wait).await
}

/// Makes the object, waits until the cluster has taken it, and with `wait` until it is decided or delivered.
pub(crate) async fn submit(connection: &Connection, request: PublishRequest, wait: Wait) -> Result<(), Failure> {
    if wait.wait == Some(Until::Delivered) {
        delivery::check_rollout(connection, &request).await?;
    }
    let accepted = Box::pin(open(connection, request)).await?;
    let name = accepted.object.name_any();
    tell_effective(effective_in_status(&accepted.object));
    warnings::tell_all(&warnings::of_object(&accepted.object));
    let is_open = !is_final(&accepted.object);
    if wait.wait.is_some() && is_open {
        tell(&accepted.sentence);
    }
    let told = match wait.wait {
        Some(Until::Delivered) => {
            verdict::follow(
                connection,
                &name,
                &format!("explain {name}"),
                wait.timeout,
                delivery::look,
            )
            .await?
        }
        Some(Until::Published) if is_open => {
            verdict::wait(connection, &name, wait.timeout, verdict::of_request).await?
        }
        Some(Until::Published) | None => accepted,
    };
    connection.print(&told.object, || told.sentence.clone() + "\n")
}

/// Creates the object, and waits until the cluster has taken it.
pub(super) async fn open(connection: &Connection, request: PublishRequest) -> Result<Told<PublishRequest>, Failure> {
    let (mut name, mut is_new) = create(connection, request.clone()).await?;
    let mut accepted = accepted(connection, &name).await;
    // A manifest that is applied again asks for nothing new. Whoever types it again does, also when the request of then is gone.
    let mut repeated = Vec::new();
    while is_new
        && let Ok(told) = &accepted
        && is_repeated(&told.object)
    {
        repeated.push(told.object.clone());
        match create(connection, request.clone()).await {
            Ok(next) => {
                (name, is_new) = next;
                accepted = self::accepted(connection, &name).await;
            }
            Err(failure) => (is_new, accepted) = (false, Err(failure)),
        }
    }
    for object in repeated {
        if let Err(failure) = delete(connection, &object).await {
            tell(&format!(
                "{} may still be there: {}",
                object.name_any(),
                failure.message
            ));
        }
    }
    if accepted.is_err() && is_new {
        discard(connection, &name).await;
    }
    accepted
}

/// Waits until the cluster has taken the request `name`, or has refused it.
async fn accepted(connection: &Connection, name: &str) -> Result<Told<PublishRequest>, Failure> {
    verdict::wait(connection, name, Some(ACCEPTED_WITHIN), |object| {
        let waiting = || {
            let status = object.status.as_ref().filter(|status| status.digest.is_some())?;
            Some(Ok(format!(
                "{name}: {} approvals{}",
                approvals(status),
                who_can_approve(status)
            )))
        };
        verdict::of_request(object).or_else(waiting)
    })
    .await
}

/// Deletes a request that was refused: the cluster would be asked again, and might take it when nobody expects that any more.
async fn discard(connection: &Connection, name: &str) {
    let deleted = match connection.request(name).await {
        Ok(object) if is_refused(&object) => delete(connection, &object).await,
        Ok(_) => return,
        Err(failure) => Err(failure),
    };
    if let Err(failure) = deleted {
        tell(&format!("{name} may still be there: {}", failure.message));
    }
}

/// Makes the object under its name, which stands for its content. Where that is taken by a request that is open, it is the same
/// one; by one that is decided or was refused, this is another try and gets a number. Says whether it was made.
async fn create(connection: &Connection, mut request: PublishRequest) -> Result<(String, bool), Failure> {
    let api = connection.api::<PublishRequest>();
    let content = request.name_any();
    for number in 2..=MOST_ALIKE {
        let name = request.name_any();
        match api.create(&PostParams::default(), &request).await {
            Ok(_) => return Ok((name, true)),
            Err(kube::Error::Api(status)) if status.code == 409 && status.reason == "AlreadyExists" => {
                let there = connection.request(&name).await?;
                if !is_final(&there) && !is_refused(&there) {
                    tell(&format!("{name} already requests this change"));
                    return Ok((name, false));
                }
                request.metadata.name = Some(format!("{content}-{number}"));
            }
            Err(error) => return Err(kubernetes(&format!("submit {name}"), &error)),
        }
    }
    Err(Kind::Refused.because(format!(
        "this change was submitted {MOST_ALIKE} times, and every request still exists: delete some of {content}-…"
    )))
}
