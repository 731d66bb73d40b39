//! What `review` and `approve` share when they take many requests: `select` finds them, `load` reads each as a reviewer
//! sees it, and `group` shows every distinct change once. A request that fails is reported, and the others go on.

mod group;
mod load;
mod select;

use std::fmt;

use clap::builder::NonEmptyStringValueParser;
use clap_complete::engine::ArgValueCandidates;
use serde::Serialize;

pub(super) use self::group::count_requests;
use self::load::Loader;
pub(super) use self::load::{Request, Standing};
use crate::backend::Backend;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::with_namespace;
use crate::output::table::ERROR;
use crate::output::{Format, print_notice};
use crate::request::details::Comments;
use crate::text::{comma_separated, sanitize};
use crate::{candidates, concurrent};

/// Arguments that select one or many requests.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Selection {
    /// Names of publish requests, or namespace/NAME or cluster/NAME for governance changes.
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(candidates::review_targets))]
    names: Vec<String>,
    /// Take the open publish requests with these labels, such as team=shop. That of a `ConfigSet` goes by the set's labels.
    #[arg(short = 'l', long, conflicts_with = "names", value_parser = NonEmptyStringValueParser::new())]
    selector: Option<String>,
    /// Take the open publish requests of all Kubernetes namespaces.
    #[arg(short = 'A', long, conflicts_with = "names")]
    all_namespaces: bool,
}

impl Selection {
    /// Returns whether the arguments allow for many requests, however many there turn out to be.
    pub(super) fn is_batch(&self) -> bool {
        self.names.len() > 1 || self.is_search()
    }

    /// Returns whether the requests are searched for, so that the caller has not chosen each of them.
    pub(super) fn is_search(&self) -> bool {
        self.selector.is_some() || self.all_namespaces
    }

    pub(super) fn first_name(&self) -> Option<&str> {
        self.names.first().map(String::as_str)
    }

    /// Returns the selection as the arguments of a suggested command.
    pub(super) fn to_arguments(&self) -> Vec<&str> {
        let mut arguments: Vec<_> = self.names.iter().map(String::as_str).collect();
        arguments.extend(self.selector.iter().flat_map(|selector| ["-l", selector.as_str()]));
        arguments.extend(self.all_namespaces.then_some("-A"));
        arguments
    }
}

/// What a command takes to find one request again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RequestName {
    pub(super) name: String,
    /// Set with `-A`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kubernetes_namespace: Option<String>,
}

impl RequestName {
    /// Returns `connection` for the request's Kubernetes namespace.
    pub(super) fn connection(&self, connection: &Connection) -> Connection {
        connection.in_namespace(self.kubernetes_namespace.as_deref())
    }

    /// Runs `work` with the request's Kubernetes namespace in every suggested command.
    pub(super) async fn suggesting_namespace<T>(&self, work: impl Future<Output = T>) -> T {
        match &self.kubernetes_namespace {
            Some(namespace) => with_namespace(namespace.clone(), work).await,
            None => work.await,
        }
    }

    /// Returns what precedes the name where requests of several Kubernetes namespaces are listed.
    fn prefix(&self) -> String {
        let namespace = self.kubernetes_namespace.as_ref();
        namespace.map_or_default(|namespace| format!("{namespace}/"))
    }
}

impl fmt::Display for RequestName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", self.prefix(), self.name)
    }
}

/// The selected requests.
pub(super) struct Batch {
    /// It prints text whatever `--output` says, since a batch reports all its results as one document.
    pub(super) backend: Backend,
    /// Those that could be read, in the order of their names or else by Kubernetes namespace and age.
    pub(super) requests: Vec<Request>,
    pub(super) report: Report,
}

impl Batch {
    pub(super) async fn load(options: &Options, selection: &Selection, comments: Comments) -> Result<Self, Failure> {
        let backend = Backend::for_request(&with_text_output(options), None).await?;
        let wanted = Box::pin(select::find(&backend, selection)).await?;

        let loader = &Loader::new(backend.clone(), comments);
        let reads = wanted.into_iter().map(|(name, object)| async move {
            let read = name.suggesting_namespace(Box::pin(loader.load(&name, object))).await;
            (name, read)
        });
        let reads = concurrent::all(reads).await;

        let (mut requests, mut report) = (Vec::new(), Report::new(options.output));
        for (name, read) in reads {
            match read {
                Ok(request) => requests.push(request),
                Err(failure) => report.fail(&name, failure),
            }
        }
        Ok(Self {
            backend,
            requests,
            report,
        })
    }

    /// Takes out the requests that do not await the caller's approval, and reports them as skipped. A request with
    /// one of the `chosen` digests stays, since the caller must learn if it cannot be approved.
    pub(super) fn skip_those_not_awaiting(&mut self, chosen: &[String]) -> Result<(), Failure> {
        for request in std::mem::take(&mut self.requests) {
            match &request.standing {
                Standing::Needless(why) | Standing::Refused(why) if !chosen.contains(&request.shown.digest) => {
                    self.report.skip(&request.shown.name, why)?;
                }
                Standing::Awaits | Standing::Needless(_) | Standing::Refused(_) => self.requests.push(request),
            }
        }
        Ok(())
    }

    /// Renders each distinct change once, with the requests that have it.
    pub(super) fn render(&self) -> String {
        group::render(&self.groups())
    }

    /// Returns what [`Self::render`] shows, for `-o json`.
    pub(super) fn to_json(&self) -> serde_json::Value {
        self.groups().iter().map(group::Group::to_json).collect()
    }

    fn groups(&self) -> Vec<group::Group<'_>> {
        group::by_change(self.requests.iter().map(|request| &request.shown))
    }
}

pub(super) fn with_text_output(options: &Options) -> Options {
    Options {
        output: Format::Table,
        ..options.clone()
    }
}

/// What became of each request. It prints each result as it comes in, and keeps them for the exit code and `-o json`.
pub(super) struct Report {
    output: Format,
    pub(super) items: Vec<Outcome>,
}

#[derive(Serialize)]
pub(super) struct Outcome {
    #[serde(flatten)]
    name: RequestName,
    /// `approved`, `skipped` or `failed`.
    result: &'static str,
    message: String,
    #[serde(skip)]
    failure: Option<FailureKind>,
}

impl Report {
    fn new(output: Format) -> Self {
        Self {
            output,
            items: Vec::new(),
        }
    }

    /// Records an approval. `printed` is the single command's output, which begins with the request's name.
    pub(super) fn approve(&mut self, name: &RequestName, printed: &str) -> Result<(), Failure> {
        let message = anstream::adapter::strip_str(printed.trim_end()).to_string();
        self.push(name, "approved", message, None);
        self.output.print_aside(&format!("{}{printed}", name.prefix()))
    }

    fn skip(&mut self, name: &RequestName, why: &str) -> Result<(), Failure> {
        self.push(name, "skipped", why.to_owned(), None);
        self.output.print_aside(&sanitize(&format!("skipped {name}: {why}\n")))
    }

    pub(super) fn fail(&mut self, name: &RequestName, failure: Failure) {
        let line = sanitize(&format!("{name}: {}", failure.message));
        print_notice(&format!("{ERROR}failed{ERROR:#} {line}"));
        self.push(name, "failed", failure.message, Some(failure.kind));
    }

    fn push(&mut self, name: &RequestName, result: &'static str, message: String, failure: Option<FailureKind>) {
        self.items.push(Outcome {
            name: name.clone(),
            result,
            message,
            failure,
        });
    }

    /// Returns whether a request's digest does not match its content.
    pub(super) fn has_alarm(&self) -> bool {
        let mut failures = self.items.iter().filter_map(|outcome| outcome.failure);
        failures.any(|kind| kind == FailureKind::Integrity)
    }

    /// Fails if any request has: as an integrity failure if there was one, and else like the first.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let Some(first) = self.items.iter().find_map(|outcome| outcome.failure) else {
            return Ok(());
        };
        let kind = if self.has_alarm() {
            FailureKind::Integrity
        } else {
            first
        };
        let failed = self.items.iter().filter(|outcome| outcome.failure.is_some());
        let names = comma_separated(failed.map(|outcome| &outcome.name));
        Err(kind.with_message(format!("these failed, for the reasons above: {names}")))
    }
}
