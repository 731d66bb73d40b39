//! Streams the whole audit chain as JSON lines, oldest first, holding only a few events in memory. Events that are
//! filtered out, or that the caller may not read, become stubs, so that the chain can still be verified.
//!
//! The first line says `filtered` if a version may be hidden, so that verifiers accept the gap.
//!
//! A reset is a correction of the log's time by root admins, after a wrong clock. An attestation is the later event
//! that records the erasure of a comment.

use std::collections::BTreeSet;
use std::io;
use std::ops::Bound;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use confman_api::audit::{AuditBegin, AuditEnd, AuditLine};
use confman_api::problem::{Problem, ProblemType};
use confman_core::audit::{AuditEvent, AuditHead};
use confman_core::causes::with_causes;
use confman_core::cluster::ClusterRecord;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::log_time::TimeResets;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView, StateReader};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderValue, Response};
use tokio::sync::Semaphore;

use super::App;
use super::filter::AuditFilter;
use crate::http::extract::context::{RequestContext, bad_parameter, reject_parameters};
use crate::http::response::reply;

/// Media types that request an export. The response uses the first.
const EXPORT_MEDIA_TYPES: [&str; 2] = ["application/x-ndjson", "application/jsonl"];
const BATCH_SIZE: usize = 64;
/// Parameters that an export accepts, and that change nothing.
const INERT_PARAMETERS: [&str; 4] = ["erased", "full", "allTimes", "allRequests"];

/// Selects the events that an export shows in full.
pub(super) struct ExportScope {
    /// Events outside this namespace and its descendants are hidden.
    pub(super) namespace: NamespacePath,
    pub(super) filter: AuditFilter,
    /// Returns whether an event inside `namespace` may be read by the caller.
    pub(super) is_readable: Box<dyn Fn(&AuditEvent) -> bool + Send + Sync>,
}

impl ExportScope {
    /// Whether `event` is inside the namespace, and the caller may read it.
    fn covers(&self, event: &AuditEvent) -> bool {
        let namespace = &event.resource.namespace;
        (*namespace == self.namespace || namespace.is_below(&self.namespace)) && (self.is_readable)(event)
    }

    /// Returns the time resets whose wrongly dated events this export hides: either all resets or none.
    ///
    /// Such events can be verified only together with their reset. So they are shown only in an export that has no
    /// filter, and that includes the event of every reset.
    fn hiding_resets(&self, view: &SnapshotView<'_>, cluster: &ClusterRecord) -> Result<TimeResets, ReadError> {
        for reset in &cluster.time_resets.done {
            if !self.filter.is_empty()
                || !view
                    .audit_event(reset.index, 0)?
                    .is_some_and(|event| self.covers(&event))
            {
                return Ok(cluster.time_resets.clone());
            }
        }
        Ok(TimeResets::default())
    }
}

/// Whether `event` undoes a version while a later temporary value of the same key stays live.
fn is_undo_beneath(event: &AuditEvent) -> bool {
    event.change.as_ref().is_some_and(|change| change.undoes.is_some())
}

/// The key of which `event` writes a version.
fn written_key(event: &AuditEvent) -> Option<(NamespacePath, ConfigKey)> {
    event.change.as_ref()?.new_version?;
    Some((event.resource.namespace.clone(), event.resource.key.clone()?))
}

/// Returns `true` if `Accept` asks for an export. Rejects pagination parameters in that case.
pub(super) fn is_requested(ctx: &RequestContext) -> Result<bool, Problem> {
    let lines = ctx.headers().get_all(ACCEPT).iter();
    let mut ranges = lines
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(','));
    let requested = ranges.any(|range| {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or("");
        EXPORT_MEDIA_TYPES.iter().any(|known| known.eq_ignore_ascii_case(name)) && !parts.any(is_zero_quality)
    });
    if !requested {
        reject_parameters(
            ctx,
            &INERT_PARAMETERS,
            "is for an export; a page always has such events",
        )?;
        return Ok(false);
    }
    for name in INERT_PARAMETERS {
        ctx.bool_parameter(name)?;
    }
    let reason = "is for pages; an export is always the whole chain";
    reject_parameters(ctx, &["cursor", "limit"], reason)?;
    for addition in ["values", "detail"] {
        if ctx.bool_parameter(addition)? {
            let reason = "is for pages; an export has only the hashed fields, so that it can be verified";
            return Err(bad_parameter(addition, reason));
        }
    }
    if ctx.parameter("order") == Some("newest") {
        let reason = "must be oldest: an export begins with the oldest event";
        return Err(bad_parameter("order", reason));
    }
    Ok(true)
}

fn is_zero_quality(part: &str) -> bool {
    part.strip_prefix("q=")
        .is_some_and(|quality| quality.starts_with('0') && quality.trim_end_matches(['0', '.']).is_empty())
}

/// Starts streaming an export that ends at the chain's current head.
pub(super) async fn export(app: &App, scope: ExportScope) -> Result<Response<Body>, Problem> {
    let (head, cluster, applied) = app
        .read_blocking(|view| Ok((view.audit_head()?, view.cluster()?, view.applied_position())))
        .await?;
    let cluster = cluster.ok_or_else(|| Problem::new(ProblemType::NotInitialised, "the cluster is not initialised"))?;
    let cluster_id = cluster.cluster_id.clone();

    let (scope, hiding_resets) = app
        .read_blocking(move |view| scope.hiding_resets(view, &cluster).map(|resets| (scope, resets)))
        .await?;

    let begin = AuditLine::Begin(AuditBegin {
        format: AuditBegin::FORMAT,
        cluster_id,
        namespace: scope.namespace.clone(),
        filtered: !scope.filter.is_empty() || !hiding_resets.is_unused(),
        all_versions: false,
    });
    let mut first = Vec::new();
    begin.write(&mut first).map_err(|error| {
        tracing::error!(%error, "an export cannot be written as JSON");
        Problem::new(ProblemType::Internal, "the export cannot be written as JSON")
    })?;

    let exporter = AuditExporter {
        state: app.reader.state().clone(),
        permits: Arc::clone(&app.audit_permits),
        scope,
        hiding_resets,
        head,
        last_index: applied.map_or(0, |it| it.index),
        last_position: None,
        shown_keys: BTreeSet::new(),
        lines: first,
        exported: 0,
        hidden: 0,
        is_done: false,
    };
    let chunks = futures::stream::try_unfold(exporter, AuditExporter::next_chunk);

    let mut response = Response::new(Body::from_stream(chunks));
    let content_type = HeaderValue::from_static(EXPORT_MEDIA_TYPES[0]);
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    reply::set_no_store(&mut response);
    reply::set_vary_accept(&mut response);
    Ok(response)
}

struct AuditExporter {
    state: StateReader,
    permits: Arc<Semaphore>,
    scope: ExportScope,
    hiding_resets: TimeResets,
    head: AuditHead,
    /// The export has the events of every log entry up to this one.
    last_index: u64,
    last_position: Option<AuditPosition>,
    /// In an export with a filter, the keys of which a version has been shown.
    shown_keys: BTreeSet<(NamespacePath, ConfigKey)>,
    /// Encoded lines that have not been sent yet.
    lines: Vec<u8>,
    exported: u64,
    hidden: u64,
    is_done: bool,
}

impl AuditExporter {
    /// Returns the next chunk, or `None` after the last. An error aborts the connection, leaving the export without its
    /// end line.
    async fn next_chunk(mut self) -> io::Result<Option<(Bytes, Self)>> {
        if self.is_done {
            return Ok(None);
        }
        // Hold the permit only while reading, so that a slow client does not block other exports.
        let permit = Arc::clone(&self.permits).acquire_owned().await;
        let task = tokio::task::spawn_blocking(move || {
            let state = self.state.clone();
            let read = state.read(|view| self.read_batch(view));
            drop(permit);
            read.map(|()| self)
        });
        let mut exporter = task.await.map_err(io::Error::other)?.inspect_err(|error| {
            tracing::error!(error = with_causes(error), "an audit export failed");
        })?;
        let lines = std::mem::take(&mut exporter.lines);
        Ok(Some((lines.into(), exporter)))
    }

    /// Encodes the next batch of events, followed by the end line once the head is reached.
    fn read_batch(&mut self, view: &SnapshotView<'_>) -> io::Result<()> {
        let (mut failed, exported_before) = (None, self.exported);
        if exported_before < self.head.count {
            let range = AuditRange {
                from: self.last_position.map_or(Bound::Unbounded, Bound::Excluded),
                to: Bound::Unbounded,
                order: ScanOrder::OldestFirst,
                limit: BATCH_SIZE,
                walk: BATCH_SIZE,
            };
            let page = view.audit_in_subtree(&NamespacePath::root(), range, |event| {
                if self.exported == self.head.count {
                    return FilterAction::End;
                }
                failed = failed.take().or_else(|| self.write_event(view, event).err());
                FilterAction::PassOver
            });
            page.map_err(io::Error::other)?;
        }
        if let Some(error) = failed {
            return Err(error);
        }
        if self.exported == self.head.count {
            self.is_done = true;
            let end = AuditLine::End(AuditEnd {
                count: self.head.count,
                hidden: self.hidden,
                hash: self.head.hash,
            });
            end.write(&mut self.lines)?;
        } else if self.exported == exported_before {
            return Err(io::Error::other("the state has fewer events than its head says"));
        }
        Ok(())
    }

    /// Returns whether `event` is exported in full rather than as a stub.
    ///
    /// The export must cover it, and the filter must match it. An erased event is shown only together with its
    /// attestation, without which it would count as altered.
    fn is_shown(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> io::Result<bool> {
        // Once a version of a key is shown, an undo beneath its temporary value passes every filter. Without that undo,
        // the later expiry would seem to skip a version that still stands.
        let is_needed = is_undo_beneath(event) && written_key(event).is_some_and(|key| self.shown_keys.contains(&key));
        let is_visible = self.scope.covers(event)
            && self.hiding_resets.corrected(event.position.index, event.time) == event.time
            && (is_needed || self.scope.filter.matches(view, event).map_err(io::Error::other)?);
        let Some((index, seq)) = event.erased_in().filter(|_| is_visible) else {
            return Ok(is_visible);
        };
        if index > self.last_index {
            return Ok(false);
        }
        let attestation = view.audit_event(index, seq).map_err(io::Error::other)?;
        attestation.map_or(Ok(true), |it| self.is_shown(view, &it))
    }

    fn write_event(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> io::Result<()> {
        let line = if self.is_shown(view, event)? {
            if !self.scope.filter.is_empty() {
                self.shown_keys.extend(written_key(event));
            }
            AuditLine::Event(Box::new(event.clone()))
        } else {
            self.hidden += 1;
            AuditLine::Hidden(event.to_stub())
        };
        self.exported += 1;
        self.last_position = Some(AuditPosition {
            index: event.position.index,
            seq: event.seq,
        });
        Ok(line.write(&mut self.lines)?)
    }
}
