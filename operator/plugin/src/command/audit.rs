//! `audit`: lists or follows audit events, or verifies the audit log's hash chain.

mod follow;
mod report;
mod source;
mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap_complete::engine::ArgValueCandidates;
use confman_api::audit::{
    AuditBookmark, AuditEnd, AuditEventWithDetail, AuditKind, AuditLine, StoredSentence, VerifiedChain,
};
use confman_api::client::{AuditOrder, AuditQuery, ClientError};
use confman_api::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_api::limits;
use confman_api::listing::Paging;
use confman_api::names::request_name;
use confman_api::setting_name::to_shown;
use confman_api::watch::ChangeKind;
use confman_translate::pull_requests;
use serde_json::json;

use super::activity::{collect_first, describe_change};
use super::key_path::{self, Purpose};
use crate::backend::{Backend, Target};
use crate::candidates;
use crate::change::publishing::parse_past_time;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::{Failure, FailureKind};
use crate::output::table::{Cell, DIM, SUCCESS, Table};
use crate::output::{Format, print_notice, write_raw};
use crate::request::named::{self, RequestObjects};
use crate::text::{excerpt, shown_path};

const DEFAULT_LIMIT: u16 = 50;

/// Arguments of `audit`.
#[derive(Clone, Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct Audit {
    /// A key, or a namespace with its descendants. Default: the topmost `ConfigNamespace`, else /.
    #[arg(id = "place", value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    location: Option<String>,
    #[arg(help = "Maximum number of events [default: 50]. With --exceptions, --since, --until or -o csv: all")]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=1000))]
    limit: Option<u16>,
    /// List only the changes of what applications got that no second person approved, each with the reason.
    #[arg(long, conflicts_with_all = ["values", "verify", "follow"])]
    exceptions: bool,
    /// List the events since this time, such as 2026-03-01T12:00:00Z or 2026-03-01, or this long ago, such as 90d.
    #[arg(long, value_name = "TIME", value_parser = parse_past_time, conflicts_with_all = ["verify", "follow"])]
    since: Option<Timestamp>,
    /// List the events before this time. A date means its start in UTC, so that day is left out.
    #[arg(long, value_name = "TIME", value_parser = parse_past_time, conflicts_with_all = ["verify", "follow"])]
    until: Option<Timestamp>,
    /// List only changes of values, each with its author, old and new value, and request.
    #[arg(long, conflicts_with_all = ["verify", "follow"])]
    values: bool,
    /// List only events of this kind, as the column WHAT shows it, such as rollout.failed.
    #[arg(long, value_parser = AuditKind::parse, conflicts_with_all = ["verify", "follow"])]
    kind: Option<AuditKind>,
    /// Verify the hash chain of the whole audit log: no event was altered, dropped or moved.
    #[arg(long, conflicts_with = "limit")]
    verify: bool,
    /// Print every event as a line of JSON, oldest first, and then wait for new ones.
    #[arg(long, conflicts_with_all = ["limit", "verify"])]
    follow: bool,
    /// With --follow: start after this event, not at the first. A state file that exists takes precedence.
    #[arg(long, value_name = "EVENT_ID", requires = "follow", conflicts_with_all = ["limit", "verify"])]
    after: Option<AuditBookmark>,
    /// With --follow: keep the position in this file, and resume from it.
    #[arg(long, value_name = "FILE", requires = "follow", conflicts_with_all = ["limit", "verify"])]
    state_file: Option<PathBuf>,
}

impl Audit {
    pub(super) fn is_following(&self) -> bool {
        self.follow
    }

    pub(super) fn prints_csv(&self) -> bool {
        !(self.values || self.verify || self.follow)
    }

    /// Whether the listing answers a question, so that it must be whole, and may be empty.
    fn is_report(&self, format: Format) -> bool {
        self.exceptions || self.since.is_some() || self.until.is_some() || format == Format::Csv
    }
}

pub(crate) async fn run(options: &Options, args: &Audit) -> Result<(), Failure> {
    if args.until.is_some() && args.until < args.since {
        return Err(FailureKind::Usage.with_message("--until is before --since; swap them"));
    }
    let path = args.location.as_deref();
    if args.follow {
        let (after, state_file) = (args.after.unwrap_or_default(), args.state_file.as_deref());
        return Box::pin(follow::run(options, path, after, state_file)).await;
    }
    let print = async |backend: &Backend, path: &str| Box::pin(print_log(options, backend, Some(path), args)).await;
    if let Some(text) = path {
        return Box::pin(key_path::run(options, text, Purpose::ReadHistory, print)).await;
    }
    let backend = Backend::select(options, Target::Any).await?;
    Box::pin(print_log(options, &backend, None, args)).await
}

async fn print_log(options: &Options, backend: &Backend, path: Option<&str>, args: &Audit) -> Result<(), Failure> {
    let (nodes, location) = backend.connect(path).await?;
    if args.verify {
        return Box::pin(verify_chain(options, &nodes, &location)).await;
    }
    let is_report = args.is_report(options.output);
    let events = Box::pin(fetch_events_at(&nodes, &location, args, is_report)).await?;
    let kind = args.kind.map_or_default(|kind| format!("{kind} "));
    let noun = if args.exceptions { "exception" } else { "event" };
    if events.is_empty() && !is_report {
        let message = format!("there is no {kind}{noun} of {} that you may see", location.path());
        return Err(FailureKind::NotFound.with_message(message));
    }
    if events.is_empty() {
        print_notice(&format!(
            "No {kind}{noun} of {} that you may see matches.",
            location.path()
        ));
    } else if is_report && path.is_none() && !location.namespace.is_root() {
        print_notice(&format!(
            "This covers only {}; for the whole cluster, name /.",
            location.path()
        ));
    }

    if options.output == Format::Csv {
        return write_raw(report::to_csv(&events).as_bytes());
    }
    let wide = options.output.is_wide();
    if args.exceptions {
        let table = || report::format_exceptions(&events, wide);
        return options.output.print(&json!({"items": events}), table);
    }
    let changes = if args.values && !options.output.is_machine_readable() {
        Some(Box::pin(fetch_changes(&nodes, &events, wide)).await?)
    } else {
        None
    };
    let objects = if options.output.is_machine_readable() {
        RequestObjects::new()
    } else {
        Box::pin(named::find_objects(&nodes, shown_ids(&events, wide || args.values))).await
    };
    options.output.print(&json!({"items": events}), || {
        format_table(&events, changes.as_ref(), &objects, wide)
    })
}

/// What the activity feed knows about a change of one key. The actor of its event is only whoever approved last.
struct ValueChange {
    author: String,
    values: String,
}

/// The changes by log index and path of the key.
type ValueChanges = BTreeMap<(u64, String), ValueChange>;

/// Reads the activity at the moments of `events`, which can be months apart.
async fn fetch_changes(
    nodes: &NodeConnection,
    events: &[AuditEventWithDetail],
    wide: bool,
) -> Result<ValueChanges, Failure> {
    let moments: BTreeSet<_> = events
        .iter()
        .map(|item| (&item.event.resource.namespace, item.event.time))
        .collect();
    let mut changes = ValueChanges::new();
    for (namespace, time) in moments {
        let end = Timestamp::from_millis(time.as_millis().saturating_add(1));
        let found = collect_pages(async |paging| {
            nodes
                .client
                .list_activity(namespace, Some(time), Some(end), &paging)
                .await
        })
        .await;
        let items = match found {
            Ok(items) => items,
            // The namespace was deleted, or the nodes have no activity feed yet.
            Err(error) if error.is_not_found() => continue,
            Err(error) => return Err(nodes.to_failure(&format!("read the activity of {namespace}"), &error)),
        };
        for item in items {
            for key in &item.keys {
                let change = ValueChange {
                    author: item.author.to_string(),
                    values: describe_change(key, wide),
                };
                changes.insert((item.index, item.namespace.join(&key.key)), change);
            }
        }
    }
    Ok(changes)
}

/// Fetches the events of the key at `location`, or else those of the namespace.
async fn fetch_events_at(
    nodes: &NodeConnection,
    location: &ConfigLocation,
    args: &Audit,
    is_report: bool,
) -> Result<Vec<AuditEventWithDetail>, Failure> {
    let limit = args.limit.or((!is_report).then_some(DEFAULT_LIMIT));
    let is_not_found = |failure: &Failure| failure.kind == FailureKind::NotFound;
    let of_key = fetch_newest_events(nodes, &location.namespace, location.key.as_ref(), args, limit).await;
    let is_missing = of_key.as_ref().map_or_else(is_not_found, Vec::is_empty);
    let (true, Some(_), Ok(namespace)) = (is_missing, &location.key, location.as_namespace()) else {
        return of_key;
    };

    // The last path segment, parsed as a key, may really be a namespace that has no `ConfigNamespace` here. If it is
    // neither, the nodes' error stands, so that a misspelt path never gives a clean report.
    let of_namespace = fetch_newest_events(nodes, &namespace, None, args, limit).await;
    let may_be_key = is_report && of_key.is_ok() && of_namespace.as_ref().is_err_and(is_not_found);
    if may_be_key && Box::pin(key_path::exists(nodes, location, true)).await? {
        return of_key;
    }
    of_namespace
}

/// Fetches the newest events of one key, or of a namespace and its descendants.
async fn fetch_newest_events(
    nodes: &NodeConnection,
    namespace: &NamespacePath,
    key: Option<&ConfigKey>,
    args: &Audit,
    limit: Option<u16>,
) -> Result<Vec<AuditEventWithDetail>, Failure> {
    let query = AuditQuery {
        key: key.cloned(),
        kind: args.kind,
        from: args.since,
        to: args.until,
        exceptions: args.exceptions,
        ..AuditQuery::default()
    };
    let is_selective = args.values || args.kind.is_some();
    // One event beyond the limit shows that there are more.
    let page_size = match limit {
        Some(limit) if !is_selective => limits::PAGE_SIZE.value.min(usize::from(limit) + 1),
        Some(_) | None => limits::PAGE_SIZE.value,
    };
    let is_wanted = |AuditEventWithDetail { event, .. }: &AuditEventWithDetail| {
        !args.values || (ChangeKind::from_action(event.action) == ChangeKind::Values && event.change.is_some())
    };
    let fetch_page = async |mut paging: Paging| {
        paging.limit = Some(page_size);
        let listed = nodes
            .client
            .list_audit_events_with_detail(namespace, &query, AuditOrder::NewestFirst, &paging)
            .await;
        listed.map(|mut page| {
            page.items.retain(is_wanted);
            page
        })
    };
    let events = match limit {
        Some(limit) => Box::pin(collect_first(limit, fetch_page)).await,
        None => Box::pin(collect_pages(fetch_page)).await,
    };
    let what = key.map_or_else(|| namespace.to_string(), |key| shown_path(namespace, key));
    events.map_err(|error| nodes.to_failure(&format!("read the audit log of {what}"), &error))
}

/// Verifies the audit log's hash chain on the client, so that a dishonest node would have to break SHA-256 to forge it.
async fn verify_chain(options: &Options, nodes: &NodeConnection, location: &ConfigLocation) -> Result<(), Failure> {
    let what = "read the audit log";
    let query = AuditQuery::default();
    let mut export = nodes.client.export_audit(&location.namespace, &query).await;
    let is_missing = export.as_ref().is_err_and(ClientError::is_not_found);
    if let (true, Some(_), Ok(namespace)) = (is_missing, &location.key, location.as_namespace()) {
        // The caller may hold a role only in the namespace that was parsed as a key.
        export = nodes.client.export_audit(&namespace, &query).await;
    }
    let mut export = export.map_err(|error| nodes.to_failure(what, &error))?;
    let mut chain = VerifiedChain::default();
    let cause = loop {
        let line = match export.next_line().await {
            Ok(Some(line)) => line,
            Ok(None) => break "the export has no end line".to_owned(),
            Err(ClientError::Unreachable(cause)) => break cause,
            Err(error) => return Err(nodes.to_failure(what, &error)),
        };
        match line {
            AuditLine::Begin(_) => {}
            AuditLine::Event(event) => chain.push(&event).map_err(|error| broken(&error))?,
            AuditLine::Unknown(event) => chain.push_opaque(&event).map_err(|error| broken(&error))?,
            AuditLine::Hidden(stub) => chain.push_hidden(&stub).map_err(|error| broken(&error))?,
            AuditLine::End(end) => return check_chain_end(options, &chain, &end),
        }
    };
    chain.check_attested_so_far().map_err(|error| broken(&error))?;
    Err(FailureKind::Incomplete.with_message(format!(
        "the check is incomplete: the download stopped after {} events ({cause}); try again",
        chain.count()
    )))
}

fn broken(error: &dyn std::error::Error) -> Failure {
    FailureKind::Integrity.with_message(format!("the audit log failed verification: {error}"))
}

fn check_chain_end(options: &Options, chain: &VerifiedChain, end: &AuditEnd) -> Result<(), Failure> {
    if (chain.count(), chain.hash()) != (end.count, end.hash) {
        let message = format!(
            "the audit log ends after {} events, the cluster has {}",
            chain.count(),
            end.count
        );
        return Err(FailureKind::Integrity.with_message(message));
    }
    chain.check_attested().map_err(|error| broken(&error))?;
    if chain.opaque() > 0 {
        return Err(FailureKind::Incomplete.with_message(format!(
            "the hash chain is intact and ends with {}, but the check is incomplete: {} events have something that \
             this plugin does not know; upgrade it",
            end.hash,
            chain.opaque()
        )));
    }
    // Hidden events may have published more, so finding none does not show that there are none.
    let found = chain.unreviewed_requests();
    let unreviewed = (found > 0 || end.hidden == 0).then_some(found);
    let summary = json!({"count": end.count, "hidden": end.hidden, "hash": end.hash, "unreviewedRequests": unreviewed});
    options.output.print(&summary, || {
        let note = match found {
            0 => String::new(),
            count if end.hidden > 0 => format!("Requests published without review: at least {count}.\n"),
            count => format!("Requests published without review: {count}.\n"),
        };
        format!(
            "{SUCCESS}The audit log is intact:{SUCCESS:#} {} events, {} of them not shown to you.\n{note}It ends with \
             {}\n{DIM}Save this hash: if a later log verifies but no longer contains it, the log was \
             rewritten.\nTo list undos, hand edits and every other change without a second person, use \
             --exceptions.{DIM:#}\n",
            end.count, end.hidden, end.hash
        )
    })
}

/// Returns the requests that the comments of `events` refer to, and with `has_requests` their own requests.
fn shown_ids(events: &[AuditEventWithDetail], has_requests: bool) -> BTreeSet<RequestId> {
    let mut ids = BTreeSet::new();
    for item in events {
        let workflow = item.event.workflow.as_ref().filter(|_| has_requests);
        ids.extend(workflow.map(|workflow| workflow.request_id.clone()));
        ids.extend(read_comment(item).requests());
    }
    ids
}

fn read_comment(item: &AuditEventWithDetail) -> StoredSentence<'_> {
    let event = &item.event;
    event.read_sentence(event.comment.as_deref().unwrap_or_default())
}

fn format_table(
    events: &[AuditEventWithDetail],
    changes: Option<&ValueChanges>,
    objects: &RequestObjects,
    wide: bool,
) -> String {
    let has_requests = wide || changes.is_some();
    let mut headings = vec!["TIME", "WHAT", "WHO", "WHERE", "VERSION", "COMMENT"];
    headings.extend(changes.map(|_| "CHANGE"));
    headings.extend(has_requests.then_some("REQUEST"));
    headings.extend(wide.then_some("EVENT"));
    let mut table = Table::new(&headings);

    let name_of = |id: &RequestId| request_name(id, objects.get(id).map(|object| object.name.as_str())).to_owned();
    for item in events {
        let event = &item.event;
        let resource = &event.resource;
        let location = resource.key.as_ref().map(|key| resource.namespace.join(key));
        let place = (event.position.index, location.clone().unwrap_or_default());
        let found = changes.and_then(|changes| changes.get(&place));
        let who = found.map_or_else(|| event.actor.principal.to_string(), |change| change.author.clone());
        let version = event.change.as_ref().and_then(|change| change.new_version);
        let comment = match event.workflow.as_ref().and_then(|it| it.pull_request.as_ref()) {
            Some(pull) => pull_requests::describe(&pull.url, pull.approvals.iter().map(|it| &it.principal)),
            None => excerpt(&read_comment(item).compose(name_of), 50),
        };

        let mut row: Vec<Cell> = vec![
            Cell::styled(event.time.to_string(), DIM),
            item.kind_name().into(),
            who.into(),
            to_shown(location.as_deref().unwrap_or(resource.namespace.as_str())).into(),
            Cell::optional(version),
            comment.into(),
        ];
        let request = event.workflow.as_ref().map(|workflow| name_of(&workflow.request_id));
        row.extend(changes.map(|_| Cell::optional(found.map(|change| &change.values))));
        row.extend(has_requests.then(|| Cell::optional(request)));
        row.extend(wide.then(|| event.id.as_str().into()));
        table.add_row(row);
    }

    table.to_string()
}
